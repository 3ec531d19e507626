// One client: reads commands, runs or forwards them, and sends their replies in order. Lives on its
// shard's thread.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "resp/parser.h"
#include "server/client/client_writes.h"
#include "server/client/output_queue.h"
#include "server/commands/session/session.h"
#include "server/config/settings.h"
#include "server/io/socket.h"
#include "server/partition/deferred.h"

namespace server {

namespace acl {
class Users;
}
class PartitionHost;
class Shard;
struct Topology;

// Session commands that may be answered later. What they change (functions, users, settings,
// tracking) counts for the client's very next command, which therefore waits for that.
inline bool MayAskAllShards(const Command& command) {
  return command.session != nullptr && (command.flags & (kFast | kTransaction)) == 0;
}

class Connection final : public Session, public Socket::User {
 public:
  // `number` names this connection among the shard's, and is never used again.
  // `session` null: without TLS.
  Connection(Shard& shard, Handle<uv_stream_t> stream, std::unique_ptr<TlsSession> session,
             uint64_t number);
  ~Connection() override;

  bool Start();  // Begins to read; false if that is not possible.
  // Takes what the client has sent, and sends what may leave, without the loop: a script of another
  // connection keeps it from turning.
  void ServeNow(char* buffer, size_t size);
  uint64_t number() const { return number_; }

  // Sends what may leave. Called by the shard at the end of a turn. May close (and destroy) the
  // connection.
  void FlushOutput();
  // Replies of this partition that wait for an index above `above` become an error.
  void OnGatesFailed(const Partition* partition, raft::Index above, std::string_view error);
  // `partition` is going away: its replies that wait become an error.
  void Forget(const Partition* partition, std::string_view error);
  void Close();  // Now; destroys this at the end of the turn.
  // The node is going down. Closes when the client is least likely to be sending: when it has been
  // silent for `silent_ms`, or, with `busy`, just after it was answered. A command that meets a
  // closed connection has an unknown fate.
  void Leave(int64_t silent_ms, bool busy);
  void OnSecond();                            // Called once a second: limits and timeouts.
  void Resume();                              // Goes on with commands that it has left for later.
  void OnSettings(const Settings& settings);  // They have changed.
  // So have the users. `anew`: only the default user stays logged in.
  void OnUsers(const acl::Users& before, const acl::Users& users, bool anew);
  void OnPause(bool begins);  // CLIENT PAUSE, or its end.
  void RestrictToSentinel();  // Before Start.
  void PushSentinelEvents(const Topology& before);
  bool closed() const { return socket_ == nullptr; }
  // No more of its commands run, and what it sends is dropped. It still gets the replies that it is
  // owed; then it is closed.
  bool ended() const { return closed() || close_after_reply; }

  size_t output_bytes() const { return output_.size() + sending_bytes_; }
  // Some command has not had its reply yet, which may not even be known.
  bool owes_replies() const {
    return output_bytes() > 0 || output_.waits() || (key_wait && !key_wait->waits.load()) ||
           (unread_ && !held_);
  }
  size_t input_bytes() const { return parser_.buffered_bytes(); }
  size_t queued_bytes() const { return queued.empty() ? 0 : queued_bytes_; }  // Since MULTI.
  size_t memory_bytes() const {
    return sizeof *this + input_bytes() + output_bytes() + queued_bytes();
  }

  // Session
  std::function<void(std::string reply)> Defer() override;
  void Push(std::string_view message) override;
  void Exec(SessionCall& call) override;
  void Watch(SessionCall& call) override;
  void Wait(SessionCall& call, int64_t replicas, int64_t timeout_ms) override;

 private:
  // A command of the pipeline that is being read, and what is known of it before it runs.
  struct Pending {
    resp::Parser::Command parsed;
    const Command* command = nullptr;  // Null: unknown.
    PartitionHost* host = nullptr;     // Set when its first key's partition is on this shard.
    storage::HashedKey first_key;
    bool has_key = false;
    bool rejected = false;
    bool deferred = false;  // It runs by itself; see Partition::OnRan.
    bool queued = false;    // For EXEC, and is counted when that runs it.
  };

  void OnReceived(std::string_view bytes) override;
  void OnEnded(int status) override;
  bool StartReading();
  void RunCommands();
  void RunPipelines();
  bool ReadPipeline(size_t count_max);
  void Prepare(Pending& pending);
  void Prefetch();
  void RunPipeline();
  void ShowToMonitors(const Pending& pending);
  void CountPipeline(uint64_t& since_ns);
  void NoteTime(const Pending& pending, uint64_t ns);  // In case it took long.
  void FailProtocol();

