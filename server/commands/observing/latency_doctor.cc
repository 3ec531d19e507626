#include "server/commands/observing/latency_doctor.h"

#include <cmath>
#include <cstdio>

namespace server::commands {
namespace {

std::string Describe(size_t number, std::string_view name, const LatencyEvent& event,
                     int64_t now_s) {
  const auto count = static_cast<double>(event.samples.size());
  double sum = 0;
  for (const LatencySample& sample : event.samples) sum += static_cast<double>(sample.ms);
  const double mean = std::floor(sum / count);
  double deviation = 0;
  for (const LatencySample& sample : event.samples) {
    deviation += std::abs(static_cast<double>(sample.ms) - mean);
  }
  char text[160];
  std::snprintf(text, sizeof text,
                ": %zu latency spikes (average %.0fms, mean deviation %.0fms, period %.2f sec). "
                "Worst all time event %llums.\n",
                event.samples.size(), mean, std::floor(deviation / count),
                static_cast<double>(now_s - event.samples.front().at_s) / count,
                static_cast<unsigned long long>(event.max_ms));
  return std::to_string(number) + ". " + std::string(name) + text;
}

// Redis gives more advice, about causes that do not exist here.
std::string Advise(const LatencyEvents& events, const LatencyCircumstances& about) {
  std::string advice;
  const std::string threshold = std::to_string(about.threshold_ms * 1000) + "'";
  if (events.contains("command")) {
    if (about.slow_micros < 0) {
      advice += "- The slow log is off. Turn it on with 'CONFIG SET slowlog-log-slower-than " +
                threshold + ".\n";
    } else if (about.slow_micros / 1000 > about.threshold_ms) {
      advice +=
          "- The slow log misses some of these commands. Use 'CONFIG SET slowlog-log-slower-than " +
          threshold + ".\n";
    }
    advice += "- SLOWLOG GET shows which commands were slow.\n";
  }
  if (events.contains("fast-command")) {
    advice +=
        "- Even cheap commands were slow, so the server probably waited for a processor. Check CPU "
        "limits and other load, and measure the machine with 'redis-cli --intrinsic-latency "
        "100'.\n";
  }
  return advice;
}

}  // namespace

std::string DescribeLatency(const LatencyEvents& events, const LatencyCircumstances& about) {
  if (events.empty() && about.threshold_ms == 0) {
    return "Latency monitoring is disabled. Turn it on with 'CONFIG SET latency-monitor-threshold "
           "<milliseconds>'.\n";
  }
  if (events.empty()) {
    return "No delay has reached latency-monitor-threshold.\n";
  }
  std::string report = "Recorded delays:\n\n";
  size_t number = 0;
  for (const auto& [name, event] : events) report += Describe(++number, name, event, about.now_s);
  const std::string advice = Advise(events, about);
  return report + (advice.empty() ? "" : "\nWhat to do:\n\n" + advice);
}

}  // namespace server::commands
