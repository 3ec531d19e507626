#include "server/families/search/suggestions/dictionary.h"

#include <algorithm>
#include <cassert>
#include <cfloat>
#include <cmath>
#include <cstring>
#include <utility>

#include "server/families/search/queries/words.h"
#include "storage/rdb/module_data.h"
#include "storage/types/mover.h"
#include "storage/types/size_class.h"
#include "storage/types/varint.h"

namespace server::suggestions {
namespace {

constexpr size_t kBlockBytes = 2048;  // Only a block of one entry is larger.

using AddPiece = base::FunctionRef<void(std::string_view piece)>;

// The head is the number of entries, as a varint. A chunk is a sequence of records:
//   text | its folded form, or nothing if that is the same | payload | score f32
// Each string has its size in front, as a varint.
std::string RecordOf(const Entry& entry) {
  std::string record;
  storage::AppendString(record, entry.text);
  storage::AppendString(record, entry.folded == entry.text ? "" : entry.folded);
  storage::AppendString(record, entry.payload);
  record.append(reinterpret_cast<const char*>(&entry.score), sizeof(float));
  return record;
}

bool IsValid(const Entry& entry) {
  return !entry.text.empty() && entry.text.size() <= kTextBytesMax &&
         entry.payload.size() <= kPayloadBytesMax && std::isfinite(entry.score);
}

std::optional<Entry> TakeEntry(std::string_view& bytes) {
  const auto text = storage::TakeString(bytes);
  const auto folded = storage::TakeString(bytes);
  const auto payload = storage::TakeString(bytes);
  if (!text || !folded || !payload || bytes.size() < sizeof(float)) return std::nullopt;
  Entry entry{.folded = folded->empty() ? *text : *folded, .text = *text, .payload = *payload};
  std::memcpy(&entry.score, bytes.data(), sizeof(float));
  bytes.remove_prefix(sizeof(float));
  return entry;
}

Entry FirstOf(std::string_view block) { return TakeEntry(block).value(); }

std::string_view FirstRecordOf(std::string_view block) {
  std::string_view rest = block;
  TakeEntry(rest);
  return block.substr(0, block.size() - rest.size());
}

std::string_view Skip(std::string_view block, Dictionary::IsBefore is_before) {
  for (std::string_view rest = block; !rest.empty() && is_before(TakeEntry(rest).value());)
    block = rest;
  return block;
}

// Takes all bytes if they make one block, and otherwise about half a block.
std::string_view TakeBlock(std::string_view& bytes) {
  size_t size = bytes.size() <= kBlockBytes ? bytes.size() : FirstRecordOf(bytes).size();
  while (size < bytes.size() && size < kBlockBytes / 2) {
    const size_t next = FirstRecordOf(bytes.substr(size)).size();
    if (size + next > kBlockBytes) break;
    size += next;
  }
  return std::exchange(bytes, bytes.substr(size)).substr(0, size);
}

// The borders of blocks differ between replicas, so a digest takes single records.
void AddRecords(std::string_view block, AddPiece add) {
  while (!block.empty()) {
    const std::string_view record = FirstRecordOf(block);
    add(record);
    block.remove_prefix(record.size());
  }
}

class RecordView final : public storage::FamilyView {
 public:
  explicit RecordView(std::unique_ptr<FamilyView> encoding) : encoding_(std::move(encoding)) {}

  bool Next(AddPiece add) override {
    return encoding_->Next([&](std::string_view piece) {
      if (std::exchange(is_past_head_, true)) AddRecords(piece, add);
    });
  }
  size_t preserved_bytes() const override { return encoding_->preserved_bytes(); }

