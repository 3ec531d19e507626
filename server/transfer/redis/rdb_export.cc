#include "server/transfer/redis/rdb_export.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cassert>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <thread>

#include "base/clock.h"
#include "server/call/replies.h"
#include "server/platform/config/version.h"
#include "server/transfer/redis/rdb_format.h"
#include "storage/keyspace/keyspace_state.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/value_codec.h"
#include "storage/rdb/crc64.h"
#include "storage/rdb/encode.h"
#include "storage/rdb/format.h"
#include "storage/rdb/reader.h"
#include "storage/rdb/writer.h"
#include "storage/types/hash.h"
#include "storage/types/stream.h"

namespace server {
namespace {

// Writes a file through a buffer, and ends it with the CRC-64 of its contents.
class RdbOutput {
 public:
  explicit RdbOutput(storage::File& file) : file_(file) {}

  std::string& buffer() { return buffer_; }  // Append to it, and flush when it is full.
  bool full() const { return buffer_.size() >= kBufferBytes; }
  uint64_t size() const { return written_ + buffer_.size(); }
  storage::Status Flush();

  // Overwrites flushed zero bytes, for values that are known only at the end.
  storage::Status FillIn(uint64_t offset, std::string_view bytes);
  storage::Status Finish();  // Call it after Flush.

 private:
  static constexpr size_t kBufferBytes = 256 << 10;
  // Even a file that need not last is synced in steps. Otherwise the kernel writes gigabytes at
  // once, and the log's syncs wait for them.
  static constexpr size_t kSyncBytes = 2 << 20;

  storage::File& file_;
  std::string buffer_;
  uint64_t written_ = 0;
  uint64_t checksum_ = 0;  // Covers the written bytes.
};

storage::Status RdbOutput::Flush() {
  checksum_ = storage::rdb::Crc64(buffer_, checksum_);
  for (std::string_view rest = buffer_; !rest.empty();) {
    const std::string_view piece = rest.substr(0, kSyncBytes - written_ % kSyncBytes);
    if (storage::Status status = file_.WriteAt(written_, piece); !status) return status;
    written_ += piece.size();
    rest.remove_prefix(piece.size());
    if (written_ % kSyncBytes != 0) continue;
    if (storage::Status status = file_.SyncData(); !status) return status;
  }
  buffer_.clear();
  return {};
}

// The CRC is linear: it changes by the CRC of a file that has these bytes and otherwise zeros.
storage::Status RdbOutput::FillIn(uint64_t offset, std::string_view bytes) {
  assert(offset + bytes.size() <= written_);
  checksum_ ^=
      storage::rdb::Crc64OfZeros(written_ - offset - bytes.size(), storage::rdb::Crc64(bytes));
  return file_.WriteAt(offset, bytes);
}

storage::Status RdbOutput::Finish() {
  assert(buffer_.empty());
  storage::rdb::AppendFixed(buffer_, checksum_);
  if (storage::Status status = Flush(); !status) return status;
  return file_.SyncData();
}

constexpr std::string_view kOwnAuxField = "loomcache-ver";

// The operands of RESIZEDB, which spare Redis the rehashing while it loads.
struct DatabaseSizeHint {
  uint64_t offset = 0;
  uint64_t keys = 0;
  uint64_t expiring = 0;

  // Uses 32-bit lengths, so that the space can be reserved before the keys are counted.
  std::string Encode() const {
    std::string bytes;
    for (const uint64_t count : {keys, expiring}) {
      bytes += '\x80';
      const auto capped = static_cast<uint32_t>(std::min<uint64_t>(count, UINT32_MAX));
      storage::rdb::AppendFixed(bytes, __builtin_bswap32(capped));
    }
    return bytes;
  }
};

// Writes in one pass. The version and the size hints depend on the keys, and are filled in last.
class RdbExport {
 public:
  RdbExport(const ExportOptions& options, storage::File& file)
      : output_(file),
        out_(output_.buffer()),
        for_valkey_(options.for_valkey),
        now_ms_(options.now_s * 1000),
        compression_(options.compresses ? storage::rdb::Compression::kLzf
                                        : storage::rdb::Compression::kNone) {
    out_.append(kRdbHeaderBytes, '\0');
    AppendAuxFields(options);
    for (const std::vector<std::string>& command : options.definitions) AppendDefinition(command);
    for (const auto& [name, code] : options.libraries) {
      storage::rdb::AppendFixed(out_, RdbOpcode::kFunction);
      storage::rdb::AppendString(out_, code, compression_);
    }
  }

