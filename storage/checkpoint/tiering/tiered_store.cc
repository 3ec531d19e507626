#include "storage/checkpoint/tiering/tiered_store.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "storage/checkpoint/compressed_rows.h"
#include "storage/checkpoint/tiering/placing_writer.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/tier/value_reads.h"

namespace storage {
namespace {

// Replaces each reference by its value, or by the row of a lost one. It fails for an error that may
// pass.
class ResolvingReader final : public CheckpointReader {
 public:
  ResolvingReader(std::unique_ptr<CheckpointReader> rows, ValueFiles files)
      : rows_(std::move(rows)), files_(std::move(files)), cursor_(files_.size()) {}

  const CheckpointInfo& info() const override { return rows_->info(); }

  Result<std::optional<CheckpointRow>> Next() override {
    if (piece_.continues) return NextPiece();
    Result<std::optional<CheckpointRow>> row = rows_->Next();
    if (!row || !*row || (*row)->offset != 0 || !IsReference((*row)->value)) return row;
    piece_ = **row;
    if (Status status = Resolve(std::exchange(piece_.value, {})); !status)
      return std::unexpected(status.error());
    return NextPiece();
  }

  // It serves only for the ledger, whose values stay in their rows.
  Result<std::optional<std::string>> Find(int database, uint64_t hash,
                                          std::string_view key) override {
    return rows_->Find(database, hash, key);
  }

 private:
  Status Resolve(std::string_view row) {
    std::optional<ValueReference> reference = ValueReference::Decode(row);
    if (!reference) return std::unexpected(MalformedValue());
    const Location location = reference->location;
    value_ = reference->head;
    passed_bytes_ = 0;
    if (!location.is_lost()) {
      const auto file = files_.find(location.file);
      if (file == files_.end()) return std::unexpected(MalformedValue());
      Status read = location.has_blocks ? BeginBlocks(*file->second, location)
                                        : ReadRecord(*file->second, location);
      if (read || !IsDiskFault(read.error())) return read;
      if (read.error().code != Code::kCorrupt && !location.is_unreadable) return read;
      reference->lost_record = location;
    }
    reference->location = Location::Lost();
    value_.clear();
    reference->Encode(value_);
    piece_.size = value_.size();
    return {};
  }

  Status ReadRecord(ValueFile& file, const Location& location) {
    const Result<std::string_view> record = cursor_.RecordAt(file, location);
    if (!record) return std::unexpected(record.error());
    const Result<std::string> bare = file.Unpack(*record, location);
    if (!bare) return std::unexpected(bare.error());
    piece_.size = value_.append(*bare, 1).size();
    return {};
  }

  // The record is read twice, because a row that has begun cannot be taken back.
  Status BeginBlocks(ValueFile& file, const Location& location) {
    piece_.size = value_.size() - 1;
    Status checked = file.ReadValue(location, [this](std::string_view piece) {
      piece_.size += piece.size();
      return Status();
    });
    if (!checked) return checked;
    blocks_ = std::make_unique<BlockReader>(file, location);
    const Result<std::string> first = blocks_->Next();
    if (!first) return std::unexpected(first.error());
    value_.append(*first, 1);
    return {};
  }

  Result<std::optional<CheckpointRow>> NextPiece() {
    if (passed_bytes_ == value_.size()) {
      Result<std::string> next = blocks_->Next();
      if (!next) return std::unexpected(next.error());
      value_ = std::move(*next);
      passed_bytes_ = 0;
    }
    piece_.offset += piece_.value.size();
    piece_.value = std::string_view(value_).substr(passed_bytes_, kCheckpointPieceBytes);
    passed_bytes_ += piece_.value.size();
    piece_.continues = piece_.offset + piece_.value.size() < piece_.size;
    return std::optional(piece_);
  }

