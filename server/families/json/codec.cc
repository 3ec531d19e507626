// A document in checkpoints, digests and RDB files, piece by piece.
#include <algorithm>
#include <deque>
#include <optional>
#include <queue>
#include <utility>

#include "base/little_endian.h"
#include "server/families/json/cbor.h"
#include "server/families/json/document.h"
#include "server/families/json/node_tree.h"
#include "server/families/json/text.h"
#include "server/families/json/text_stream.h"
#include "storage/rdb/module_data.h"
#include "storage/types/varint.h"

namespace server::json {
namespace {

constexpr uint16_t kTreeVersion = 0;
constexpr uint16_t kNotedTextVersion = 2;  // The text, and then 0, or 1 and two strings.
constexpr uint16_t kTextVersion = 3;
constexpr uint16_t kCborVersion = 4;
constexpr size_t kWholeTextBytes = 1 << 20;  // A larger document's text is not compressed.

// Passes on the blocks of a chunk that follows `blocks_before`. Returns false if it is malformed.
bool VisitBlocks(std::string_view chunk, size_t blocks_before,
                 base::FunctionRef<void(uint32_t next, std::string_view entries)> visit) {
  if (blocks_before % kBlocksPerChunk != 0 || blocks_before + kBlocksPerChunk > kMaxBlocks)
    return false;
  for (size_t count = 0; count < kBlocksPerChunk && chunk.size() >= sizeof(uint32_t); ++count) {
    const auto next = base::GetInteger<uint32_t>(chunk.data());
    chunk.remove_prefix(sizeof(uint32_t));
    const std::optional<std::string_view> entries = storage::TakeString(chunk);
    if (!entries || (next == kFreeBlock && !entries->empty())) return false;
    visit(next, *entries);
    if (chunk.empty()) return true;
  }
  return false;
}

std::optional<uint32_t> CheckBlock(std::string_view entries, bool named, size_t depth,
                                   LargeCheck check_large) {
  std::vector<std::string_view> names;
  const auto count = CheckEntries(entries, depth, named ? &names : nullptr, check_large);
  return count && !HasDuplicates(names) ? count : std::nullopt;
}

class FrozenText final : public storage::FamilyView {
 public:
  // `blocks` may be null if the root refers to none.
  FrozenText(Node root, const Blocks* blocks) : blocks_(blocks), walk_(root.bytes()) {
    if (blocks != nullptr) parts_.emplace(blocks->views(), blocks->part_count());
  }

  bool Next(base::FunctionRef<void(std::string_view piece)> add) override {
    add(walk_.Next([&](const TextWalk::Request& request, std::string& entries) {
      return blocks_->TakeFrozen(*parts_, request.block, entries);
    }));
    return walk_.done();
  }
  bool is_one_piece() const override { return true; }
  size_t preserved_bytes() const override { return parts_ ? parts_->preserved_bytes() : 0; }

