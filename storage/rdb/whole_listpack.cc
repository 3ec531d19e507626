#include "storage/rdb/whole_listpack.h"

#include <charconv>
#include <cmath>
#include <memory>
#include <string>

#include "storage/rdb/blobs.h"
#include "storage/types/collections.h"
#include "storage/types/packed_score.h"
#include "storage/types/varint.h"

namespace storage::rdb {
namespace {

// Begins a packed collection as a checkpoint stores it. Its Decode function validates everything.
std::string BeginPackedValue(size_t pairs, size_t size) {
  std::string value(1, '\0');
  AppendVarint(value, pairs);
  value.reserve(value.size() + size);
  return value;
}

void AppendPackedElement(std::string& value, const PackedElement& element) {
  const size_t at = value.size();
  value.resize(at + element.stored_size());
  element.WriteTo(&value[at]);
}

// The elements have the same bytes here as in Redis.
std::unique_ptr<Hash> HashOfListpack(std::string_view listpack, size_t pairs,
                                     const DecodeOptions& options) {
  constexpr size_t kFirstElement = 6;
  const auto fits = [&](std::string_view text) {
    return text.size() <= options.thresholds.hash_value_max;
  };
  if (pairs > options.thresholds.hash_entries_max) return nullptr;
  if (!fits(listpack) && !ForEachInListpack(listpack, fits)) return nullptr;
  std::string value = BeginPackedValue(pairs, listpack.size());
  value += listpack.substr(kFirstElement, listpack.size() - kFirstElement - 1);
  return Hash::DecodePacked(value, options.hash_seed);
}

// Scores are stored differently than in Redis.
std::unique_ptr<SortedSet> SortedSetOfListpack(std::string_view listpack, size_t pairs,
                                               const DecodeOptions& options) {
  if (pairs > options.thresholds.zset_entries_max) return nullptr;
  std::string value = BeginPackedValue(pairs, listpack.size());
  size_t index = 0;
  const bool valid = ForEachInListpack(listpack, [&](std::string_view text) {
    if (index++ % 2 == 0) {
      AppendPackedElement(value, PackedElement(text));
      return text.size() <= options.thresholds.zset_value_max;
    }
    double score = 0;
    const char* const end = text.data() + text.size();
    const auto [parsed, error] = std::from_chars(text.data(), end, score);
    if (error != std::errc() || parsed != end || std::isnan(score)) return false;
    AppendPackedElement(value, PackedScore(score).element());
    return true;
  });
  return valid ? SortedSet::DecodePacked(value, options.hash_seed) : nullptr;
}

}  // namespace

ItemPtr AdoptListpack(Type type, std::string_view key, std::string_view listpack,
                      const DecodeOptions& options) {
  Reader in(listpack);
  const auto size = in.Take<uint32_t>();
  const size_t count = in.Take<uint16_t>();
  if (size != listpack.size() || count == 0 || count % 2 != 0 || !in.rest().ends_with('\xff'))
    return nullptr;
  void* collection = nullptr;
  if (type == Type::kHash) {
    collection = HashOfListpack(listpack, count / 2, options).release();
  } else {
    collection = SortedSetOfListpack(listpack, count / 2, options).release();
  }
  if (collection == nullptr) return nullptr;
  return ItemPtr(ItemFactory::AdoptCollection(key, type, collection, options.expire_at_ms));
}

}  // namespace storage::rdb
