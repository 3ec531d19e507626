#include "storage/types/node_views.h"

#include <algorithm>
#include <cassert>
#include <cstring>

#include "storage/types/size_class.h"

namespace storage {
namespace {

constexpr size_t kBatchNodes = 64;

SharedNode Unowned(const char* node) { return {SharedNode(), node}; }
bool IsOwned(const SharedNode& node) { return node.use_count() != 0; }

std::pair<double, std::string_view> ScoreAndMember(const char* node) {
  double score = 0;
  std::memcpy(&score, node, sizeof score);
  uint64_t size = 0;
  const char* member = GetVarint(node + sizeof score, size);
  return {score, {member, size}};
}

}  // namespace

bool NodeView::Step() {
  if (batch_index_ == batch_.size()) {
    batch_.clear();
    batch_index_ = 0;
    FillBatch();
    for (const SharedNode& node : batch_) __builtin_prefetch(node.get());
  }
  for (; batch_index_ < batch_.size(); ++batch_index_, --unread_) {
    SharedNode& node = batch_[batch_index_];
    Put({node.get(), size_of_(node.get())});
    if (!EndRecord()) return false;
    if (IsOwned(node)) node_bytes_ -= BytesOf(node);
    node.reset();
  }
  return unread_ == 0;
}

void NodeView::KeepIfInBatch(const SharedNode& node) {
  const auto found = std::ranges::find(batch_, node);
  if (found != batch_.end()) *found = Counted(node);
}

SharedNode NodeView::Counted(const SharedNode& node) {
  node_bytes_ += BytesOf(node);
  return node;
}

size_t NodeView::BytesOf(const SharedNode& node) const {
  constexpr size_t kOwnerBytes = 32;
  return kOwnerBytes + AllocatedSize(size_of_(node.get()));
}

TableView::Changes::iterator TableView::FindAdded(const char* node, uint64_t hash) {
  for (auto at = changes_.lower_bound(hash); at != changes_.end() && at->first == hash; ++at) {
    if (at->second.added == node) return at;
  }
  return changes_.end();
}

void TableView::OnAdded(const char* node, uint64_t hash) {
  if (IsPassed(hash)) return;
  auto change = FindAdded(nullptr, hash);
  if (change == changes_.end()) change = changes_.emplace(hash, Change());
  change->second.added = node;
}

void TableView::OnRemoved(const SharedNode& node, uint64_t hash) {
  if (IsPassed(hash)) return KeepIfInBatch(node);
  const auto change = FindAdded(node.get(), hash);
  if (change == changes_.end()) {
    changes_.emplace(hash, Change{.removed = Counted(node)});
  } else if (change->second.removed) {
    change->second.added = nullptr;
  } else {
    changes_.erase(change);
  }
}

size_t TableView::preserved_bytes() const {
  constexpr size_t kChangeBytes = 64;
  return NodeView::preserved_bytes() + changes_.size() * kChangeBytes +
         (first_ ? first_->preserved_bytes() : 0);
}

void TableView::Close() {
  if (first_) first_->Close();
  NodeView::Close();
}

bool TableView::Step() {
  if (!first_) return NodeView::Step();
  if (PutView(*first_)) first_.reset();
  return false;
}

void TableView::FillBatch() {
  assert(!IsPassed(UINT64_MAX));  // Some nodes are unread.
  const uint64_t first = cursor_ ? *cursor_ + 1 : 0;
  const MemberTable::HashRange segment = table_.SegmentRange(first);
  // After many removals, one segment covers any number of changes.
  uint64_t last = segment.last;
  auto end = changes_.begin();
  for (size_t count = 1; end != changes_.end() && end->first <= last; ++end, ++count) {
    if (count == kBatchNodes) last = end->first;
    if (end->second.removed) AddToBatch(std::move(end->second.removed));
  }
  const bool is_whole = first == segment.first && last == segment.last;
  table_.ForEachInSegment(first, [&](const char* node) {
    const uint64_t hash = is_whole ? first : table_.Hash(table_.KeyOf(node));
    if (hash < first || hash > last) return;
    const auto adds_node = [node](const auto& change) { return change.second.added == node; };
    if (std::any_of(changes_.begin(), end, adds_node)) return CountSkipped();
    AddToBatch(Unowned(node));
  });
  changes_.erase(changes_.begin(), end);
  cursor_ = last;
}

bool TreeView::ByScore::operator()(const SharedNode& node, const SharedNode& other) const {
  return ScoreAndMember(node.get()) < ScoreAndMember(other.get());
}

void TreeView::OnAdded(const char* node) {
  if (!IsPassed(Unowned(node))) changes_.insert(Unowned(node));
}

void TreeView::OnRemoved(const SharedNode& node) {
  if (node == cursor_) cursor_ = node;  // The cursor becomes an owner.
  if (IsPassed(node)) return KeepIfInBatch(node);
  const auto [first, last] = changes_.equal_range(node);
  if (const auto added = std::find(first, last, node); added != last) {
    changes_.erase(added);
  } else {
    changes_.insert(last, Counted(node));
  }
}

size_t TreeView::preserved_bytes() const {
  constexpr size_t kChangeBytes = 48;
  return NodeView::preserved_bytes() + changes_.size() * kChangeBytes;
}

void TreeView::FillBatch() {
  size_t removed = 0;
  // Passes the removed nodes before `live`, or all if it is null. Returns false if some are left.
  const auto pass_removed = [&](const SharedNode& live) {
    while (!changes_.empty() && (!live || ByScore()(*changes_.begin(), live))) {
      if (++removed > kBatchNodes) return false;
      cursor_ = TakeChange();
      AddToBatch(cursor_);
    }
    return true;
  };
  const auto is_passed = [this](const auto& entry) { return IsPassed(Unowned(entry.node)); };
  const size_t ahead = is_linked() ? tree_.size() - tree_.CountWhile(is_passed) : 0;
  if (ahead == 0) {
    pass_removed(nullptr);
    return;
  }
  const auto pass_live = [&](const ScoreTree::Entry& entry) {
    if (!pass_removed(Unowned(entry.node))) return false;
    cursor_ = Unowned(entry.node);
    // A change at the cursor means that this node was added. It may have replaced an equal one.
    const auto at_change = [this] { return !changes_.empty() && IsPassed(*changes_.begin()); };
    if (!at_change()) AddToBatch(cursor_);
    while (at_change()) {
      const SharedNode node = TakeChange();
      IsOwned(node) ? AddToBatch(node) : CountSkipped();
    }
    return true;
  };
  tree_.ForRange(tree_.size() - ahead, std::min(ahead, kBatchNodes), /*reverse=*/false, pass_live);
}

}  // namespace storage