  // Dispatch, in the order in which Redis checks (server.c, processCommand).
  void Dispatch(Pending& pending);
  bool Refuse(Pending& pending, std::string& error);
  // For a `restricted` session (connection_users.cc).
  bool RefuseByRights(const Command& command, std::span<const std::string_view> args,
                      std::string& error);
  // Empty: it may run.
  std::string RefuseInExec(const Command& command, const std::vector<std::string>& args);
  void SetUserOf(PartitionCall& call) const;
  // CLIENT PAUSE (connection_pause.cc): the command is kept until that is over.
  void Postpone(const Pending& pending);
  bool IsPaused(const Command& command, std::span<const std::string_view> args) const;
  void RunPostponed();
  bool Forwards() const;  // Instead of answering MOVED.
  KeyScope scope() const;
  void Enqueue(Pending& pending, resp::Writer& reply);
  std::string_view RefusalToQueue(const Command& command, uint32_t partition);
  void RunInSession(const Command& command, std::span<const std::string_view> args);
  void RunOnPartition(Pending& pending, resp::Writer& reply);
  void RunBlocking(Pending& pending, uint32_t partition, uint16_t slot);
  void RunOnAllPartitions(Pending& pending);
  void RunByKey(Pending& pending);
  std::shared_ptr<const Tracker> TrackerNow() const;
  Deferred Defer(const Command& command, std::span<const std::string_view> args,
                 uint16_t slot) const;
  void Forward(Pending& pending, uint32_t partition, uint16_t slot);
  void NoteWriteElsewhere(const Command& command, uint32_t partition);  // wait.cc
  void CloseReply(Partition* partition, const Gate& gate);
  void SubmitBlocking(uint32_t partition, const Deferred& command);

  // cluster-standalone (connection_standalone.cc).
  bool IsStandalone() const;
  bool IsTrusted() const;  // False: it has the small buffers of a client that has not logged in.
  void CountForwarded(const Deferred& command);
  bool MayReadStale(const Command& command) const;
  bool MustDrainBefore(const Command& command) const;
  bool PublishesOnLeader() const;
  bool TranslateError(std::string& reply);  // False: the connection was closed instead.
  void Abandon();

  // Transactions (transaction.cc).
  struct Destination {
    uint32_t partition = 0;
    uint16_t slot = 0;      // Of the keys, or any of the partition's.
    bool has_keys = false;  // Else any partition will do, and this is one that this node leads.
  };
  bool RouteQueue(const std::vector<QueuedCommand>& commands, resp::Writer& reply,
                  Destination& to) const;
  bool RouteWatched(const std::vector<WatchedKey>& keys, resp::Writer& reply,
                    Destination& to) const;  // watch.cc
  class Transaction;
  void RunQueuedInSession(const QueuedCommand& command,
                          const std::function<void(std::string)>& done);
  bool Route(const Command& command, std::span<const std::string_view> args, Destination& to,
             std::string& error) const;
  void RunKeylessScript(Pending& pending, const Destination& to);  // keyless_script.cc
  // False: not now, and `error` says why.
  bool ClusterServes(const Command& command, std::string& error) const;

  void Write();
  void OnWritten(size_t size, int status);

  // How much waits here (connection_flow.cc).
  bool TakesMore() const;  // Little enough waits for this client.
  size_t InputMax() const;
  void PauseOrResume();
  void StartOrStopReading();
  void WatchProgress();
  // Closes a client that lets too much wait for it (client-output-buffer-limit).
  void CheckOutputLimits();
  void CloseBecause(std::string_view why);

  Shard& shard_;
  std::unique_ptr<Socket> socket_;
  const uint64_t number_;
  resp::Parser parser_;
  OutputQueue output_;
  ClientWrites writes_;
  std::vector<Pending> pipeline_;  // Reused; `pipeline_size_` of them are in use.
  size_t pipeline_size_ = 0;

  size_t sending_bytes_ = 0;    // With libuv, until OnWritten.
  size_t queued_bytes_ = 0;     // Of arguments in `queued`, unless that is empty.
  size_t forwarded_bytes_ = 0;  // Sent to a leader; reset when all replies have come.
  int64_t over_soft_limit_since_ms_ = 0;
  int64_t received_ms_ = 0;  // Unix time at which it sent something last.
  size_t unsent_bytes_ = 0;  // See WatchProgress; likewise the next two.
  uint64_t progressed_at_ms_ = 0;
  bool stalled_ = false;
  uint64_t gated_since_ns_ = 0;  // That the first reply waits for its gate; 0: none was announced.
  bool running_ = false;         // Its commands, whose arguments view what was read.
  bool reading_ = false;
  bool unread_ = false;   // The parser may hold commands that did not run: too much waits already.
  bool yielded_ = false;  // They have run for long, and go on after those of other clients.
  // EXEC waits for what it needs, BLPOP for its keys, or FUNCTION LOAD for all threads: a command
  // that came behind it must not overtake it.
  bool held_ = false;
  std::deque<QueuedCommand> postponed_;  // What Postpone keeps.
  bool pipeline_used_leader_ = false;    // Until the client has all replies and sends more.
  bool draining_ = false;                // Held until no reply is outstanding.
  bool wants_flush_ = false;
  bool leaving_ = false;
  bool half_closed_ = false;                   // The client sends no more.
  bool reply_reserved_ = false;                // The running session command called Defer.
  std::function<void(std::string)> captured_;  // Set while a transaction's session command runs.
  std::shared_ptr<Connection*> self_;  // Null inside once this is gone: late replies ask it.

  friend class Shard;
};

}  // namespace server
