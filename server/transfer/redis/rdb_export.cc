#include "server/transfer/redis/rdb_export.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cassert>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "server/call/replies.h"
#include "server/platform/config/version.h"
#include "server/transfer/redis/load_errors.h"
#include "server/transfer/redis/rdb_format.h"
#include "server/transfer/redis/transcoding/transcoder.h"
#include "storage/keyspace/frozen_value.h"
#include "storage/keyspace/keyspace_state.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/tiering/value_reference.h"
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

// Blocks the export's thread, for longer than a client may hold memory without progress.
bool AwaitExportMemory(base::BudgetRef memory, const storage::rdb::Output& out, size_t bytes) {
  constexpr std::chrono::milliseconds kPause(20);
  for (auto tries = std::chrono::seconds(40) / kPause; tries > 0 && out.ok(); --tries) {
    const base::Grant grant = base::Reservation(memory, base::MemoryUse::kUpkeep).GrowOrWait(bytes);
    if (grant != base::Grant::kLater) return grant == base::Grant::kYes;
    std::this_thread::sleep_for(kPause);
  }
  return false;
}

// Writes a file through a buffer, and ends it with the CRC-64 of its contents.
class RdbOutput final : public storage::rdb::Output {
 public:
  RdbOutput(std::string& bytes, storage::rdb::Compression method, storage::File& file,
            const ExportProgress& progress)
      : Output(bytes, method), file_(file), progress_(progress) {}

  void Drain() override {
    YieldRegularly();
    if (buffer().size() >= kBufferBytes) Flush();
  }
  uint64_t size() const override { return written_ + Output::size(); }
  void FillIn(uint64_t offset, std::string_view bytes) override;
  bool ok() const override { return status_ && !progress_.cancelled; }
  storage::Error error() const {  // Requires !ok().
    if (!status_) return status_.error();
    return {storage::Code::kIo, "writing the RDB file was cancelled"};
  }
  storage::Status Finish();

 private:
  static constexpr size_t kBufferBytes = 256 << 10;
  // Even a file that need not last is synced in steps. Otherwise the kernel writes gigabytes at
  // once, and the log's syncs wait for them.
  static constexpr size_t kSyncBytes = 2 << 20;

  void Flush();
  void YieldRegularly();

  storage::File& file_;
  const ExportProgress& progress_;
  storage::Status status_;
  uint64_t written_ = 0;
  uint64_t checksum_ = 0;  // Covers the written bytes.
  uint64_t yielded_at_ = 0;
  uint64_t next_yield_ns_ = 0;
};

void RdbOutput::Flush() {
  checksum_ = storage::rdb::Crc64(buffer(), checksum_);
  for (std::string_view rest = buffer(); !rest.empty();) {
    const std::string_view piece = rest.substr(0, kSyncBytes - written_ % kSyncBytes);
    if (status_) status_ = file_.WriteAt(written_, piece);
    written_ += piece.size();
    rest.remove_prefix(piece.size());
    if (status_ && written_ % kSyncBytes == 0) status_ = file_.SyncData();
  }
  buffer().clear();
}

// The scheduler may queue an event loop behind this thread for a whole time slice of some
// milliseconds, whatever their priorities.
void RdbOutput::YieldRegularly() {
  constexpr uint64_t kYieldBytes = 8 << 10;
  if (size() - yielded_at_ < kYieldBytes) return;
  yielded_at_ = size();
  const uint64_t before = base::ReadAwakeNs();
  if (before < next_yield_ns_) return;
  std::this_thread::yield();
  // On a saturated machine each yield costs a whole time slice, and the export must still end.
  next_yield_ns_ = before + 4 * (base::ReadAwakeNs() - before);
}

// The CRC is linear: it changes by the CRC of a file that has these bytes and otherwise zeros.
void RdbOutput::FillIn(uint64_t offset, std::string_view bytes) {
  if (offset >= written_) return Output::FillIn(offset - written_, bytes);
  assert(offset + bytes.size() <= written_);
  checksum_ ^=
      storage::rdb::Crc64OfZeros(written_ - offset - bytes.size(), storage::rdb::Crc64(bytes));
  if (status_) status_ = file_.WriteAt(offset, bytes);
}

