// One search index on one replica, without a server.
#pragma once

#include <doctest/doctest.h>

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "base/field_codec.h"
#include "server/families/search/replica_indexes.h"
#include "storage/keyspace/defragmenter.h"
#include "tests/unit/families/sketch_harness.h"

namespace server::index_tests {

inline constexpr uint32_t kSeed = 31;

using Keys = std::set<std::string>;

class Table {
 public:
  explicit Table(const std::string& definition)
      : index(*search::ReplicaIndexes::Of(replica.keyspace)
                   .Open({"i", 1, base::EncodeFields(sketch_tests::SplitWords(definition))}, 0)
                   .value()) {}

  search::ReplicaIndexes& all() { return search::ReplicaIndexes::Of(replica.keyspace); }
  void Idle(int64_t ms = 0) {
    replica.now_ms += ms;
    while (all().Advance(replica.now_ms, 100'000)) continue;
  }
  void Defragment() {
    const auto every = [](const void*) { return true; };
    storage::Mover mover(every);
    for (storage::Defragmenter walk; walk.Step(replica.keyspace, mover);) continue;
  }

  queries::Result<indexes::Found> Step(const queries::Selection& selection,
                                       indexes::Position position, uint64_t work) {
    (void)all().Open(index.definition(), replica.now_ms);
    index.Build(replica.now_ms, index.ApplyChanges(replica.now_ms, INT64_MAX));
    const auto query = ParseQuery(index.schema(), selection.query);
    REQUIRE_MESSAGE(query.has_value(), selection.query.text);
    const auto find = [&](std::string_view key) -> const storage::Item& {
      return *replica.keyspace.database(0).FindLoaded(replica.keyspace.Hash(key));
    };
    return index.table().Find({.selection = selection,
                               .query = *query,
                               .position = position,
                               .now_ms = replica.now_ms,
                               .work = work,
                               .find = find,
                               .memory = all().memory.budget});
  }

  // The hits of all steps. `between` runs after each.
  std::vector<queries::Hit> Hits(
      const queries::Selection& selection, uint64_t work = 1'000'000'000,
      const std::function<void()>& between = [] {}) {
    std::vector<queries::Hit> hits;
    indexes::Position position;
    do {
      const indexes::Found found = Step(selection, position, work).value();
      hits.insert(hits.end(), found.hits.begin(), found.hits.end());
      position = found.next;
      between();
    } while (position.next != 0);
    return hits;
  }

  Keys Find(const queries::QueryText& query, uint64_t work = 1'000'000'000) {
    Keys keys;
    size_t repeats = 0;
    for (const queries::Hit& hit : Hits({.query = query, .count = queries::kAllHits}, work))
      repeats += keys.insert(hit.key).second ? 0 : 1;
    CHECK(repeats == 0);
    return keys;
  }

  Replica replica{kSeed};
  search::LiveIndex& index;
};

}  // namespace server::index_tests
