#include "storage/keyspace/tag_index.h"

#include <algorithm>
#include <cassert>
#include <iterator>
#include <optional>
#include <utility>

#include "storage/types/mover.h"

namespace storage {
namespace {

constexpr size_t kBlockPairs = 64;

}  // namespace

void TagIndex::Insert(const Pair& pair) {
  auto block = blocks_.empty() ? AddBlock({}) : std::prev(blocks_.upper_bound(pair));
  if (std::vector<Pair>& full = block->second; full.size() >= kBlockPairs) {
    const auto half = std::ranges::upper_bound(full, full[kBlockPairs / 2 - 1]);
    if (half != full.end()) {
      const auto upper = AddBlock(*half);
      upper->second.assign(half, full.end());
      full.erase(half, full.end());
      if (pair >= upper->first) block = upper;
    }
  }
  block->second.insert(std::ranges::upper_bound(block->second, pair), pair);
}

void TagIndex::Erase(const Pair& pair) {
  assert(!blocks_.empty());
  const auto block = std::prev(blocks_.upper_bound(pair));
  const auto found = std::ranges::lower_bound(block->second, pair);
  assert(found != block->second.end() && *found == pair);
  block->second.erase(found);
  if (block->second.size() > kBlockPairs / 2) return;
  MergeWithNext(block);
  if (block != blocks_.begin()) MergeWithNext(std::prev(block));
  if (blocks_.size() == 1 && blocks_.begin()->second.empty()) blocks_.clear();
}

void TagIndex::Scan(const Pair& first, base::FunctionRef<bool(uint64_t key)> visit) const {
  if (blocks_.empty()) return;
  std::optional<uint64_t> last;
  for (auto block = std::prev(blocks_.upper_bound(first)); block != blocks_.end(); ++block) {
    const std::vector<Pair>& pairs = block->second;
    for (auto pair = std::ranges::lower_bound(pairs, first); pair != pairs.end(); ++pair) {
      if (pair->tag != first.tag) return;
      if (std::exchange(last, pair->key) != pair->key && !visit(pair->key)) return;
    }
  }
}

std::optional<TagIndex::Pair> TagIndex::Defragment(const Pair& bound, Mover& mover) {
  auto block = blocks_.lower_bound(bound);
  if (block == blocks_.end()) return std::nullopt;
  mover.Elements(block->second);
  return ++block == blocks_.end() ? std::nullopt : std::optional(block->first);
}

size_t TagIndex::memory_bytes() const {
  constexpr size_t kNodeBytes = 80;
  return blocks_.size() * (kNodeBytes + kBlockPairs * sizeof(Pair));
}

TagIndex::Blocks::iterator TagIndex::AddBlock(const Pair& bound) {
  const auto block = blocks_.try_emplace(bound).first;
  block->second.reserve(kBlockPairs);
  return block;
}

// The merged block keeps room, so that a few insertions do not split it again.
void TagIndex::MergeWithNext(Blocks::iterator block) {
  const auto next = std::next(block);
  if (next == blocks_.end()) return;
  std::vector<Pair>& pairs = block->second;
  if (pairs.size() + next->second.size() > kBlockPairs * 3 / 4) return;
  pairs.insert(pairs.end(), next->second.begin(), next->second.end());
  blocks_.erase(next);
}

}  // namespace storage
