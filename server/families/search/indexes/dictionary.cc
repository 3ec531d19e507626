#include "server/families/search/indexes/dictionary.h"

#include <algorithm>
#include <utility>

namespace server::indexes {
namespace {

constexpr size_t kBlockMembersMax = 256;

std::string TermKey(Realm realm, std::string_view text) {
  return std::string{static_cast<char>(realm >> 8), static_cast<char>(realm)}.append(text);
}

}  // namespace

// The first block that does not end before the member, or else the last.
size_t Postings::BlockOf(uint32_t member) const {
  const auto found =
      std::partition_point(blocks_.begin(), blocks_.end() - 1,
                           [&](const Block& block) { return block.back() < member; });
  return static_cast<size_t>(found - blocks_.begin());
}

bool Postings::Contains(uint32_t member) const {
  return std::ranges::binary_search(blocks_[BlockOf(member)], member);
}

void Postings::AddTo(Window& window) const {
  for (size_t i = BlockOf(window.begin()); i < blocks_.size(); ++i) {
    if (blocks_[i].front() >= window.end()) break;
    window.AddSorted(blocks_[i]);
  }
}

void Postings::AppendTo(std::vector<uint32_t>& members) const {
  for (const Block& block : blocks_) members.insert(members.end(), block.begin(), block.end());
}

void Postings::Insert(uint32_t member) {
  const bool appends = blocks_.empty() || blocks_.back().back() < member;
  if (appends && (blocks_.empty() || blocks_.back().size() == kBlockMembersMax))
    blocks_.emplace_back();
  size_t index = appends ? blocks_.size() - 1 : BlockOf(member);
  if (!appends && std::ranges::binary_search(blocks_[index], member)) return;
  if (blocks_[index].size() == kBlockMembersMax) {
    Block& lower = *(blocks_.emplace(blocks_.begin() + static_cast<ptrdiff_t>(index) + 1) - 1);
    blocks_[index + 1].assign(lower.begin() + kBlockMembersMax / 2, lower.end());
    lower.resize(kBlockMembersMax / 2);
    if (lower.back() < member) ++index;
  }
  Block& block = blocks_[index];
  block.insert(std::ranges::lower_bound(block, member), member);
  ++size_;
}

void Postings::Erase(uint32_t member) {
  const auto block = blocks_.begin() + static_cast<ptrdiff_t>(BlockOf(member));
  block->erase(std::ranges::lower_bound(*block, member));
  --size_;
  if (block->empty()) {
    blocks_.erase(block);
  } else if (block->capacity() > 4 * block->size()) {
    block->shrink_to_fit();
  }
}

void Postings::Defragment(storage::Mover& mover) {
  mover.Elements(blocks_);
  for (Block& block : blocks_) mover.Elements(block);
}

std::optional<TermId> Dictionary::Find(Realm realm, std::string_view text) const {
  const auto found = terms_.find(std::string_view(TermKey(realm, text)));
  if (found == terms_.end()) return std::nullopt;
  return found->second.id;
}

std::optional<TermId> Dictionary::Seek(Realm realm, std::string_view text) const {
  const auto found = terms_.lower_bound(std::string_view(TermKey(realm, text)));
  if (found == terms_.end() || !found->first.starts_with(TermKey(realm, ""))) return std::nullopt;
  return found->second.id;
}

Realm Dictionary::realm(TermId id) const {
  const std::pmr::string& key = by_id_[id]->first;
  return static_cast<Realm>(static_cast<uint8_t>(key[0]) << 8 | static_cast<uint8_t>(key[1]));
}

bool Dictionary::Scan(Realm realm, std::string_view prefix,
                      base::FunctionRef<bool(TermId id)> visit) const {
  const std::string first = TermKey(realm, prefix);
  auto term = terms_.lower_bound(std::string_view(first));
  for (; term != terms_.end() && term->first.starts_with(first); ++term) {
    if (!visit(term->second.id)) return false;
  }
  return true;
}

Dictionary::Added Dictionary::Add(Realm realm, std::string_view text, uint32_t member) {
  const std::string owned_key = TermKey(realm, text);
  const std::string_view key = owned_key;
  auto term = terms_.lower_bound(key);
  const bool is_new = term == terms_.end() || term->first != key;
  if (is_new) {
    if (free_ids_.empty()) {
      free_ids_.push_back(static_cast<TermId>(by_id_.size()));
      by_id_.emplace_back();
    }
    term = terms_.emplace_hint(term, key, Entry{free_ids_.back(), Postings(memory_)});
    by_id_[free_ids_.back()] = term;
    free_ids_.pop_back();
  }
  term->second.postings.Insert(member);
  return {term->second.id, is_new};
}

void Dictionary::Remove(TermId id, uint32_t member) {
  Postings& postings = by_id_[id]->second.postings;
  postings.Erase(member);
  if (postings.size() != 0) return;
  terms_.erase(std::exchange(by_id_[id], terms_.end()));
  free_ids_.push_back(id);
  if (!terms_.empty()) return;
  by_id_.clear();
  free_ids_.clear();
}

void Dictionary::Defragment(TermId id, storage::Mover& mover) {
  if (!Exists(id)) return;
  Terms::iterator& term = by_id_[id];
  term->second.postings.Defragment(mover);
  term = mover.Named(terms_, term);
}

}  // namespace server::indexes
