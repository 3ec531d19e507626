// A cursor on the node that has opened it, and the requests by which any node reads it.
//
// A position in an index does not survive a failover or a move of slots, so a cursor holds keys or
// finished rows instead.
//
// A reader peeks at entries until its page is complete, and only then advances the cursor. So a
// read that fails on the way loses no row.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/memory_budget.h"
#include "server/api/services.h"
#include "server/families/search/aggregation/entry_queue.h"

namespace server::search {

struct CursorName {
  uint64_t id = 0;
  std::string index = {};
  std::string user = {};

  static auto Fields(auto& self) { return std::tie(self.id, self.index, self.user); }
};

struct CursorRequest {
  enum class Action : uint8_t { kPeek, kAdvance, kClose };

  Action action = Action::kPeek;
  CursorName name = {};
  uint64_t begin = 0;      // The first entry of the page. It is unknown while `taken` is 0.
  uint64_t taken = 0;      // The entries that the reader has seen.
  uint64_t rows = 0;       // Those of them that have given a row.
  uint64_t page_rows = 0;  // 0: as for the previous page.

  static auto Fields(auto& self) {
    return std::tie(self.action, self.name, self.begin, self.taken, self.rows, self.page_rows);
  }
};

struct CursorReply {
  std::string error = {};
  uint64_t total = 0;
  uint64_t begin = 0;
  uint64_t end = 0;
  uint64_t page_rows = 0;
  std::vector<std::string> args = {};  // See OpenCursor.
  std::vector<std::string> entries = {};

  static auto Fields(auto& self) {
    return std::tie(self.error, self.total, self.begin, self.end, self.page_rows, self.args,
                    self.entries);
  }
};

struct OpenCursor {
  CursorReply Serve(const CursorRequest& request);
  size_t bytes() const;

  // Those of FT.AGGREGATE from its query on, if the entries are keys. Otherwise there are none, and
  // the entries are encoded rows.
  std::vector<std::string> args;
  aggregation::EntryQueue entries;
  uint64_t total = 0;
  uint64_t page_rows = 0;
  uint64_t idle_ms = 0;
  base::BudgetRef budget = base::kUnlimitedMemory;
  base::Reservation memory = {};
};

// Adds it to the node's cursors unless it has been read to its end. Returns false at their limits.
[[nodiscard]] bool KeepCursor(const ShardState& state, const CursorName& name,
                              const std::shared_ptr<OpenCursor>& cursor, uint64_t grace_ms = 0);

// Asks this node, and then all others. `done` gets nullopt if none has answered for the cursor.
void AskCursor(Services& node, const CursorRequest& request,
               const std::function<void(std::optional<CursorReply>)>& done);

}  // namespace server::search
