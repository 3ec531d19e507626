// The state of one client that commands read and change. ClientSession adds the behaviour.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/packed_strings.h"
#include "server/api/replication_api.h"
#include "server/api/shown_maps.h"
#include "server/api/usage.h"
#include "server/call/access.h"
#include "server/call/client_address.h"
#include "server/call/command.h"
#include "server/call/key_wait.h"
#include "server/call/subscriptions.h"
#include "server/call/tracker.h"
#include "server/call/watch_state.h"
#include "server/partition/execution/outcome.h"

namespace server {

enum class PipelineOrder;

struct SessionCall;

enum class ReplyMode { kOn, kOff, kSkipNext };  // CLIENT REPLY

// How a client has connected. It never changes, except for the address of an HTTP client.
struct ClientOrigin {
  std::string address = {};  // "ip:port", or the socket's path followed by ":0".
  std::string local_address = {};
  int file_descriptor = -1;  // Only shown by CLIENT LIST.
  bool unix_socket = false;
  bool encrypted = false;
  bool master_port = false;    // It uses master-port or tls-master-port.
  bool sentinel = false;       // It uses sentinel-port, where `default` is not an ACL user.
  bool redis_cluster = false;  // It uses redis-cluster-port, or the next.
  bool replica_port = false;   // It uses redis-cluster-replica-port.
  bool http = false;           // It stands for an HTTP client, whose commands are always forwarded.

  // The address at which the client has reached this node; empty for a Unix socket.
  std::string LocalHost() const { return unix_socket ? "" : HostOf(local_address); }
  static std::string HostOf(const std::string& host_and_port) {
    const std::string host = host_and_port.substr(0, host_and_port.rfind(':'));
    return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
  }
};

struct QueuedCommand {
  const Command* command;
  base::PackedStrings args;
};

// They protect the scripts of queued EVALSHA commands from eviction.
using ScriptPins = std::vector<std::shared_ptr<const void>>;

// The reply of the leader that watches a key for this client. EXEC waits for it.
struct RemoteWatch {
  std::string reply;    // Empty until it arrives.
  bool failed = false;  // The key is not watched.
  std::function<void()> on_reply;
  std::function<void(std::string_view reply)> end_at_leader;

  // Ends the watch without EXEC, as soon as the reply has named it.
  void End() {
    if (reply.empty()) {
      on_reply = [this] { End(); };
    } else if (end_at_leader) {
      std::exchange(end_at_leader, nullptr)(reply);
    }
  }
};

struct WatchedKey {
  int database;
  std::string key;
  std::shared_ptr<RemoteWatch> state;  // Null if MultiState::watch covers the key.
  uint32_t partition = 0;              // Its owner when it was watched.
};

// MULTI and WATCH.
struct MultiState {
  bool open = false;
  bool failed = false;     // A command could not be queued, so EXEC answers EXECABORT.
  bool executing = false;  // The running session command belongs to a transaction.
  std::vector<QueuedCommand> queued;
  size_t queued_bytes = 0;
  ScriptPins script_pins;
  std::shared_ptr<WatchState> watch;  // Null while no key is watched on this node.
  std::vector<WatchedKey> watched;

  void Discard() {
    open = failed = false;
    queued.clear();
    script_pins.clear();
    queued_bytes = 0;
    Unwatch();
  }
  void Unwatch() {
    if (watch) watch->abandoned.store(true);
    watch.reset();
    for (const WatchedKey& key : watched) {
      if (key.state) key.state->End();
    }
    watched.clear();
  }
};

// CLIENT TRACKING
struct TrackingState {
  enum class Mode { kAll, kOptIn, kOptOut };

  std::shared_ptr<Tracker> tracker;        // Null while tracking is off.
  std::shared_ptr<TrackingClient> client;  // Null until it is first switched on.
  Mode mode = Mode::kAll;
  std::optional<bool> caching;      // CLIENT CACHING, for the next command.
  uint64_t redirects_to = 0;        // The client that gets the invalidations; 0 for this one.
  bool redirect_is_broken = false;  // That client has disconnected.

