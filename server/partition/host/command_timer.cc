#include "server/partition/host/command_timer.h"

#include <algorithm>

#include "base/clock.h"
#include "server/call/ticks.h"
#include "server/platform/config/settings.h"

namespace server {
namespace {

constexpr uint64_t kNsPerTickMax = 4;  // No such counter is slower than 250 MHz.
constexpr int64_t kNeverFastMicros = 1000;

}  // namespace

CommandTimer::CommandTimer() : began_ticks_(ReadTicks()), began_ns_(base::ReadAwakeNs()) {}

void CommandTimer::SetSettings(const Settings& settings) {
  int64_t micros = INT64_MAX;
  if (settings.slowlog_log_slower_than >= 0) micros = settings.slowlog_log_slower_than;
  if (settings.latency_monitor_threshold > 0) {
    micros = std::min(micros, settings.latency_monitor_threshold * 1000);
  }
  constexpr int64_t kMicrosMax = INT64_MAX / 1000;
  const bool watches = micros != INT64_MAX;
  least_ns_ = watches ? static_cast<uint64_t>(std::min(micros, kMicrosMax)) * 1000 : UINT64_MAX;
  least_ticks_ = watches ? least_ns_ / kNsPerTickMax : UINT64_MAX;
  each_ = micros < kNeverFastMicros || settings.latency_monitor_threshold > 0;
}

double CommandTimer::NsPerTick() const {
  const auto passed = static_cast<double>(std::max<uint64_t>(ReadTicks() - began_ticks_, 1));
  return static_cast<double>(base::ReadAwakeNs() - began_ns_) / passed;
}

uint64_t CommandTimer::NsOf(uint64_t ticks) const {
  return static_cast<uint64_t>(static_cast<double>(ticks) * NsPerTick());
}

uint64_t CommandTimer::RoughNsOf(uint64_t ticks) {
  constexpr uint32_t kUsesPerMeasurement = 1024;
  if (rough_uses_++ % kUsesPerMeasurement == 0) ns_per_tick_ = NsPerTick();
  return static_cast<uint64_t>(static_cast<double>(ticks) * ns_per_tick_);
}

}  // namespace server
