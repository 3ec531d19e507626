#include "storage/tier/checkpoint/placing_writer.h"

#include <algorithm>
#include <utility>

#include "storage/keyspace/value_parser.h"
#include "storage/types/varint.h"

namespace storage {
namespace {

constexpr uint64_t kFileBytes = 64 << 20;
constexpr size_t kWriteBytes = 256 << 10;
// Unsynced pages count against a container's limit, and their values cannot leave memory.
constexpr size_t kSyncBytes = 4 << 20;
constexpr size_t kHeadBytesMax = 80 << 10;  // A note with all its tags.

static_assert(kFileBytes <= Location::kOffsetMax);

// Garbage collection copies the live records of a whole file before it removes that file. A file
// with much of the node's data would then take the disk far beyond tiering-max-disk.
uint64_t NextFileBytesMax(const ValueDisk& disk) {
  return std::clamp<uint64_t>(disk.file_bytes / 16, 2 << 20, kFileBytes);
}

}  // namespace

PlacingWriter::PlacingWriter(TieredStore& store, PartitionId partition,
                             std::unique_ptr<CheckpointWriter> rows, TierPlan plan)
    : store_(store),
      partition_(partition),
      rows_(std::move(rows)),
      plan_(std::move(plan)),
      cursor_(plan_.emptied.size()) {}

Status PlacingWriter::Put(const CheckpointRow& row) {
  if (row.is_whole()) return PutWhole(row);
  if (row.offset == 0) {
    if (row.value.starts_with(kReferenceMark)) return tl::unexpected(MalformedValue());
    is_passing_ = !plan_.places;
    begun_.clear();
  }
  if (is_passing_) return rows_->Put(row);
  begun_ += row.value;
  CheckpointRow joined = row;
  joined.value = begun_;
  joined.offset = 0;
  if (!row.continues) return PutWhole(joined);
  is_passing_ = begun_.size() > kHugeValueBytes + kHeadBytesMax;
  return is_passing_ ? rows_->Put(joined) : Status();
}

Status PlacingWriter::PutWhole(CheckpointRow row) {
  if (row.value.starts_with(kReferenceMark)) return PutReference(row);
  if (!plan_.places || row.database == kLedgerDatabase) return rows_->Put(row);
  const bool is_marked = captured_ && row.value.starts_with(kMovableMark);
  if (is_marked) row.value.remove_prefix(1);
  if (!is_marked && row.value.size() <= kResidentValueBytes) return rows_->Put(row);
  std::string_view payload = row.value;
  const std::optional<ValuePrefix> prefix = TakeValuePrefix(payload);
  if (!prefix || payload.size() >= Location::kBytesMax ||
      !(is_marked || MayBeMovable(prefix->type, payload)))
    return rows_->Put(row);
  ValueReference reference{.head = row.value.substr(0, row.value.size() - payload.size()),
                           .family_name = {}};
  if (prefix->type == Type::kString) reference.string_size = static_cast<uint32_t>(payload.size());
  if (std::string_view rest = payload; prefix->type == Type::kFamily)
    reference.family_name = TakeString(rest).value_or("");
  reference.location = PackValue(static_cast<char>(prefix->type), payload, unwritten_);
  return PutPlaced(row, reference, /*from=*/{});
}

// A damaged record is copied as it is. Its checksum goes on refusing it.
Status PlacingWriter::PutReference(const CheckpointRow& row) {
  const std::optional<ValueReference> reference = ValueReference::Decode(row.value);
  const auto file = reference ? plan_.files.find(reference->location.file) : plan_.files.end();
  if (file == plan_.files.end()) return tl::unexpected(MalformedValue());
  if (!plan_.emptied.contains(file->first)) return rows_->Put(row);
  const Result<std::string_view> record = cursor_.RecordAt(*file->second, reference->location);
  if (!record) return tl::unexpected(Error{Code::kIo, record.error().what});
  unwritten_.append(*record).append(reference->location.size - record->size(), '\0');
  return PutPlaced(row, *reference, reference->location);
}

// The value's record ends unwritten_.
Status PlacingWriter::PutPlaced(CheckpointRow row, ValueReference reference, const Location& from) {
  if (!file_.output) {
    Result<TieredStore::NewFile> file = store_.CreateFile(partition_);
    if (!file) return tl::unexpected(file.error());
    file_ = std::move(*file);
    file_bytes_max_ = NextFileBytesMax(*store_.disk());
    plan_.files.emplace(file_.shared->number(), file_.shared);
  }
  Location& location = reference.location;
  const uint64_t end = file_.shared->size() + unwritten_.size();
  location.file = file_.shared->number();
  location.SetRecord(end - location.size, location.size);
  unsynced_bytes_ += location.size + row.key.size() + sizeof(Placement);
  value_bytes_ += location.size;
  if (captured_)
    unsynced_.push_back(
        {row.database, row.hash, std::string(row.key), from, location, file_.shared});
  row_.clear();
  reference.Encode(row_);
  row.value = row_;
  if (Status status = rows_->Put(row); !status) return status;
  if (end < file_bytes_max_ && unsynced_bytes_ < kSyncBytes)
    return unwritten_.size() < kWriteBytes ? Status() : Write();
  Status status = Sync();
  if (end >= file_bytes_max_) file_ = {};
  return status;
}

Status PlacingWriter::Write() {
  const uint64_t offset = file_.shared->size();
  file_.shared->Grow(unwritten_.size());
  Status status = file_.output->WriteAt(offset, unwritten_);
  unwritten_.clear();
  return status;
}

Status PlacingWriter::Sync() {
  if (std::exchange(unsynced_bytes_, 0) == 0) return {};
  if (Status status = Write(); !status) return status;
  if (Status status = file_.output->SyncData(); !status) return status;
  file_.output->DropCache();
  durable_.insert(durable_.end(), std::move_iterator(unsynced_.begin()),
                  std::move_iterator(unsynced_.end()));
  unsynced_.clear();
  return {};
}

Status PlacingWriter::Finish(const CheckpointInfo& info) {
  if (Status status = Sync(); !status) return status;
  for (const auto& [number, file] : plan_.files) {
    if (!plan_.emptied.contains(number)) listed_.push_back(number);
  }
  CheckpointInfo with_files = info;
  with_files.value_files = listed_;
  return rows_->Finish(with_files);
}

// After a failure, either checkpoint may be the current one.
Status PlacingWriter::Ingest() {
  store_.List(partition_, listed_, /*replaces=*/false);
  if (Status status = rows_->Ingest(); !status) return status;
  store_.List(partition_, listed_, /*replaces=*/true);
  store_.RemoveUnusedFiles();
  return {};
}

}  // namespace storage
