// Distributes the effects of commands that ran in a workspace. A partition can apply an effect only
// if it has all its keys, so any other effect is replaced by its result.
#pragma once

#include <cassert>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/transaction/coordinator/plan.h"
#include "server/transaction/workspace/partial_keyspace.h"
#include "server/transaction/workspace/value_relay.h"

namespace server {

class EffectSplitter final : private EffectLog {
 public:
  EffectSplitter(const CoordinatorEnvironment& env, storage::Keyspace& keyspace)
      : env_(env), keyspace_(keyspace) {}

  // Call it after each command that has logged `effects` and changed the keys `changed`.
  // `carry` is null unless the command has run on a stub.
  void Add(std::vector<StoredCommand> effects, const std::set<KeyName>& changed,
           std::string_view reply, const Carry* carry);
  void Add(StoredEvent event);
  // Call it after a client with CLIENT TRACKING has read the key, and after each change.
  void OnRead(std::string_view key) { reads_[std::string(key)].is_current = true; }
  void OnChanged(const std::string& key);
  size_t bytes() const { return bytes_; }
  // Estimates the size of the largest partition's effects in its log.
  size_t largest_share_bytes() const { return largest_share_bytes_; }
  bool lacks_memory() const { return lacks_memory_; }  // The work is incomplete then.
  ByPartition<Work> Take();
  const std::vector<RelayedValue>& relayed() const { return relayed_; }  // The work publishes them.

 private:
  struct Reads {
    bool is_outdated = false;  // A change follows one of them.
    bool is_current = false;   // No change follows the last one.
  };

  // EffectLog, for effects whose first argument is their only key.
  void LogAsIs(int /*database*/) override { assert(false); }
  void Log(int database, std::span<const std::string_view> command) override;

  std::optional<uint32_t> PartitionOf(const StoredCommand& effect) const;
  void AddMove(const StoredCommand& effect, std::string_view reply);
  void AddValue(const KeyName& name, const Carry* carry);
  void AddNotes(const std::set<KeyName>& changed, const std::vector<StoredCommand>& effects);
  void AddTo(uint32_t partition, StoredCommand effect);

  const CoordinatorEnvironment& env_;
  storage::Keyspace& keyspace_;
  ByPartition<Work> work_;
  ByPartition<size_t> share_bytes_;
  size_t largest_share_bytes_ = 0;
  size_t bytes_ = 0;
  std::map<std::string, Reads> reads_;
  std::vector<RelayedValue> relayed_;
  bool lacks_memory_ = false;
};

}  // namespace server
