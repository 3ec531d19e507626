#include "storage/checkpoint/checkpoint_store_database.h"

#include <fcntl.h>
#include <rocksdb/cache.h>
#include <rocksdb/rate_limiter.h>
#include <rocksdb/table.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <system_error>

#include "storage/checkpoint/checkpoint_store_codec.h"
#include "storage/disk/small_file.h"

namespace storage {
namespace {

// The values are read in bulk at a start and never again, so caching them is of no use.
constexpr size_t kBlockCacheBytes = 4 << 20;
constexpr size_t kBlockBytes = 64 << 10;
constexpr int kOpenFilesMax = 256;
constexpr int64_t kCompactionBytesPerSecond = 64 << 20;

// RocksDB's own logger fails an assertion when it writes again after a full disk. Errors also reach
// us as results.
class NullLogger : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

rocksdb::Options MakeOptions() {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.max_open_files = kOpenFilesMax;
  options.info_log = std::make_shared<NullLogger>();
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;

  // Nothing is ever written to a memtable; it only has to exist.
  options.write_buffer_size = 64 << 10;
  options.max_write_buffer_number = 2;

  // Use one background thread, to leave the processors to the shards.
  options.max_background_jobs = 1;
  options.max_subcompactions = 1;
  options.rate_limiter.reset(rocksdb::NewGenericRateLimiter(kCompactionBytesPerSecond));
  options.bytes_per_sync = 1 << 20;
  // Wait for a slow disk. Pages that it has not written count against a container's limit.
  options.strict_bytes_per_sync = true;
  options.compaction_readahead_size = 256 << 10;  // For each input file of level 0.
  options.target_file_size_base = 64 << 20;
  options.max_bytes_for_level_base = 256 << 20;
  options.level_compaction_dynamic_level_bytes = true;
  options.level0_file_num_compaction_trigger = 4;
  // Never throttle writers: ingestion is the only kind of write.
  options.level0_slowdown_writes_trigger = 1 << 20;
  options.level0_stop_writes_trigger = 1 << 20;
  options.soft_pending_compaction_bytes_limit = 0;
  options.hard_pending_compaction_bytes_limit = 0;

  rocksdb::BlockBasedTableOptions table;
  table.block_size = kBlockBytes;
  table.block_cache = rocksdb::NewLRUCache(kBlockCacheBytes, /*num_shard_bits=*/1);
  table.cache_index_and_filter_blocks = true;  // The cache size bounds them too.
  table.format_version = 5;
  table.checksum = rocksdb::kXXH3;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  options.compression = rocksdb::kLZ4Compression;
  return options;
}

// partition-0007, and partition-0007.2 for its generation 2.
std::string FamilyName(PartitionId partition, uint64_t generation) {
  char name[64];
  std::snprintf(name, sizeof(name), "partition-%04u", partition);
  return generation == 0 ? name : std::string(name) + "." + std::to_string(generation);
}

struct FamilyId {
  PartitionId partition;
  uint64_t generation;
};

std::optional<FamilyId> ParseFamilyName(const std::string& name) {
  unsigned partition = 0;
  unsigned long long generation = 0;
  // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): only we name the families.
  if (std::sscanf(name.c_str(), "partition-%u.%llu", &partition, &generation) < 1) {
    return std::nullopt;
  }
  return FamilyId{partition, generation};
}

uint64_t GenerationOf(const std::string& name) {
  const std::optional<FamilyId> id = ParseFamilyName(name);
  return id ? id->generation : 0;
}

bool HasInfo(const CheckpointFamily& family) {
  std::string value;
  const rocksdb::Slice key(kInfoKey.data(), kInfoKey.size());
  const rocksdb::Status status =
      family.database().Get(rocksdb::ReadOptions(), family.handle(), key, &value);
  return !status.IsNotFound();  // A damaged one counts; its reader reports the damage.
}

// exFAT and many network file systems have no hard links. They return different errors, and RocksDB
// recognizes only some of them.
bool HasHardLinks(const std::string& file) {
  const std::string second = file + ".link";
  const bool linked = link(file.c_str(), second.c_str()) == 0;
  const int error = errno;
  if (linked) unlink(second.c_str());
  return linked || error == ENOSPC || error == EDQUOT || error == EIO;
}

// Allocates blocks for the manifest's next records, including those of compactions. Returns false
// if there is no space for them.
bool ReserveManifest(const std::string& directory) {
  constexpr off_t kAheadBytes = 64 << 10;
  const std::string current = ReadSmallFile(directory + "/CURRENT");
  const std::string path = directory + "/" + current.substr(0, current.find('\n'));
  const int file = open(path.c_str(), O_WRONLY | O_CLOEXEC);
  if (file < 0) return true;  // RocksDB reports the cause.
  const bool failed =
      fallocate(file, FALLOC_FL_KEEP_SIZE, lseek(file, 0, SEEK_END), kAheadBytes) != 0;
  const bool is_full = failed && (errno == ENOSPC || errno == EDQUOT);
  close(file);
  return !is_full;
}

}  // namespace

Error RocksError(const rocksdb::Status& status, const std::string& what) {
  Code code = Code::kIo;
  if (status.IsCorruption()) code = Code::kCorrupt;
  if (status.IsNotFound()) code = Code::kNotFound;
  if (status.IsNoSpace()) code = Code::kNoSpace;
  if (status.IsInvalidArgument() || status.IsNotSupported()) code = Code::kInvalid;
  if (status.IsPathNotFound()) code = Code::kCorrupt;  // A file of ours is missing.
  return {code, what + ": " + status.ToString()};
}

CheckpointFamily::~CheckpointFamily() { database_->DestroyColumnFamilyHandle(handle_); }

Status CheckpointFamily::Ingest(const std::vector<std::string>& files) {
  ++ingestions_;
  rocksdb::IngestExternalFileOptions options;
  options.move_files = HasHardLinks(files.front());  // Else they are copied, and synced.
  options.failed_move_fall_back_to_copy = false;
  options.write_global_seqno = false;  // The manifest holds it; the file stays as it was synced.
  options.verify_checksums_before_ingest = true;  // The replaced data cannot be restored.
  options.verify_checksums_readahead_size = 2 << 20;
  rocksdb::Status status = database_->IngestExternalFile(handle_, files, options);
  if (status.IsIOError() || status.IsNoSpace()) {
    // A compaction that ran out of space stops the database until Resume is called.
    if (database_->Resume().ok()) {
      status = database_->IngestExternalFile(handle_, files, options);
    }
  }
  if (!status.ok()) return std::unexpected(RocksError(status, "ingest " + files.front()));
  return {};
}

Status CheckpointFamily::Drop() const {
  const rocksdb::Status status = database_->DropColumnFamily(handle_);
  if (!status.ok()) return std::unexpected(RocksError(status, "drop " + handle_->GetName()));
  return {};
}

Result<std::unique_ptr<CheckpointDatabase>> CheckpointDatabase::Open(const std::string& directory) {
  std::unique_ptr<CheckpointDatabase> opened(new CheckpointDatabase(directory, MakeOptions()));
  if (Status status = opened->CheckCurrentFile(); !status) return std::unexpected(status.error());
  if (Status status = opened->CheckSpace(); !status) return std::unexpected(status.error());
  Status status = opened->OpenFamilies(Mode::kStrict);
  if (!status && status.error().code == Code::kCorrupt) {
    // One bad file must not take all partitions with it.
    opened.reset(new CheckpointDatabase(directory, MakeOptions()));
    status = opened->OpenFamilies(Mode::kLenient);
  }
  if (!status) return std::unexpected(status.error());
  ReserveManifest(directory);  // Reads need no space.
  return opened;
}

Result<std::unique_ptr<CheckpointDatabase>> CheckpointDatabase::OpenReadOnly(
    const std::string& directory) {
  std::unique_ptr<CheckpointDatabase> opened(new CheckpointDatabase(directory, MakeOptions()));
  if (Status status = opened->CheckCurrentFile(); !status) return std::unexpected(status.error());
  if (Status status = opened->OpenFamilies(Mode::kReadOnly); !status) {
    return std::unexpected(status.error());
  }
  return opened;
}

// RocksDB treats a directory without CURRENT as a new database and would remove the other files.
Status CheckpointDatabase::CheckCurrentFile() const {
  std::error_code error;
  if (std::filesystem::exists(directory_ + "/CURRENT", error)) return {};
  for (const auto& entry : std::filesystem::directory_iterator(directory_, error)) {
    if (entry.path().extension() != ".sst") continue;
    return std::unexpected(Error{Code::kCorrupt, "open " + directory_ + ": CURRENT is missing"});
  }
  return {};
}

// RocksDB 7.8 aborts in the first ingestion after it has recovered from a failed write of its
// manifest. Another writer may fill the disk after the check, so the space is also reserved.
Status CheckpointDatabase::CheckSpace() {
  constexpr uint64_t kBytes = 256 << 10;
  constexpr uint64_t kBytesAFamily = 16 << 10;  // Mostly its options, which are written as text.
  std::error_code error;
  const uint64_t available = std::filesystem::space(directory_, error).available;
  const bool has_space = error || available >= kBytes + Partitions().size() * kBytesAFamily;
  if (has_space && (!database_ || ReserveManifest(directory_))) return {};
  return std::unexpected(
      Error{Code::kNoSpace, directory_ + ": " + std::to_string(available) + " bytes are left"});
}

// Looks for missing files. Their contents are checked when they are read.
void CheckpointDatabase::FindDamage() {
  std::vector<rocksdb::LiveFileMetaData> files;
  database_->GetLiveFilesMetaData(&files);
  for (const rocksdb::LiveFileMetaData& file : files) {
    const std::string path = directory_ + file.name;
    std::error_code error;
    const uint64_t bytes = std::filesystem::file_size(path, error);
    if (!error && bytes == file.size) continue;
    const std::optional<FamilyId> id = ParseFamilyName(file.column_family_name);
    if (!id) continue;
    const std::string what =
        error ? error.message()
              : "has " + std::to_string(bytes) + " bytes, not " + std::to_string(file.size);
    damage_.emplace(id->partition, Error{Code::kCorrupt, path + ": " + what});
  }
}

std::vector<PartitionId> CheckpointDatabase::Partitions() {
  const std::lock_guard lock(mutex_);
  std::vector<PartitionId> out;
  for (const auto& [partition, family] : families_) out.push_back(partition);
  return out;
}

std::optional<Error> CheckpointDatabase::DamageOf(PartitionId partition) {
  const std::lock_guard lock(mutex_);
  const auto found = damage_.find(partition);
  return found == damage_.end() ? std::nullopt : std::optional(found->second);
}

Status CheckpointDatabase::Drop(PartitionId partition) {
  if (Status status = CheckSpace(); !status) return status;
  std::shared_ptr<CheckpointFamily> family;
  {
    const std::lock_guard lock(mutex_);
    const auto found = families_.find(partition);
    if (found == families_.end()) return {};
    family = found->second;
  }
  if (Status status = family->Drop(); !status) return status;
  const std::lock_guard lock(mutex_);
  families_.erase(partition);
  damage_.erase(partition);
  return {};
}

Status CheckpointDatabase::OpenFamilies(Mode mode) {
  options_.create_if_missing = mode != Mode::kReadOnly;
  options_.allow_fallocate = false;  // On a full disk, preallocation would use up the reserve.
  options_.paranoid_checks = mode == Mode::kStrict;
  std::vector<std::string> names;
  const rocksdb::Status listed = rocksdb::DB::ListColumnFamilies(options_, directory_, &names);
  if (!listed.ok() && !listed.IsPathNotFound() && !listed.IsNotFound()) {
    return std::unexpected(RocksError(listed, "open " + directory_));
  }
  if (names.empty()) names = {rocksdb::kDefaultColumnFamilyName};
  std::sort(names.begin(), names.end(), [](const std::string& a, const std::string& b) {
    return GenerationOf(a) < GenerationOf(b);
  });

  std::vector<rocksdb::ColumnFamilyDescriptor> descriptors;
  for (const std::string& name : names) descriptors.emplace_back(name, options_);
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* raw = nullptr;
  const rocksdb::Status status =
      mode == Mode::kReadOnly
          ? rocksdb::DB::OpenForReadOnly(options_, directory_, descriptors, &handles, &raw)
          : rocksdb::DB::Open(options_, directory_, descriptors, &handles, &raw);
  if (!status.ok()) return std::unexpected(RocksError(status, "open " + directory_));
  database_.reset(raw);

  std::vector<std::shared_ptr<CheckpointFamily>> superseded;
  for (size_t i = 0; i < handles.size(); ++i) {
    const std::optional<FamilyId> id = ParseFamilyName(names[i]);
    if (!id) {
      default_family_.reset(handles[i]);
      continue;
    }
    auto family = std::make_shared<CheckpointFamily>(database_, handles[i], id->generation);
    std::shared_ptr<CheckpointFamily>& current = families_[id->partition];
    // A newer generation without an info is left over from an unfinished ingestion.
    const bool newer = !current || family->generation() > current->generation();
    if (newer && (!current || HasInfo(*family))) std::swap(current, family);
    if (family) superseded.push_back(family);
  }
  FindDamage();
  if (mode == Mode::kReadOnly) return {};
  for (const std::shared_ptr<CheckpointFamily>& family : superseded) {
    if (Status dropped = family->Drop(); !dropped) return dropped;
  }
  return {};
}

std::shared_ptr<CheckpointFamily> CheckpointDatabase::Find(PartitionId partition) {
  const std::lock_guard lock(mutex_);
  const auto found = families_.find(partition);
  return found == families_.end() ? nullptr : found->second;
}

Result<std::shared_ptr<CheckpointFamily>> CheckpointDatabase::Create(PartitionId partition,
                                                                     uint64_t generation) {
  {
    // A failed attempt may have left its family behind, whose name is taken until the next start.
    const std::lock_guard lock(mutex_);
    uint64_t& unused = unused_generations_[partition];
    generation = std::max(generation, unused);
    unused = generation + 1;
  }
  const std::string name = FamilyName(partition, generation);
  rocksdb::ColumnFamilyHandle* handle = nullptr;
  const rocksdb::Status status = database_->CreateColumnFamily(options_, name, &handle);
  if (!status.ok()) return std::unexpected(RocksError(status, "create " + directory_ + " " + name));
  return std::make_shared<CheckpointFamily>(database_, handle, generation);
}

Status CheckpointDatabase::IngestInto(PartitionId partition,
                                      const std::vector<std::string>& files) {
  const std::shared_ptr<CheckpointFamily> family = Find(partition);
  if (!family) return Replace(partition, files);
  if (Status status = CheckSpace(); !status) return status;
  return family->Ingest(files);
}

// A crash between the steps leaves two generations. The newer one wins if its files were ingested.
Status CheckpointDatabase::Replace(PartitionId partition, const std::vector<std::string>& files) {
  if (Status status = CheckSpace(); !status) return status;
  const std::shared_ptr<CheckpointFamily> old = Find(partition);
  Result<std::shared_ptr<CheckpointFamily>> fresh =
      Create(partition, old ? old->generation() + 1 : 0);
  if (!fresh) return std::unexpected(fresh.error());
  if (Status status = (*fresh)->Ingest(files); !status) {
    // If this fails too, the next start drops the family, which holds no checkpoint.
    if (Status dropped = (*fresh)->Drop(); !dropped) return dropped;
    return status;
  }
  {
    const std::lock_guard lock(mutex_);
    families_[partition] = *fresh;
    damage_.erase(partition);
  }
  return old ? old->Drop() : Status();
}

}  // namespace storage