 private:
  std::unique_ptr<FamilyView> encoding_;
  bool is_past_head_ = false;
};

// In an RDB file, the number of entries is followed by these items for each:
//   text | score | from version 1: payload | from version 2: a count that suggestions do not use
// Each string ends with a zero byte.
bool WriteEntries(std::string_view block, storage::rdb::ModuleWriter& out) {
  do {
    const std::optional<Entry> entry = TakeEntry(block);
    if (!entry) return false;
    out.String(std::string(entry->text) + '\0');
    out.Double(entry->score);
    out.String(std::string(entry->payload) + '\0');
  } while (!block.empty());
  return true;
}

bool WriteStored(std::string_view head, storage::StoredChunks& chunks,
                 storage::rdb::ModuleWriter& out) {
  const std::optional<uint64_t> count = storage::TakeVarint(head);
  if (!count) return false;
  out.Unsigned(*count);
  for (size_t index = 0; index < chunks.count(); ++index) {
    if (!WriteEntries(ReadChunk(chunks, index), out)) return false;
  }
  return true;
}

storage::FamilyValuePtr ReadRdb(storage::rdb::ModuleReader& in, uint16_t version) {
  if (version > 2) return nullptr;
  const auto read_string = [&in] {
    const std::string_view bytes = in.String();
    return bytes.substr(0, std::max<size_t>(bytes.size(), 1) - 1);
  };
  auto dictionary = std::make_unique<Dictionary>();
  for (uint64_t left = in.Unsigned(); left > 0; --left) {
    const std::string text(read_string().substr(0, kTextBytesMax + 1));
    const std::string folded = queries::FoldCase(text);
    const Entry entry{folded, text, ClampScore(in.Double()), version >= 1 ? read_string() : ""};
    if (!in.ok() || !IsValid(entry)) return nullptr;
    dictionary->Put(entry);
    if (version >= 2) in.Unsigned();
  }
  return in.ok() ? std::move(dictionary) : nullptr;
}

}  // namespace

size_t CountCharacters(std::string_view utf8) {
  return static_cast<size_t>(
      std::ranges::count_if(utf8, [](char c) { return BeginsCharacter(c); }));
}

float ClampScore(double score) {
  return static_cast<float>(std::clamp<double>(score, -FLT_MAX, FLT_MAX));
}

class Dictionary::Builder final : public storage::FamilyBuilder {
 public:
  static std::unique_ptr<FamilyBuilder> Begin(std::string_view head) {
    const std::optional<uint64_t> count = storage::TakeVarint(head);
    return count && head.empty() ? std::make_unique<Builder>(*count) : nullptr;
  }

  explicit Builder(uint64_t count) : count_(count) {}

  bool Add(std::string_view chunk) override {
    std::optional<Entry> last;
    if (const size_t blocks = value_->chunk_count(); blocks != 0) {
      for (std::string_view rest = value_->BytesAt(blocks - 1); !rest.empty();)
        last = TakeEntry(rest);
    }
    size_t count = 0;
    for (std::string_view rest = chunk; !rest.empty(); ++count) {
      const std::optional<Entry> entry = TakeEntry(rest);
      if (!entry || !IsValid(*entry) || (last && last->order() >= entry->order())) return false;
      last = entry;
    }
    if (count == 0) return false;
    value_->InsertBlock(value_->chunk_count(), chunk);
    value_->size_ += count;
    return true;
  }
  storage::FamilyValuePtr Finish() override {
    return value_->size_ == count_ ? std::move(value_) : nullptr;
  }
  size_t memory_bytes() const override { return value_ != nullptr ? value_->memory_bytes() : 0; }
  void EncodeChunk(size_t index, std::string& out) const override {
    value_->EncodeChunk(index, out);
  }