  storage::Status Add(storage::CheckpointReader& checkpoint, ExportProgress& progress) {
    while (!progress.cancelled) {
      const auto next = checkpoint.Next();
      if (!next) return tl::unexpected(next.error());
      const std::optional<storage::CheckpointRow>& row = *next;
      if (!row) return {};
      if (row->database == storage::kLedgerDatabase) continue;
      const auto item = storage::DecodeValue(row->key, row->value, checkpoint.info().hash_seed);
      if (!item) return tl::unexpected(item.error());
      checkpoint.ReleaseValue();
      if ((*item)->hidden()) continue;
      if (row->database != database_) Select(row->database);
      AppendKey(**item);
      progress.keys.fetch_add(1, std::memory_order_relaxed);
      YieldRegularly();
      if (!output_.full()) continue;
      if (storage::Status status = output_.Flush(); !status) return status;
    }
    return tl::unexpected(storage::Error{storage::Code::kIo, "writing the RDB file was cancelled"});
  }

  storage::Status Finish() {
    storage::rdb::AppendFixed(out_, RdbOpcode::kEnd);
    if (storage::Status status = output_.Flush(); !status) return status;
    for (const auto& [index, hint] : hints_) {
      if (storage::Status status = output_.FillIn(hint.offset, hint.Encode()); !status)
        return status;
    }
    const char* const magic = version_ < storage::rdb::kFirstOfValkey ? "REDIS00" : "VALKEY0";
    const storage::Status status = output_.FillIn(0, magic + std::to_string(version_));
    return status ? output_.Finish() : status;
  }

  uint64_t size() const { return output_.size(); }

 private:
  // The scheduler may queue an event loop behind this thread for a whole time slice of some
  // milliseconds, whatever their priorities.
  void YieldRegularly() {
    constexpr uint64_t kYieldBytes = 8 << 10;
    if (size() - yielded_at_ < kYieldBytes) return;
    yielded_at_ = size();
    const uint64_t before = base::ReadAwakeNs();
    if (before < next_yield_ns_) return;
    std::this_thread::yield();
    // On a saturated machine each yield costs a whole time slice, and the export must still end.
    next_yield_ns_ = before + 4 * (base::ReadAwakeNs() - before);
  }

  void AppendAux(std::string_view name, std::string_view value) {
    storage::rdb::AppendFixed(out_, RdbOpcode::kAux);
    storage::rdb::AppendString(out_, name, storage::rdb::Compression::kNone);
    storage::rdb::AppendString(out_, value, storage::rdb::Compression::kNone);
  }

  void AppendTags(const storage::Tags& tags) {
    std::string strings;
    tags.ForEach([&strings](std::string_view tag) {
      storage::rdb::AppendString(strings, tag, storage::rdb::Compression::kNone);
    });
    if (!strings.empty()) AppendAux(kRdbAuxTags, strings);
  }

  void AppendDefinition(const std::vector<std::string>& command) {
    std::string strings;
    for (const std::string& word : command)
      storage::rdb::AppendString(strings, word, storage::rdb::Compression::kNone);
    AppendAux(kRdbAuxDefinition, strings);
  }

  void AppendAuxFields(const ExportOptions& options) {
    AppendAux("redis-ver", commands::kCompatibleRedisVersion);
    AppendAux("redis-bits", "64");
    AppendAux("ctime", std::to_string(options.now_s));
    AppendAux(kOwnAuxField, kVersion);
    if (options.slots != discovery::SlotSet::All())
      AppendAux(kRdbAuxSlots, options.slots.ToString());
    if (!options.position) return;
    AppendAux("repl-stream-db", std::to_string(options.position->database));
    AppendAux("repl-id", options.position->id);
    AppendAux("repl-offset", std::to_string(options.position->offset));
  }

  // A database is selected again for each checkpoint that has keys in it.
  void Select(int database) {
    database_ = database;
    storage::rdb::AppendFixed(out_, RdbOpcode::kSelectDb);
    storage::rdb::AppendLength(out_, static_cast<uint64_t>(database));
    const auto [hint, is_new] = hints_.try_emplace(database);
    if (!is_new) return;
    storage::rdb::AppendFixed(out_, RdbOpcode::kResizeDb);
    hint->second.offset = output_.size();
    out_.append(hint->second.Encode().size(), '\0');
  }

