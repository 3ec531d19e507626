// Shows a sample of one shard's commands and keys to server/sampling. The inline functions
// are all that other commands and keys pay for it.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "storage/keyspace/keyspace.h"

namespace server {

struct Command;

class KeyTap {
 public:
  static constexpr size_t kLargeWriteBytes = 16 << 10;

  struct FinishedCommand {
    const Command& command;
    std::span<const std::string_view> args;
    int database;
    size_t request_bytes;
    std::string_view reply;
  };

  virtual ~KeyTap() = default;

  // Call it once for each command. If it is true, BeginCommand and EndCommand surround the handler.
  bool IsDue() { return --countdown_ == 0; }
  virtual void BeginCommand() = 0;
  virtual void EndCommand(const FinishedCommand& finished) = 0;
  // The next handler has kLargeWriteBytes of arguments, so all keys that it changes are of
  // interest.
  void OnLargeWrite() {
    threshold_ = UINT32_MAX;
    has_notes_ = true;
  }

  // `counted`: it is a hit or a miss for INFO. `leads`: this replica decides which keys stay.
  void OnFind(int database, const storage::HashedKey& key, const storage::ItemHead* item,
              bool counted, bool leads) {
    if (counted) ++(item != nullptr ? hits_ : misses_);
    if (Wants(key)) [[unlikely]]
      NoteLookup(database, key, item, counted, leads);
  }
  bool Wants(const storage::HashedKey& key) const {
    return static_cast<uint32_t>(key.hash) <= threshold_;
  }
  // A command is about to change a wanted key. Expiry and eviction between commands do not count.
  virtual void NoteChange(int database, const storage::HashedKey& key) = 0;
  virtual void OnClear(int database) = 0;
  // An estimate for the last minute or two. It is 0 unless the key is among the hottest.
  virtual double RecentUses(int database, std::string_view key) const = 0;

  // Call it after each handler. `writes`: its command has the flag kWrite.
  void AfterHandler(const storage::Keyspace& keyspace, bool writes) {
    if (has_notes_) [[unlikely]]
      SettleNotes(keyspace, writes);
  }

 protected:
  virtual void NoteLookup(int database, const storage::HashedKey& key,
                          const storage::ItemHead* item, bool counted, bool leads) = 0;
  virtual void SettleNotes(const storage::Keyspace& keyspace, bool writes) = 0;

  uint32_t countdown_ = 1;
  uint32_t threshold_ = UINT32_MAX;
  uint64_t hits_ = 0;
  uint64_t misses_ = 0;
  bool has_notes_ = false;
};

}  // namespace server
