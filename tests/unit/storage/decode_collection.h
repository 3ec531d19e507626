// Decodes the result of a collection's EncodeTo.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "storage/keyspace/value_codec.h"

namespace storage {

// Returns null for malformed input, and for an empty collection other than a stream.
template <typename Value>
std::shared_ptr<Value> DecodeCollection(Type type, Value& (Item::*value_of)(),
                                        std::string_view payload, uint64_t seed) {
  Result<ItemPtr> decoded =
      DecodeValue("key", std::string(1, static_cast<char>(type)).append(payload), seed);
  if (!decoded) return nullptr;
  const std::shared_ptr<Item> item = *std::move(decoded);
  return {item, &(*item.*value_of)()};
}

inline std::shared_ptr<List> DecodedList(std::string_view payload, uint64_t seed = 0) {
  return DecodeCollection<List>(Type::kList, &Item::list, payload, seed);
}
inline std::shared_ptr<Set> DecodedSet(std::string_view payload, uint64_t seed = 0) {
  return DecodeCollection<Set>(Type::kSet, &Item::set, payload, seed);
}
inline std::shared_ptr<SortedSet> DecodedSortedSet(std::string_view payload, uint64_t seed = 0) {
  return DecodeCollection<SortedSet>(Type::kSortedSet, &Item::sorted_set, payload, seed);
}
inline std::shared_ptr<Hash> DecodedHash(std::string_view payload, uint64_t seed = 0) {
  return DecodeCollection<Hash>(Type::kHash, &Item::hash, payload, seed);
}
inline std::shared_ptr<Stream> DecodedStream(std::string_view payload, uint64_t seed = 0) {
  return DecodeCollection<Stream>(Type::kStream, &Item::stream, payload, seed);
}

}  // namespace storage
