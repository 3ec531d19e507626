// Finds and deletes expired keys and hash fields that no command accesses. Only the leader does
// this, and it logs each deletion.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "server/partition/execution/execution.h"
#include "server/partition/execution/key_notifier.h"
#include "server/partition/execution/open_entry.h"
#include "server/partition/execution/partition_state.h"

namespace server {

class ActiveExpiry {
 public:
  ActiveExpiry(PartitionState& state, OpenEntry& entry, KeyNotifier& notifier, Execution& execution)
      : state_(state), entry_(entry), notifier_(notifier), execution_(execution) {}

  // Samples about `sample_keys` keys with a deadline in each database, and as many hashes with
  // field deadlines. Returns true if so many had expired that more are likely.
  bool ExpireSome(size_t sample_keys);
  bool MayExpire() const;  // False: there is no need to call ExpireSome.
  void OnKeyspaceReplaced();

 private:
  bool ExpireSomeFields(int index, size_t sample_keys);
  void DeleteDue(int database, std::span<const std::string> keys);

  PartitionState& state_;
  OpenEntry& entry_;
  KeyNotifier& notifier_;
  Execution& execution_;
  std::map<int, uint64_t> key_cursors_;  // By database.
  std::map<int, uint64_t> field_cursors_;
  std::vector<std::string> due_;  // Reused between calls to avoid allocations.
};

}  // namespace server
