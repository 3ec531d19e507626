#include "server/transfer/redis/rdb_export.h"

#include <algorithm>
#include <cassert>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <map>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "base/field_codec.h"
#include "base/task_threads.h"
#include "server/call/replies.h"
#include "server/platform/config/version.h"
#include "server/transfer/redis/load_errors.h"
#include "server/transfer/redis/rdb_format.h"
#include "server/transfer/redis/rdb_keys.h"
#include "server/transfer/redis/rdb_output.h"
#include "server/transfer/redis/transcoding/transcoder.h"
#include "storage/keyspace/frozen_value.h"
#include "storage/keyspace/keyspace_state.h"
#include "storage/keyspace/staged_value.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/keyspace/value_codec.h"
#include "storage/rdb/format.h"
#include "storage/rdb/reader.h"
#include "storage/rdb/writer.h"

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
        output_(out_, CompressionOf(options), file, progress),
        heads_(options, out_),
        threads_(options.threads) {
    constexpr size_t kWaitingJobs = 3;  // The threads go on with those while this one syncs.
    const size_t jobs = options.threads == 0 ? 1 : options.threads + kWaitingJobs;
    while (jobs_.size() < jobs) jobs_.emplace_back(options);
    out_.append(kRdbHeaderBytes, '\0');
    AppendAuxFields(options);
    for (const std::vector<std::string>& command : options.definitions)
      AppendRdbDefinition(out_, command);
    for (const auto& [name, code] : options.libraries)
      AppendRdbLibrary(out_, code, CompressionOf(options));
  }

  storage::Status Add(storage::CheckpointReader& checkpoint, size_t number) {
    hash_seed_ = checkpoint.info().hash_seed;
    while (output_.ok()) {
      const auto next = checkpoint.Next();
      if (!next) return std::unexpected(next.error());
      const std::optional<storage::CheckpointRow>& row = *next;
      if (transcoder_ && (!row || row->offset == 0))
        return std::unexpected(
            storage::Error{storage::Code::kCorrupt, "checkpoint value: cut off"});
      if (!row) return FinishJobs();
      if (row->database == storage::kLedgerDatabase) {
        AddStaged(*row, number);
        continue;
      }
      if (row->is_whole() && storage::IsReference(row->value)) {
        ++progress_.missing_keys;
        continue;
      }
      const bool is_small = row->is_whole() && row->value.size() < storage::kLargeValueBytes;
      const storage::Status status = is_small ? AddSmall(*row) : AddLarge(*row);
      if (!status && output_.ok()) return status;
    }
    return std::unexpected(output_.error());
  }

  storage::Status Finish() {
    const std::string missing = std::to_string(progress_.missing_keys);
    storage::rdb::AppendFixed(out_, RdbOpcode::kAux);
    storage::rdb::AppendString(out_, kRdbAuxMissing, storage::rdb::Compression::kNone);
    storage::rdb::AppendLength(out_, kRdbMissingDigits);
    out_.append(kRdbMissingDigits - missing.size(), '0').append(missing);
    for (const auto& [index, hint] : hints_) output_.FillIn(hint.offset, hint.Encode());
    return output_.Finish(version_);
  }

  uint64_t size() const { return output_.size(); }

 private:
  // Small keys of one database. Decoding and compressing them is most of an export's work.
  struct Job {
    explicit Job(const ExportOptions& options) : encoder(options, bytes) {}

    storage::RowBatch rows;
    int database = 0;
    std::string bytes;
    RdbKeyEncoder encoder;
    std::future<storage::Status> encoded;
  };

  storage::Status AddSmall(const storage::CheckpointRow& row) {
    if (jobs_[filling_].rows.is_full() || jobs_[filling_].database != row.database) {
      if (storage::Status status = NextJob(); !status) return status;
    }
    jobs_[filling_].database = row.database;
    jobs_[filling_].rows.Add(row);
    return {};
  }

  // Starts the job that is being filled, and writes the oldest one, which is filled next.
  storage::Status NextJob() {
    Job& full = jobs_[filling_];
    filling_ = (filling_ + 1) % jobs_.size();
    Job& oldest = jobs_[filling_];
    const auto encode = [&full, seed = hash_seed_] {
      return full.encoder.AppendRows(full.rows, seed);
    };
    if (full.rows.is_full()) {
      full.encoded = threads_.Run(encode);
    } else if (full.rows.size() != 0) {
      full.encoded = std::async(std::launch::deferred, encode);
    }
    return oldest.encoded.valid() ? Write(oldest) : storage::Status();
  }

  storage::Status Write(Job& job) {
    if (storage::Status status = job.encoded.get(); !status) return status;
    if (!job.bytes.empty()) Select(job.database);
    Count(job.encoder.TakeCounts());
    out_ += job.bytes;
    job.bytes.clear();
    job.rows.Clear();
    output_.Drain();
    return {};
  }

  storage::Status FinishJobs() {
    storage::Status status;
    for (size_t count = 0; count < jobs_.size() && status; ++count) status = NextJob();
    return status;
  }

  void Count(const RdbKeyEncoder::Counts& counts) {
    if (counts.keys == 0) return;
    progress_.keys += counts.keys;
    hints_[database_].keys += counts.keys;
    hints_[database_].expiring += counts.expiring;
    version_ = std::max(version_, counts.version);
  }

  storage::Status AddLarge(const storage::CheckpointRow& row) {
    if (row.offset == 0) {
      if (storage::Status status = FinishJobs(); !status) return status;
      BeginPieces(row);
    }
    storage::Status status = AddPiece(row);
    if (!status) status.error().what += ", in " + DescribeKey(row.key, row.database);
    output_.Drain();
    return status;
  }

  storage::Status AddPiece(const storage::CheckpointRow& row) {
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

  void BeginPieces(const storage::CheckpointRow& row) {
    is_hidden_ = false;
    auto on_head = [this, database = row.database,
                    key = std::string(row.key)](const storage::ValueHead& head) {
      // An item without the value tells what the expiry and the note mean.
      const storage::ItemPtr shell(storage::ItemFactory::WithNote(
          storage::ItemFactory::NewString("", "", head.expire_at_ms), head.note));
      is_hidden_ = shell->hidden();
      if (is_hidden_) return false;
      Select(database);
      heads_.BeginKey(*shell);
      Count(heads_.TakeCounts());
      type_at_ = output_.Zeros(1);
      storage::rdb::AppendString(out_, key, storage::rdb::Compression::kNone);
      return true;
    };
    transcoder_ = Transcoder::Create(
        output_,
        {.size = row.is_whole() ? row.value.size() : row.size,
         .hash_seed = hash_seed_,
         .now_ms = options_.now_s * 1000,
         .for_valkey = options_.for_valkey,
         .await_memory = std::bind_front(AwaitExportMemory, options_.memory, std::cref(output_)),
         .new_file = options_.new_file,
         .on_head = std::move(on_head)});
  }

  void AddStaged(const storage::CheckpointRow& row, size_t number) {
    if (!options_.base || !storage::StagedValue::OwnsKey(row.key)) return;
    const uint32_t partition = options_.base->checkpoints.at(number).partition;
    AppendRdbAux(out_, kRdbAuxStaged,
                 base::EncodeFields(StagedRow{partition, row.key, row.value, row.continues}));
    output_.Drain();
  }

  void AppendAuxFields(const ExportOptions& options) {
    AppendRdbAux(out_, "redis-ver", commands::kCompatibleRedisVersion);
    AppendRdbAux(out_, "redis-bits", "64");
    AppendRdbAux(out_, "ctime", std::to_string(options.now_s));
    AppendRdbAux(out_, kOwnAuxField, kVersion);
    if (options.slots != discovery::SlotSet::All())
      AppendRdbAux(out_, kRdbAuxSlots, options.slots.ToString());
    if (options.base) AppendRdbAux(out_, kRdbAuxBase, base::EncodeFields(*options.base));
    if (!options.position) return;
    AppendRdbAux(out_, "repl-stream-db", std::to_string(options.position->database));
    AppendRdbAux(out_, "repl-id", options.position->id);
    AppendRdbAux(out_, "repl-offset", std::to_string(options.position->offset));
  }

  // A database is selected again for each checkpoint that has keys in it.
  void Select(int database) {
    if (database == database_) return;
    database_ = database;
    storage::rdb::AppendFixed(out_, RdbOpcode::kSelectDb);
    storage::rdb::AppendLength(out_, static_cast<uint64_t>(database));
    const auto [hint, is_new] = hints_.try_emplace(database);
    if (!is_new) return;
    storage::rdb::AppendFixed(out_, RdbOpcode::kResizeDb);
    hint->second.offset = output_.Zeros(hint->second.Encode().size());
  }

  const ExportOptions& options_;
  ExportProgress& progress_;
  std::string out_;
  RdbOutput output_;
  RdbKeyEncoder heads_;  // Of large values.
  std::deque<Job> jobs_;
  size_t filling_ = 0;
  uint64_t hash_seed_ = 0;
  std::unique_ptr<Transcoder> transcoder_;  // For a large value, like the next two.
  uint64_t type_at_ = 0;
  bool is_hidden_ = false;
  uint16_t version_ = storage::rdb::kVersion;
  int database_ = -1;
  std::map<int, DatabaseSizeHint> hints_;
  base::TaskThreads threads_;  // The last member, so that they end first.
};

}  // namespace

storage::Result<uint64_t> ExportRdb(CheckpointReaders checkpoints, const ExportOptions& options,
                                    storage::File& file, ExportProgress& progress) {
  progress.missing_keys = 0;
  RdbExport rdb(options, file, progress);
  for (size_t number = 0; number < checkpoints.size(); ++number) {
    const storage::Status status = rdb.Add(*checkpoints[number], number);
    if (!status) return std::unexpected(status.error());
    checkpoints[number].reset();  // Frees its read buffers.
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
