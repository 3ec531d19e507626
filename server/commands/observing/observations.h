// A shard's command statistics for SLOWLOG, LATENCY and INFO commandstats. Only the shard's thread
// accesses them.
#pragma once

#include "server/commands/observing/command_times.h"
#include "server/commands/observing/latency_log.h"
#include "server/commands/observing/slow_log.h"

namespace server {

// How many replies began with each error code: "ERR", "WRONGTYPE".
using ErrorCounts = std::map<std::string, uint64_t, std::less<>>;

struct Observations {
  explicit Observations(std::atomic<uint64_t>& slow_ids) : slow_log(slow_ids) {}

  CommandTimes command_times;
  SlowLog slow_log;
  LatencyEvents latencies;
  ErrorCounts errors;

  // `reply` is an error in RESP.
  void CountError(std::string_view reply) {
    constexpr size_t kCodesMax = 128;  // As in Redis; scripts make up codes of their own.
    const std::string_view code = reply.substr(1, reply.find_first_of(" \r") - 1);
    const auto found = errors.find(code);
    if (found != errors.end()) {
      ++found->second;
    } else if (errors.size() < kCodesMax) {
      errors.emplace(code, 1);
    }
  }
};

}  // namespace server
