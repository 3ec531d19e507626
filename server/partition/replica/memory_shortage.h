// Keeps a replica alive whose data does not fit into memory
// (docs/internals/storage.md#data-that-does-not-fit). The replica frees its keyspace, and still
// votes and stores the log. It loads again once there is more memory or less data.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/lifetime.h"
#include "server/partition/execution/partition.h"
#include "server/partition/replica/checkpoint_loader.h"
#include "server/partition/replica/checkpoint_saver.h"
#include "server/partition/replica/host_options.h"

namespace server {

class MemoryShortage {
 public:
  // `saver` is null without a checkpoint store.
  MemoryShortage(HostStatus& status, Partition& partition, CheckpointSaver* saver,
                 const HostEnvironment& environment);

  bool active() const { return !cause_.empty(); }
  const std::string& cause() const { return cause_; }  // It names no key.
  base::BudgetRef memory() const { return memory_; }   // For loading and applying.
  const Omissions& omissions() const { return omissions_; }

  // See raft::StateMachine. `is_urgent` means that waiting entries use too much memory too.
  bool IsPaused() const {
    return state_.monotonic_ms() < (refusal_ ? refusal_->next_ask_ms : yield_.next_ask_ms);
  }
  bool HasRoomFor(const raft::Entry& entry, bool is_urgent);

  // Frees the keyspace. The replica must have started.
  void Begin(uint64_t needed_bytes, std::vector<LargeKey> largest);
  void End();  // The replica has a new keyspace, or closes.
  struct Activity {
    bool loads;      // A checkpoint is being received or loaded.
    bool concludes;  // See CheckpointSchedule::Conclude.
  };
  // Returns true if the caller should load the checkpoint again.
  bool Tick(Activity activity);
  bool WantsTick() const { return active() || refusal_ || IsPaused(); }

  // On a leader without a keyspace, logs a command that shrinks the data. Returns the gate of its
  // reply, or nullopt for any other command.
  std::optional<Gate> Mend(int database, std::span<const std::string_view> args,
                           std::string& reply);

  void OnFollowerShort(raft::NodeId follower);
  bool IsFollowerShort(raft::NodeId follower) const;

 private:
  // The next entry has no room.
  struct Refusal {
    uint64_t since_ms;
    uint64_t next_ask_ms;
    uint64_t wanted_bytes;
    bool is_final;
    std::vector<LargeKey> largest;  // Of the entry.
  };

  bool YieldToBackground(const raft::Entry& entry);
  bool YieldToDefrag();
  base::Grant Ask(size_t bytes) const;  // A cache evicts as long as it is asked in vain.
  void OnFreed(std::vector<LargeKey> largest);
  void ReadLog();
  void LeadIfNobodyCan(bool may_lead);
  bool HasWholeLog() const;

  HostStatus& status_;
  Partition& partition_;
  PartitionState& state_ = partition_.state();
  CheckpointSaver* const saver_;
  const HostEnvironment environment_;
  const base::BudgetRef memory_;
  size_t granted_bytes_ = 0;  // Applying asks again when the keyspace grows beyond this.
  std::optional<Refusal> refusal_;
  struct {
    std::optional<uint64_t> since_ms;  // Set until the process is below its limit again.
    uint64_t next_ask_ms = 0;
    std::optional<uint64_t> defrag_since_ms;
  } yield_;
  std::string cause_;
  uint64_t needed_bytes_ = 0;
  std::vector<LargeKey> largest_;
  Omissions omissions_;
  std::optional<raft::Index> read_;  // How far omissions_ knows the log. Not set while freeing.
  bool has_new_omission_ = false;
  uint64_t checked_ms_ = 0;
  uint64_t tried_ms_ = 0;  // Of the last attempt to load, like the next.
  uint64_t tried_free_bytes_ = 0;
  bool tried_compressing_ = false;
  bool tried_tiering_ = false;
  uint64_t led_ms_ = 0;                               // When the group last had a leader.
  uint64_t followed_ms_ = 0;                          // When this replica last did not lead.
  std::map<raft::NodeId, uint64_t> short_followers_;  // With the time of their last report.
  base::Lifetime lifetime_;
};

}  // namespace server