  // The tracker that remembers the keys that a command reads, or null.
  std::shared_ptr<const Tracker> ForReads(std::optional<bool> asked) const {
    if (!tracker || !tracker->prefixes.empty()) return nullptr;
    return mode == Mode::kAll || asked.value_or(mode == Mode::kOptOut) ? tracker : nullptr;
  }
};

// REPLCONF, SYNC and PSYNC
struct ReplicaState {
  ReplicaOptions options;
  bool attached = false;     // It has sent SYNC or PSYNC, and gets only the stream from then on.
  uint64_t received_ms = 0;  // Monotonic.
  std::function<void()> on_sent;  // Called once, when the socket has taken all output.
};

// The user whose rights apply to the client's commands.
struct Login {
  bool authenticated = true;
  std::shared_ptr<const acl::User> rights;  // Null if the user may do everything.
  std::string user = "default";
};

// The switches that a client sets for its own connection.
struct ClientModes {
  ReplyMode reply = ReplyMode::kOn;
  bool no_evict = false;
  bool no_touch = false;
  std::optional<PipelineOrder> pipeline_order;  // Overrides the setting.
  bool monitors = false;
  bool redirects = false;  // CLIENT CAPA redirect
  bool readonly = false;   // READONLY: followers may answer.
};

// What a client may believe about the role of its node, in the view as one Redis.
struct ExpectedRole {
  bool replica = false;   // It has asked for the role while the node followed.
  bool master = false;    // The node has been shown as the master since the client connected.
  bool own_keys = false;  // In any view: its previous command has listed the nodes of a cluster.
  bool many_masters = false;  // Some command of it has.
  ConnectionMap slots;        // In Redis Cluster.
};

// CLIENT MAINT_NOTIFICATIONS
struct MovingState {
  bool wanted = false;
  bool sent = false;
  int64_t due_id = 0;  // Unless 0, a notice with this id precedes the next reply.
};

// A client's names and latest activity, as CLIENT LIST shows them.
struct ClientDetails {
  std::string name;
  std::string library_name;
  std::string library_version;
  int64_t created_ms = 0;  // Unix time, like the next.
  int64_t last_active_ms = 0;
  const Command* last_command = nullptr;
  int64_t commands = 0;  // The rest counts since it has connected.
  int64_t reads = 0;
  int64_t received_bytes = 0;
  int64_t sent_bytes = 0;
  uint64_t busy_ns = 0;
  uint64_t errors = 0;

  Usage usage() const {
    return {static_cast<uint64_t>(commands), busy_ns, static_cast<uint64_t>(received_bytes),
            static_cast<uint64_t>(sent_bytes), errors};
  }
};

// WAIT and WAITAOF
struct WaitGoal {
  int64_t replicas = 0;
  int64_t timeout_ms = 0;  // 0 for none.
  bool on_disk = false;    // WAITAOF
  bool on_leader = false;  // Its numlocal.
};

class Session {
 public:
  virtual ~Session() = default;

  // Sends a message that is not a reply. It follows the replies to all earlier commands.
  virtual void Push(std::string_view message) = 0;
  virtual void PushShared(const std::shared_ptr<const std::string>& message) { Push(*message); }
  // Postpones the running command's reply. Call the result once, on this thread, with the complete
  // reply. Replies keep their order, and the session may be gone by then.
  virtual std::function<void(std::string reply)> Defer() = 0;
  // The same for a handler that passes on the outcome of a partition.
  virtual OnOutcome DeferOutcome() { return ReplyTo(Defer()); }

  virtual void Exec(SessionCall& call) = 0;
  virtual void Watch(SessionCall& call) = 0;
  virtual void Wait(SessionCall& call, const WaitGoal& goal) = 0;

  virtual void Close() = 0;  // Drops unsent replies.
  // Runs no further commands, and closes once the outstanding replies are sent.
  virtual void CloseAfterReply() = 0;

  struct Activity {
    size_t input_bytes = 0;
    size_t output_bytes = 0;
    bool postponed = false;  // Commands wait for the end of CLIENT PAUSE.
    bool closing = false;
  };
  virtual Activity activity() const = 0;
  virtual RecentUsage recent_usage() const { return {}; }

  // Switches to another user, or to new rights of the same one.
  void SetUser(const acl::Users& users, const acl::UserPtr& to) {
    SetUserName(to->name());
    login.rights = to->allows_all() ? nullptr : to;
    if (!NeedsPassword(users)) login.authenticated = true;
  }
  void SetUserName(std::string_view name) {
    if (login.user == name) return;
    login.user = name;
    OnUserChanged();
  }
  // `count` is NodeCounters::monitors.
  void SetMonitors(bool on, std::atomic<int>& count) {
    if (std::exchange(modes.monitors, on) != on) count += on ? 1 : -1;
  }

  // Only sentinel-requirepass applies to the default user of the Sentinel port.
  bool is_acl_user() const { return !origin.sentinel || login.user != acl::kDefaultUser; }
  bool is_replica() const { return replica && replica->attached; }

  uint64_t id = 0;
  ClientAddress address;

  int database = 0;
  int resp_version = 2;
  ClientModes modes;
  ExpectedRole expects;
  MovingState moving;
  Login login;

  std::unique_ptr<ReplicaState> replica;  // Null for ordinary clients.
  MultiState multi;
  TrackingState tracking;
  Subscriptions subscriptions;
  std::shared_ptr<KeyWait> key_wait;  // Set while a command such as BLPOP or WAIT may block.

  ClientOrigin origin;
  ClientDetails info;

 private:
  virtual void OnUserChanged() {}
};

}  // namespace server
