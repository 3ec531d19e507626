// The interfaces that a shard implements for session commands. services.h has the common rules.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "server/api/foreign_call.h"
#include "server/api/session.h"
#include "server/api/shard_state.h"
#include "server/api/subscribers.h"
#include "server/call/command_runner.h"
#include "server/partition/execution/deferred.h"
#include "server/scripting/function_set.h"
#include "server/scripting/library.h"
#include "server/scripting/long_scripts.h"

namespace server {

struct Verification;

class Scheduler {
 public:
  virtual ~Scheduler() = default;
  // Runs `task` at the end of the event loop iteration, when no command or transaction is running.
  virtual void Defer(std::function<void()> task) = 0;
  // Runs `task` after the delay, unless the node has stopped by then.
  virtual void After(int64_t delay_ms, std::function<void()> task) = 0;
};

class PartitionsApi {
 public:
  virtual ~PartitionsApi() = default;
  // Runs the command on the partition's shard, or on its leader. Commands keep their order,
  // except the steps of queries.
  virtual void Submit(uint32_t partition, Deferred command) = 0;
};

class MaintenanceApi {
 public:
  virtual ~MaintenanceApi() = default;
  // Compares the replicas of a partition that this node leads. It reads all keys at a slow pace.
  virtual void Verify(uint32_t partition, std::function<void(const Verification&)> done) = 0;
  // DEBUG SET-ACTIVE-EXPIRE. If off, keys expire only when they are accessed.
  virtual void SetActiveExpiry(bool active) = 0;
  // DEBUG TIERING. While forced, every value leaves memory as soon as it can, however small it is.
  // `done` follows once the present ones have.
  virtual void ForceTiering(bool forces, std::function<void()> done) = 0;
  // DEBUG COMPRESSION. From the next tick on, every value is compressed after each command.
  virtual void ForceCompression(bool forces) = 0;
  // MIGRATE. Connects to another server, and disconnects after the outcome.
  virtual void CallForeign(ForeignCall call, std::function<void(ForeignOutcome)> done) = 0;
};

class ClientsApi {
 public:
  virtual ~ClientsApi() = default;
  // Visits every session of the node on its own thread. `done` gets the concatenated output.
  using Visitor = std::function<void(Session& session, std::string& out)>;
  virtual void ForEachSession(Visitor visit, std::function<void(std::string out)> done) = 0;
  // Both apply to all shards.
  virtual void Pause(const PauseState& pause) = 0;
  virtual void HoldWrites(const MigrationHold& hold) = 0;
  // Returns nullopt if no such client is connected.
  virtual std::optional<ClientAddress> AddressOf(uint64_t client) const = 0;
  // Sends a command to the node's MONITOR clients. `source` is a client's address, or "lua".
  virtual void ShowToMonitors(const Command& command, std::span<const std::string_view> args,
                              int database, std::string_view source) = 0;
};

class ChannelsApi {
 public:
  virtual ~ChannelsApi() = default;
  virtual Subscribers& subscribers() = 0;
  // Delivers to the subscribers of all nodes. Returns the count that PUBLISH replies with.
  virtual int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) = 0;
  // False once this iteration has delivered so many messages that other clients would notice.
  virtual bool MayPushMore() = 0;
  // Whether this node leads the first partition. It knows that earlier than the topology does.
  virtual bool IsMaster() const = 0;
};

class TrackingApi {
 public:
  virtual ~TrackingApi() = default;
  // CLIENT TRACKING ON. Calls `done` once every shard knows the tracker.
  virtual void Track(std::shared_ptr<const Tracker> tracker, std::function<void()> done) = 0;
};

// The scripting state that all threads of a node share.
struct SharedScripts {
  scripting::Library library;
  scripting::FunctionStore functions;
  scripting::LongScripts long_scripts;
};

class ScriptsApi {
 public:
  virtual ~ScriptsApi() = default;
  virtual scripting::Engine& engine() = 0;  // This thread's.
  virtual SharedScripts& shared() = 0;
  // Stops a long-running script on any thread.
  virtual void KillScript(scripting::Kind kind, std::function<void(std::string error)> done) = 0;
  // With forwarding, sends SCRIPT LOAD to all reachable nodes, or SCRIPT FLUSH if there is no
  // source.
  virtual void ShareScript(std::optional<std::string_view> source, std::function<void()> done) = 0;
};

}  // namespace server
