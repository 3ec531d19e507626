#include "server/families/search/indexes/documents.h"

#include <bit>
#include <cstring>

#include "storage/types/mover.h"

namespace server::indexes {
namespace {

size_t NodeBytes(std::string_view key) {
  return sizeof(Doc) + storage::VarintSize(key.size()) + key.size();
}

}  // namespace

Documents::Documents(storage::CountedMemory& memory, uint64_t seed)
    : memory_(memory),
      by_key_(seed, sizeof(Doc)),
      entries_(&memory),
      used_(&memory),
      open_words_(&memory),
      by_deadline_(&memory) {}

Documents::~Documents() {
  for (const Entry& entry : entries_) {
    if (entry.node != nullptr) Free(entry.node);
  }
}

void Documents::Free(char* node) { memory_.deallocate(node, NodeBytes(by_key_.KeyOf(node)), 1); }

std::optional<Doc> Documents::Find(std::string_view key) const {
  const char* node = by_key_.Find(key);
  if (node == nullptr) return std::nullopt;
  Doc doc = 0;
  std::memcpy(&doc, node, sizeof doc);
  return doc;
}

Doc Documents::TakeNumber() {
  if (open_words_.empty()) {
    open_words_.insert(static_cast<Doc>(used_.size()));
    used_.push_back(0);
  }
  const Doc word = *open_words_.begin();
  const auto bit = static_cast<Doc>(std::countr_one(used_[word]));
  used_[word] |= uint64_t{1} << bit;
  if (used_[word] == UINT64_MAX) open_words_.erase(word);
  return word * 64 + bit;
}

Doc Documents::Add(std::string_view key) {
  const Doc doc = TakeNumber();
  char* node = static_cast<char*>(memory_.allocate(NodeBytes(key), 1));
  std::memcpy(node, &doc, sizeof doc);
  key.copy(storage::PutVarint(node + sizeof doc, key.size()), key.size());
  by_key_.Insert(node, by_key_.Hash(key));
  if (doc == end()) entries_.emplace_back();
  entries_[doc] = {.node = node, .birth = births_++};
  return doc;
}

void Documents::Remove(Doc doc) {
  SetDeadline(doc, kNoDeadline);
  Free(by_key_.Remove(key(doc)));
  entries_[doc].node = nullptr;
  used_[doc / 64] &= ~(uint64_t{1} << doc % 64);
  open_words_.insert(doc / 64);
  while (!entries_.empty() && entries_.back().node == nullptr) entries_.pop_back();
  while (!used_.empty() && used_.back() == 0) {
    used_.pop_back();
    open_words_.erase(static_cast<Doc>(used_.size()));
  }
}

void Documents::SetDeadline(Doc doc, int64_t at_ms) {
  const int64_t old_ms = std::exchange(entries_[doc].deadline_ms, at_ms);
  if (old_ms == at_ms) return;
  if (old_ms != kNoDeadline) by_deadline_.erase({old_ms, doc});
  if (at_ms != kNoDeadline) by_deadline_.emplace(at_ms, doc);
}

std::optional<Doc> Documents::NextDue(int64_t now_ms) const {
  if (by_deadline_.empty() || by_deadline_.begin()->first > now_ms) return std::nullopt;
  return by_deadline_.begin()->second;
}

uint64_t Documents::Defragment(uint64_t cursor, storage::Mover& mover,
                               base::FunctionRef<void(Doc doc)> visit) {
  if (size() == 0) return 0;
  return by_key_.Defragment(cursor, mover, [&](char* node) {
    Doc doc = 0;
    std::memcpy(&doc, node, sizeof doc);
    visit(doc);
    Entry& entry = entries_[doc];
    const auto deadline = by_deadline_.find({entry.deadline_ms, doc});
    if (deadline != by_deadline_.end() && mover.Selects(&*deadline))
      by_deadline_.insert(by_deadline_.extract(deadline).value());
    entry.node = mover.Block(node, NodeBytes(by_key_.KeyOf(node)));
    return entry.node;
  });
}

}  // namespace server::indexes
