// The interfaces that the node implements for session commands. services.h has the common rules.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/api/definition_set.h"
#include "server/api/healing_status.h"
#include "server/api/memory_report.h"
#include "server/api/peer_status.h"
#include "server/api/replica_set.h"
#include "server/api/resize_request.h"
#include "server/api/topology.h"
#include "server/platform/acl/denials.h"
#include "server/platform/acl/users.h"

namespace server {

struct Observations;
struct MigrationHold;
struct PauseState;

// The configuration, including the definitions that all nodes share.
class ConfigApi {
 public:
  using Pairs = std::vector<std::pair<std::string, std::string>>;
  using Answer = std::function<void(std::string reply)>;  // Gets a complete RESP reply.

  virtual ~ConfigApi() = default;
  virtual void ConfigGet(std::vector<std::string> patterns, int resp_version, Answer answer) = 0;
  virtual void ConfigSet(Pairs pairs, bool whole_cluster, Answer answer) = 0;
  virtual void ConfigRewrite(Answer answer) = 0;
  // See server/cluster/definitions.h.
  virtual void ChangeDefinitions(DefinitionEdit edit,
                                 std::function<void(std::string error)> done) = 0;
};

struct InfoQuery {
  std::vector<std::string> sections;  // In lower case.
  ClientRoute client;
  bool hides_sizes = false;  // Leaves out what depends on the sizes of compressed values.
  std::optional<std::string> only_user = {};  // Leaves out the load of all other users.
};

// Statistics of all shards, and the allocator.
class ReportsApi {
 public:
  virtual ~ReportsApi() = default;
  virtual void Info(InfoQuery query, std::function<void(std::string text)> done) = 0;
  virtual void Memory(std::function<void(const MemoryReport&)> done) = 0;
  // Runs `visit` on the thread of each shard.
  virtual void Observe(std::function<void(size_t shard, Observations&)> visit,
                       std::function<void()> done) = 0;
  virtual void ResetStats() = 0;
  virtual void PurgeMemory() = 0;  // Returns the allocator's free pages to the system.
  virtual std::string DescribeAllocator() = 0;
};

class PersistenceApi {
 public:
  virtual ~PersistenceApi() = default;
  // Writes a checkpoint of every partition on this node, and optionally the RDB file.
  virtual void Checkpoint(bool with_file, std::function<void(std::string error)> done) = 0;
  virtual bool checkpoint_running() const = 0;
  // The running save completes its checkpoint, but leaves the RDB file as it is.
  virtual void CancelSave() = 0;
  // Asks a node, which may be this one, to sync its log. `done` runs only if that node then holds
  // the partition's committed entry `index` on disk, so ask again after a while.
  virtual void ConfirmSync(raft::NodeId node, uint32_t partition, raft::Index index,
                           std::function<void()> done) = 0;
  virtual int64_t last_checkpoint_s() const = 0;
  // Hands over leadership, syncs the logs and ends the process. With kAlways, a checkpoint comes
  // first, and the node keeps running if that fails. kToStayWarm concerns only a tiered cache.
  enum class FinalSave { kNever, kToStayWarm, kAlways };
  virtual void Shutdown(FinalSave save, std::function<void(std::string error)> done) = 0;
};

class MembershipApi {
 public:
  using Done = std::function<void(std::string error)>;

