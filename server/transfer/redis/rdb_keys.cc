#include "server/transfer/redis/rdb_keys.h"

#include <algorithm>
#include <bit>
#include <thread>

#include "base/clock.h"
#include "server/transfer/redis/load_errors.h"
#include "server/transfer/redis/rdb_format.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/value_codec.h"
#include "storage/rdb/encode.h"
#include "storage/types/hash.h"
#include "storage/types/stream.h"

namespace server {

void AppendRdbAux(std::string& out, std::string_view name, std::string_view value) {
  storage::rdb::AppendFixed(out, RdbOpcode::kAux);
  storage::rdb::AppendString(out, name, storage::rdb::Compression::kNone);
  storage::rdb::AppendString(out, value, storage::rdb::Compression::kNone);
}

void AppendRdbDefinition(std::string& out, const std::vector<std::string>& command) {
  std::string strings;
  for (const std::string& word : command)
    storage::rdb::AppendString(strings, word, storage::rdb::Compression::kNone);
  AppendRdbAux(out, kRdbAuxDefinition, strings);
}

void AppendRdbLibrary(std::string& out, std::string_view code, storage::rdb::Compression method) {
  storage::rdb::AppendFixed(out, RdbOpcode::kFunction);
  storage::rdb::AppendString(out, code, method);
}

void AppendRdbHead(std::string& out, storage::Tags tags, int64_t expire_at_ms) {
  if (!tags.empty()) {
    std::string strings;
    tags.ForEach([&strings](std::string_view tag) {
      storage::rdb::AppendString(strings, tag, storage::rdb::Compression::kNone);
    });
    AppendRdbAux(out, kRdbAuxTags, strings);
  }
  if (expire_at_ms == storage::kNoExpiry) return;
  storage::rdb::AppendFixed(out, RdbOpcode::kDeadlineMs);
  storage::rdb::AppendFixed(out, expire_at_ms);
}

void RegularYield::OnOutput(uint64_t total_bytes) {
  constexpr uint64_t kYieldBytes = 8 << 10;
  if (total_bytes / kYieldBytes == yielded_at_ / kYieldBytes) return;
  yielded_at_ = total_bytes;
  const uint64_t before = base::ReadAwakeNs();
  if (before < next_ns_) return;
  std::this_thread::yield();
  // On a saturated machine each yield costs a whole time slice, and the export must still end.
  next_ns_ = before + 4 * (base::ReadAwakeNs() - before);
}

RdbKeyEncoder::RdbKeyEncoder(const ExportOptions& options, std::string& out)
    : options_(options), compression_(CompressionOf(options)), out_(out) {}

storage::Status RdbKeyEncoder::AppendRows(const storage::RowBatch& rows, uint64_t hash_seed) {
  for (size_t index = 0; index < rows.size(); ++index) {
    const storage::CheckpointRow row = rows.At(index);
    auto item = storage::DecodeValue(row.key, row.value, hash_seed);
    if (!item) {
      item.error().what += ", in " + DescribeKey(row.key, row.database);
      return std::unexpected(item.error());
    }
    if (!(*item)->hidden()) AppendKey(**item);
    yield_.OnOutput(out_.size());
  }
  return {};
}

void RdbKeyEncoder::BeginKey(const storage::Item& item) {
  ++counts_.keys;
  if (item.expires()) ++counts_.expiring;
  AppendRdbHead(out_, item.has_note() ? item.note().tags : storage::Tags(), item.expire_at_ms());
}

void RdbKeyEncoder::AppendKey(const storage::Item& item) {
  BeginKey(item);
  const size_t key_at = out_.size();
  storage::rdb::AppendString(out_, item.key(), storage::rdb::Compression::kNone);
  const size_t type_at = out_.size();
  if (options_.for_valkey && item.type() == storage::Type::kHash &&
      item.hash().deadlines() != nullptr) {
    storage::rdb::EncodeHashForValkey(item.hash(), out_, compression_);
  } else if (storage::rdb::HasProducers(item)) {
    AppendStreamWithProducers(item);
  } else {
    AppendValue(item);
  }
  const auto type = static_cast<storage::rdb::ValueType>(out_[type_at]);
  counts_.version = std::max(counts_.version, storage::rdb::VersionFor(type));
  // Move the type in front of the key.
  std::rotate(&out_[key_at], &out_[type_at], &out_[type_at + 1]);
}

// Only Redis 8.6 and later read producers, so they are left out if just their totals are lost.
void RdbKeyEncoder::AppendStreamWithProducers(const storage::Item& item) {
  const storage::StreamProducers& producers = *item.stream().producers();
  const bool matter = producers.limits() != storage::StreamProducers::Limits() ||
                      producers.Count(options_.now_s * 1000).messages > 0;
  if (options_.for_valkey || !matter)
    return storage::rdb::EncodeStreamWithoutProducers(item.stream(), out_, compression_);
  AppendValue(item);
}

// Trying to compress random bytes takes most of an export's time. After a series of failures, only
// samples of the strings of that size are tried, until one succeeds.
void RdbKeyEncoder::AppendValue(const storage::Item& item) {
  constexpr uint32_t kFailuresMax = 64;
  constexpr uint32_t kSampleInterval = 16;
  if (item.type() != storage::Type::kString)
    return storage::rdb::EncodeItem(item, out_, compression_);
  uint32_t& failures = uncompressed_in_a_row_[std::bit_width(item.string().size())];
  const bool tries = failures < kFailuresMax || failures % kSampleInterval == 0;
  const size_t uncompressed_end = out_.size() + item.string().size();
  storage::rdb::EncodeItem(item, out_, tries ? compression_ : storage::rdb::Compression::kNone);
  failures = out_.size() < uncompressed_end ? 0 : failures + 1;
}

}  // namespace server
