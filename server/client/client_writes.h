// The log index of a client's last write in each partition, for WAIT.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "raft/core/types.h"

namespace server {

class ClientWrites {
 public:
  struct Write {
    uint32_t partition;
    raft::Index index;  // 0 if it ran on another thread or node.
  };

  void Note(uint32_t partition, raft::Index index) {
    if (last_ == writes_.size() || writes_[last_].partition != partition) Find(partition);
    writes_[last_].index = index;
  }
  const std::vector<Write>& all() const { return writes_; }

 private:
  void Find(uint32_t partition) {
    const auto found = std::ranges::lower_bound(writes_, partition, {}, &Write::partition);
    last_ = static_cast<size_t>(found - writes_.begin());
    if (found == writes_.end() || found->partition != partition) {
      writes_.insert(found, Write{partition, 0});
    }
  }

  std::vector<Write> writes_;  // By partition.
  size_t last_ = 0;            // Most clients write to one partition for a while.
};

}  // namespace server
