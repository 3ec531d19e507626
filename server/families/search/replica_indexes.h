// The indexes of one replica, which hang on database 0 of its keyspace. Followers keep theirs too,
// so that queries go on at once after a failover. A write visits only the indexes that cover its
// key, and the background only those that have work.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "server/families/search/live_index.h"

namespace server::search {

class ReplicaIndexes final : public storage::KeyIndex {
 public:
  static ReplicaIndexes& Of(storage::Keyspace& keyspace);  // Creates them on first use.
  // Creates and drops indexes to match the catalog. Returns null if there are none.
  static ReplicaIndexes* Follow(storage::Keyspace& keyspace, const ParsedCatalogPtr& catalog,
                                int64_t now_ms);

  explicit ReplicaIndexes(storage::Keyspace& keyspace) : keyspace_(keyspace) {}

  // For a query, whose node may know a newer definition than this one. It fails if the definition
  // is known to be outdated. Only this call ensures that the index knows of all changes so far.
  queries::Result<LiveIndex*> Open(const IndexDefinition& definition, int64_t now_ms);
  void Close(const LiveIndex& index);  // Call it after working on the index.
  bool HasMoved(const AliasUse& alias, std::string_view index_name) const;
  // Works in the background for about `work`. Returns true if more is left.
  bool Advance(int64_t now_ms, int64_t work);
  void ForEach(base::FunctionRef<void(LiveIndex& index)> visit);
  uint64_t build_progress() const { return build_progress_; }  // See Upkeep::progress.

  // storage::KeyIndex
  void OnChange(std::string_view key) override;
  void BeforeEviction(std::string_view key) override;
  void OnReplaced() override;
  bool Defragment(storage::Mover& mover) override;

  IndexMemory memory;
  int64_t followed_ms = 0;  // When the replica last was no leader, and so saw no queries.
  // When the upkeep must visit all indexes, in monotonic time. A new index or a stop makes it 0.
  uint64_t review_ms = 0;
  uint64_t reviewed_version = 0;  // Of StoppedIndexes.

 private:
  struct Entry {
    std::unique_ptr<LiveIndex> index;
    size_t bytes = 0;  // Its parts of the sums below.
    uint64_t build_progress = 0;
    int64_t due_ms = INT64_MAX;
    bool is_active = false;
  };

  size_t matched() const { return catalog_ ? catalog_->indexes().size() : 0; }
  std::optional<size_t> PositionOf(const IndexDefinition& definition) const;
  void Match(const ParsedCatalogPtr& catalog, int64_t now_ms);
  void ForEachCovering(std::string_view key, base::FunctionRef<void(size_t position)> visit) const;
  bool MayBeDocument(std::string_view key) const;
  void Note(std::string_view key);
  void CheckCandidates(size_t kept);
  void Activate(size_t position);
  void Account(Entry& entry);

  storage::Keyspace& keyspace_;
  ParsedCatalogPtr catalog_;
  std::vector<Entry> all_;  // Those of the catalog, and then those from newer definitions.
  std::deque<std::string> candidates_;  // Changed keys that were no documents before.
  std::deque<size_t> active_;           // Positions in `all_`.
  int64_t due_ms_ = INT64_MAX;          // No other index has work before it.
  size_t bytes_ = 0;
  uint64_t build_progress_ = 0;
  size_t next_to_defragment_ = 0;
};

}  // namespace server::search
