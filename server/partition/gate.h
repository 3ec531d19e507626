// The condition under which a reply may be sent.
#pragma once

#include <cstdint>

#include "raft/core/types.h"

namespace server {

// What a reply waits for: entry `index` committed and leadership confirmed by round `read`.
struct Gate {
  raft::Index index = 0;
  uint64_t read = 0;
  bool operator==(const Gate&) const = default;
  bool open() const { return index == 0 && read == 0; }
  // A closed gate that will not open once entries above `above` are lost and leadership with them:
  // a read's round confirms nothing for a later term.
  bool FailsAbove(raft::Index above) const { return index > above || read != 0; }
};

enum class GateFailure {
  kNotExecuted,  // The entry was replaced by another leader's for good, or it was only a read: the
                 // command certainly did not happen.
  kUnknown,      // Nobody can say here whether it was or will be committed.
};

}  // namespace server
