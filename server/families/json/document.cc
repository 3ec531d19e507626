#include "server/families/json/document.h"

#include <algorithm>
#include <utility>

#include "server/families/json/text.h"
#include "storage/types/mover.h"
#include "storage/types/size_class.h"

namespace server::json {
namespace {

size_t BytesWithBlocks(Node node) {
  size_t bytes = node.bytes().size();
  if (!node.is_container()) return bytes;
  if (!node.large_id()) bytes -= node.entries().size();
  for (Cursor child(node); child.Next();)
    bytes += child.entry().size() - child.value().bytes().size() + BytesWithBlocks(child.value());
  return bytes;
}

// `target` is the node that the edit replaces, or the container that it splices.
Edit Reverse(const Edit& edit, Node target) {
  Edit reverse = {.address = edit.address, .splices = edit.splices};
  if (!edit.splices) {
    PackFlat(target, reverse.bytes);
    return reverse;
  }
  const bool named = target.kind() == Kind::kObject;
  for (Cursor added(edit.bytes, named); added.Next();) ++reverse.removed;
  Cursor child(target, edit.address.back());
  for (uint32_t i = 0; i < edit.removed && child.Next(); ++i) {
    if (named) PackName(child.name(), reverse.bytes);
    PackFlat(child.value(), reverse.bytes);
  }
  return reverse;
}

}  // namespace

Document::Document(Node flat) {
  std::string node;
  Adopt(flat, node);
  SetRoot(node);
  if (blocks_ != nullptr) blocks_->ShrinkToFit();
}

// Appends a flat node in the stored form, in which oversized containers are large.
void Document::Adopt(Node flat, std::string& out) {
  if (!flat.is_container() || flat.entries().size() <= kMaxPackedBytes) {
    out.append(flat.bytes());
    return;
  }
  std::string entries;
  AdoptEntries(Cursor(flat), flat.kind() == Kind::kObject, entries);
  PackContainer(flat.kind(), entries, out);
}

void Document::AdoptEntries(Cursor flat, bool named, std::string& out) {
  while (flat.Next()) {
    if (named) PackName(flat.name(), out);
    Adopt(flat.value(), out);
  }
}

void Document::PackContainer(Kind kind, std::string_view entries, std::string& out) {
  if (entries.size() > kMaxPackedBytes) {
    if (blocks_ == nullptr) blocks_ = std::make_unique<Blocks>();
    return PackLarge(kind, blocks_->Create(kind, entries), out);
  }
  const size_t begin = BeginContainer(kind, out);
  out.append(entries);
  EndContainer(begin, out);
}

void Document::Release(Node node) {
  if (blocks_ != nullptr) blocks_->Release(node);
}

void Document::DropBlocksIfEmpty() {
  if (blocks_ != nullptr && blocks_->empty() && blocks_->views().empty()) blocks_.reset();
}

size_t Document::BytesRemovedBy(const Edit& edit) const {
  Node node = root();
  const size_t depth = edit.address.size() - (edit.splices ? 1 : 0);
  for (size_t level = 0; level < depth; ++level) node = node.At(edit.address[level]);
  if (!edit.splices) return depth == 0 ? memory_bytes() : BytesWithBlocks(node);
  size_t bytes = 0;
  Cursor child(node, edit.address.back());
  for (uint32_t i = 0; i < edit.removed && child.Next(); ++i)
    bytes += child.name().size() + BytesWithBlocks(child.value());
  return bytes;
}

void Document::Apply(const Edit& edit) {
  const size_t depth = edit.address.size() - (edit.splices ? 1 : 0);
  std::vector<Node> lineage;  // From the root to the target.
  lineage.reserve(depth + 1);
  lineage.push_back(root());
  for (size_t level = 0; level < depth; ++level) {
    lineage.push_back(lineage.back().At(edit.address[level]));
  }
  if (journal() != nullptr) {
    journal()->Add([reverse = Reverse(edit, lineage.back())](storage::FamilyValue& value) {
      static_cast<Document&>(value).Apply(reverse);
    });
  }
  if (edit.splices) {
    Splice(lineage, edit);
  } else {
    Release(lineage.back());
    DropBlocksIfEmpty();  // The new value does not inherit the old one's table.
    std::string node;
    Adopt(Node(edit.bytes.data()), node);
    Store(lineage, edit.address, std::move(node));
  }
  DropBlocksIfEmpty();
  if (blocks_ != nullptr && edit.address.empty()) blocks_->ShrinkToFit();
}

void Document::Splice(std::span<const Node> lineage, const Edit& edit) {
  const Node container = lineage.back();
  const bool named = container.kind() == Kind::kObject;
  const uint32_t position = edit.address.back();
  if (edit.removed > 0) {
    Cursor child(container, position);
    for (uint32_t i = 0; i < edit.removed && child.Next(); ++i) Release(child.value());
  }
  std::string added;
  AdoptEntries(Cursor(edit.bytes, named), named, added);
  std::optional<std::string> entries;
  if (const std::optional<uint32_t> id = container.large_id()) {
    blocks_->Splice(*id, position, edit.removed, added);
    entries = blocks_->DissolveIfSmall(*id);
    if (!entries) return;
  } else {
    size_t offset = 0;
    size_t size = 0;
    for (Cursor child(container); child.Next() && child.position() < position + edit.removed;) {
      (child.position() < position ? offset : size) += child.entry().size();
    }
    entries.emplace(container.entries()).replace(offset, size, added);
  }
  std::string node;
  PackContainer(container.kind(), *entries, node);
  Store(lineage, edit.address, std::move(node));
}

// Replaces the last node of the lineage. Its ancestors up to the nearest large one record their
// size, so they are packed again.
void Document::Store(std::span<const Node> lineage, const Address& address, std::string node) {
  for (size_t level = lineage.size() - 1; level > 0; --level) {
    const Node parent = lineage[level - 1];
    const std::string_view old = lineage[level].bytes();
    std::optional<std::string> entries;
    if (const std::optional<uint32_t> id = parent.large_id()) {
      blocks_->ReplaceValue(*id, address[level - 1], old, node);
      entries = blocks_->DissolveIfSmall(*id);
      if (!entries) return;
    } else {
      const auto offset = static_cast<size_t>(old.data() - parent.entries().data());
      entries.emplace(parent.entries()).replace(offset, old.size(), node);
    }
    node.clear();
    PackContainer(parent.kind(), *entries, node);
  }
  SetRoot(node);
}

void Document::SetRoot(std::string_view node) {
  root_ = AllocateBytes(node.size());
  node.copy(root_.get(), node.size());
}

size_t Document::memory_bytes() const {
  return storage::AllocatedSize(sizeof(Document)) + storage::AllocatedSize(root().bytes().size()) +
         (blocks_ != nullptr ? blocks_->memory_bytes() : 0);
}

size_t Document::longest_piece_bytes() const {
  return std::max(root().bytes().size(), blocks_ != nullptr ? blocks_->longest_chunk_bytes() : 0);
}

void Document::EncodeChunk(size_t index, std::string& out) const {
  blocks_->EncodeChunk(index, out);
}

void Document::Digest(base::FunctionRef<void(std::string_view piece)> add) const {
  add(ToText(root()));
}

uint64_t Document::Defragment(uint64_t cursor, storage::Mover& mover) {
  if (cursor == 0) {
    const size_t size = root().bytes().size();
    root_.reset(mover.Block(root_.release(), size));
  }
  return blocks_ != nullptr ? blocks_->Defragment(cursor, mover) : 0;
}

}  // namespace server::json
