// A leader's care for the staged values of transactions and clients: it logs the pieces of
// transactions, and drops the values that nobody continues.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "server/partition/execution/partition.h"
#include "server/partition/execution/transaction_messages.h"

namespace server {

class StagingArea {
 public:
  explicit StagingArea(Partition& partition) : partition_(partition) {}

  // Returns the error, or an empty view. The partition must be able to propose.
  std::string_view Add(const StagedPiece& piece);
  // Call it regularly on a leader that has rebuilt its locks.
  void DropAbandoned();

 private:
  struct Progress {
    uint64_t bytes = 0;
    uint64_t since_ms = 0;  // By the slow clock.
  };

  void Drop(std::string_view name);

  Partition& partition_;
  std::map<std::string, Progress> of_clients_;
  uint64_t next_check_ms_ = 0;
};

}  // namespace server