 private:
  const uint64_t count_;
  std::unique_ptr<Dictionary> value_ = std::make_unique<Dictionary>();
};

constinit const storage::FamilyType Dictionary::kType = {.name = "trietype0",
                                                         .rdb_version = 1,
                                                         .build = Builder::Begin,
                                                         .read_rdb = ReadRdb,
                                                         .stored_to_rdb = WriteStored};

// Returns 0 also if no block begins before.
size_t Dictionary::LastBlockBefore(IsBefore is_before) const {
  const auto after = std::ranges::partition_point(
      order_, [&](uint32_t number) { return is_before(FirstOf(blocks_[number].view())); });
  return std::max<size_t>(static_cast<size_t>(after - order_.begin()), 1) - 1;
}

std::optional<Entry> Dictionary::First(IsBefore is_before) const {
  for (size_t index = LastBlockBefore(is_before); index < order_.size(); ++index) {
    const std::string_view rest = Skip(BytesAt(index), is_before);
    if (!rest.empty()) return FirstOf(rest);
  }
  return std::nullopt;
}

std::optional<Entry> Dictionary::Find(const Entry& wanted) const {
  const auto found = First([&](const Entry& each) { return each.order() < wanted.order(); });
  return found && found->order() == wanted.order() ? found : std::nullopt;
}

void Dictionary::Scan(std::string_view prefix, base::FunctionRef<bool(const Bounds&)> wants,
                      base::FunctionRef<void(const Entry&)> visit) const {
  const size_t first = LastBlockBefore([&](const Entry& each) { return each.folded < prefix; });
  const size_t last = LastBlockBefore(
      [&](const Entry& each) { return each.folded.substr(0, prefix.size()) <= prefix; });
  for (size_t index = first; index <= last && index < order_.size(); ++index) {
    if (!wants(blocks_[order_[index]].bounds)) continue;
    for (std::string_view rest = BytesAt(index); !rest.empty();) {
      const Entry entry = TakeEntry(rest).value();
      if (entry.folded.starts_with(prefix)) visit(entry);
    }
  }
}

void Dictionary::Put(const Entry& entry) {
  assert(IsValid(entry));  // A checkpoint with it would not load.
  Replace(entry, RecordOf(entry));
}

// An empty record removes the entry, which must exist then.
void Dictionary::Replace(const Entry& entry, std::string_view record) {
  size_t index = LastBlockBefore([&](const Entry& each) { return each.order() <= entry.order(); });
  if (order_.empty()) InsertBlock(0, {});
  const uint32_t number = order_[index];
  const std::string_view whole = BytesAt(index);
  const auto rest = Skip(whole, [&](const Entry& each) { return each.order() < entry.order(); });
  const bool exists = !rest.empty() && FirstOf(rest).order() == entry.order();
  assert(exists || !record.empty());
  const std::string_view removed = exists ? FirstRecordOf(rest) : rest.substr(0, 0);
  if (journal() != nullptr) {
    const auto old = journal()->Copy(exists ? removed : RecordOf({entry.folded, entry.text}));
    journal()->Add([old, exists](FamilyValue& value) {
      static_cast<Dictionary&>(value).Replace(FirstOf(old), exists ? old : "");
    });
  }
  size_ = size_ + (record.empty() ? 0 : 1) - (exists ? 1 : 0);

  std::string changed(whole);
  changed.replace(whole.size() - rest.size(), removed.size(), record);
  if (changed.empty() || changed.size() > kBlockBytes) {
    views_.BeforeReplace(number, [whole](std::string& out) { out += whole; });
  } else {
    views_.BeforeSplice(number, {whole, removed, record});
  }
  std::string_view left = changed;
  Fill(number, TakeBlock(left));
  while (!left.empty()) InsertBlock(++index, TakeBlock(left));
  if (!changed.empty()) return;
  free_numbers_.push_back(number);
  order_.erase(order_.begin() + static_cast<ptrdiff_t>(index));
}

void Dictionary::InsertBlock(size_t index, std::string_view bytes) {
  auto number = static_cast<uint32_t>(blocks_.size());
  if (free_numbers_.empty()) {
    blocks_.emplace_back();
  } else {
    number = free_numbers_.back();
    free_numbers_.pop_back();
    views_.BeforeReplace(number, [](std::string&) {});  // No view needs its later changes.
  }
  order_.insert(order_.begin() + static_cast<ptrdiff_t>(index), number);
  Fill(number, bytes);
}

void Dictionary::Fill(uint32_t number, std::string_view bytes) {
  const auto allocated = [](size_t size) { return size == 0 ? 0 : storage::AllocatedSize(size); };
  Block& block = blocks_[number];
  block_bytes_ = block_bytes_ + allocated(bytes.size()) - allocated(block.bytes.size());
  longest_block_bytes_ = std::max(longest_block_bytes_, bytes.size());
  block = {{bytes.begin(), bytes.end()}, {.score_max = -FLT_MAX, .characters_min = UINT32_MAX}};
  while (!bytes.empty()) {
    const Entry entry = TakeEntry(bytes).value();
    const auto characters = static_cast<uint32_t>(CountCharacters(entry.folded));
    block.bounds = {std::max(block.bounds.score_max, entry.score),
                    std::min(block.bounds.characters_min, characters)};
  }
}

size_t Dictionary::memory_bytes() const {
  return storage::AllocatedSize(sizeof(*this)) + block_bytes_ + blocks_.capacity() * sizeof(Block) +
         (order_.capacity() + free_numbers_.capacity()) * sizeof(uint32_t);
}

void Dictionary::EncodeHead(std::string& out) const { storage::AppendVarint(out, size_); }

void Dictionary::WriteRdb(storage::rdb::ModuleWriter& out) const {
  out.Unsigned(size_);
  for (const uint32_t number : order_) WriteEntries(blocks_[number].view(), out);
}

void Dictionary::Digest(AddPiece add) const {
  for (const uint32_t number : order_) AddRecords(blocks_[number].view(), add);
}

std::unique_ptr<storage::FamilyView> Dictionary::Freeze(storage::FamilyView::Kind kind) const {
  auto encode = [this, order = order_](FrozenParts& parts, size_t chunk, std::string& out) {
    const auto present = [&](std::string& to) { to += blocks_[order[chunk]].view(); };
    parts.Take(order[chunk], present, out);
  };
  auto encoding = FreezeChunks(*this, views_, blocks_.size(), std::move(encode));
  if (kind == storage::FamilyView::Kind::kEncoding) return encoding;
  return std::make_unique<RecordView>(std::move(encoding));
}

uint64_t Dictionary::Defragment(uint64_t cursor, storage::Mover& mover) {
  constexpr size_t kBlocksAtOnce = 32;
  if (cursor == 0) mover.Elements(blocks_);
  if (cursor == 0) mover.Elements(order_);
  for (const size_t end = std::min(cursor + kBlocksAtOnce, blocks_.size()); cursor < end; ++cursor)
    mover.Elements(blocks_[cursor].bytes);
  return cursor < blocks_.size() ? cursor : 0;
}

}  // namespace server::suggestions
