// Finds a replica's bad records before a command does, and makes their keys suspects for
// ValueRepair. It reads all records slowly, and those of a file in which a read has failed at once.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "server/partition/host/slot_moves/key_walk.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {

class ValueScrub {
 public:
  void Tick(storage::Keyspace& keyspace, uint64_t now_ms);
  bool hurries() const { return !failed_files_.empty(); }

 private:
  struct Checked {
    storage::KeyName key;
    storage::ValueHandle handle;
  };

  void TakeResults(storage::Keyspace& keyspace);
  void SuspectUnreadable(storage::Keyspace& keyspace, uint64_t now_ms);
  void CheckFailedFiles(storage::Keyspace& keyspace, uint64_t now_ms);
  void CheckAll(storage::Keyspace& keyspace, uint64_t now_ms);
  uint64_t CheckSome(storage::Keyspace& keyspace, KeyWalk& walk);

  std::vector<Checked> checked_;
  std::set<uint32_t> failed_files_;  // Those that failed_walk_ checks.
  KeyWalk failed_walk_;
  uint64_t failed_due_ms_ = 0;
  KeyWalk walk_;
  uint64_t walk_due_ms_ = 0;
  uint64_t walk_began_ms_ = 0;
  storage::KeyName next_unreadable_;
  uint64_t unreadable_due_ms_ = 0;
};

}  // namespace server
