// What a keyspace holds, in 128 bits: equal wherever the contents are, however they came about.
//
// A digest is the sum of its keys' digests, so the order of keys does not matter, and the digests
// of two halves add up to that of the whole. A key's digest covers database, key, type, expiry and
// value; lists and sorted sets in their order, sets and hashes in none. It leaves out what replicas
// may differ in: encodings, capacities, hash seeds, access clocks.
//
// It is XXH3's: it finds damage and divergence, and is no proof against somebody who wants two
// contents to look alike.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "storage/keyspace/keyspace.h"

namespace storage {

struct KeyspaceDigest {
  uint64_t low = 0;
  uint64_t high = 0;
  uint64_t keys = 0;  // How many it stands for, expired ones included.

  bool operator==(const KeyspaceDigest&) const = default;
  void Add(const KeyspaceDigest& other);  // That of other keys.
  std::string ToHex() const;              // The 128 bits as 32 digits.
};

// Of one key. Costs about what reading its value does: a collection is read whole.
KeyspaceDigest Digest(int database, const Item& item);
// Of all keys in all databases, in one go.
KeyspaceDigest Digest(const Keyspace& keyspace);
// Of the keys that `is_counted` names: a range of slots, or of anything else in a key's bytes.
KeyspaceDigest Digest(const Keyspace& keyspace,
                      base::FunctionRef<bool(std::string_view key)> is_counted);

}  // namespace storage
