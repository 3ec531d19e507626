#include "server/sampling/key_report.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <map>
#include <tuple>
#include <utility>

#include "base/field_codec.h"

namespace server {
namespace {

// More than a client gets, because a name may be second-rate in each part and first in their sum.
constexpr size_t kRowsKept = 4 * KeyReport::kRowsMax;
constexpr uint8_t kReportFormat = 1;

constexpr double Tally::*kTallyFigures[] = {&Tally::rank,   &Tally::per_second, &Tally::hits,
                                            &Tally::misses, &Tally::keys,       &Tally::bytes,
                                            &Tally::calls,  &Tally::ms};

void SumFigures(Tally& sum, const Tally& other) {
  for (const auto figure : kTallyFigures) sum.*figure += other.*figure;
}

// While a leadership moves, two nodes may report the same key.
void KeepLarger(Tally& kept, const Tally& other) {
  if (other.rank > kept.rank) kept = other;
}

template <typename Row>
void JoinByName(std::vector<Row>& rows, const std::vector<Row>& more,
                void (*join)(Tally&, const Tally&)) {
  rows.insert(rows.end(), more.begin(), more.end());
  std::map<std::tuple<int, std::string, bool>, Row> by_name;
  for (const Row& row : rows) {
    const auto [known, is_new] = by_name.try_emplace({row.database, row.name, row.is_cut}, row);
    if (!is_new) join(known->second, row);
  }
  rows.clear();
  for (auto& [name, row] : by_name) rows.push_back(std::move(row));
}

template <typename Row>
void KeepHighest(std::vector<Row>& rows) {
  std::ranges::stable_sort(rows, std::greater(), &Tally::rank);
  if (rows.size() > kRowsKept) rows.resize(kRowsKept);
}

template <typename Row>
void AddRows(std::vector<Row>& rows, const std::vector<Row>& more,
             void (*join)(Tally&, const Tally&) = SumFigures) {
  JoinByName(rows, more, join);
  KeepHighest(rows);
}

// A prefix matters for its share of the lookups, or for its share of the memory.
void RankPrefixes(std::vector<Tally>& rows) {
  Tally all;
  for (const Tally& row : rows) SumFigures(all, row);
  for (Tally& row : rows) {
    row.rank = (row.hits + row.misses) / std::max(all.hits + all.misses, 1.0) +
               row.bytes / std::max(all.bytes, 1.0);
  }
}

void AddTracking(TrackingResult& sum, const TrackingResult& other) {
  sum.active = sum.active || other.active;
  sum.elapsed_ms = std::max(sum.elapsed_ms, other.elapsed_ms);
  for (const auto cost :
       {&TrackingResult::all, &TrackingResult::selected, &TrackingResult::sampled}) {
    (sum.*cost).micros += (other.*cost).micros;
    (sum.*cost).bytes += (other.*cost).bytes;
  }
  sum.user_ms += other.user_ms;
  sum.system_ms += other.system_ms;
  AddRows(sum.by_cpu, other.by_cpu);
  AddRows(sum.by_net, other.by_net);
}

void AddSpanning(SpanningReport& sum, const SpanningReport& other) {
  sum.transactions += other.transactions;
  sum.steps += other.steps;
  AddRows(sum.scripts, other.scripts);
  AddRows(sum.prefixes, other.prefixes);
}

// Refuses a figure that does not fit a reply's integer.
struct CheckedFigures : base::FixedWidth {
  using FixedWidth::Take;
  static void Take(base::Reader& in, double& number) {
    constexpr double kFigureMax = 1e18;
    number = in.Take<double>();
    if (std::isnan(number) || number < 0 || number > kFigureMax) in.Fail();
  }
};

}  // namespace

// Between two sizes it interpolates. Without any memory, all reads miss.
double MissEstimate::MissesAt(double size) const {
  const auto above =
      static_cast<size_t>(std::ranges::lower_bound(kSizeFactors, size) - kSizeFactors.begin());
  if (above == kSizeFactors.size()) return misses_at.back();
  const double low = above == 0 ? 0 : kSizeFactors[above - 1];
  return std::lerp(above == 0 ? lookups : misses_at[above - 1], misses_at[above],
                   (size - low) / (kSizeFactors[above] - low));
}

void KeyReport::Add(const KeyReport& other) {
  misses.lookups += other.misses.lookups;
  misses.misses += other.misses.misses;
  misses.sampled += other.misses.sampled;
  misses.bytes += other.misses.bytes;
  for (size_t i = 0; i < kSizeFactors.size(); ++i) misses.misses_at[i] += other.misses.misses_at[i];
  requests += other.requests;
  partitions += other.partitions;
  keys += other.keys;
  sampled_keys += other.sampled_keys;
  AddRows(hot, other.hot);
  AddRows(compression, other.compression);
  AddRows(large, other.large, KeepLarger);
  JoinByName(prefixes, other.prefixes, SumFigures);
  RankPrefixes(prefixes);
  KeepHighest(prefixes);
  if (other.spanning) AddSpanning(spanning ? *spanning : spanning.emplace(), *other.spanning);
  if (!other.tracking) return;
  if (!tracking || tracking->options.start_ms < other.tracking->options.start_ms)
    tracking = TrackingResult{.options = other.tracking->options};
  if (tracking->options.start_ms == other.tracking->options.start_ms)
    AddTracking(*tracking, *other.tracking);
}

std::string KeyReport::Encode() const {
  std::string bytes = base::EncodeFields(kReportFormat, *this);
  if (spanning || !compression.empty()) base::PutFields(spanning, bytes);
  if (!compression.empty()) base::PutFields(compression, bytes);
  return bytes;
}

std::optional<KeyReport> KeyReport::Decode(std::string_view bytes) {
  if (!bytes.starts_with(char{kReportFormat})) return std::nullopt;
  base::Reader in(bytes.substr(1));
  KeyReport report;
  base::TakeFields<CheckedFigures>(in, report);
  if (!in.AtEnd()) base::TakeFields<CheckedFigures>(in, report.spanning);
  if (!report.spanning && !in.AtEnd()) base::TakeFields<CheckedFigures>(in, report.compression);
  if (!in.ok()) return std::nullopt;
  return report;  // Without what a later release has appended.
}

}  // namespace server
