// A ValueBuilder for a value that arrives over several log entries. Its whole state is in keys of
// the ledger, so checkpoints, snapshots, digests and the memory limit cover it like other data, and
// all replicas that add the same pieces have the same digest.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/value_codec.h"

namespace storage {

// A handle without state of its own. No undo log may be active while it changes the value.
class StagedValue {
 public:
  StagedValue(Keyspace& keyspace, std::string_view name);

  // Whether a key of the ledger belongs to a staged value. Such a key may be of any type.
  static bool OwnsKey(std::string_view key);
  static bool MayBeRow(const Item& item);  // It has such a key, and a type that fits that.
  static std::vector<std::string> Names(const Keyspace& keyspace);

  bool exists() const;
  uint64_t added_bytes() const;
  // What the piece that completes a cut record allocates beyond its own size.
  uint64_t BytesToEndRecord() const;

  // Replaces an earlier value of this name. See ValueBuilder for `size`.
  void Begin(uint64_t size);
  // Both fail unless the value exists, and drop it if it is malformed.
  Status Add(std::string_view bytes);
  // The caller must insert the item into this keyspace at once or Discard it. It may be frozen.
  Result<ItemPtr> Take(std::string_view key);
  void Discard(ItemPtr taken);
  void Drop();

 private:
  Keyspace& keyspace_;
  std::string name_;
};

}  // namespace storage
