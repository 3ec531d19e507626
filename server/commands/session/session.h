// What the server knows of one client connection, apart from its socket. Owned by the connection,
// on its shard's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/access.h"
#include "server/call/client_address.h"
#include "server/call/command.h"
#include "server/call/key_wait.h"
#include "server/call/subscriptions.h"
#include "server/call/tracker.h"
#include "server/call/watch_state.h"

namespace server {

struct SessionCall;

namespace acl {
class User;
}

enum class ReplyMode { kOn, kOff, kSkipNext };  // CLIENT REPLY

// A command kept for EXEC, with bytes of its own.
struct QueuedCommand {
  const Command* command;
  std::vector<std::string> args;
};

// What the leader that watches a key for us said, wherever it is; EXEC waits for it.
struct WatchedState {
  std::string reply;  // Empty: nothing yet. An error: the key is not watched.
  std::function<void()> on_reply;
};

struct WatchedKey {
  int database;
  std::string key;
  std::shared_ptr<WatchedState> state;  // Null: this node looks after it; see Session::watch.
};

class Session {
 public:
  virtual ~Session() = default;

  uint64_t id = 0;
  ClientAddress place;
  std::string address;  // "ip:port", or the socket's path followed by ":0".
  std::string local_address;
  int file_descriptor = -1;  // For CLIENT LIST only.
  int64_t created_ms = 0;    // Unix time.
  int64_t last_active_ms = 0;
  const Command* last_command = nullptr;

  int database = 0;
  int resp_version = 2;
  std::string name;
  std::string library_name;
  std::string library_version;
  std::string user = "default";
  std::shared_ptr<const acl::User> rights;  // What that user may do now; null: everything.
  bool authenticated = true;
  bool paused = false;     // By CLIENT PAUSE.
  bool postponed = false;  // Some of its commands wait for the end of that.
  // Not authenticated, with `rights`, or paused: dispatch looks at each command.
  bool restricted = false;
  bool no_evict = false;
  bool no_touch = false;
  bool monitors = false;  // MONITOR; see NodeApi::Monitor.
  bool unix_socket = false;
  bool encrypted = false;  // By TLS.
  bool sentinel = false;   // On sentinel-port: always `restricted`, and not an ACL user.
  ReplyMode reply_mode = ReplyMode::kOn;

  bool readonly = false;  // READONLY: followers may answer.
  bool asking = false;
  bool forwards = false;  // Leaders elsewhere are asked for it, whatever cluster-forward says.

  bool in_multi = false;
  bool multi_failed = false;  // A command could not be queued: EXEC answers EXECABORT.
  std::vector<QueuedCommand> queued;
  bool denies_blocking = false;       // A command of its transaction runs.
  std::shared_ptr<WatchState> watch;  // Null while nothing is watched on this node.
  std::vector<WatchedKey> watched;

  std::shared_ptr<KeyWait> key_wait;  // Set while its command may wait for keys (BLPOP ...).
  Subscriptions subscriptions;

  // CLIENT TRACKING; null: off.
  std::shared_ptr<Tracker> tracker;
  std::shared_ptr<TrackingClient> tracking;  // Null until it is first switched on.
  enum class TrackingMode { kAll, kOptIn, kOptOut };
  TrackingMode tracking_mode = TrackingMode::kAll;
  std::optional<bool> caching;      // CLIENT CACHING, for the next command.
  uint64_t redirects_to = 0;        // The id of the client that hears of changes; 0: this one.
  bool redirect_is_broken = false;  // It has left.

  bool close_after_reply = false;

  // A message that is no reply: behind what was answered before.
  virtual void Push(std::string_view message) = 0;
  // The running command's reply comes later, through the returned function: call it once, on this
  // session's shard, with the whole reply. Replies keep their order; the session may be gone by
  // then.
  virtual std::function<void(std::string reply)> Defer() = 0;
  virtual void Exec(SessionCall& call) = 0;   // Runs `queued`.
  virtual void Watch(SessionCall& call) = 0;  // Watches the keys args[1..].
  virtual void Wait(SessionCall& call, int64_t replicas, int64_t timeout_ms) = 0;

  // The address at which the client has reached this node; empty for a Unix socket.
  std::string LocalHost() const {
    if (unix_socket) return {};
    const std::string host = local_address.substr(0, local_address.rfind(':'));
    return host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
  }

  void ForgetTransaction() {
    in_multi = false;
    multi_failed = false;
    queued.clear();
    Unwatch();
  }
  void Unwatch() {
    if (watch) watch->abandoned.store(true);
    watch.reset();
    watched.clear();
  }
};

inline void SetUser(Session& session, const acl::Users& users, const acl::UserPtr& user) {
  session.user = user->name();
  session.rights = user->allows_all() ? nullptr : user;
  if (!NeedsPassword(users)) session.authenticated = true;
  session.restricted = session.paused || !session.authenticated || session.rights != nullptr;
}

}  // namespace server
