// The report of LATENCY DOCTOR.
#pragma once

#include <cstdint>
#include <string>

#include "server/commands/observing/latency_log.h"

namespace server::commands {

struct LatencyCircumstances {
  int64_t now_s = 0;
  int64_t threshold_ms = 0;  // latency-monitor-threshold
  int64_t slow_micros = 0;   // slowlog-log-slower-than
};

std::string DescribeLatency(const LatencyEvents& events, const LatencyCircumstances& about);

}  // namespace server::commands
