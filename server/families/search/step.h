// One step of a query, which the leader of a partition runs. The leader keeps no state for the
// query, so a step may be repeated.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "server/families/search/catalog.h"
#include "server/families/search/indexes/key_table.h"

namespace server::search {

enum class Task : uint8_t {
  kFind,
  kCountText,
  kDescribe,  // Counts the keys. It does not wait until the index is built.
  kDelete,
};

struct StepCursor {
  uint64_t table_id = 0;          // 0: the first step.
  uint64_t backlog = UINT64_MAX;  // The changed keys that the previous step has left.
  indexes::Position position = {};

  static auto Fields(auto& self) { return std::tie(self.table_id, self.backlog, self.position); }
};

// The first byte of a request. That of a request of 0.4.0 is its task; see step_040.h.
inline constexpr uint8_t kStepFormat = 4;

struct StepRequest {
  uint8_t format = kStepFormat;
  Task task = Task::kFind;
  IndexDefinition index = {};
  AliasUse alias = {};
  std::string command = {};  // The client's, for its rights. Empty: the node itself asks.
  queries::Selection selection = {};
  std::vector<queries::TextCounts> counts = {};  // None or one, like the next.
  std::vector<queries::Hit> bound = {};
  uint32_t work = 0;
  StepCursor cursor = {};

  static auto Fields(auto& self) {
    return std::tie(self.format, self.task, self.index, self.alias, self.command, self.selection,
                    self.counts, self.bound, self.work, self.cursor);
  }
};

// It is also a stopped index's `last_failure`. Nodes compare the text, so it must not change.
inline constexpr std::string_view kIndexStopped =
    "OOM The index has stopped, because it does not fit into memory: drop it, delete keys or add "
    "memory";

// For FT.INFO and TEMPORARY.
struct IndexStatus {
  uint64_t keys = 0;  // Of the database.
  uint64_t unscanned = 0;
  uint64_t unlinked = 0;
  uint64_t memory_bytes = 0;
  int64_t idle_ms = INT64_MAX;
  uint64_t failures = 0;
  std::string last_failure = {};
  std::string last_failed_key = {};

  static auto Fields(auto& self) {
    return std::tie(self.keys, self.unscanned, self.unlinked, self.memory_bytes, self.idle_ms,
                    self.failures, self.last_failure, self.last_failed_key);
  }
};

// The reply is an error, or a bulk string with these fields.
struct StepReply {
  enum class State : uint8_t {
    kDone,
    kMore,
    kBuilding,  // The index still lacks some of the keys that existed before it.
    kLost,      // The cursor belongs to another table, so the query must start again.
  };

  State state = State::kDone;
  StepCursor next = {};
  uint64_t total = 0;
  std::vector<queries::Hit> hits = {};
  queries::TextCounts counts = {};
  IndexStatus status = {};

  static auto Fields(auto& self) {
    return std::tie(self.state, self.next, self.total, self.hits, self.counts, self.status);
  }
};

}  // namespace server::search
