// The data that a replica need not load, because committed entries delete it before it has any
// influence on other data (docs/internals/storage.md#data-that-does-not-fit).
#pragma once

#include <compare>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raft/core/types.h"
#include "server/call/command.h"

namespace server {

struct EffectPosition {
  raft::Index index = 0;
  size_t number = SIZE_MAX;  // Within the entry, from 1. The default is the entry's end.
  auto operator<=>(const EffectPosition&) const = default;
};

struct LargeKey {
  int database = 0;
  std::string name;
  uint64_t bytes = 0;
  bool is_deleted = false;  // As far as the log has been read, like the next.
  bool is_needed = false;   // An effect has used it together with another key.
};

// Keeps the few largest keys, in descending order.
void NoteLargeKey(std::vector<LargeKey>& keys, int database, std::string_view name, uint64_t bytes);

// DEL and UNLINK.
inline bool DeletesKeys(const Command& command) {
  return command.Has(kWrite) && command.Has(kEachKey) && command.Has(kNeedsNoValue) &&
         !command.Has(kGrows);
}
// Staged values are in the ledger, so they outlive FLUSHALL and the deletion of their key.
inline bool ChangesStagedValue(const Command& effect) {
  return effect.verb() == Verb::kStage || effect.verb() == Verb::kStoreStaged;
}
inline bool MendsShortage(const Command& command) {
  return DeletesKeys(command) || command.verb() == Verb::kFlushAll;
}

class Omissions {
 public:
  // Finds FLUSHALL and the deletions of `keys`. It must get all committed entries after a
  // checkpoint, in order, and always the same keys. Returns true if it has found a new omission.
  bool Read(const raft::Entry& entry, std::span<LargeKey> keys);
  void ForgetUpTo(raft::Index checkpoint);

  bool OmitsKey(EffectPosition at, int database, std::string_view key) const;
  bool OmitsEffect(EffectPosition at, int database, std::span<const std::string_view> effect) const;
  // The keyspace is incomplete until this entry is applied.
  raft::Index last_index() const { return last_index_; }

 private:
  struct Deletion {
    int database;
    std::string key;
    EffectPosition at;
  };

  bool ReadEffect(EffectPosition at, int database, std::span<const std::string_view> effect,
                  std::span<LargeKey> keys);
  EffectPosition& DeletionOf(const LargeKey& key);
  bool Extend(EffectPosition& omitted_until, EffectPosition at);

  EffectPosition flushed_;
  std::vector<Deletion> deletions_;
  raft::Index last_index_ = 0;
};

}  // namespace server
