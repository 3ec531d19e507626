// Inserts the keys of an RDB file into a keyspace. Other threads decode the values in batches,
// while the caller's thread reads the file and inserts the finished batches in order.
#pragma once

#include <cstdint>
#include <deque>
#include <future>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/transfer/redis/redis_data.h"
#include "storage/rdb/decode.h"

namespace server {

// What the file says about a key, apart from its name and value.
struct RdbKeyInfo {
  uint64_t offset = 0;
  int64_t expire_at_ms = storage::kNoExpiry;
  uint32_t access = 0;  // The LRU or LFU state.
  int database = 0;
  storage::rdb::ValueType type = {};
  bool is_left_out = false;  // It has expired.
};

class KeyInserter {
 public:
  KeyInserter(const LoadOptions& options, const storage::rdb::DecodeOptions& decoding,
              LoadProgress& progress, RedisData& data);

  void TagNext(
      std::string_view tags);  // The bytes of storage::Tags, for the key that is added next.
  // A later call may report the error for a duplicate key or a damaged value.
  storage::Status AddEncoded(const RdbKeyInfo& info, std::string_view key, std::string_view value);
  storage::Status AddDecoded(const RdbKeyInfo& info, storage::ItemPtr item);
  storage::Status Flush();

  uint64_t empty_keys() const { return empty_keys_; }

 private:
  static constexpr size_t kPrefetchKeys = 64;

  struct Entry {
    RdbKeyInfo info;
    size_t key_at = 0;  // In the batch's bytes. The value follows the key.
    size_t key_size = 0;
    uint64_t hash = 0;
    storage::ItemPtr item = nullptr;  // It stays null if the value is damaged.
  };
  struct Batch {
    std::string bytes;
    std::vector<Entry> entries;
    std::map<size_t, std::string> tags;  // By the index of the entry. Most keys have none.
    size_t decoded = 0;                  // The number of entries that Decode has finished.
    size_t decoded_bytes = 0;            // Their part of `bytes`.
    bool lacks_memory = false;           // That is why an item is null.
  };

  // Values may be far larger than their bytes. It stops before the first one that exceeds a share
  // of the memory or is refused. So a large value takes its memory only when it is next.
  static void DecodeAhead(Batch& batch, storage::rdb::DecodeOptions options,
                          base::BudgetRef memory);
  // Continues until the values take more than `bytes_max`.
  static void Decode(Batch& batch, storage::rdb::DecodeOptions options, size_t bytes_max);
  storage::Status Add(Entry entry);
  void Prefetch(std::span<const Entry> entries) const;
  bool HasRoomFor(const storage::Item& item);
  storage::Status InsertOldest();
  storage::Status Insert(Batch& batch, size_t index);

  // The members are destroyed in reverse order, so the thread ends before its batch is freed.
  struct Job {
    Batch batch;
    std::future<void> decoded;
  };

  const LoadOptions& options_;
  const storage::rdb::DecodeOptions& decoding_;
  const size_t decoded_bytes_max_;
  LoadProgress& progress_;
  RedisData& data_;
  Batch filling_;
  std::deque<Job> jobs_;
  uint64_t empty_keys_ = 0;
  size_t added_bytes_ = 0;    // By AddDecoded, since the last Flush.
  size_t unasked_bytes_ = 0;  // See HasRoomFor.
  bool is_full_ = false;
};

}  // namespace server
