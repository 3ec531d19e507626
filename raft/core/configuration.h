// Configurations: their encoding, the steps of a membership change, and their history in a log.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "raft/core/types.h"

namespace raft {

// More voters than this are refused everywhere, so that quorums are counted without allocating.
inline constexpr size_t kVotersMax = 32;
// Learners take no part in quorums; each costs its leader one message a heartbeat.
inline constexpr size_t kLearnersMax = 1000;

// The payload of a kConfiguration entry.
std::string EncodeConfiguration(const Configuration& configuration);
std::optional<Configuration> DecodeConfiguration(std::string_view bytes);

// Requires at least one voter, no duplicates, no kNobody, and lists within the limits above.
bool IsSound(const Configuration& configuration);

// The first step from `from` towards the voters and learners of `target`: joint if the voters
// change (Raft paper §6), else `target` itself.
Configuration StepTowards(const Configuration& from, const Configuration& target);

// The second half of a joint change.
Configuration LeaveJoint(const Configuration& joint);

// The configurations in a log, starting at the last committed one. A configuration takes effect
// when its entry is appended and is rolled back if that entry is truncated (Raft thesis §4.1).
class ConfigurationHistory {
 public:
  ConfigurationHistory(Index index, Configuration configuration);

  const Configuration& current() const { return steps_.back().configuration; }
  Index current_index() const { return steps_.back().index; }
  // The configuration in effect at `index`, which must not precede the last committed
  // configuration.
  const Configuration& At(Index index) const;

  void Append(Index index, Configuration configuration);
  // Returns true if the current configuration changed.
  bool TruncateTo(Index last_kept);
  void CommitTo(Index commit);

 private:
  struct Step {
    Index index;
    Configuration configuration;
  };
  std::vector<Step> steps_;  // Never empty.
};

}  // namespace raft
