// One step of an invalidation, which a partition's leader runs as kSweepTag. A step may be
// repeated.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>

namespace server::commands {

// Where a sweep continues. All zero is the start.
struct SweepCursor {
  uint64_t index_id = 0;  // See NoteIndex::id. With another index, the sweep starts again.
  uint64_t position = 0;

  static auto Fields(auto& self) { return std::tie(self.index_id, self.position); }
};

struct SweepRequest {
  std::string tag;
  int64_t stale_ms = 0;   // 0: the keys are deleted.
  uint32_t keys_max = 0;  // To look at in this step. 0: it only asks for the moves.
  SweepCursor cursor = {};

  static auto Fields(auto& self) {
    return std::tie(self.tag, self.stale_ms, self.keys_max, self.cursor);
  }
};

// The reply is a bulk string with these fields.
struct SweepReply {
  uint64_t keys = 0;
  SweepCursor next = {};   // Its position is 0 at the end.
  uint64_t last_move = 0;  // See NoteIndex::CountMove.
  uint64_t last_move_of_tag = 0;

  static auto Fields(auto& self) {
    return std::tie(self.keys, self.next, self.last_move, self.last_move_of_tag);
  }
};

}  // namespace server::commands