  void AppendKey(const storage::Item& item) {
    DatabaseSizeHint& hint = hints_[database_];
    ++hint.keys;
    if (item.has_note()) AppendTags(item.note().tags);
    if (item.expires()) {
      ++hint.expiring;
      storage::rdb::AppendFixed(out_, RdbOpcode::kDeadlineMs);
      storage::rdb::AppendFixed(out_, item.expire_at_ms());
    }
    const size_t key_at = out_.size();
    storage::rdb::AppendString(out_, item.key(), storage::rdb::Compression::kNone);
    const size_t type_at = out_.size();
    if (item.type() == storage::Type::kHash && item.hash().deadlines() != nullptr) {
      AppendHashWithDeadlines(item);
    } else if (storage::rdb::HasProducers(item)) {
      AppendStreamWithProducers(item);
    } else {
      AppendValue(item);
    }
    // Move the type in front of the key.
    std::rotate(&out_[key_at], &out_[type_at], &out_[type_at + 1]);
  }

  void AppendHashWithDeadlines(const storage::Item& item) {
    version_ = std::max(
        version_, for_valkey_ ? storage::rdb::kFirstOfValkey : storage::rdb::kVersionOfDeadlines);
    for_valkey_ ? storage::rdb::EncodeHashForValkey(item.hash(), out_, compression_)
                : AppendValue(item);
  }

  // Only Redis 8.6 and later read producers, so they are left out if just their totals are lost.
  void AppendStreamWithProducers(const storage::Item& item) {
    const storage::StreamProducers& producers = *item.stream().producers();
    const bool matter = producers.limits() != storage::StreamProducers::Limits() ||
                        producers.Count(now_ms_).messages > 0;
    if (for_valkey_ || !matter) {
      return storage::rdb::EncodeStreamWithoutProducers(item.stream(), out_, compression_);
    }
    version_ = std::max(version_, storage::rdb::kVersionOfProducers);
    AppendValue(item);
  }

  // Trying to compress random bytes takes most of an export's time. After a series of failures,
  // only samples of the strings of that size are tried, until one succeeds.
  void AppendValue(const storage::Item& item) {
    constexpr uint32_t kFailuresMax = 64;
    constexpr uint32_t kSampleInterval = 16;
    if (item.type() != storage::Type::kString) {
      return storage::rdb::EncodeItem(item, out_, compression_);
    }
    uint32_t& failures = uncompressed_in_a_row_[std::bit_width(item.string().size())];
    const bool tries = failures < kFailuresMax || failures % kSampleInterval == 0;
    const size_t uncompressed_end = out_.size() + item.string().size();
    storage::rdb::EncodeItem(item, out_, tries ? compression_ : storage::rdb::Compression::kNone);
    failures = out_.size() < uncompressed_end ? 0 : failures + 1;
  }

  RdbOutput output_;
  std::string& out_;
  const bool for_valkey_;
  const int64_t now_ms_;
  const storage::rdb::Compression compression_;
  uint16_t version_ = storage::rdb::kVersion;
  int database_ = -1;
  uint64_t yielded_at_ = 0;
  uint64_t next_yield_ns_ = 0;
  std::map<int, DatabaseSizeHint> hints_;
  std::array<uint32_t, 33> uncompressed_in_a_row_ = {};  // By the bit width of the size.
};

}  // namespace

storage::Result<uint64_t> ExportRdb(CheckpointReaders checkpoints, const ExportOptions& options,
                                    storage::File& file, ExportProgress& progress) {
  RdbExport rdb(options, file);
  for (std::unique_ptr<storage::CheckpointReader>& checkpoint : checkpoints) {
    const storage::Status status = rdb.Add(*checkpoint, progress);
    if (!status) return tl::unexpected(status.error());
    checkpoint.reset();  // Frees its read buffers.
  }
  if (const storage::Status status = rdb.Finish(); !status) return tl::unexpected(status.error());
  return rdb.size();
}

bool IsOwnRdb(const storage::File& file) {
  char head[256];
  storage::rdb::Reader in(std::string_view(head, file.ReadAt(0, head, sizeof(head)).value_or(0)));
  if (!in.TakeBytes(kRdbHeaderBytes).starts_with("REDIS")) return false;
  while (in.Take<RdbOpcode>() == RdbOpcode::kAux) {
    if (in.TakeStringView() == kOwnAuxField) return true;
    in.TakeStringView();
  }
  return false;
}

}  // namespace server