 private:
  const Blocks* blocks_;
  std::optional<FrozenParts> parts_;
  TextWalk walk_;
};

// A string's size precedes it, so the text is printed twice.
bool WriteText(std::string_view root, TextWalk::ReadBlock first_pass,
               TextWalk::ReadBlock second_pass, storage::rdb::ModuleWriter& out) {
  size_t size = 0;
  TextWalk measure(root);
  while (!measure.done()) size += measure.Next(first_pass).size();
  if (measure.failed()) return false;
  out.BeginString(size);
  TextWalk print(root);
  while (!print.done()) out.StringBytes(print.Next(second_pass));
  return !print.failed();
}

bool StoredToRdb(std::string_view head, storage::StoredChunks& chunks,
                 storage::rdb::ModuleWriter& out) {
  struct StoredBlock {
    uint32_t offset;
    uint32_t size;
    uint32_t next;
    bool reached = false;
  };
  std::deque<StoredBlock> blocks;
  for (size_t index = 0; index < chunks.count(); ++index) {
    const std::string_view chunk = ReadChunk(chunks, index);
    const auto note = [&](uint32_t next, std::string_view entries) {
      blocks.push_back({static_cast<uint32_t>(entries.data() - chunk.data()),
                        static_cast<uint32_t>(entries.size()), next});
    };
    if (chunk.size() > UINT32_MAX || !VisitBlocks(chunk, blocks.size(), note)) return false;
  }
  const auto any_large = [](Kind, uint32_t, size_t) { return true; };
  const auto read = [&](const TextWalk::Request& request, std::string& entries) {
    const StoredBlock& block = blocks[request.block];
    entries = chunks.Read(request.block / kBlocksPerChunk, block.offset, block.size);
    return entries.size() == block.size ? block.next : kFreeBlock;
  };
  const auto check = [&](const TextWalk::Request& request, std::string& entries) {
    if (request.block >= blocks.size() || std::exchange(blocks[request.block].reached, true))
      return kFreeBlock;
    const uint32_t next = read(request, entries);
    return CheckBlock(entries, request.named, request.depth, any_large) ? next : kFreeBlock;
  };
  return CheckBlock(head, false, 0, any_large) == 1u && WriteText(head, check, read, out);
}

storage::FamilyValuePtr ReadRdb(storage::rdb::ModuleReader& in, uint16_t version) {
  if (version == kTreeVersion) return ParseNodeTree(in);
  if (version < kNotedTextVersion || version > kCborVersion) return nullptr;
  in.BeginString();
  const auto next = [&] { return in.StringBytes(); };
  auto document = version == kCborVersion ? ParseCborPieces(next) : ParseTextPieces(next);
  if (document && version == kNotedTextVersion && in.Unsigned() != 0) {
    in.String();
    in.String();
  }
  return in.ok() ? std::move(document) : nullptr;
}

}  // namespace

// A block may arrive before the node that tells its kind and depth. It is therefore checked both as
// part of an array and of an object. Blocks are linked once the root leads to them, a few with each
// chunk, and Finish links the rest. An object's names are indexed at its last block.
class DocumentBuilder final : public storage::FamilyBuilder {
 public:
  static std::unique_ptr<FamilyBuilder> From(std::string_view head) {
    return head.empty() ? nullptr : std::make_unique<DocumentBuilder>(head);
  }
  explicit DocumentBuilder(std::string_view head)
      : root_(AllocateBytes(head.size())), root_size_(head.copy(root_.get(), head.size())) {
    malformed_ = CheckAndQueue(head, false, 0) != 1u;
  }

  bool Add(std::string_view chunk) override {
    if (!VisitBlocks(chunk, blocks_->blocks_.size(),
                     std::bind_front(&DocumentBuilder::AddBlock, this)))
      return false;
    LinkArrived(kLinksPerChunk);
    return true;
  }

  storage::FamilyValuePtr Finish() override {
    LinkArrived(SIZE_MAX);
    if (malformed_ || !waiting_.empty() || unreached_ != 0) return nullptr;
    std::string null;
    PackNull(null);
    auto document = std::make_unique<Document>(Node(null.data()));
    blocks_->ShrinkToFit();
    document->root_ = std::move(root_);
    document->blocks_ = std::move(blocks_);
    document->DropBlocksIfEmpty();
    return document;
  }

  size_t memory_bytes() const override {
    return root_size_ + (blocks_ != nullptr ? blocks_->memory_bytes() : 0) +
           readings_.memory_bytes() + references_.memory_bytes() + waiting_.size() * sizeof(Link);
  }
  void EncodeChunk(size_t index, std::string& out) const override {
    blocks_->EncodeChunk(index, out);
  }

 private:
  // A block is checked again if it lies deeper, or if it fails the check at this depth.
  static constexpr size_t kAssumedDepth = kMaxDepth / 2;
  static constexpr size_t kLinksPerChunk = 8 * kBlocksPerChunk;  // Enough to catch up.

  struct Reading {
    uint32_t count;  // 0 if the check has failed.
    uint32_t references_end;
  };
  struct Reference {
    uint32_t id;
    Kind kind;
    uint8_t levels;  // Below its block.
  };
  // The next block of a container.
  struct Link {
    uint32_t block;
    uint32_t previous;
    uint32_t id;
    Kind kind;
    uint8_t depth;

    bool operator<(const Link& other) const { return block > other.block; }  // The lowest on top.
  };

  void AddBlock(uint32_t next, std::string_view entries) {
    const auto block = static_cast<uint32_t>(blocks_->blocks_.size());
    blocks_->blocks_.Push({.bytes = {}, .container = nullptr, .next = next});
    blocks_->order_.AddBlock();
    blocks_->Write(block, {}, entries);
    if (next == kFreeBlock) blocks_->free_.push_back(block);
    if (next != kFreeBlock) ++unreached_;
    reached_.push_back(next == kFreeBlock);
    const auto note = [&](Kind kind, uint32_t id, size_t depth) {
      references_.Push({id, kind, static_cast<uint8_t>(depth - kAssumedDepth)});
      return references_.size() < kMaxBlocks;
    };
    for (const bool named : {false, true}) {
      const uint32_t count = CheckBlock(entries, named, kAssumedDepth, note).value_or(0);
      readings_.Push({count, static_cast<uint32_t>(references_.size())});
    }
  }

