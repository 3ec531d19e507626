// What makes a partition a standby (docs/internals/standby.md). It is one record of the ledger, so
// it changes in the same log entry as the keys that it describes. Each partition has the same one.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/hybrid_clock.h"
#include "raft/core/types.h"

namespace storage {
class Keyspace;
}

namespace server {

// In the ledger's database. Each step also locks this name.
inline constexpr std::string_view kStandbyKey = "standby";

enum class StandbyState : uint8_t {
  kNever,  // The data is its own, as after kPromoted.
  kPromoted,
  kHeld,     // It has stopped its own writes, and has no source yet.
  kLoading,  // It has a part of a base.
  kDamaged,  // An effect has failed, a step has ended halfway, or a partition has lost data.
  kFollowing,
  kGap,  // The source's log does not continue its keys.
};

constexpr bool IsStandby(StandbyState state) { return state >= StandbyState::kHeld; }
// Whether the keys are no state that the source has had.
constexpr bool IsIncomplete(StandbyState state) {
  return state == StandbyState::kLoading || state == StandbyState::kDamaged;
}
std::string_view WordOf(StandbyState state);  // For a standby.

struct StandbyRecord {
  StandbyState state = StandbyState::kNever;
  uint64_t serial = 0;        // Random. It changes whenever the record does.
  base::Stamp until = 0;      // The moment of the source that the keys show, or 0.
  std::string position = {};  // Only the relay reads it.

  static auto Fields(auto& self) {
    return std::tie(self.state, self.serial, self.until, self.position);
  }
};

// One subcommand of STANDBY.
struct StandbyStep {
  enum class Kind : uint8_t { kRead, kApply, kDemote, kPromote };

  Kind kind = Kind::kRead;
  StandbyRecord record = {};  // The next one. All but kApply use only its serial.
  // For kApply, like the rest. The step does nothing unless the record has this serial.
  uint64_t after = 0;
  bool empties = false;           // It first deletes all keys and staged values.
  std::string_view effects = {};  // As in effect_batch.h, without markers. It may be empty.

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.record, self.after, self.empties, self.effects);
  }
};

struct StandbyReply {
  StandbyRecord record = {};  // After the step.
  base::Stamp stamp = 0;      // A reader that has passed it has all writes from before the step.
  std::vector<raft::Index> indexes = {};  // Of the step's entry in each partition, or 0.

  static auto Fields(auto& self) { return std::tie(self.record, self.stamp, self.indexes); }
};

// What a partition says once a step has locked it.
struct StandbyFacts {
  StandbyRecord record = {};
  std::string obstacle = {};  // The error of STANDBY DEMOTE, if it has one.

  static auto Fields(auto& self) { return std::tie(self.record, self.obstacle); }
};

// A partition's share of a step, besides its effects. It replies with an error, or with the byte
// '+' and a StandbyReply.
struct StandbyWork {
  bool changes = false;  // Otherwise it only replies.
  uint64_t after = 0;    // These are as in StandbyStep.
  bool empties = false;
  StandbyRecord record = {};

  static auto Fields(auto& self) {
    return std::tie(self.changes, self.after, self.empties, self.record);
  }
};

StandbyRecord StandbyRecordOf(const storage::Keyspace& keyspace);
// The cluster's record, given those of its partitions in their order.
StandbyRecord CombinedRecord(std::span<const StandbyRecord> records);
StandbyRecord Damaged(StandbyRecord record);  // The record that follows such a fault.
// For a single server whose keys differ from its log. A checkpoint must follow.
void DamageStandbyUnlogged(storage::Keyspace& keyspace);

}  // namespace server