  virtual ~MembershipApi() = default;
  // Removes the node once its replicas have moved. `done` does not wait for that.
  virtual void Forget(std::string name, Done done) = 0;
  // A new node at `caller` has reached this one at `local_host`, and asks to join. `done` gets the
  // reply in RESP.
  struct Applicant {
    std::string caller;
    std::string local_host;
  };
  virtual void Admit(Applicant applicant, std::function<void(std::string reply)> done) = 0;
  // Removes nodes that are gone for good. `done` waits until they are no members.
  struct GivenUp {
    std::string error;
    std::string loss;  // What the cluster has lost with them.
  };
  virtual void GiveUp(std::vector<std::string> names, std::function<void(GivenUp)> done) = 0;
  // Suspends healing for so long; 0 resumes it. `done` waits until the registry has the request.
  virtual void Maintain(uint64_t seconds, Done done) = 0;
  // `done` waits until the registry has the request, or until the node holds no replica.
  enum class Until { kBegun, kDrained };
  virtual void Drain(std::string name, Until until, Done done) = 0;
  virtual void Undrain(std::string name, Done done) = 0;
  // `done` waits until the registry has the request.
  virtual void Resize(const ResizeRequest& request, Done done) = 0;
};

// How far the cluster is from the state that its registry describes.
struct RegistryStatus {
  uint64_t revision = 0;          // The newest that this node knows, or 0.
  uint32_t protocol_version = 0;  // That of this revision.
  uint64_t lost_replicas = 0;     // This node's replicas that wait to be restored.
  uint64_t unsettled_groups = 0;  // Groups that are not known to have the wanted members.
  uint64_t slot_moves = 0;        // Those that are planned or still wanted.
  HealingStatus healing = {};
};

class ClusterStatusApi {
 public:
  virtual ~ClusterStatusApi() = default;
  virtual RegistryStatus registry_status() const = 0;
  // The established links of the calling shard.
  virtual std::vector<LinkStatus> PeerLinks() const = 0;
  virtual void PeerHealth(std::function<void(std::vector<PeerStatus>)> done) = 0;
  // `text` consists of "name:value" lines.
  virtual void RebalanceStatus(std::function<void(std::string text)> done) = 0;
};

// Changes to the node's users, and the ACL log.
class UsersApi {
 public:
  using Edit = std::function<std::string(acl::Users& users)>;
  using Answer = std::function<void(std::string error)>;

  virtual ~UsersApi() = default;
  // `edit` changes a copy of the newest users, or returns an error. It runs again if another node
  // changed them first. After a successful `answer`, ShardState::users contains the change.
  virtual void Change(Edit edit, Answer answer) = 0;
  // ACL LOAD and ACL SAVE.
  virtual void Load(Answer answer) = 0;
  virtual void Save(Answer answer) = 0;

  // ACL LOG.
  virtual void Note(acl::Denial denial) = 0;
  virtual void Denials(std::function<void(const std::deque<acl::Denial>& all)> answer) = 0;
  virtual void ForgetDenials() = 0;
};

// Runs a session command with the flag kRelayed on the other nodes, as for a client of Redis
// Cluster.
class RelayApi {
 public:
  struct Question {
    std::vector<std::string> args;
    uint64_t client = 0;        // The id of the client that asks.
    bool to_all_nodes = false;  // Also where no node forwards. It may overtake relayed state.
  };
  // Gets the RESP2 replies of the nodes that can be reached, in any order.
  using Done = std::function<void(const std::vector<std::string>& replies)>;

  virtual ~RelayApi() = default;
  // Any thread may call it. `done` runs on the thread of `shard`.
  virtual void Ask(uint32_t shard, Question question, Done done) = 0;
  // Tells the other nodes of CLIENT PAUSE or UNPAUSE, ahead of any later question.
  virtual void SharePause(const PauseState& pause) = 0;
  virtual void ShareHold(const MigrationHold& hold) = 0;  // The same for MIGRATE.
  // Tells the other nodes that `client`, of MapsOfClients, has got the slot map of `topology`.
  virtual void ShareShownMap(std::string client, TopologyPtr topology) = 0;
};

// What commands ask of a cluster that shows itself as one Redis. Any thread may call it.
class RolesApi {
 public:
  virtual ~RolesApi() = default;
  virtual ReplicaOffsets Offsets() = 0;
  // Asks the leader of `term` to hand over to a follower. It tries for kHandOverMs.
  virtual void RequestHandOver(raft::NodeId leader, raft::Term term) = 0;

  static constexpr int64_t kHandOverMs = 3000;
};

}  // namespace server