storage::Status RdbOutput::Finish() {
  Flush();
  storage::rdb::AppendFixed(buffer(), checksum_);
  Flush();
  return status_ ? file_.SyncData() : status_;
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
    for (const uint64_t count : {keys, expiring})
      bytes += storage::rdb::WideLength(std::min<uint64_t>(count, UINT32_MAX));
    return bytes;
  }
};

// Writes in one pass. The version and the size hints depend on the keys, and are filled in last.
class RdbExport {
 public:
  RdbExport(const ExportOptions& options, storage::File& file, ExportProgress& progress)
      : options_(options),
        progress_(progress),
        now_ms_(options.now_s * 1000),
        compression_(options.compresses ? storage::rdb::Compression::kLzf
                                        : storage::rdb::Compression::kNone),
        output_(out_, compression_, file, progress) {
    out_.append(kRdbHeaderBytes, '\0');
    AppendAuxFields(options);
    for (const std::vector<std::string>& command : options.definitions) AppendDefinition(command);
    for (const auto& [name, code] : options.libraries) {
      storage::rdb::AppendFixed(out_, RdbOpcode::kFunction);
      storage::rdb::AppendString(out_, code, compression_);
    }
  }

  storage::Status Add(storage::CheckpointReader& checkpoint) {
    while (output_.ok()) {
      const auto next = checkpoint.Next();
      if (!next) return std::unexpected(next.error());
      const std::optional<storage::CheckpointRow>& row = *next;
      if (transcoder_ && (!row || row->offset == 0))
        return std::unexpected(
            storage::Error{storage::Code::kCorrupt, "checkpoint value: cut off"});
      if (!row) return {};
      if (row->database == storage::kLedgerDatabase) continue;
      if (row->is_whole() && storage::IsReference(row->value)) {
        ++progress_.missing_keys;
        continue;
      }
      const uint64_t seed = checkpoint.info().hash_seed;
      const bool is_small = row->is_whole() && row->value.size() < storage::kLargeValueBytes;
      storage::Status status = is_small ? AddSmall(*row, seed) : AddPiece(*row, seed);
      if (!status && output_.ok()) {
        status.error().what += ", in " + DescribeKey(row->key, row->database);
        return status;
      }
      output_.Drain();
    }
    return std::unexpected(output_.error());
  }

  storage::Status Finish() {
    const std::string missing = std::to_string(progress_.missing_keys);
    storage::rdb::AppendFixed(out_, RdbOpcode::kAux);
    storage::rdb::AppendString(out_, kRdbAuxMissing, storage::rdb::Compression::kNone);
    storage::rdb::AppendLength(out_, kRdbMissingDigits);
    out_.append(kRdbMissingDigits - missing.size(), '0').append(missing);
    storage::rdb::AppendFixed(out_, RdbOpcode::kEnd);
    for (const auto& [index, hint] : hints_) output_.FillIn(hint.offset, hint.Encode());
    const char* const magic = version_ < storage::rdb::kFirstOfValkey ? "REDIS00" : "VALKEY0";
    output_.FillIn(0, magic + std::to_string(version_));
    return output_.Finish();
  }

  uint64_t size() const { return output_.size(); }

 private:
  storage::Status AddSmall(const storage::CheckpointRow& row, uint64_t seed) {
    const auto item = storage::DecodeValue(row.key, row.value, seed);
    if (!item) return std::unexpected(item.error());
    if (!(*item)->hidden()) AppendKey(row.database, **item);
    return {};
  }

  storage::Status AddPiece(const storage::CheckpointRow& row, uint64_t seed) {
    if (row.offset == 0) BeginPieces(row, seed);
    if (is_hidden_) return {};
    assert(transcoder_);  // A reader begins each value with its first piece.
    storage::Status added = transcoder_->Add(row.value);
    if (is_hidden_) {
      transcoder_.reset();
      return {};
    }
    if (!added || row.continues) return added;
    const auto type = std::exchange(transcoder_, nullptr)->Finish();
    if (!type) return std::unexpected(type.error());
    output_.FillIn(type_at_, std::string(1, static_cast<char>(*type)));
    version_ = std::max(version_, storage::rdb::VersionFor(*type));
    return {};
  }

