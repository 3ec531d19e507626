// Keeps one index of one replica in step with the keys. A write only notes its key. The key is
// indexed later, in the background or before the next query.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "server/families/search/catalog.h"
#include "server/families/search/indexes/key_table.h"
#include "storage/keyspace/keyspace.h"

namespace server::search {

class LiveIndex {
 public:
  LiveIndex(IndexDefinition definition, SchemaPtr schema, storage::Keyspace& keyspace,
            int64_t now_ms);

  void OnChange(std::string_view key);
  void OnReplaced();

  // Work is in the unit of indexes::Step::work. Each function stops once it has used up `work`, and
  // returns what is left of that. None may run in the middle of a command that changes keys.
  int64_t ApplyChanges(int64_t now_ms, int64_t work);  // Expiry is a change too.
  int64_t Build(int64_t now_ms, int64_t work);         // Adds the keys that existed before.
  int64_t Link(int64_t work);

  bool is_built() const { return !build_cursor_.has_value(); }
  bool IsCurrent(int64_t now_ms) const {
    return is_built() && order_.empty() && !table_->NextExpired(now_ms);
  }
  size_t backlog() const { return order_.size(); }  // Changed keys.
  size_t scanned() const { return scanned_; }
  size_t CountUnscanned() const;  // An estimate, and 0 only if it is built.
  size_t memory_bytes() const { return table_->memory_bytes() + backlog_bytes_; }

  const IndexDefinition& definition() const { return definition_; }
  const queries::Schema& schema() const { return *schema_; }
  indexes::KeyTable& table() { return *table_; }

  // A position is valid only in the table that gave it. This is 0 until a query names the table.
  uint64_t table_id = 0;
  int64_t used_ms;  // When it was last queried or written to, for TEMPORARY.
  int64_t next_idle_check_ms = 0;

 private:
  int64_t Update(std::string_view key, int64_t now_ms);

  using Keys = std::set<std::string, std::less<>>;

  const IndexDefinition definition_;
  const SchemaPtr schema_;
  storage::Keyspace& keyspace_;
  std::shared_ptr<indexes::KeyTable> table_;
  std::optional<uint64_t> build_cursor_ = 0;
  size_t scanned_ = 0;
  Keys changed_;
  std::deque<Keys::iterator> order_;
  size_t backlog_bytes_ = 0;
};

}  // namespace server::search
