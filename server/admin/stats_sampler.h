// Samples the statistics that depend on time: rates, the time over maxmemory, and peak memory. It
// runs on the home shard.
#pragma once

#include <atomic>
#include <cstdint>

#include "server/admin/rate.h"
#include "server/shard/shard_group.h"

namespace server {

class StatsSampler {
 public:
  struct Values {
    uint64_t commands_per_second = 0;
    uint64_t input_per_second = 0;
    uint64_t output_per_second = 0;
    uint64_t peer_input_per_second = 0;
    uint64_t peer_output_per_second = 0;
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
  uint64_t now_ms_ = 0;
  uint64_t sampled_ms_ = 0;
  uint64_t over_memory_since_ms_ = 0;   // 0 while the keys fit into maxmemory.
  uint64_t over_memory_before_ms_ = 0;  // The sum of the earlier periods.
  uint64_t activity_ = UINT64_MAX;      // See SamplePeak.
  uint64_t startup_allocated_ = 0;
  std::atomic<uint64_t> peak_allocated_ = 0;
};

}  // namespace server
