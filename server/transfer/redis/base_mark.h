// A base is an RDB file that log entries continue (docs/internals/changes.md). It has two more
// kinds of AUX fields. `Fields` defines their values; see base/field_codec.h.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/hybrid_clock.h"
#include "raft/core/types.h"

namespace server {

inline constexpr std::string_view kRdbAuxBase = "loomcache-base";      // In the header: BaseMark.
inline constexpr std::string_view kRdbAuxStaged = "loomcache-staged";  // StagedRow.

// Says which entries the file holds.
struct BaseMark {
  struct Checkpoint {
    uint32_t partition = 0;
    raft::Index index = 0;

    static auto Fields(auto& self) { return std::tie(self.partition, self.index); }
  };

  base::Stamp all_until = 0;   // It holds all entries up to this stamp,
  base::Stamp some_until = 0;  // and none after this one.
  std::vector<Checkpoint> checkpoints = {};

  // An index alone does not tell, because the id of a retired partition may return.
  bool Holds(base::Stamp stamp, uint32_t partition, raft::Index index) const {
    if (stamp <= all_until || stamp > some_until) return stamp <= all_until;
    const auto found = std::ranges::find(checkpoints, partition, &Checkpoint::partition);
    return found != checkpoints.end() && index <= found->index;
  }
  static auto Fields(auto& self) {
    return std::tie(self.all_until, self.some_until, self.checkpoints);
  }
};

// A row of a staged value, which later entries may complete. A large one comes in several pieces.
struct StagedRow {
  uint32_t partition = 0;
  std::string_view key;
  std::string_view piece;
  bool continues = false;

  static auto Fields(auto& self) {
    return std::tie(self.partition, self.key, self.piece, self.continues);
  }
};

}  // namespace server