  void BeginPieces(const storage::CheckpointRow& row, uint64_t seed) {
    is_hidden_ = false;
    auto on_head = [this, database = row.database,
                    key = std::string(row.key)](const storage::ValueHead& head) {
      // An item without the value tells what the expiry and the note mean.
      const storage::ItemPtr shell(storage::ItemFactory::WithNote(
          storage::ItemFactory::NewString("", "", head.expire_at_ms), head.note));
      is_hidden_ = shell->hidden();
      if (is_hidden_) return false;
      BeginKey(database, *shell);
      type_at_ = output_.Zeros(1);
      storage::rdb::AppendString(out_, key, storage::rdb::Compression::kNone);
      return true;
    };
    transcoder_ = Transcoder::Create(
        output_,
        {.size = row.is_whole() ? row.value.size() : row.size,
         .hash_seed = seed,
         .now_ms = now_ms_,
         .for_valkey = options_.for_valkey,
         .await_memory = std::bind_front(AwaitExportMemory, options_.memory, std::cref(output_)),
         .new_file = options_.new_file,
         .on_head = std::move(on_head)});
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
    hint->second.offset = output_.Zeros(hint->second.Encode().size());
  }

  // Writes the records that precede a key.
  void BeginKey(int database, const storage::Item& item) {
    if (database != database_) Select(database);
    progress_.keys.fetch_add(1, std::memory_order_relaxed);
    DatabaseSizeHint& hint = hints_[database_];
    ++hint.keys;
    if (item.has_note()) AppendTags(item.note().tags);
    if (item.expires()) {
      ++hint.expiring;
      storage::rdb::AppendFixed(out_, RdbOpcode::kDeadlineMs);
      storage::rdb::AppendFixed(out_, item.expire_at_ms());
    }
  }

  void AppendKey(int database, const storage::Item& item) {
    BeginKey(database, item);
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
    version_ = std::max(version_, storage::rdb::VersionFor(type));
    // Move the type in front of the key.
    std::rotate(&out_[key_at], &out_[type_at], &out_[type_at + 1]);
  }

  // Only Redis 8.6 and later read producers, so they are left out if just their totals are lost.
  void AppendStreamWithProducers(const storage::Item& item) {
    const storage::StreamProducers& producers = *item.stream().producers();
    const bool matter = producers.limits() != storage::StreamProducers::Limits() ||
                        producers.Count(now_ms_).messages > 0;
    if (options_.for_valkey || !matter) {
      return storage::rdb::EncodeStreamWithoutProducers(item.stream(), out_, compression_);
    }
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

  const ExportOptions& options_;
  ExportProgress& progress_;
  const int64_t now_ms_;
  const storage::rdb::Compression compression_;
  std::string out_;
  RdbOutput output_;
  std::unique_ptr<Transcoder> transcoder_;  // For a large value, like the next two.
  uint64_t type_at_ = 0;
  bool is_hidden_ = false;
  uint16_t version_ = storage::rdb::kVersion;
  int database_ = -1;
  std::map<int, DatabaseSizeHint> hints_;
  std::array<uint32_t, 33> uncompressed_in_a_row_ = {};  // By the bit width of the size.
};

}  // namespace

storage::Result<uint64_t> ExportRdb(CheckpointReaders checkpoints, const ExportOptions& options,
                                    storage::File& file, ExportProgress& progress) {
  progress.missing_keys = 0;
  RdbExport rdb(options, file, progress);
  for (std::unique_ptr<storage::CheckpointReader>& checkpoint : checkpoints) {
    const storage::Status status = rdb.Add(*checkpoint);
    if (!status) return std::unexpected(status.error());
    checkpoint.reset();  // Frees its read buffers.
  }
  if (const storage::Status status = rdb.Finish(); !status) return std::unexpected(status.error());
  return rdb.size();
}

std::string DescribeMissingKeys(const ExportProgress& progress) {
  return "it lacks " + std::to_string(progress.missing_keys) +
         " keys whose values are unreadable; see UNREADABLE KEYS";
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
