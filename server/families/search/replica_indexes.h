// The indexes of one replica, which hang on database 0 of its keyspace. Followers keep theirs too,
// so that queries go on at once after a failover.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/families/search/live_index.h"

namespace server::search {

class ReplicaIndexes final : public storage::KeyIndex {
 public:
  static ReplicaIndexes& Of(storage::Keyspace& keyspace);  // Creates them on first use.
  // Creates and drops indexes to match the definitions. Returns null if there are none.
  static ReplicaIndexes* Follow(storage::Keyspace& keyspace, const DefinitionSet& definitions,
                                int64_t now_ms);

  explicit ReplicaIndexes(storage::Keyspace& keyspace) : keyspace_(keyspace) {}

  // For a query, whose node may know a newer definition than this one. It fails if the definition
  // is known to be outdated.
  queries::Result<LiveIndex*> Open(const IndexDefinition& definition, int64_t now_ms);
  bool HasMoved(const AliasUse& alias, std::string_view index_name) const;
  // Works in the background for about `work`. Returns true if more is left.
  bool Advance(int64_t now_ms, int64_t work, bool may_grow);
  void AccountMemory();  // Call it after working on an index.

  const std::vector<std::shared_ptr<LiveIndex>>& all() const { return all_; }

  // storage::KeyIndex
  void OnChange(std::string_view key) override;
  void BeforeEviction(std::string_view key) override;
  void OnReplaced() override;

 private:
  LiveIndex* Find(const IndexDefinition& definition) const;
  queries::Result<LiveIndex*> Add(const IndexDefinition& definition, int64_t now_ms);
  void Match(const DefinitionSet& definitions, int64_t now_ms);

  storage::Keyspace& keyspace_;
  std::vector<std::shared_ptr<LiveIndex>> all_;
  std::map<std::string, std::string> aliases_;
  std::optional<uint64_t> revision_;  // Of the definitions that it has matched.
  bool is_ahead_ = false;             // It has an index from newer definitions.
  size_t accounted_bytes_ = 0;
  size_t next_ = 0;  // The first index for Advance.
};

}  // namespace server::search
