#include "server/transfer/redis/key_inserter.h"

#include <algorithm>
#include <utility>

#include "server/transfer/redis/load_budgets.h"
#include "server/transfer/redis/load_errors.h"
#include "storage/keyspace/key_hash.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/prefetch.h"

namespace server {
namespace {

// An expired key is only counted, so its value need not wait in a batch.
void DropValue(storage::ItemPtr& item) {
  if (!item->is_empty_collection())
    item.reset(storage::ItemFactory::NewString("", "", storage::kNoExpiry));
}

size_t DecodedBytesMax(const storage::rdb::DecodeOptions& options) {
  return options.memory.limit_bytes() / 128;
}

}  // namespace

KeyInserter::KeyInserter(const LoadOptions& options, const storage::rdb::DecodeOptions& decoding,
                         LoadProgress& progress, RedisData& data)
    : options_(options),
      decoding_(decoding),
      decoded_bytes_max_(DecodedBytesMax(decoding)),
      progress_(progress),
      data_(data) {}

void KeyInserter::TagNext(std::string_view tags) { filling_.tags[filling_.entries.size()] = tags; }

storage::Status KeyInserter::AddEncoded(const RdbKeyInfo& info, std::string_view key,
                                        std::string_view value) {
  const size_t key_at = filling_.bytes.size();
  filling_.bytes.append(key).append(value);
  return Add({.info = info, .key_at = key_at, .key_size = key.size()});
}

storage::Status KeyInserter::AddDecoded(const RdbKeyInfo& info, storage::ItemPtr item) {
  if (info.is_left_out) DropValue(item);
  added_bytes_ += item->memory_bytes();
  const storage::Status status = Add({.info = info, .item = std::move(item)});
  return status && added_bytes_ > decoded_bytes_max_ ? Flush() : status;
}

storage::Status KeyInserter::Add(Entry entry) {
  // A batch takes milliseconds, so starting a thread for each costs little.
  constexpr size_t kBatchBytes = 1 << 20;
  constexpr size_t kBatchKeys = 16384;
  constexpr size_t kJobsMax = 4;
  std::vector<Entry>& entries = filling_.entries;
  entries.push_back(std::move(entry));
  const uint64_t bytes = entries.back().info.offset - entries.front().info.offset;
  if (bytes < kBatchBytes && entries.size() < kBatchKeys) return {};
  Job& job = jobs_.emplace_back();
  std::swap(job.batch, filling_);
  // The default policy runs the task in get() if no thread can be started.
  job.decoded = std::async(DecodeAhead, std::ref(job.batch), decoding_, options_.memory);
  return jobs_.size() < kJobsMax ? storage::Status() : InsertOldest();
}

storage::Status KeyInserter::Flush() {
  added_bytes_ = 0;
  DecodeAhead(filling_, decoding_, options_.memory);
  std::swap(jobs_.emplace_back().batch, filling_);
  while (!jobs_.empty()) {
    if (storage::Status status = InsertOldest(); !status) return status;
  }
  return {};
}

void KeyInserter::DecodeAhead(Batch& batch, storage::rdb::DecodeOptions options,
                              base::BudgetRef memory) {
  AllowanceBudget allowance(memory, DecodedBytesMax(options));
  options.memory = allowance;
  Decode(batch, options, SIZE_MAX);
  if (std::exchange(batch.lacks_memory, false)) --batch.decoded;
}

void KeyInserter::Decode(Batch& batch, storage::rdb::DecodeOptions options, size_t bytes_max) {
  storage::rdb::Reader in(std::string_view(batch.bytes).substr(batch.decoded_bytes));
  for (size_t bytes = 0; batch.decoded < batch.entries.size() && bytes <= bytes_max;) {
    Entry& entry = batch.entries[batch.decoded++];
    if (!entry.item) {
      options.expire_at_ms = entry.info.expire_at_ms;
      entry.item = storage::rdb::DecodeItemOfType(entry.info.type, in.TakeBytes(entry.key_size), in,
                                                  options);
      batch.lacks_memory = in.lacks_memory();
      if (!entry.item) return;
      batch.decoded_bytes = batch.bytes.size() - in.rest().size();
      if (entry.info.is_left_out) DropValue(entry.item);
      bytes += entry.item->memory_bytes();
    }
    entry.item->set_access(entry.info.access);
    entry.hash = storage::KeyHash(entry.item->key(), options.hash_seed);
  }
}

// A tight loop lets the cache and TLB misses overlap.
void KeyInserter::Prefetch(std::span<const Entry> entries) const {
  for (const Entry& entry : entries.first(std::min(entries.size(), kPrefetchKeys))) {
    data_.keyspace->database(entry.info.database).Prefetch(entry.hash);
    storage::PrefetchLine(entry.item.get());
  }
}

// Evicting loaded keys instead would leave holes, and the process would still grow. The free
// quarter is for decoding the later values.
bool KeyInserter::HasRoomFor(const storage::Item& item) {
  constexpr size_t kStepBytes = 256 << 10;
  unasked_bytes_ += item.memory_bytes();
  if (unasked_bytes_ < kStepBytes) return !is_full_;
  unasked_bytes_ = 0;
  is_full_ = !base::MayAllocate(options_.memory, base::MemoryUse::kUpkeep,
                                options_.memory.limit_bytes() / 4);
  return !is_full_;
}

// An error discards all batches.
storage::Status KeyInserter::InsertOldest() {
  if (jobs_.front().decoded.valid()) jobs_.front().decoded.get();
  Batch batch = std::move(jobs_.front().batch);
  jobs_.pop_front();
  for (size_t i = 0; i < batch.entries.size(); ++i) {
    if (i == batch.decoded) Decode(batch, decoding_, decoded_bytes_max_);
    if (i % kPrefetchKeys == 0) Prefetch(std::span(batch.entries).subspan(i));
    if (storage::Status status = Insert(batch, i); !status) {
      jobs_.clear();
      return status;
    }
  }
  progress_.keys = data_.keyspace->size();
  batch.bytes.clear();
  batch.entries.clear();
  batch.tags.clear();
  batch.decoded = batch.decoded_bytes = 0;
  filling_ = std::move(batch);  // Reuses its memory.
  return {};
}

storage::Status KeyInserter::Insert(Batch& batch, size_t index) {
  Entry& entry = batch.entries[index];
  const std::string_view bytes = batch.bytes;
  const RdbKeyInfo& info = entry.info;
  if (!entry.item) {
    const std::string part =
        "the value of " + DescribeKey(bytes.substr(entry.key_at, entry.key_size), info.database);
    return batch.lacks_memory ? NoMemoryToLoad(info.offset, part)
                              : DamagedValue(info.offset, part + " is damaged");
  }
  const storage::HashedKey key{.key = entry.item->key(), .hash = entry.hash};
  storage::Database& database = data_.keyspace->database(info.database);
  if (entry.item->is_empty_collection()) {
    ++empty_keys_;
  } else if (info.is_left_out) {
    ++data_.expired_keys;
  } else if (options_.may_evict && !HasRoomFor(*entry.item)) {
    ++data_.evicted_keys;
    entry.item.reset();
  } else if (database.Find(key) == nullptr) {
    storage::Item* item = database.Insert(key, entry.item.release());
    if (const auto tags = batch.tags.find(index); tags != batch.tags.end()) {
      const std::string name(item->key());  // The note moves the item.
      database.Annotate(item, {.key = name, .hash = key.hash},
                        {.tags = storage::Tags(tags->second)});
    }
  } else {
    return DamagedRdb(info.offset, DescribeKey(key.key, info.database) + " occurs twice");
  }
  return options_.spill ? options_.spill(*data_.keyspace) : storage::Status();
}

}  // namespace server
