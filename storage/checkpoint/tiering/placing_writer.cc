#include "storage/checkpoint/tiering/placing_writer.h"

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
constexpr size_t kNoteBytesMax = 80 << 10;  // A note with all its tags.

static_assert(kFileBytes - 1 <= Location::kOffsetMax);

}  // namespace

// Finds the number of elements in a payload. Only a list must be read to its end for that.
class ElementCount final : private ValueVisitor {
 public:
  explicit ElementCount(Type type) : is_done_(type == Type::kString || type == Type::kFamily) {
    const auto head = static_cast<char>(type);
    Add({&head, 1});
  }
  void Add(std::string_view payload) { is_done_ = is_done_ || !parser_.Add(payload); }
  uint64_t count() const { return count_; }

 private:
  bool OnHead(const ValueHead& head) override {
    if (head.type != Type::kList) count_ = head.count;
    return head.type == Type::kList;
  }
  bool OnListBlock(Packed&& block) override {
    count_ += block.count();
    return true;
  }

  ValueParser parser_{*this, /*size=*/0};
  bool is_done_;
  uint64_t count_ = 0;
};

namespace {

// The decoder also buffers an element, which matters if there are few.
uint64_t DecodedBytes(Type type, uint64_t payload_bytes, uint64_t elements) {
  if (type == Type::kString) return payload_bytes;
  if (type == Type::kFamily) return 2 * payload_bytes;
  const uint64_t element_bytes = type == Type::kList ? 0 : type == Type::kSortedSet ? 64 : 40;
  return payload_bytes + elements * element_bytes +
         2 * payload_bytes / std::max<uint64_t>(elements, 1);
}

// Garbage collection copies the live records of a whole file before it removes that file. A file
// with much of the node's data would then take the disk far beyond tiering-max-disk.
uint64_t NextFileBytesMax(const ValueDisk& disk) {
  const uint64_t for_limit = std::max<uint64_t>(disk.file_bytes_max / 32, kWriteBytes);
  return std::min(std::clamp<uint64_t>(disk.file_bytes / 16, 2 << 20, kFileBytes), for_limit);
}

}  // namespace

struct PlacingWriter::Huge {
  Huge(Type value_type, const ValueReference& reference)
      : type(value_type), head(reference.head), family_name(reference.family_name) {}

  const Type type;
  const std::string head;
  const std::string family_name;
  BlockPacker blocks{static_cast<char>(type)};
  ElementCount elements{type};
};

PlacingWriter::~PlacingWriter() = default;

PlacingWriter::PlacingWriter(TieredStore& store, PartitionId partition,
                             std::unique_ptr<CheckpointWriter> rows, TierPlan plan)
    : store_(store),
      partition_(partition),
      rows_(std::move(rows)),
      plan_(std::move(plan)),
      cursor_(plan_.emptied.size()) {}

Status PlacingWriter::Put(const CheckpointRow& row) {
  if (row.offset == 0) {
    if (IsReference(row.value)) return PutReference(row);
    mark_bytes_ = captured_ && row.value.starts_with(kMovableMark) ? 1 : 0;
    is_passing_ = !plan_.places || row.database == kLedgerDatabase;
    begun_.clear();
  }
  if (huge_) return PutBlocks(row);
  CheckpointRow piece = row;
  if (row.offset == 0) {
    piece.value.remove_prefix(mark_bytes_);
  } else {
    piece.offset -= mark_bytes_;
  }
  if (is_passing_) return rows_->Put(piece);
  if (row.is_whole()) return PutStart(piece);
  begun_ += piece.value;
  if (row.continues && begun_.size() <= kHugeValueBytes + kNoteBytesMax) return {};
  piece.value = begun_;
  piece.offset = 0;
  return PutStart(piece);
}

// The row is whole, or has the start of a huge value.
Status PlacingWriter::PutStart(CheckpointRow row) {
  const bool is_marked = mark_bytes_ != 0;
  if (!is_marked && row.value.size() <= kResidentValueBytes) return rows_->Put(row);
  std::string_view payload = row.value;
  const std::optional<ValuePrefix> prefix = TakeValuePrefix(payload);
  const bool is_huge = row.continues || payload.size() >= kHugeValueBytes;
  const uint64_t size = row.continues ? std::max(row.size, payload.size()) : payload.size();
  const bool is_movable =
      prefix &&
      (is_marked || (!(captured_ && is_huge) && MayBeMovable(prefix->type, payload, size)));
  is_passing_ = !is_movable || !HasRoom(size);
  if (is_passing_) return rows_->Put(row);
  if (Status status = OpenFile(); !status) return status;

  ValueReference reference{.head = row.value.substr(0, row.value.size() - payload.size()),
                           .family_name = {}};
  if (std::string_view rest = payload; prefix->type == Type::kFamily)
    reference.family_name = TakeString(rest).value_or("");
  if (is_huge) {
    huge_ = std::make_unique<Huge>(prefix->type, reference);
    row.value = payload;
    return PutBlocks(row);
  }
  ElementCount elements(prefix->type);
  elements.Add(payload);
  reference.length =
      static_cast<uint32_t>(prefix->type == Type::kString ? payload.size() : elements.count());
  reference.location = PackValue(static_cast<char>(prefix->type), payload, unwritten_);
  return PutPlaced(row, reference, /*from=*/{});
}