  const std::unique_ptr<CheckpointReader> rows_;
  const ValueFiles files_;
  ValueCursor cursor_;
  std::unique_ptr<BlockReader> blocks_;
  std::string value_;  // The whole value, or its current block.
  size_t passed_bytes_ = 0;
  CheckpointRow piece_;  // The last one.
};

std::string PathOf(const std::string& directory, PartitionId partition, uint32_t number) {
  return directory + "/" + std::to_string(partition) + "-" + std::to_string(number);
}

std::optional<std::pair<PartitionId, uint32_t>> ParseFileName(std::string_view name) {
  const size_t dash = name.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const auto partition = base::ParseNumber<PartitionId>(name.substr(0, dash));
  const auto number = base::ParseNumber<uint32_t>(name.substr(dash + 1));
  if (!partition || !number) return std::nullopt;
  return std::pair(*partition, *number);
}

}  // namespace

TieredStore::TieredStore(std::unique_ptr<CheckpointStore> rows, Disk& disk, std::string directory)
    : rows_(std::move(rows)), disk_(new ValueDisk{disk}), directory_(std::move(directory)) {}

Result<std::unique_ptr<TieredStore>> TieredStore::Open(std::unique_ptr<CheckpointStore> rows,
                                                       Disk& disk, const std::string& directory,
                                                       bool may_write) {
  std::unique_ptr<TieredStore> store(new TieredStore(std::move(rows), disk, directory + "/values"));
  if (Status status = store->FindFiles(); !status) return std::unexpected(status.error());
  if (may_write) store->RemoveUnusedFiles();
  return store;
}

Status TieredStore::FindFiles() {
  const auto add = [this](PartitionId partition, uint32_t number, uint64_t size) {
    files_[number] = {partition, std::make_shared<ValueFile>(
                                     disk_, PathOf(directory_, partition, number), number, size)};
    last_number_ = std::max(last_number_.load(), number);
  };
  const Result<std::vector<std::string>> names = disk_->disk.List(directory_);
  if (!names && names.error().code != Code::kNotFound) return std::unexpected(names.error());
  std::map<PartitionId, std::vector<uint32_t>> present;
  for (const std::string& name : names.value_or(std::vector<std::string>())) {
    const auto id = ParseFileName(name);
    if (!id) continue;
    const auto [partition, number] = *id;
    const std::string path = directory_ + "/" + name;
    const Result<std::unique_ptr<File>> file = disk_->disk.Open(path);
    if (!file) return std::unexpected(file.error());
    const Result<uint64_t> size = (*file)->Size();
    if (!size) return std::unexpected(size.error());
    add(partition, number, *size);
    present[partition].push_back(number);
  }
  for (const PartitionId partition : rows_->Partitions()) {
    // The files of an unreadable checkpoint stay until it is dropped or replaced.
    const Result<std::optional<CheckpointInfo>> info = rows_->Info(partition);
    const std::vector<uint32_t> listed =
        info ? info->value_or(CheckpointInfo()).value_files : present[partition];
    List(partition, listed, /*replaces=*/true);
    for (const uint32_t number : listed) {  // A missing file costs only its values.
      if (!files_.contains(number)) add(partition, number, 0);
    }
  }
  return {};
}

Status TieredStore::DropPartition(PartitionId partition) {
  if (Status status = rows_->DropPartition(partition); !status) return status;
  List(partition, {}, /*replaces=*/true);
  RemoveUnusedFiles();
  return {};
}

Result<std::unique_ptr<CheckpointWriter>> TieredStore::NewWriter(PartitionId partition, Kind kind) {
  TierPlan plan;
  if (kind == Kind::kIncremental) {
    const auto base = NewReader(partition, plan.files);
    if (!base && base.error().code != Code::kNotFound) return std::unexpected(base.error());
    plan.has_newer_rows = base && (*base)->info().has_newer_rows;
  }
  return NewUnmarkedWriter(partition, kind, std::move(plan));
}

Result<std::unique_ptr<CheckpointWriter>> TieredStore::NewSnapshotWriter(PartitionId partition) {
  return NewUnmarkedWriter(partition, Kind::kFull, {.places = true});
}

Result<std::unique_ptr<CheckpointWriter>> TieredStore::NewUnmarkedWriter(PartitionId partition,
                                                                         Kind kind, TierPlan plan) {
  Result<std::unique_ptr<PlacingWriter>> writer = NewWriter(partition, kind, std::move(plan));
  if (!writer) return std::unexpected(writer.error());
  (*writer)->captured_ = false;
  return std::move(*writer);
}

Result<std::unique_ptr<PlacingWriter>> TieredStore::NewWriter(PartitionId partition, Kind kind,
                                                              TierPlan plan) {
  if (kind == Kind::kIncremental) {  // The rows that stay need their dictionaries.
    Result<std::optional<CheckpointInfo>> base = rows_->Info(partition);
    if (!base) return std::unexpected(base.error());
    StoredDictionaries all = base->value_or(CheckpointInfo()).dictionaries;
    Merge(all, plan.dictionaries);
    plan.dictionaries = std::move(all);
  }
  Result<std::unique_ptr<CheckpointWriter>> rows = rows_->NewWriter(partition, kind);
  if (!rows) return std::unexpected(rows.error());
  return std::make_unique<PlacingWriter>(*this, partition, std::move(*rows), std::move(plan));
}

Result<std::unique_ptr<CheckpointReader>> TieredStore::NewReader(PartitionId partition) {
  Result<std::unique_ptr<CheckpointReader>> rows = NewSnapshotReader(partition);
  if (!rows) return rows;
  return ExpandRows(std::move(*rows));
}

Result<std::unique_ptr<CheckpointReader>> TieredStore::NewSnapshotReader(PartitionId partition) {
  ValueFiles files;
  Result<std::unique_ptr<CheckpointReader>> rows = NewReader(partition, files);
  if (!rows || files.empty()) return rows;
  return std::make_unique<ResolvingReader>(std::move(*rows), std::move(files));
}

Result<std::unique_ptr<CheckpointReader>> TieredStore::NewReader(PartitionId partition,
                                                                 ValueFiles& files) {
  const std::lock_guard lock(mutex_);  // The next checkpoint must not remove the files meanwhile.
  Result<std::unique_ptr<CheckpointReader>> rows = rows_->NewReader(partition);
  if (!rows) return rows;
  for (const uint32_t number : (*rows)->info().value_files) {
    const auto found = files_.find(number);
    if (found == files_.end() || found->second.partition != partition) {
      return std::unexpected(
          Error{Code::kCorrupt, PathOf(directory_, partition, number) + " is missing"});
    }
    files.emplace(number, found->second.file);
  }
  return rows;
}

Result<TieredStore::NewFile> TieredStore::CreateFile(PartitionId partition) {
  Disk& disk = disk_->disk;
  if (Status status = disk.MakeDirectory(directory_); !status)
    return std::unexpected(status.error());
  const uint32_t number = ++last_number_;
  const std::string path = PathOf(directory_, partition, number);
  Result<std::unique_ptr<File>> output = disk.CreateUnwritten(path, 0);
  if (!output) return std::unexpected(output.error());
  NewFile file{std::make_shared<ValueFile>(disk_, path, number, 0), std::move(*output)};
  const std::lock_guard lock(mutex_);
  files_[number] = {partition, file.shared};
  has_unlisted_files_ = true;
  return file;
}

void TieredStore::List(PartitionId partition, const std::vector<uint32_t>& files, bool replaces) {
  const std::lock_guard lock(mutex_);
  std::set<uint32_t>& listed = listed_[partition];
  if (replaces) listed.clear();
  listed.insert(files.begin(), files.end());
}

void TieredStore::RemoveUnusedFiles() {
  std::vector<std::shared_ptr<ValueFile>> unused;
  {
    const std::lock_guard lock(mutex_);
    bool has_unlisted = false;
    std::erase_if(files_, [&](const auto& each) {
      const auto& [partition, file] = each.second;
      if (listed_[partition].contains(each.first)) return false;
      const bool is_shared = file.use_count() > 1;
      has_unlisted = has_unlisted || is_shared;
      if (!is_shared) unused.push_back(file);
      return !is_shared;
    });
    has_unlisted_files_ = has_unlisted;
  }
  // If this fails, the next start removes the file.
  for (const std::shared_ptr<ValueFile>& file : unused) (void)disk_->disk.Remove(file->path());
}

}  // namespace storage
