// One search index over the keys of one partition. It holds no pointer into the keyspace, and its
// owner tells it of every change.
//
// Work is counted in estimated units and never timed, so that a simulation repeats exactly.
//
// A query runs in short steps, between which keys may change. A key that is in the table during
// all steps is considered exactly once, and no key is considered twice.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/function_ref.h"
#include "base/memory_budget.h"
#include "server/families/search/queries/hits.h"

namespace storage {
class Item;
class Mover;
}  // namespace storage

namespace server::indexes {

// Is asked before so many bytes are allocated.
using MayAllocate = base::FunctionRef<bool(size_t bytes)>;

// Where a query continues in one table. All zero is the start.
struct Position {
  uint64_t next = 0;   // 0 after the last step.
  uint64_t began = 0;  // Keys that are added later are skipped.

  static auto Fields(auto& self) { return std::tie(self.next, self.began); }
};

struct Step {
  const queries::Selection& selection;
  const queries::Query& query;
  const queries::TextCounts* counts = nullptr;  // Of all partitions. See Matcher.
  const queries::Hit* bound = nullptr;          // Hits that follow it only count.
  Position position = {};
  int64_t now_ms = 0;
  uint64_t work = 0;  // In units of about a nanosecond. A step always makes progress.
  base::FunctionRef<const storage::Item&(std::string_view key)> find;
  const base::FunctionRef<bool(std::string_view key)>* admits = nullptr;  // Null: all keys.
  base::BudgetRef memory;
};

struct Found {
  uint64_t total = 0;                   // Of this step. With KNN it is at least the number of hits.
  std::vector<queries::Hit> hits = {};  // The best of this step, in any order.
  Position next = {};

  static auto Fields(auto& self) { return std::tie(self.total, self.hits, self.next); }
};

struct Contents;

class KeyTable {
 public:
  // The seed is for hash tables and for the levels of graphs. The schema's filter must compile.
  KeyTable(std::shared_ptr<const queries::Schema> schema, uint64_t seed);
  ~KeyTable();

  // Each of these four returns its work, in the unit of Step::work, or nothing if it was refused
  // memory and must be repeated.
  //
  // Indexes the item as a reader sees it at `now_ms`, or removes its key if it has expired, is
  // hidden, has another type, fails the filter or has a value that does not fit the schema.
  // Unchanged fields cost little, and a new vector is not linked into a graph yet.
  std::optional<uint64_t> Put(const storage::Item& item, int64_t now_ms, MayAllocate may_allocate);
  uint64_t Remove(std::string_view key);  // The key need not be there.
  uint64_t LinkOne();                     // Returns 0 if all vectors are in their graphs.
  // Put and Remove may leave work, which must be done before the next of them or a query.
  std::optional<uint64_t> Continue(MayAllocate may_allocate);
  bool is_changing() const;

  void RemoveIfQuick(std::string_view key);  // It may be called at any time, like the next.
  bool Defragment(storage::Mover& mover);    // See storage::KeyIndex.

  queries::Result<Found> Find(const Step& step);
  // Returns a key that must be put again or removed, because it or one of its fields has expired.
  std::optional<std::string> NextExpired(int64_t now_ms) const;
  int64_t first_deadline_ms() const;  // When NextExpired will have a key.
  queries::TextCounts CountText(const queries::Query& query);

  bool Contains(std::string_view key) const;
  bool is_unused() const;  // It is as it was created.
  size_t size() const;
  size_t unlinked() const;      // Vectors that wait for LinkOne. Queries find them all the same.
  size_t memory_bytes() const;  // As the allocator rounds it. Its time does not depend on the keys.
  uint64_t failures() const { return failures_; }  // Values that did not fit the schema.
  const std::string& last_failure() const { return last_failure_; }
  const std::string& last_failed_key() const { return last_failed_key_; }

 private:
  const std::unique_ptr<Contents> contents_;
  int defrag_part_ = 0;  // The documents, the unfit keys, or the dictionary.
  uint64_t defrag_cursor_ = 0;
  uint64_t failures_ = 0;
  std::string last_failure_;
  std::string last_failed_key_;
};

}  // namespace server::indexes