bool PlacingWriter::HasRoom(uint64_t bytes) {
  const ValueDisk& disk = *store_.disk_;
  if (!plan_.obeys_limit || disk.file_bytes + unwritten_.size() + bytes <= disk.new_bytes_max())
    return true;
  has_declined_ = true;
  return false;
}

Status PlacingWriter::PutBlocks(const CheckpointRow& row) {
  huge_->elements.Add(row.value);
  huge_->blocks.Add(row.value, unwritten_);
  if (row.continues) return Drain();
  const std::unique_ptr<Huge> huge = std::move(huge_);
  const uint64_t bytes = huge->blocks.payload_bytes();
  const uint64_t elements = huge->elements.count();
  ValueReference reference{
      .head = huge->head,
      .family_name = huge->family_name,
      .length = static_cast<uint32_t>(huge->type == Type::kString ? bytes : elements),
      .location = huge->blocks.Finish(unwritten_)};
  if (huge->blocks.record_bytes() > reference.location.bytes_max())
    return std::unexpected(Error{Code::kInvalid, "a value is too large for its file"});
  reference.location.set_value_bytes(DecodedBytes(huge->type, bytes, elements));
  plan_.has_newer_rows = true;
  return PutPlaced(row, reference, /*from=*/{});
}

Status PlacingWriter::PutReference(const CheckpointRow& row) {
  const std::optional<ValueReference> reference = ValueReference::Decode(row.value);
  if (!reference || !row.is_whole()) return std::unexpected(MalformedValue());
  const Location& from = reference->location;
  if (!row.value.starts_with(kReferenceMark)) plan_.has_newer_rows = true;
  if (from.is_lost()) return rows_->Put(row);
  const auto file = plan_.files.find(from.file);
  if (file == plan_.files.end()) return std::unexpected(MalformedValue());
  if (!plan_.emptied.contains(from.file)) return rows_->Put(row);
  if (from.is_unreadable) return Keep(row, from.file);
  if (Status status = OpenFile(); !status) return status;
  if (from.has_blocks) return MoveBlocks(row, *reference, *file->second);
  const Result<std::string_view> record = cursor_.RecordAt(*file->second, from);
  if (!record) return Keep(row, from.file);
  unwritten_ += *record;
  return PutPlaced(row, *reference, from);
}

Status PlacingWriter::MoveBlocks(const CheckpointRow& row, ValueReference reference,
                                 ValueFile& file) {
  const Location from = reference.location;
  std::optional<BlockPacker> blocks;
  Status written;
  const Status read = file.ReadValue(from, [&](std::string_view piece) {
    if (!blocks) {
      blocks.emplace(piece.front());
      piece.remove_prefix(1);
    }
    blocks->Add(piece, unwritten_);
    written = Drain();
    return written;
  });
  if (!written) return written;
  if (!read || !blocks) return Keep(row, from.file);
  reference.location = blocks->Finish(unwritten_);
  reference.location.set_value_bytes(from.value_bytes());
  return PutPlaced(row, reference, from);
}

// A record that cannot be read stays where it is, because the error may pass.
Status PlacingWriter::Keep(const CheckpointRow& row, uint32_t file) {
  kept_.insert(file);
  return rows_->Put(row);
}

// Call it before each record.
Status PlacingWriter::OpenFile() {
  if (file_.output && file_.shared->size() + unwritten_.size() < file_bytes_max_) return {};
  if (Status status = Sync(); !status) return status;
  Result<TieredStore::NewFile> file = store_.CreateFile(partition_);
  if (!file) return std::unexpected(file.error());
  file_ = std::move(*file);
  file_bytes_max_ = NextFileBytesMax(*store_.disk());
  plan_.files.emplace(file_.shared->number(), file_.shared);
  return {};
}

// The value's record ends unwritten_.
Status PlacingWriter::PutPlaced(CheckpointRow row, ValueReference reference, const Location& from) {
  Location& location = reference.location;
  const uint64_t end = file_.shared->size() + unwritten_.size();
  location.SetRecord(file_.shared->number(), end - location.size(), location.size());
  unsynced_bytes_ += row.key.size() + sizeof(Relocation);
  value_bytes_ += location.size();
  if (captured_)
    unsynced_.push_back(
        {row.database, row.hash, std::string(row.key), from, location, file_.shared});
  row_.clear();
  reference.Encode(row_);
  row.value = row_;
  row.offset = 0;
  if (Status status = rows_->Put(row); !status) return status;
  return location.has_blocks ? Sync() : Drain();
}

Status PlacingWriter::Drain() {
  if (unsynced_bytes_ + unwritten_.size() >= kSyncBytes) return Sync();
  return unwritten_.size() < kWriteBytes ? Status() : Write();
}

Status PlacingWriter::Write() {
  unsynced_bytes_ += unwritten_.size();
  const uint64_t offset = file_.shared->size();
  file_.shared->Grow(unwritten_.size());
  Status status = file_.output->WriteAt(offset, unwritten_);
  unwritten_.clear();
  return status;
}

Status PlacingWriter::Sync() {
  if (unsynced_bytes_ == 0 && unwritten_.empty()) return {};
  if (Status status = Write(); !status) return status;
  unsynced_bytes_ = 0;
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
    if (!plan_.emptied.contains(number) || kept_.contains(number)) listed_.push_back(number);
  }
  CheckpointInfo with_files = info;
  with_files.value_files = listed_;
  with_files.has_newer_rows = plan_.has_newer_rows;
  Merge(with_files.dictionaries, plan_.dictionaries);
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
