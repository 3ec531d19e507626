#include "storage/keyspace/long_records.h"

#include <algorithm>
#include <utility>

#include "storage/keyspace/keyspace.h"
#include "storage/types/collections.h"
#include "storage/types/family_value.h"
#include "storage/types/stream.h"

namespace storage {
namespace {

RecordMemory CopiesOf(size_t record_bytes, RecordMemory copies) {
  if (record_bytes < kLongRecordBytes) return {};
  return {.to_encode = copies.to_encode * record_bytes, .to_read = copies.to_read * record_bytes};
}

RecordMemory Most(const RecordMemory& one, const RecordMemory& other) {
  return {std::max(one.to_encode, other.to_encode), std::max(one.to_read, other.to_read)};
}

}  // namespace

// One copy is the parser's buffer. A block is decoded from there, and a stream's block is converted
// once more for an RDB file, which also sorts the fields of a hash that has deadlines. Pending
// entries name their consumer by its number, so each reader of a group keeps all its consumers.
RecordMemory RecordMemoryOf(const Item& item) {
  constexpr RecordMemory kBuiltWhole = {.to_encode = 2, .to_read = 3};
  if (item.type() != Type::kString && item.value_address() == nullptr)
    return CopiesOf(item.memory_bytes(), kBuiltWhole);
  switch (item.type()) {
    case Type::kString:
      break;
    case Type::kSet:
      return CopiesOf(item.set().longest_record_bytes(), {.to_read = 1});
    case Type::kSortedSet:
      return CopiesOf(item.sorted_set().longest_record_bytes(), {.to_read = 1});
    case Type::kHash:
      return CopiesOf(item.hash().longest_record_bytes(),
                      {.to_read = item.hash().deadlines() == nullptr ? 1U : 2U});
    case Type::kList:
      return CopiesOf(item.list().longest_record_bytes(), {.to_read = 2});
    case Type::kStream:
      return Most(CopiesOf(item.stream().longest_record_bytes(), {.to_read = 3}),
                  CopiesOf(item.stream().name_bytes(), {.to_encode = 1, .to_read = 4}));
    case Type::kFamily:
      return CopiesOf(item.family().longest_piece_bytes(), kBuiltWhole);
  }
  return {};
}

void LongRecords::OnChanged(uint64_t key_hash, const Item& item) {
  const RecordMemory memory = RecordMemoryOf(item);
  if (memory.to_read == 0) return;
  key_hashes_.insert(key_hash);
  most_ = Most(most_, memory);
  most_in_review_ = Most(most_in_review_, memory);
}

void LongRecords::Review(const Keyspace& keyspace) {
  constexpr int kKeysPerReview = 16;
  if (keyspace.has_undo_log()) return;  // A deleted value may return.
  auto hash = key_hashes_.lower_bound(next_hash_);
  for (int count = 0; count < kKeysPerReview && hash != key_hashes_.end(); ++count) {
    RecordMemory memory;
    // MOVE and SWAPDB keep the hash.
    const auto look_in = [&](int database) {
      keyspace.database(database).table_.ForEachLike(
          *hash, [&](const Item& item) { memory = Most(memory, RecordMemoryOf(item)); });
    };
    for (const int database : keyspace.databases_in_use()) look_in(database);
    look_in(kLedgerDatabase);
    most_in_review_ = Most(most_in_review_, memory);
    hash = memory.to_read == 0 ? key_hashes_.erase(hash) : std::next(hash);
  }
  next_hash_ = hash != key_hashes_.end() ? *hash : 0;
  if (hash == key_hashes_.end()) most_ = std::exchange(most_in_review_, {});
}

}  // namespace storage
