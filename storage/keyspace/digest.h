// A 128-bit digest of a keyspace. Equal contents give equal digests, whatever their history.
//
// A digest is the sum of its keys' digests, so the order of keys does not matter, and the digests
// of two halves add up to that of the whole. A key's digest covers database, key, type, expiry and
// value; lists and sorted sets in their order, sets and hashes in none. It leaves out what replicas
// may differ in: encodings, capacities, hash seeds, access clocks.
//
// The hash is XXH3. It detects damage and divergence, but does not resist deliberate collisions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>

#include "base/function_ref.h"
#include "storage/keyspace/keyspace.h"

namespace storage {

struct KeyspaceDigest {
  uint64_t low = 0;
  uint64_t high = 0;
  uint64_t keys = 0;  // Includes expired keys.

  bool operator==(const KeyspaceDigest&) const = default;
  static auto Fields(auto& self) { return std::tie(self.low, self.high, self.keys); }
  void Add(const KeyspaceDigest& other);  // `other` must cover different keys.
  std::string ToHex() const;              // The 128 bits as 32 digits.
};

// Digests one key. A collection is read completely.
KeyspaceDigest Digest(int database, const Item& item);
// 64 bits of that, whatever the database.
inline int64_t ShortDigest(const Item& item) { return static_cast<int64_t>(Digest(0, item).low); }
// Digests all keys in all databases in one call. It waits for cold values, and skips damaged ones.
KeyspaceDigest Digest(const Keyspace& keyspace);
// Digests the keys that `is_counted` accepts, such as a range of slots.
KeyspaceDigest Digest(const Keyspace& keyspace,
                      base::FunctionRef<bool(std::string_view key)> is_counted);

}  // namespace storage
