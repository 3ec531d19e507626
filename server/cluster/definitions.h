// Small named definitions that every node has, such as ACL users and function libraries. The
// control group stores them; a server without a cluster has a control group of one member. A change
// takes effect once it is committed there, and then spreads to every node.
//
// Each feature owns the names that begin with its prefix and a slash.
//
// Code that derives state from definitions, such as a compiled library, listens for changes on the
// home shard's thread:
//
//   definitions_->Listen("function/", [this](const DefinitionsPtr& all) { ... });
//
// A session command on any shard of any node can change them:
//
//   call.node.config.ChangeDefinitions(
//       [code, replace](const DefinitionSet& present) -> DefinitionChanges {
//         if (present.Find("function/mylib") && !replace) {
//           return std::unexpected("ERR Library 'mylib' already exists");
//         }
//         return std::vector<DefinitionChange>{{"function/mylib", code}};  // nullopt: deleted.
//       },
//       [answer = call.session.Defer()](const std::string& error) { ... });
//
// `error` is empty once the change is committed and visible on this node. Other nodes follow within
// milliseconds. The edit function sees all definitions, and runs again after a concurrent change,
// so nodes never overwrite each other. If it returns an error or no change, the definitions are
// refreshed and it runs again before that result counts.
//
// Listeners receive the initial set before the node serves clients.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/lifetime.h"
#include "raft/core/types.h"
#include "server/api/definition_set.h"
#include "server/partition/execution/partition_call.h"

namespace server {

class Definitions {
 public:
  using Done = std::function<void(std::string error)>;
  using OnChange = std::function<void(const DefinitionsPtr& all)>;

  struct Events {
    // Runs the call on the control group's leader, local or remote.
    std::function<void(PartitionCall call, std::function<void(std::string reply)> answer)> run;
    // Optional. Called once all() is valid and the listeners have received it.
    std::function<void()> known;
    // Optional. Saves a copy for a restart at which the control group has no leader.
    std::function<void(const std::string& copy)> save;
  };

  // `copy` is the last saved copy, or empty.
  Definitions(Events events, std::string_view copy);

  void Listen(std::string prefix, OnChange on_change);
  void Change(DefinitionEdit edit, Done done);

  // Whether the control group has answered since the start, or the saved copy is used instead.
  bool known() const { return known_; }
  const DefinitionsPtr& all() const { return all_; }
  uint64_t revision() const { return all_->revision; }
  // Fails the changes that have timed out, because a reply of the control group may be lost. Call
  // it periodically, even before the cluster has formed.
  void EndLateChanges(uint64_t monotonic_ms);
  // Another node has seen this revision.
  void OnAnnounced(uint64_t revision);
  // The control group may have lost changes. This node offers it its copy if that is newer.
  // `announced` is the newest revision among the remaining members.
  void OnRecovery(uint64_t announced);
  // `leads` means that this node leads the control group and polls it for changes by other nodes.
  // Polling pauses while `control_index` (see ClusterEvents) is nonzero and stays the same.
  void Tick(uint64_t monotonic_ms, bool leads, raft::Index control_index = 0);

 private:
  struct Listener {
    std::string prefix;
    OnChange on_change;
  };
  struct Waiting {
    DefinitionEdit edit;
    Done done;
    uint64_t since_ms = 0;
    int tries = 0;
  };
  // The reply that the first queued change is waiting for.
  enum class Awaits : uint8_t { kNothing, kRead, kChange };

  void Read();
  void OnRead(const std::string& reply);
  void Restore();
  void RunFirst(bool is_newest);
  void ReadAndRunFirst();
  void ReadForFirst();
  void OnChanged(const std::vector<DefinitionChange>& changes, uint64_t expected,
                 const std::string& reply);
  void RunNext();
  void Finish(const std::string& error);
  void Take(DefinitionSet next);
  void MarkKnown();

  const Events events_;
  DefinitionsPtr all_;
  bool has_copy_ = false;
  bool known_ = false;
  bool confirmed_ = false;  // The control group is known to have all that this node has.
  std::vector<Listener> listeners_;
  std::deque<Waiting> waiting_;
  bool changing_ = false;  // The first queued change is in progress.
  Awaits awaits_ = Awaits::kNothing;
  uint64_t request_id_ = 0;        // Identifies the current request. Older replies are ignored.
  uint64_t first_asked_ms_ = 0;    // When the read for the first change was sent.
  uint64_t first_timeout_ms_ = 0;  // The timeout of that read.
  bool reading_ = false;
  uint64_t announced_ = 0;
  raft::Index control_index_ = 0;
  raft::Index current_at_index_ = 0;  // A read at this index found nothing new.
  uint64_t now_ms_ = 0;
  uint64_t began_ms_ = 0;
  uint64_t next_read_ms_ = 0;
  uint64_t asked_ms_ = 0;
  uint64_t read_timeout_ms_;
  base::Lifetime lifetime_;
};

}  // namespace server
