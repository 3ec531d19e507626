#include "storage/types/sorted_set.h"

#include <algorithm>
#include <cassert>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <utility>
#include <vector>

#include "storage/types/journal.h"
#include "storage/types/mover.h"
#include "storage/types/node_views.h"
#include "storage/types/packed_score.h"
#include "storage/types/size_class.h"
#include "storage/types/unique_check.h"
#include "storage/types/varint.h"

namespace storage {

namespace {

// A member is one allocation: score f64 | length | bytes.
constexpr size_t kScoreSize = sizeof(double);

size_t ScoredSize(size_t member_size) { return kScoreSize + VarintSize(member_size) + member_size; }

size_t ScoredNodeSize(const char* node) {
  uint64_t member_size = 0;
  GetVarint(node + kScoreSize, member_size);
  return ScoredSize(member_size);
}

char* NewNode(std::string_view member, double score) {
  char* node = static_cast<char*>(std::malloc(ScoredSize(member.size())));
  assert(node != nullptr);
  std::memcpy(node, &score, kScoreSize);
  std::copy(member.begin(), member.end(), PutVarint(node + kScoreSize, member.size()));
  return node;
}

double ScoreOf(const char* node) {
  double score;
  std::memcpy(&score, node, kScoreSize);
  return score;
}

}  // namespace

SortedSet::Full::Full(uint64_t seed) : table(seed, kScoreSize) {}

SortedSet::SortedSet(uint64_t seed) : packed_((seed ^ seed >> 31) & 0x7fffffff) {}

SortedSet::~SortedSet() {
  if (packed()) {
    packed_.~Packed();
    return;
  }
  full_->table.ForEach([](char* node) { std::free(node); });
  delete full_.get();
}

std::unique_ptr<SortedSet> SortedSet::ClonePacked() const {
  assert(packed());
  auto clone = std::make_unique<SortedSet>();
  clone->packed_ = packed_.Clone();
  return clone;
}

void SortedSet::Record(std::string_view member, std::optional<double> old_score) {
  Journal<SortedSet>* journal = full_->journal;
  if (journal == nullptr) return;
  journal->Add([name = journal->Copy(member), old_score](SortedSet& set) {
    old_score ? set.SetInFull(name, *old_score) : set.Remove(name);
  });
}

Packed::Position SortedSet::FindPacked(std::string_view member) const {
  const PackedElement wanted(member);
  for (Packed::Position at = packed_.begin(), end = packed_.end(); at != end;) {
    if (wanted.Equals(at)) return at;
    at = Packed::Next(Packed::Next(at));
  }
  return nullptr;
}

bool SortedSet::Set(std::string_view member, double score, const Thresholds& thresholds) {
  assert(!std::isnan(score));
  if (!packed()) return SetInFull(member, score);
  const Packed::Position at = FindPacked(member);
  if (at != nullptr) {
    const double old_score = PackedScore::Read(Packed::Next(at));
    // 0 and -0 compare equal, so the original sign is kept.
    if (old_score == score) return false;
    packed_.Erase(at, Packed::Next(Packed::Next(at)), 2);
    InsertPacked(member, score);
    return false;
  }
  if (size() >= thresholds.zset_entries_max || member.size() > thresholds.zset_value_max) {
    ConvertToFull();
    return SetInFull(member, score);
  }
  InsertPacked(member, score);
  return true;
}

void SortedSet::Expect(size_t members, size_t longest, const Thresholds& thresholds) {
  assert(size() == 0);
  const bool fits = members <= thresholds.zset_entries_max && longest <= thresholds.zset_value_max;
  if (!fits && packed()) ConvertToFull();
}

void SortedSet::InsertPacked(std::string_view member, double score) {
  Packed::Position before = packed_.begin();
  IntegerBuffer digits;
  for (const Packed::Position end = packed_.end(); before != end;) {
    const Packed::Position score_position = Packed::Next(before);
    const double other = PackedScore::Read(score_position);
    if (other > score || (other == score && Packed::Read(before, digits) > member)) break;
    before = Packed::Next(score_position);
  }
  const Packed::Position placed = packed_.Insert(before, PackedElement(member));
  packed_.Insert(Packed::Next(placed), PackedScore(score).element());
}

void SortedSet::Link(char* node, uint64_t hash) {
  const size_t bytes = ScoredNodeSize(node);
  full_->nodes.Add(AllocatedSize(bytes));
  full_->encoded_bytes += bytes;
  full_->table.Insert(node, hash);
  full_->tree.Insert({ScoreOf(node), node});
  full_->views.Notify(&TreeView::OnAdded, node);
}

void SortedSet::Unlink(char* node) {
  const size_t bytes = ScoredNodeSize(node);
  full_->tree.Erase({ScoreOf(node), node});
  full_->nodes.Remove(AllocatedSize(bytes));
  full_->encoded_bytes -= bytes;
}

void SortedSet::Release(OwnedNode node) {
  Journal<SortedSet>* const journal = full_->journal;
  if (!full_->views.empty()) [[unlikely]] {
    const SharedNode shared(std::move(node));
    full_->views.Notify(&TreeView::OnRemoved, shared);
    if (journal == nullptr) return;
    return journal->Add([shared](SortedSet& set) {
      set.SetInFull(set.full_->table.KeyOf(shared.get()), ScoreOf(shared.get()));
    });
  }
  if (journal != nullptr) [[unlikely]]
    journal->Add([old = std::move(node)](SortedSet& set) mutable { set.PutBack(std::move(old)); });
}

void SortedSet::PutBack(OwnedNode node) {
  const uint64_t hash = full_->table.Hash(full_->table.KeyOf(node.get()));
  Link(node.release(), hash);
}

bool SortedSet::SetInFull(std::string_view member, double score) {
  const uint64_t hash = full_->table.Hash(member);
  char* node = full_->table.Find(member, hash);
  if (node == nullptr) {
    Record(member, std::nullopt);
    Link(NewNode(member, score), hash);
    return true;
  }
  const double old_score = ScoreOf(node);
  if (old_score == score) return false;
  Record(member, old_score);
  full_->tree.Erase({old_score, node});
  if (!full_->views.empty()) [[unlikely]] {
    const SharedNode old(std::exchange(node, NewNode(member, score)), FreeNode());
    full_->table.Replace(old.get(), node, hash);
    full_->views.Notify(&TreeView::OnRemoved, old);
    full_->views.Notify(&TreeView::OnAdded, node);
  }
  std::memcpy(node, &score, kScoreSize);
  full_->tree.Insert({score, node});
  return false;
}

void SortedSet::ConvertToFull() {
  const Packed packed = std::move(packed_);
  new (&full_) FullPointer(new Full(packed.seed()));
  IntegerBuffer digits;
  for (Packed::Position at = packed.begin(); at != packed.end();) {
    const Packed::Position score = Packed::Next(at);
    SetInFull(Packed::Read(at, digits), PackedScore::Read(score));
    at = Packed::Next(score);
  }
}

bool SortedSet::Remove(std::string_view member) {
  if (packed()) {
    const Packed::Position at = FindPacked(member);
    if (at == nullptr) return false;
    packed_.Erase(at, Packed::Next(Packed::Next(at)), 2);
    return true;
  }
  OwnedNode node(full_->table.Remove(member));
  if (node == nullptr) return false;
  Unlink(node.get());
  Release(std::move(node));
  return true;
}

// The journal takes over the nodes. Its pointers to them need less memory than the tree frees, and
// a batch of them fits where a leaf was.
void SortedSet::RemoveRanks(size_t first, size_t count) {
  constexpr size_t kNodesPerStep = 128;
  assert(first + count <= size());
  if (packed()) {
    packed_.Erase(packed_.At(2 * first), packed_.At(2 * (first + count)), 2 * count);
    return;
  }
  while (count > 0) {
    const size_t here = std::min(count, kNodesPerStep);
    count -= here;
    std::vector<OwnedNode> nodes;
    nodes.reserve(here);
    full_->tree.ForRange(first, here, /*reverse=*/false, [&](const ScoreTree::Entry& entry) {
      nodes.emplace_back(full_->table.Remove(entry.member()));
      return true;
    });
    for (const OwnedNode& node : nodes) Unlink(node.get());
    if (!full_->views.empty()) {
      for (OwnedNode& node : nodes) Release(std::move(node));
    } else if (full_->journal != nullptr) {
      full_->journal->Add([old = std::move(nodes)](SortedSet& set) mutable {
        for (OwnedNode& node : old) set.PutBack(std::move(node));
      });
    }
  }
}

std::optional<double> SortedSet::Score(std::string_view member) const {
  if (packed()) {
    const Packed::Position at = FindPacked(member);
    if (at == nullptr) return std::nullopt;
    return PackedScore::Read(Packed::Next(at));
  }
  const char* node = full_->table.Find(member);
  if (node == nullptr) return std::nullopt;
  return ScoreOf(node);
}

std::optional<size_t> SortedSet::Rank(std::string_view member) const {
  if (!packed()) {
    const char* node = full_->table.Find(member);
    if (node == nullptr) return std::nullopt;
    return full_->tree.Rank(ScoreOf(node), member);
  }
  const PackedElement wanted(member);
  size_t rank = 0;
  for (Packed::Position at = packed_.begin(), end = packed_.end(); at != end; ++rank) {
    if (wanted.Equals(at)) return rank;
    at = Packed::Next(Packed::Next(at));
  }
  return std::nullopt;
}

void SortedSet::ForRange(size_t first, size_t last, bool reverse,
                         base::FunctionRef<bool(std::string_view, double)> visit) const {
  assert(first <= last && last < size());
  size_t left = last - first + 1;
  if (!packed()) {
    const size_t from = reverse ? size() - 1 - first : first;
    return full_->tree.ForRange(from, left, reverse, [&](const ScoreTree::Entry& entry) {
      return visit(entry.member(), entry.score);
    });
  }
  IntegerBuffer digits;
  Packed::Position at = reverse ? packed_.end() : packed_.begin();
  for (size_t skip = 2 * first; skip > 0; --skip) {
    at = reverse ? Packed::Previous(at) : Packed::Next(at);
  }
  for (; left > 0; --left) {
    if (reverse) at = Packed::Previous(Packed::Previous(at));
    const Packed::Position score = Packed::Next(at);
    if (!visit(Packed::Read(at, digits), PackedScore::Read(score))) return;
    if (!reverse) at = Packed::Next(score);
  }
}

size_t SortedSet::CountWhile(base::FunctionRef<bool(std::string_view, double)> is_before) const {
  if (!packed()) {
    return full_->tree.CountWhile(
        [&](const ScoreTree::Entry& entry) { return is_before(entry.member(), entry.score); });
  }
  IntegerBuffer digits;
  size_t count = 0;
  for (Packed::Position at = packed_.begin(), end = packed_.end(); at != end; ++count) {
    const Packed::Position score = Packed::Next(at);
    if (!is_before(Packed::Read(at, digits), PackedScore::Read(score))) break;
    at = Packed::Next(score);
  }
  return count;
}

size_t SortedSet::CountBelow(double score) const {
  return CountWhile([score](std::string_view, double other) { return other < score; });
}

size_t SortedSet::CountAtOrBelow(double score) const {
  return CountWhile([score](std::string_view, double other) { return other <= score; });
}

size_t SortedSet::CountBelow(std::string_view member) const {
  return CountWhile([member](std::string_view other, double) { return other < member; });
}

size_t SortedSet::CountAtOrBelow(std::string_view member) const {
  return CountWhile([member](std::string_view other, double) { return other <= member; });
}

uint64_t SortedSet::Scan(uint64_t cursor, size_t count,
                         base::FunctionRef<void(std::string_view, double)> visit) const {
  if (!packed()) {
    return full_->table.Scan(cursor, count,
                             [&](char* node) { visit(full_->table.KeyOf(node), ScoreOf(node)); });
  }
  if (size() == 0) return 0;
  ForRange(0, size() - 1, false, [&](std::string_view member, double score) {
    visit(member, score);
    return true;
  });
  return 0;
}

size_t SortedSet::longest_record_bytes() const { return full_->nodes.longest_bytes(); }

size_t SortedSet::memory_bytes() const {
  if (packed()) return packed_.memory_bytes();
  return AllocatedSize(sizeof(Full)) + full_->table.memory_bytes() + full_->tree.memory_bytes() +
         full_->nodes.total_bytes();
}

// kind u8 | members varint | packed: the bytes; full, in order: score f64 | length varint | bytes
// of each
uint64_t SortedSet::EncodePart(uint64_t cursor, std::string& out) const {
  if (cursor == 0) {
    out.push_back(packed() ? kPackedScores : kFullScores);
    AppendVarint(out, size());
  }
  if (packed()) {
    out.append(packed_.raw());
    return 0;
  }
  const size_t count = std::min<size_t>(kElementsPerPart, size() - cursor);
  full_->tree.ForRange(cursor, count, false, [&out](const ScoreTree::Entry& entry) {
    out.append(reinterpret_cast<const char*>(&entry.score), kScoreSize);
    AppendString(out, entry.member());
    return true;
  });
  return cursor + count < size() ? cursor + count : 0;
}

size_t SortedSet::encoded_bytes() const {
  return 1 + VarintSize(size()) + (packed() ? packed_.bytes() : full_->encoded_bytes);
}

std::unique_ptr<ValueView> SortedSet::OpenView() const {
  std::string head(1, packed() ? kPackedScores : kFullScores);
  AppendVarint(head, size());
  std::unique_ptr<ValueView> view;
  if (packed()) {
    view = std::make_unique<ValueView>();
    head.append(packed_.raw());
  } else {
    view = std::make_unique<TreeView>(full_->tree, ScoredNodeSize);
    full_->views.Add(*view);
  }
  view->Prepend(head);
  return view;
}

std::unique_ptr<SortedSet> SortedSet::DecodePacked(std::string_view bytes, uint64_t seed) {
  if (!bytes.starts_with(kPackedScores)) return nullptr;
  bytes.remove_prefix(1);
  const std::optional<uint64_t> count = TakeVarint(bytes);
  if (!count || *count > bytes.size()) return nullptr;
  auto set = std::make_unique<SortedSet>(seed);
  // Members must be sorted and unique.
  std::string last_member;
  double last_score = 0;
  bool is_first = true;
  const auto follows = [&](std::string_view member, double score) {
    const bool in_order =
        is_first || last_score < score || (last_score == score && last_member < member);
    is_first = false;
    last_member = member;
    last_score = score;
    return in_order;
  };
  std::optional<Packed> packed =
      Packed::FromRaw(bytes, *count * 2, /*odd_verbatim=*/true, set->packed_.seed());
  if (!packed || !EveryNthIsUnique(*packed, 2)) return nullptr;
  IntegerBuffer digits;
  for (Packed::Position at = packed->begin(); at != packed->end();) {
    const Packed::Position score = Packed::Next(at);
    if (!PackedScore::IsValid(score)) return nullptr;
    if (!follows(Packed::Read(at, digits), PackedScore::Read(score))) return nullptr;
    at = Packed::Next(score);
  }
  set->packed_ = *std::move(packed);
  return set;
}

// A cursor is a rank in the tree, which moves the members. The table's own cursors follow.
uint64_t SortedSet::Defragment(uint64_t cursor, Mover& mover) {
  constexpr uint64_t kTable = uint64_t{1} << 61;
  if (packed()) {
    packed_.Defragment(mover);
    return 0;
  }
  if (cursor == 0) full_ = FullPointer(mover.Object(full_.get()));
  if (cursor < size()) {
    return full_->tree.Defragment(cursor, mover, [&](const ScoreTree::Entry& entry) {
      if (!mover.Selects(entry.node)) return entry.node;
      const OwnedNode old(entry.node);
      char* node = NewNode(entry.member(), ScoreOf(entry.node));
      full_->table.Replace(entry.node, node, full_->table.Hash(entry.member()));
      return node;
    });
  }
  cursor = std::max(cursor, kTable) - kTable;
  cursor = full_->table.Defragment(cursor, mover, [](char* node) { return node; });
  return cursor == 0 ? 0 : kTable + cursor;
}

}  // namespace storage
