// The views of sets, hashes and sorted sets. The bytes of a node are its encoding. While a value
// has views, it changes no node in place, and shares the nodes that it removes with them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "storage/types/member_table.h"
#include "storage/types/score_tree.h"
#include "storage/types/value_view.h"

namespace storage {

// It owns a node that has left its value. For any other node, it has no owner and only points.
using SharedNode = std::shared_ptr<const char>;

class NodeView : public ValueView {
 public:
  using SizeOf = size_t (*)(const char* node);

  size_t preserved_bytes() const override { return node_bytes_; }

 protected:
  NodeView(size_t count, SizeOf size_of) : unread_(count), size_of_(size_of) {}

  bool Step() override;
  // Moves the cursor past some nodes, and passes those of the frozen value to AddToBatch.
  virtual void FillBatch() = 0;
  void AddToBatch(SharedNode node) { batch_.push_back(std::move(node)); }
  void KeepIfInBatch(const SharedNode& node);
  SharedNode Counted(const SharedNode& node);  // It counts as preserved until it is read.

 private:
  size_t BytesOf(const SharedNode& node) const;

  size_t unread_;
  const SizeOf size_of_;
  std::vector<SharedNode> batch_;
  size_t batch_index_ = 0;
  size_t node_bytes_ = 0;
};

// Reads the nodes in the order of the table's segments.
class TableView final : public NodeView {
 public:
  // The bytes of `first`, unless it is null, precede the nodes.
  TableView(const MemberTable& table, SizeOf size_of, std::unique_ptr<ValueView> first)
      : NodeView(table.size(), size_of), table_(table), first_(std::move(first)) {}

  void OnAdded(const char* node, uint64_t hash);
  void OnRemoved(const SharedNode& node, uint64_t hash);
  size_t preserved_bytes() const override;
  void Close() override;

 private:
  struct Change {
    SharedNode removed = nullptr;
    const char* added = nullptr;
  };
  using Changes = std::multimap<uint64_t, Change>;

  bool Step() override;
  void FillBatch() override;
  bool IsPassed(uint64_t hash) const { return cursor_ && hash <= *cursor_; }
  Changes::iterator FindAdded(const char* node, uint64_t hash);

  const MemberTable& table_;
  std::unique_ptr<ValueView> first_;
  std::optional<uint64_t> cursor_;  // The last hash that was passed.
  Changes changes_;                 // By hash, after the cursor.
};

// Reads the nodes in the order of their scores. The tree may be destroyed once it is empty.
class TreeView final : public NodeView {
 public:
  TreeView(const ScoreTree& tree, SizeOf size_of) : NodeView(tree.size(), size_of), tree_(tree) {}

  void OnAdded(const char* node);
  void OnRemoved(const SharedNode& node);
  size_t preserved_bytes() const override;

 private:
  struct ByScore {
    bool operator()(const SharedNode& node, const SharedNode& other) const;
  };

  void FillBatch() override;
  bool IsPassed(const SharedNode& node) const { return cursor_ && !ByScore()(cursor_, node); }
  SharedNode TakeChange() { return std::move(changes_.extract(changes_.begin()).value()); }

  const ScoreTree& tree_;
  SharedNode cursor_;                           // The last node that was passed.
  std::multiset<SharedNode, ByScore> changes_;  // The removed and the added nodes after it.
};

}  // namespace storage
