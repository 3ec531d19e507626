// One shard's delays that reached latency-monitor-threshold, by event, for LATENCY.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace server {

struct LatencySample {
  int64_t at_s = 0;  // Unix time.
  uint64_t ms = 0;   // The longest in that second.
};

struct LatencyEvent {
  static constexpr size_t kSamplesMax = 160;  // As in Redis: LATENCY_TS_LEN.

  std::deque<LatencySample> samples;  // The newest last.
  uint64_t max_ms = 0;                // Includes samples that have been dropped.

  void Add(const LatencySample& sample) {
    max_ms = std::max(max_ms, sample.ms);
    if (!samples.empty() && samples.back().at_s == sample.at_s) {
      samples.back().ms = std::max(samples.back().ms, sample.ms);
      return;
    }
    samples.push_back(sample);
    if (samples.size() > kSamplesMax) samples.pop_front();
  }
};

using LatencyEvents = std::map<std::string, LatencyEvent, std::less<>>;

// Merges the events of several shards.
LatencyEvents Join(const std::vector<LatencyEvents>& per_shard);

// Draws LATENCY GRAPH: one column per sample, whose height shows the latency.
std::string DrawLatency(std::string_view event, const LatencyEvent& latency, int64_t now_s);

}  // namespace server
