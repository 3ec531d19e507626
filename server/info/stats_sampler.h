// Samples the statistics that depend on time: rates, the time over maxmemory, and peak memory. It
// runs on the home shard.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "server/shard/shard_group.h"

namespace server {

// The rate of a counter, averaged over its last samples, for INFO's instantaneous_* fields.
class Rate {
 public:
  // Call it about ten times a second. A reset of the counter gives a sample of 0.
  void Sample(uint64_t now_ms, uint64_t count) {
    if (last_ms_ != 0 && now_ms > last_ms_) {
      const uint64_t risen = count >= last_count_ ? count - last_count_ : 0;
      samples_[next_++ % samples_.size()] = risen * 1000 / (now_ms - last_ms_);
    }
    last_ms_ = now_ms;
    last_count_ = count;
  }
  uint64_t per_second() const {
    uint64_t sum = 0;
    for (const uint64_t sample : samples_) sum += sample;
    return sum / samples_.size();
  }

 private:
  std::array<uint64_t, 16> samples_{};
  size_t next_ = 0;
  uint64_t last_ms_ = 0;
  uint64_t last_count_ = 0;
};

class StatsSampler {
 public:
  struct Values {
    uint64_t commands_per_second = 0;
    uint64_t input_per_second = 0;
    uint64_t output_per_second = 0;
    uint64_t peer_input_per_second = 0;
    uint64_t peer_output_per_second = 0;
    uint64_t iterations_per_second = 0;
    uint64_t cpu_micros_per_second = 0;
    uint64_t over_memory_ms = 0;
    uint64_t over_memory_total_ms = 0;
  };

  explicit StatsSampler(ShardGroup& shards) : shards_(shards) {}

  void Start();  // Records the memory that is in use before any data is loaded.
  void Tick(uint64_t now_ms);
  void Reset() { over_memory_before_ms_ = 0; }  // CONFIG RESETSTAT
  Values Read() const;

  // Any shard may call these.
  uint64_t startup_allocated() const { return startup_allocated_; }
  uint64_t peak_allocated() const { return peak_allocated_.load(); }

 private:
  void SamplePeak();

  ShardGroup& shards_;
  Rate commands_;
  Rate input_;
  Rate output_;
  Rate peer_input_;
  Rate peer_output_;
  Rate iterations_;
  Rate cpu_micros_;
  uint64_t now_ms_ = 0;
  uint64_t sampled_ms_ = 0;
  uint64_t over_memory_since_ms_ = 0;   // 0 while the keys fit into maxmemory.
  uint64_t over_memory_before_ms_ = 0;  // The sum of the earlier periods.
  uint64_t activity_ = UINT64_MAX;      // See SamplePeak.
  uint64_t startup_allocated_ = 0;
  std::atomic<uint64_t> peak_allocated_ = 0;
};

}  // namespace server