  // These two queue the large containers within the entries, and return the count of the entries.
  std::optional<uint32_t> CheckAndQueue(std::string_view entries, bool named, size_t depth) {
    return CheckBlock(entries, named, depth, [&](Kind kind, uint32_t id, size_t child_depth) {
      QueueContainer(kind, id, child_depth);
      return true;
    });
  }

  std::optional<uint32_t> QueueChildren(uint32_t block, bool named, size_t depth) {
    const size_t index = 2 * size_t{block} + size_t{named};
    const Reading reading = readings_[index];
    if (reading.count == 0 || depth > kAssumedDepth)
      return CheckAndQueue(blocks_->entries(block), named, depth);
    const size_t first = index == 0 ? 0 : readings_[index - 1].references_end;
    for (size_t at = first; at < reading.references_end; ++at) {
      const Reference& child = references_[at];
      QueueContainer(child.kind, child.id, depth + child.levels);
    }
    return reading.count;
  }

  void QueueContainer(Kind kind, uint32_t id, size_t depth) {
    waiting_.push({id, kNoBlock, id, kind, static_cast<uint8_t>(depth)});
  }

  void LinkArrived(size_t count_max) {
    for (; count_max > 0 && !malformed_ && !waiting_.empty(); --count_max) {
      const Link link = waiting_.top();
      if (link.block >= reached_.size()) return;
      waiting_.pop();
      malformed_ = !LinkBlock(link);
    }
  }

  bool LinkBlock(const Link& link) {
    const auto [block, previous, id, kind, depth] = link;
    if (reached_[block]) return false;
    reached_[block] = true;
    --unreached_;
    Blocks::Container& container =
        block == id ? blocks_->AddContainer(kind, id) : *blocks_->blocks_[id].container;
    const std::optional<uint32_t> next = blocks_->next(block);
    const std::optional<uint32_t> count = QueueChildren(block, container.named, depth);
    if (!count || (*count == 0 && (block != id || next))) return false;
    if (block != id) {
      blocks_->order_.InsertAfter(container.root, previous, block);
      ++container.block_count;
    }
    blocks_->order_.SetCountOfLast(block, *count);
    container.count += *count;
    if (!next) return !container.named || blocks_->IndexDistinctNames(container);
    waiting_.push({*next, block, id, kind, depth});
    return true;
  }

  RawBytes root_;
  size_t root_size_;
  std::unique_ptr<Blocks> blocks_ = std::make_unique<Blocks>();
  SegmentedArray<Reading> readings_;  // For each block: in an array, and in an object.
  SegmentedArray<Reference> references_;
  std::vector<bool> reached_;
  size_t unreached_ = 0;
  std::priority_queue<Link> waiting_;
  bool malformed_ = false;  // Finish reports it.
};

constinit const storage::FamilyType Document::kType = {"ReJSON-RL", kTextVersion,
                                                       DocumentBuilder::From, ReadRdb, StoredToRdb};

std::unique_ptr<storage::FamilyView> Document::Freeze(storage::FamilyView::Kind kind) const {
  if (kind == storage::FamilyView::Kind::kDigest)
    return std::make_unique<FrozenText>(root(), chunk_count() != 0 ? blocks_.get() : nullptr);
  if (chunk_count() == 0) return FamilyValue::Freeze(kind);
  const size_t count = blocks_->part_count() / 2;
  const auto encode = [this, count](FrozenParts& parts, size_t index, std::string& out) {
    std::string entries;
    const size_t end = std::min((index + 1) * kBlocksPerChunk, count);
    for (auto block = static_cast<uint32_t>(index * kBlocksPerChunk); block < end; ++block) {
      entries.clear();
      base::PutInteger(blocks_->TakeFrozen(parts, block, entries), out);
      storage::AppendString(out, entries);
    }
  };
  return FreezeChunks(*this, blocks_->views(), blocks_->part_count(), encode);
}

void Document::WriteRdb(storage::rdb::ModuleWriter& out) const {
  if (memory_bytes() <= kWholeTextBytes) return out.String(ToText(root()));
  const auto read = [&](const TextWalk::Request& request, std::string& entries) {
    entries = blocks_->entries(request.block);
    return blocks_->next(request.block).value_or(kNoBlock);
  };
  WriteText(root().bytes(), read, read, out);
}

}  // namespace server::json
