// The connections of a shard.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/shard/clients/connection.h"
#include "server/shard/clients/message_backlog.h"
#include "server/shard/clients/slot_table.h"

namespace server {

class Clients final : public SessionOwner, public ClientsApi {
 public:
  struct Events {
    std::function<void(const Session&)> on_closed;
    std::function<void()> on_progress;
  };

  Clients(ShardLoop& loop, HostTable& hosts, const SessionContext& context, Events events);

  bool uses_io_uring() const { return batch_ && batch_->active(); }

  // ClientRegistry has admitted the client.
  void Add(Stream stream, ClientOrigin origin);
  // The same for a client on this thread. Returns its connection.
  uint64_t Add(std::shared_ptr<LocalStream> stream, ClientOrigin origin);

  // HTTP's sockets use these too.
  Lending& lending() { return lending_; }
  SocketBatch* batch() { return batch_.get(); }  // Null without io_uring.
  // Flush calls it after the local clients have got their replies.
  void set_on_flushed(std::function<void()> on_flushed) { on_flushed_ = std::move(on_flushed); }

  ClientSession* Find(uint64_t connection) const;
  // `visit` may close sessions.
  void ForEach(base::FunctionRef<void(ClientSession&)> visit) const;

  // Once in each iteration, before the log is flushed: runs what I/O threads have received, and
  // gives slices to the sessions that wait.
  void RunQueued() {
    if (lending_.has_work()) lending_.Deliver(run_queue());
    if (!run_queue().empty()) RunSlices();
    run_queue().BeginIteration();
  }
  // At the end of an iteration: sends replies, and runs the commands that have waited.
  void Flush();
  bool has_work() {
    return !yielded_.empty() || !active_.empty() || !waiting_subscribers_.empty() ||
           !run_queue().empty() || lending_.has_work();
  }
  void Tick() { lending_.Tick(); }
  void OnSecond();
  // Closes the largest clients until the others fit ClientBudget. If another shard has the largest,
  // it goes first.
  void LimitMemory();
  MessageBacklog& backlog() { return backlog_; }
  // Lets throttled connections read again: 64 KiB a tick while memory is critical, else all.
  // Without throttling, clients could write faster than eviction and defragmentation free memory.
  void ReleaseThrottled();
  bool has_throttled() const { return !throttled_.empty(); }
  // While a script blocks the event loop.
  void ServeNow();
  void SetUsers(acl::UsersPtr users, bool reloaded);
  void SetPause(const PauseState& pause);  // On this shard only.
  void EndDuePauses(uint64_t now_ms);

  void PushToMonitors(std::string line, bool is_remote);  // On all shards.

  // For a shutdown.
  // Asks the clients that take notices to reconnect. With the `id` 0, no further client is asked.
  // Returns true once none of them is left.
  bool AskToMove(int64_t id);
  bool OweReplies() const;
  // Closes the clients that have been silent for `silent_ms`. With `busy_too`, the others are
  // closed after their next reply. Returns true once none is left.
  bool Dismiss(int64_t silent_ms, bool busy_too);
  // Lets no client run another command. Returns true once all have the replies to the earlier ones.
  bool EndSessions();

  // ClientsApi
  void ForEachSession(Visitor visit, std::function<void(std::string)> done) override;
  void Pause(const PauseState& pause) override;
  void HoldWrites(const MigrationHold& hold) override;
  std::optional<ClientAddress> AddressOf(uint64_t client) const override {
    return loop_.shared().clients.Find(client);
  }
  void ShowToMonitors(const Command& command, Args args, int database,
                      std::string_view source) override;

 private:
  Connection& MakeConnection(ClientOrigin origin);
  void Start(Connection& connection);
  void ResumePaused();
  void RunSlices();
  void TakeWaitingSubscribers();
  void LimitSockets();
  void LimitDraining();
  bool StaysOverLimit();

  // SessionOwner
  void OnActive(uint64_t connection) override;
  void OnYielded(uint64_t connection) override { yielded_.push_back(connection); }
  void OnClosed(uint64_t connection) override;
  void OnProgress() override { events_.on_progress(); }
  bool AdmitPush(uint64_t connection, size_t bytes) override {
    return backlog_.Admit(connection, bytes);
  }
  size_t share_bytes() const override;
  bool is_memory_critical() const override;
  uint64_t UnusedOnPeer(raft::NodeId peer) const override;
  size_t SendNow(uint64_t connection, std::span<const std::string_view> parts) override {
    Connection* found = connections_.Find(connection);
    return found != nullptr ? found->SendNow(parts) : 0;
  }
  void RefreshTime() override { loop_.UpdateTime(); }
  uint64_t ReadNs() override { return loop_.ReadNs(); }

  ShardLoop& loop_;
  const SessionContext& context_;
  const Events events_;
  std::function<void()> on_flushed_;
  const std::unique_ptr<SocketBatch> batch_;  // Null without io_uring.
  DrainingSockets draining_{loop_.events()};
  SlotTable<Connection> connections_;
  Lending lending_;
  MessageBacklog backlog_{loop_, connections_};
  std::vector<uint64_t> active_;
  std::deque<uint64_t> waiting_subscribers_;  // They join active_ in turn.
  std::vector<uint64_t> yielded_;
  std::deque<uint64_t> throttled_;         // See Connection::Receive.
  std::vector<char> busy_buffer_;          // The loop's read buffer holds the script's arguments.
  size_t socket_share_bytes_ = 0;          // See Connection::LimitBuffers.
  std::optional<uint64_t> over_since_ms_;  // See MemoryPressure, also for the next.
  std::optional<uint64_t> exhausted_since_ms_;
};

}  // namespace server
