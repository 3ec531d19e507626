// Settles a replica's suspects, the keys whose reads have failed (docs/internals/tiering.md). It
// reads each again, and asks the peers for it. If neither helps, the key becomes unreadable.
//
// A peer's key replaces this replica's only if both reflect the same changes: the replica stands at
// the log position of the answer, or has passed it without a change to the key. So each key can
// come from another peer, and a leader goes on leading while it is repaired.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "server/call/watch_state.h"
#include "server/partition/execution/partition.h"
#include "server/partition/host/tiering/tier_message.h"
#include "server/partition/replica/host_owner.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {

class ValueRepair {
 public:
  // An error that may pass, or a peer's silence, counts as lasting after this time.
  static constexpr uint64_t kLastingMs = 10'000;

  ValueRepair(HostStatus& status, Partition& partition, const SendTierMessage& send)
      : status_(status), partition_(partition), send_(send) {}

  void Tick();
  void OnAnswer(raft::NodeId node, TierMessage answer);
  void TakeAnswers();  // Call it before each entry is applied.
  bool idle() const { return cases_.empty() && partition_.keyspace().tier().suspects().empty(); }
  // Whether keys have changed their state since the last call, which only a checkpoint records.
  bool TakeChanged() { return std::exchange(has_changed_, false); }

 private:
  struct Case {
    Case() = default;
    Case(const Case&) = delete;
    ~Case() { watch->abandoned = true; }

    uint64_t record = 0;  // Location::id
    uint64_t since_ms = 0;
    storage::ValueHandle check;
    uint64_t check_due_ms = 0;
    std::optional<storage::Error> error;
    size_t questions = 0;
    uint64_t asked_since_ms = 0;
    uint64_t ask_due_ms = 0;
    std::map<raft::NodeId, bool> answered;  // By node: whether it lacks the value for good.
    std::shared_ptr<WatchState> watch = std::make_shared<WatchState>();
    raft::Index watched_from = raft::kIndexMax;
    discovery::SlotEpoch slot_epoch = 0;  // At that index.
  };

  bool Continue(const storage::KeyName& key, Case& state);
  bool ReadsAgain(const storage::ItemHead& item, Case& state);
  void Ask(const storage::KeyName& key, const storage::ItemHead& item, Case& state);
  void GiveUp(const storage::KeyName& key, storage::ItemHead& item, const Case& state);
  bool Take(const storage::KeyName& key, const TierMessage& answer, const raft::Position& position);
  void Report(bool error, std::string_view event, const storage::KeyName& key, const Case& state);
  storage::ItemHead* Find(const storage::KeyName& key) const;

  HostStatus& status_;
  Partition& partition_;
  PartitionState& state_ = partition_.state();
  const SendTierMessage& send_;
  std::map<storage::KeyName, Case> cases_;
  std::map<storage::KeyName, TierMessage> answers_;  // They wait for this replica's log.
  std::vector<raft::NodeId> peers_;                  // Nodes, in the order in which they are asked.
  raft::NodeId helpful_ = raft::kNobody;             // The node of the last answer.
  size_t asked_bytes_ = 0;
  uint64_t reports_end_ms_ = 0;
  bool has_changed_ = false;
};

}  // namespace server
