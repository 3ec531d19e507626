// WATCH on one partition, for local and remote clients. Expiry counts as a change, unless the key
// had already expired when the watch began.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "discovery/slot_set.h"
#include "server/partition/execution/execution.h"
#include "server/partition/execution/transaction_messages.h"
#include "server/partition/notification/watchers.h"

namespace server {

class Watches {
 public:
  Watches(const PartitionState& state, Execution& execution, uint64_t token_seed)
      : state_(state), execution_(execution), remote_(token_seed) {}
  ~Watches() { list_.AllChanged(); }

  void Watch(int database, std::string_view key, std::shared_ptr<WatchState> watcher);
  // Watches a key for a client of any node. Returns the token for the next two. See WatchersByToken
  // for `owned`.
  uint64_t WatchRemotely(int database, std::string_view key, bool owned = false);
  bool IsUnchanged(int database, std::string_view key, uint64_t token);
  void End(uint64_t token) { remote_.End(token); }
  // Returns the remote watches on those of the keys that are unchanged, up to a megabyte.
  std::vector<WatchToken> ListUnchanged(const discovery::KeySet& keys) const;
  // Continues the watches on arriving keys. Those of an earlier call count as changed.
  void Adopt(const discovery::KeySet& keys, const std::vector<WatchToken>& watches);

  // Logs the watches that have a token and an unchanged key, for the replica that is to lead next.
  void LogHandover(raft::NodeId successor, OpenEntry& entry) const;
  // Returns false unless LogHandover has logged this effect. `term` is that of its entry.
  bool ApplyHandover(std::span<const std::string_view> effect, raft::Term term);
  // All watches count as changed, unless this replica is just taking over with them.
  void OnNotServing();

  void Disown() { remote_.Disown(); }
  WatchersByToken& remote() { return remote_; }
  WatchersByKey& list() { return list_; }

 private:
  void Continue(const std::vector<WatchToken>& watches, bool owned);
  bool IsTakingOver() const;

  const PartitionState& state_;
  Execution& execution_;
  raft::Term handover_term_ = 0;  // Its leader has named this replica as the successor.
  WatchersByKey list_;
  WatchersByToken remote_;
};

}  // namespace server
