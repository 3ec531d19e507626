// Reads a value as it was at one moment, in pieces, while commands go on changing it. A change
// preserves only the elements that it overwrites and that have not been read yet.
//
// The key may be deleted, overwritten, renamed, moved, flushed or restored by an undo meanwhile,
// and a value may be frozen many times at once. Only the keyspace's owner may use or destroy these
// objects. They may outlive the keyspace, and are lost then, unless they hold a copy.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "storage/keyspace/digest.h"
#include "storage/keyspace/keyspace.h"

namespace storage {

class ValueView;

// An item with less memory is encoded or digested in one step.
inline constexpr size_t kLargeValueBytes = 256 << 10;

class FrozenValue {
 public:
  // `item` is in one of the keyspace's databases, or in a cleared table that a capture holds. It
  // may be of any size. An observer or a capture may call this before a change.
  static std::unique_ptr<FrozenValue> Freeze(const Keyspace& keyspace, const Item& item);
  virtual ~FrozenValue() = default;

  // Appends about `bytes_max` more bytes of what DecodeValue reads. Returns true after the last.
  // A call that skips many new elements may append nothing.
  virtual bool Encode(size_t bytes_max, std::string& out) = 0;
  // The memory that only this object keeps: preserved elements, or the value if it was deleted. The
  // readers of a deleted value each count an equal share. It does not count for maxmemory, so the
  // reader must watch it.
  virtual size_t preserved_bytes() const = 0;
  virtual bool lost() const = 0;  // Encode must not be called then.
};

// The same for Digest(database, item).
class FrozenDigest {
 public:
  static std::unique_ptr<FrozenDigest> Freeze(const Keyspace& keyspace, int database,
                                              const Item& item);
  virtual ~FrozenDigest() = default;

  // Reads about `bytes_max` more bytes. Returns the result after the last, and never if it is lost.
  virtual std::optional<KeyspaceDigest> Step(size_t bytes_max) = 0;
};

// The view behind a FrozenValue, for a caller that keeps the item alive and unchanged by itself.
// See StreamView for `pending_by_id`.
std::unique_ptr<ValueView> OpenView(const Item& item, bool pending_by_id = false);

}  // namespace storage
