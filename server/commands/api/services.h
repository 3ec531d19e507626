// What session commands may ask of the node, on the thread of the session's shard. Implemented by
// the shard; no libuv here, and no waiting: what takes time answers later.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/call/command_names.h"
#include "server/commands/cluster/peer_status.h"
#include "server/commands/cluster/topology.h"
#include "server/commands/document_set.h"
#include "server/commands/keys/foreign_call.h"
#include "server/commands/observing/memory_report.h"
#include "server/commands/session/session.h"
#include "server/commands/session/subscribers.h"
#include "server/commands/standalone/replica_set.h"
#include "server/config/settings.h"
#include "server/partition/deferred.h"
#include "server/partition/verifier.h"

namespace server {

struct Observations;
class StandaloneApi;
class UsersApi;
namespace scripting {
class Engine;
class LongScripts;
enum class Kind;
}  // namespace scripting

class NodeApi {
 public:
  virtual ~NodeApi() = default;

  virtual scripting::Engine* scripts() { return nullptr; }  // Of this thread.
  virtual const scripting::LongScripts* long_scripts() const { return nullptr; }
  // Ends a script of this node that is at work for long. `answer` gets an error, or nothing.
  virtual void KillScript(scripting::Kind /*kind*/, std::function<void(std::string error)> answer) {
    answer("NOTBUSY No scripts in execution right now.");
  }

  // Runs `work` on this thread once what runs now has ended, a whole transaction for instance.
  virtual void AtEndOfTurn(std::function<void()> work) { work(); }

  // Runs `work` on this thread after the delay, unless the node has stopped by then.
  virtual void After(int64_t /*delay_ms*/, std::function<void()> work) { work(); }
  virtual StandaloneApi* standalone() { return nullptr; }  // Null without cluster-standalone.

  // With cluster-forward, tells all nodes that can be reached of a script that was loaded here, or,
  // without a source, that all scripts are to be forgotten. `done`: they have heard.
  virtual void ShareScript(std::optional<std::string_view> /*source*/, std::function<void()> done) {
    done();
  }

  virtual const Settings& settings() const = 0;
  virtual const CommandNames& command_names() const = 0;
  virtual const TopologyPtr& topology() const = 0;
  virtual int64_t wall_ms() const = 0;  // Unix time of this loop turn.

  // CONFIG. They answer later, with whole replies: the node has one configuration.
  virtual void ConfigGet(std::vector<std::string> patterns, int resp_version,
                         std::function<void(std::string reply)> answer) = 0;
  virtual void ConfigSet(std::vector<std::pair<std::string, std::string>> pairs,
                         std::function<void(std::string reply)> answer) = 0;
  virtual void ConfigRewrite(std::function<void(std::string reply)> answer) = 0;
  virtual void ConfigResetStat() = 0;

  // INFO's text, all shards together. `sections` are in lower case.
  virtual void Info(std::vector<std::string> sections, const ClientRoute& client,
                    std::function<void(std::string text)> answer) = 0;

  // Runs `work` on every shard with its number and what it has noted, then `done` here.
  virtual size_t shards() const { return 1; }
  virtual void Observe(std::function<void(size_t shard, Observations& own)> /*work*/,
                       std::function<void()> done) {
    done();
  }
  // Whether this session of this shard gets a line for every command that any client of the node
  // sends.
  virtual void Monitor(Session& session, bool on) { session.monitors = on; }
  virtual void Memory(std::function<void(const MemoryReport& memory)> answer) { answer({}); }
  // DEBUG SET-ACTIVE-EXPIRE: whether keys that are due are looked for, or die when somebody asks.
  virtual void SetActiveExpiry(bool /*active*/) {}
  virtual void PurgeMemory() {}  // Gives back what the allocator keeps for later.
  virtual std::string DescribeAllocator() { return {}; }

  // Runs `work` on every shard, for each of its sessions, and hands over what came of it, joined.
  using SessionWork = std::function<void(Session& session, std::string& out)>;
  virtual void ForEachSession(SessionWork work, std::function<void(std::string joined)> answer) = 0;
  // Ends a session of this shard; called from within ForEachSession's work. `self` is the one that
  // asks: it is closed after its reply.
  virtual void CloseSession(Session& session, bool after_reply) = 0;
  virtual uint64_t input_bytes(const Session& session) const = 0;
  virtual uint64_t output_bytes(const Session& session) const = 0;

