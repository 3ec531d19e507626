// Keeps one index of one replica in step with the keys. A write only notes its key. The key is
// indexed later, in the background or before the next query.
//
// An index that is refused memory waits for a while. Then it stops, and holds nothing.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "server/families/search/indexes/key_table.h"
#include "server/families/search/parsed_catalog.h"
#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server::search {

// The indexes of a replica share it.
struct IndexMemory {
  // Asks the budget once the small allocations add up.
  base::Grant Ask(base::MemoryUse use, size_t bytes);

  base::BudgetRef budget = base::kUnlimitedMemory;
  // See StoppedIndexes::displaced_bytes. Null unless the node is a full cache.
  std::shared_ptr<std::atomic<int64_t>> displaced_bytes;
  int64_t displaced_bytes_max = 0;
  size_t unasked_bytes = 0;
  size_t backlog_bytes = 0;
};

class LiveIndex {
 public:
  enum class Pace {
    kBackground,  // A large document waits for further changes.
    kQuery,
    kWholeKeys,  // A large document does not pause, whatever work it takes.
  };

  LiveIndex(ParsedIndexPtr parsed, storage::Keyspace& keyspace, IndexMemory& memory,
            int64_t now_ms);
  ~LiveIndex() { EndDisplacing(); }
  LiveIndex(const LiveIndex&) = delete;

  void OnChange(std::string_view key);  // The index covers the key, as for the next.
  void BeforeEviction(std::string_view key);
  void Clear();  // Frees everything in the background. The index must be built again.

  // Work is in the unit of indexes::Step::work. Each function stops once it has used up `work` or
  // is refused memory, and returns the work that is left. None may run in the middle of a command
  // that changes keys.
  int64_t ApplyChanges(int64_t now_ms, int64_t work, Pace pace = Pace::kQuery);  // Also expiry.
  int64_t Build(int64_t now_ms, int64_t work);  // Adds the keys that existed before.
  int64_t Link(int64_t work);
  int64_t DueMs() const;  // When these have work in the background.
  void FreeUnused();
  bool Defragment(storage::Mover& mover) { return table_ && table_->Defragment(mover); }

  void Stop();
  void Resume(int64_t now_ms);
  bool is_stopped() const { return need_ != nullptr; }
  bool awaits_memory() const { return refused_since_ms_.has_value(); }
  size_t EstimateNeed() const;  // Of a stopped index, for the present keys.

  bool is_built() const { return is_built_; }
  bool IsCurrent(int64_t now_ms) const;
  size_t backlog() const { return backlog_ ? backlog_->keys.size() : 0; }  // Changed keys.
  size_t scanned() const { return scanned_; }
  size_t CountUnscanned() const;  // An estimate, and 0 only if it is built.
  size_t memory_bytes() const { return table_bytes() + (backlog_ ? backlog_->bytes : 0); }

  const IndexDefinition& definition() const { return parsed_->definition; }
  const queries::Schema& schema() const { return *parsed_->schema; }
  indexes::KeyTable& table();  // Creates it on first use.

  // A position is valid only in the table that gave it. This is 0 until a query names the table.
  uint64_t table_id = 0;
  int64_t used_ms;  // When it was last queried or written to, for TEMPORARY.
  int64_t next_idle_check_ms = 0;
  bool is_stopped_on_node = false;  // StoppedIndexes knows of its stop.

 private:
  using Keys = std::set<std::string, std::less<>>;
  struct Backlog {
    Keys keys;  // Each is in one of the next two.
    std::deque<Keys::iterator> order;
    std::multimap<int64_t, Keys::iterator> postponed;
    size_t bytes = 0;
  };
  // What a stopped index has needed for all keys, and beyond that for `large_key_`.
  struct Need {
    size_t all_bytes = 0;
    double per_byte = 0;
    double per_byte_of_large_key = 0;
  };
  using Operation = base::FunctionRef<std::optional<uint64_t>(indexes::MayAllocate)>;

  size_t table_bytes() const { return table_ ? table_->memory_bytes() : 0; }
  bool is_changing() const { return table_ && table_->is_changing(); }
  size_t BytesOfKey(std::string_view key) const;
  size_t BytesOfAllKeys() const;
  void EndDisplacing();

  // These subtract from `work`. They return false if the caller must return, because the index
  // lacks memory or has stopped. Finish also does so if the work has run out.
  bool Run(int64_t now_ms, int64_t& work, Operation operation);
  bool Begin(std::string_view key, int64_t now_ms, int64_t& work);
  bool Finish(int64_t now_ms, int64_t& work, Pace pace);
  bool BeginNextChange(int64_t now_ms, int64_t& work, Pace pace);  // Or if there is none.

  const ParsedIndexPtr parsed_;
  storage::Keyspace& keyspace_;
  IndexMemory& memory_;
  std::shared_ptr<indexes::KeyTable> table_;  // Null while it is not needed, like the next.
  std::shared_ptr<Backlog> backlog_;

  std::optional<uint64_t> build_cursor_ = 0;
  std::vector<std::string> scanned_keys_;             // They are not in the table yet.
  std::vector<storage::ValueHandle> scanned_values_;  // The cold ones among them.
  storage::ValueHandle awaited_;                      // That of the key that is next.
  size_t scanned_ = 0;
  bool is_built_ = false;

  std::optional<std::string> large_key_;  // The key that is being indexed, if its value is large.
  int64_t key_growth_bytes_ = 0;          // Of the table, since it began with the latest key.
  std::optional<int64_t> refused_since_ms_;
  size_t refused_bytes_ = 0;
  int64_t displaced_bytes_ = 0;  // Its part of the next.
  std::shared_ptr<std::atomic<int64_t>> node_displaced_bytes_;
  std::unique_ptr<Need> need_;
};

}  // namespace server::search
