#include "server/sampling/spanning_counts.h"

#include <utility>
#include <vector>

namespace server {
namespace {

void AddSpanningCall(TopNames& names, std::string_view name, SpanningCounts::Cost cost) {
  Tally& tally = names.Add(0, name, cost.steps);
  ++tally.calls;
  tally.ms += cost.ms;
}

std::vector<SpanningTally> SpanningRowsOf(const TopNames& names, double seconds) {
  std::vector<SpanningTally> rows;
  for (Tally& tally : names.tallies()) {
    tally.per_second = tally.calls / seconds;
    rows.push_back({std::move(tally)});
  }
  return rows;
}

}  // namespace

void SpanningCounts::AddTransaction(std::span<const std::string> prefixes, Cost cost) {
  ++transactions_;
  steps_ += cost.steps;
  for (const std::string& prefix : prefixes) AddSpanningCall(prefixes_, prefix, cost);
}

void SpanningCounts::AddScript(std::string_view name, Cost cost) {
  AddSpanningCall(scripts_, name, cost);
}

void SpanningCounts::Fade(double factor) {
  scripts_.Fade(factor);
  prefixes_.Fade(factor);
  transactions_ *= factor;
  steps_ *= factor;
}

void SpanningCounts::Clear() { *this = SpanningCounts(); }

SpanningReport SpanningCounts::Report(double seconds) const {
  return {transactions_, steps_, SpanningRowsOf(scripts_, seconds),
          SpanningRowsOf(prefixes_, seconds)};
}

}  // namespace server