  // Channels. Publish returns how many clients of this node get the message; in a cluster those of
  // other nodes do so as well.
  virtual Subscribers& subscribers() = 0;
  virtual int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) = 0;
  // Why this node does not serve these sharded channels, or nothing.
  virtual std::string ShardChannelError(const Session& session,
                                        std::span<const std::string_view> channels) const = 0;

  // CLIENT TRACKING: `answer` gets OK's reply once every shard knows of it.
  virtual void Track(std::shared_ptr<const Tracker> tracker,
                     std::function<void(std::string reply)> answer) = 0;
  // Of the client with this id, if it is connected.
  virtual std::optional<ClientAddress> PlaceOf(uint64_t client) const = 0;

  // Checkpoints of all partitions of this node. `answer` gets an empty string, or what went wrong.
  virtual void Checkpoint(std::function<void(std::string error)> answer) = 0;
  virtual bool checkpoint_running() const = 0;
  virtual int64_t last_checkpoint_s() const = 0;

  // Hands over leadership, makes what was acknowledged durable, and ends the process. `save`: a
  // checkpoint first; if that fails `done` gets what went wrong, and the node goes on. Else it gets
  // nothing when the process is about to end.
  virtual void Shutdown(bool save, std::function<void(std::string error)> done) = 0;

  // Runs on the partition's shard, in its turn. See Deferred.
  virtual void OnPartition(uint32_t partition, Deferred command) = 0;

  // Dials the server, and hangs up once `answer` has the outcome.
  virtual void CallForeign(ForeignCall /*call*/, std::function<void(ForeignOutcome)> answer) {
    answer({.failure = ForeignOutcome::Failure::kConnecting, .refused = {}, .errors = {}});
  }

  // This shard's links to peers, for CLUSTER LINKS and CLUSTER INFO. Those that dial or wait are
  // left out.
  struct LinkStatus {
    raft::NodeId peer = raft::kNobody;
    bool outgoing = true;       // This node dialled.
    int64_t created_ms = 0;     // Unix time.
    uint64_t queued_bytes = 0;  // To be sent.
    uint64_t messages_sent = 0;
    uint64_t messages_received = 0;
    uint64_t bytes = 0;  // Sent on it if this node dialled, else received.
  };
  virtual std::vector<LinkStatus> PeerLinks() const = 0;

  // Hands the leadership of a partition that this node leads to another of its replicas.
  virtual bool TransferLeadership(uint32_t partition, raft::NodeId to) = 0;

  // CLUSTER FORGET: the node named is to leave, once its replicas have moved. `answer` gets why
  // not, or nothing: it is under way.
  virtual void Forget(std::string name, std::function<void(std::string error)> answer) = 0;

  // CLUSTER DRAIN: `answer` gets nothing once no replica is left on the node, or why that is not to
  // be. UNDRAIN: at once.
  virtual void Drain(std::string /*name*/, std::function<void(std::string error)> answer) {
    answer("This server is in no cluster");
  }
  virtual void Undrain(std::string /*name*/, std::function<void(std::string error)> answer) {
    answer("This server is in no cluster");
  }
  // CLUSTER REBALANCE STATUS, as lines "name:value".
  virtual void RebalanceStatus(std::function<void(std::string text)> answer) { answer(""); }

  // The documents that all nodes have, and changes to them: see server/cluster/documents.h.
  virtual DocumentsPtr documents() const { return std::make_shared<const DocumentSet>(); }
  virtual void ChangeDocuments(DocumentEdit /*edit*/,
                               std::function<void(std::string error)> answer) {
    answer("ERR There are no documents");
  }

  // CLIENT PAUSE: until that Unix time no client's command runs on this node, or no write; 0 ends
  // it.
  virtual void PauseClients(int64_t /*until_ms*/, bool /*writes_only*/) {}

  // Who may do what: ACL and AUTH.
  virtual UsersApi& users() = 0;

  // How this node hears its peers.
  virtual void PeerHealth(std::function<void(std::vector<PeerStatus>)> answer) { answer({}); }

  // How far the cluster is what its registry says it should be.
  struct RegistryStatus {
    uint64_t revision = 0;          // The newest that this node knows; 0: none.
    uint64_t lost_replicas = 0;     // Of this node: they wait to be restored by their peers.
    uint64_t unsettled_groups = 0;  // Whose members are not known to be those that are wanted.
  };
  virtual RegistryStatus registry_status() const { return {}; }

  // Compares the replicas of a partition that this node leads. Takes as long as reading its keys
  // does, slowly.
  virtual void Verify(uint32_t partition,
                      std::function<void(const Verifier::Outcome& outcome)> answer) = 0;
};

}  // namespace server
