#include "server/info/stats_sampler.h"

#include <algorithm>
#include <utility>

#include "server/platform/io/process_memory.h"

namespace server {
namespace {

constexpr uint64_t kSampleEveryMs = 100;

}  // namespace

void StatsSampler::Start() { startup_allocated_ = ReadAllocatorMemory().allocated; }

void StatsSampler::Tick(uint64_t now_ms) {
  now_ms_ = now_ms;
  // Count intervals rather than elapsed time, or an idle tick after 99 ms would skip a sample.
  if (now_ms / kSampleEveryMs == sampled_ms_ / kSampleEveryMs) return;
  if (now_ms / 1000 != sampled_ms_ / 1000) SamplePeak();
  sampled_ms_ = now_ms;
  commands_.Sample(now_ms, shards_.Sum(&ShardStats::commands));
  input_.Sample(now_ms, shards_.Sum(&ShardStats::input_bytes));
  output_.Sample(now_ms, shards_.Sum(&ShardStats::output_bytes));
  peer_input_.Sample(now_ms, shards_.Sum(&ShardStats::peer_input_bytes));
  peer_output_.Sample(now_ms, shards_.Sum(&ShardStats::peer_output_bytes));
  iterations_.Sample(now_ms, shards_.Sum(&ShardStats::iterations));
  cpu_micros_.Sample(now_ms, shards_.Sum(&ShardStats::cpu_micros));
  const bool over_memory = shards_.Max(&ShardStats::over_memory) != 0;
  if (over_memory && over_memory_since_ms_ == 0) over_memory_since_ms_ = now_ms;
  if (!over_memory && over_memory_since_ms_ != 0) {
    over_memory_before_ms_ += now_ms - std::exchange(over_memory_since_ms_, 0);
  }
}

// The allocator's statistics are expensive, so they are read only if a counter has changed.
void StatsSampler::SamplePeak() {
  uint64_t activity = 0;
  for (const auto counter :
       {&ShardStats::connections_received, &ShardStats::input_bytes, &ShardStats::output_bytes,
        &ShardStats::keyspace_bytes, &ShardStats::keys_changed, &ShardStats::log_writes,
        &ShardStats::move_bytes}) {
    activity += shards_.Sum(counter);
  }
  if (activity == std::exchange(activity_, activity)) return;
  peak_allocated_ = std::max(peak_allocated_.load(), ReadAllocatorMemory().allocated);
}

StatsSampler::Values StatsSampler::Read() const {
  const uint64_t over_memory_ms = over_memory_since_ms_ == 0 ? 0 : now_ms_ - over_memory_since_ms_;
  return {.commands_per_second = commands_.per_second(),
          .input_per_second = input_.per_second(),
          .output_per_second = output_.per_second(),
          .peer_input_per_second = peer_input_.per_second(),
          .peer_output_per_second = peer_output_.per_second(),
          .iterations_per_second = iterations_.per_second(),
          .cpu_micros_per_second = cpu_micros_.per_second(),
          .over_memory_ms = over_memory_ms,
          .over_memory_total_ms = over_memory_before_ms_ + over_memory_ms};
}

}  // namespace server
