// Keeps a partition within its memory limit. Only the leader evicts, and it logs each deletion.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "server/partition/execution/key_notifier.h"
#include "server/partition/execution/memory/store_reserve.h"
#include "server/partition/execution/open_entry.h"
#include "server/partition/execution/partition_state.h"
#include "storage/keyspace/eviction.h"

namespace server {

class Eviction {
 public:
  // It varies with the other data on the nodes that hold this partition's replicas.
  struct Allowance {
    uint64_t bytes_max = UINT64_MAX;   // Above it, a command evicts before it stores more.
    uint64_t cut = 0;                  // The bytes to evict for other partitions.
    bool others_make_room = false;     // So writes go on if nothing here can be evicted.
    uint64_t growth_max = UINT64_MAX;  // What all replicas can take beside the present keys.
    uint64_t restored_bytes_max = 0;   // Up to this size it accepts RESTORE although it is full.
    ReserveBounds reserve = {};
  };

  Eviction(PartitionState& state, OpenEntry& entry, KeyNotifier& notifier)
      : state_(state), entry_(entry), notifier_(notifier) {}

  // `keys_at_once` bounds one call of EvictSome; 0 means no bound.
  void SetPolicy(const storage::EvictionPolicy& policy, size_t keys_at_once);
  const storage::EvictionPolicy& policy() const { return policy_; }
  void SetAllowance(const Allowance& allowance) {
    allowance_ = allowance;
    planned_bytes_ = state_.keyspace().charged_bytes();
  }
  const Allowance& allowance() const { return allowance_; }
  // EvictSome calls it first. It may change the allowance and call CutSome.
  void set_on_limit(std::function<void()> on_limit) { on_limit_ = std::move(on_limit); }

  // The budget of this node, or 0 for none.
  void set_budget(uint64_t bytes) { budget_ = bytes; }
  // True if storing that much would evict every key, and then the value itself.
  bool CannotHold(size_t bytes) const {
    // Under a limit of a few bytes, an admitted transaction still runs as in Redis.
    constexpr size_t kRefusedBytesMin = 1 << 20;
    return bytes >= kRefusedBytesMin && budget_ != 0 && bytes > budget_ &&
           policy_.order != storage::EvictionPolicy::Order::kNone;
  }

  // Whether every replica's process has memory for a command that stores that much.
  bool MayStore(size_t bytes) const { return bytes <= GrowthLeft() && !CannotHold(bytes); }
  uint64_t GrowthLeft() const;  // What is left of Allowance::growth_max.
  // The process is far above its limit, and eviction has not helped in time.
  void set_exhausted(bool exhausted) { exhausted_ = exhausted; }
  bool exhausted() const { return exhausted_; }

  bool over_memory() const { return state_.keyspace().charged_bytes() > allowance_.bytes_max; }
  bool uses_reserve() const {
    const uint64_t begin = allowance_.reserve.begin;
    return begin != UINT64_MAX && state_.keyspace().charged_bytes() > begin;
  }
  // A store compresses what it can before its reserve refuses a write.
  void CompressReserve();
  bool is_compressing_reserve() const { return is_compressing_reserve_; }
  bool MayRestore() const {
    return !exhausted_ && state_.keyspace().charged_bytes() < allowance_.restored_bytes_max;
  }
  // Call it on a leader that is over its limit. Returns false if no room can be made.
  bool EvictSome();
  // Evicts a few keys towards the cut, and lowers the limit by as much. False if it cannot.
  bool CutSome();

  storage::MemoryLayers Survey();
  bool survey_is_outdated() const { return survey_credit_bytes_ < 0; }
  void OnKeyspaceReplaced() { evictor_.Forget(); }

 private:
  enum class Outcome { kEvicted, kLocked, kNoKey };

  Outcome EvictOne();

  PartitionState& state_;
  OpenEntry& entry_;
  KeyNotifier& notifier_;
  Allowance allowance_;
  uint64_t planned_bytes_ = 0;  // The size of the keys when the allowance was set.
  uint64_t budget_ = 0;
  bool exhausted_ = false;
  bool is_compressing_reserve_ = false;
  std::function<void()> on_limit_;
  storage::EvictionPolicy policy_;
  size_t keys_at_once_ = 0;
  int64_t survey_credit_bytes_ = -1;  // How much may be evicted until the next survey.
  storage::Evictor evictor_;
};

}  // namespace server
