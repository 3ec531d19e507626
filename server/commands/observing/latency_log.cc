#include "server/commands/observing/latency_log.h"

#include <algorithm>

namespace server {
namespace {

constexpr size_t kColumns = 80;
constexpr int kGraphRows = 4;
constexpr std::string_view kLevels = "_o#";  // The characters for the top of a column.

std::string Ago(int64_t seconds) {
  if (seconds < 60) return std::to_string(seconds) + "s";
  if (seconds < 3600) return std::to_string(seconds / 60) + "m";
  if (seconds < 86400) return std::to_string(seconds / 3600) + "h";
  return std::to_string(seconds / 86400) + "d";
}

struct Column {
  int height = 0;  // In levels.
  std::string label;
};

char CharacterAt(const Column& column, int row) {
  const int levels = static_cast<int>(kLevels.size());
  const int level = column.height - (kGraphRows - row - 1) * levels;
  if (level < 0) return ' ';
  return level < levels ? kLevels[static_cast<size_t>(level)] : '|';
}

// Redis's sparkline.c: the columns, an empty line, and each label from top to bottom.
void Draw(const std::vector<Column>& columns, std::string& out) {
  for (int row = 0; row < kGraphRows; ++row) {
    for (const Column& column : columns) out += CharacterAt(column, row);
    out += '\n';
  }
  out.append(columns.size(), ' ');
  out += '\n';
  size_t longest = 0;
  for (const Column& column : columns) longest = std::max(longest, column.label.size());
  for (size_t index = 0; index < longest; ++index) {
    for (const Column& column : columns) {
      out += index < column.label.size() ? column.label[index] : ' ';
    }
    out += '\n';
  }
}

}  // namespace

LatencyEvents Join(const std::vector<LatencyEvents>& per_shard) {
  LatencyEvents joined;
  for (const LatencyEvents& events : per_shard) {
    for (const auto& [name, event] : events) {
      LatencyEvent& sum = joined[name];
      sum.max_ms = std::max(sum.max_ms, event.max_ms);
      sum.samples.insert(sum.samples.end(), event.samples.begin(), event.samples.end());
    }
  }
  for (auto& [name, event] : joined) {
    std::stable_sort(event.samples.begin(), event.samples.end(),
                     [](const auto& a, const auto& b) { return a.at_s < b.at_s; });
    LatencyEvent in_order{.samples = {}, .max_ms = event.max_ms};
    for (const LatencySample& sample : event.samples) in_order.Add(sample);
    event = std::move(in_order);
  }
  return joined;
}

std::string DrawLatency(std::string_view event, const LatencyEvent& latency, int64_t now_s) {
  const auto [low, high] =
      std::minmax_element(latency.samples.begin(), latency.samples.end(),
                          [](const auto& a, const auto& b) { return a.ms < b.ms; });
  std::string out = std::string(event) + " - high " + std::to_string(high->ms) + " ms, low " +
                    std::to_string(low->ms) + " ms (all time high " +
                    std::to_string(latency.max_ms) + " ms)\n" + std::string(kColumns, '-') + "\n";
  const int levels = kGraphRows * static_cast<int>(kLevels.size());
  const uint64_t range = std::max<uint64_t>(high->ms - low->ms, 1);
  std::vector<Column> columns;
  for (size_t i = 0; i < latency.samples.size(); ++i) {
    const LatencySample& sample = latency.samples[i];
    const auto height =
        static_cast<int>((sample.ms - low->ms) * static_cast<uint64_t>(levels) / range);
    columns.push_back({std::min(height, levels - 1), Ago(now_s - sample.at_s)});
    if (columns.size() < kColumns && i + 1 < latency.samples.size()) continue;
    if (i >= kColumns) out += '\n';
    Draw(columns, out);
    columns.clear();
  }
  return out;
}

}  // namespace server
