// One thread of a SimServer. It provides the SessionContext that server/shard provides in
// production.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/function_ref.h"
#include "server/partition/host/command_batch_runner.h"
#include "server/transaction/coordinator/coordinator.h"
#include "tests/simulation/session/sim_connection.h"
#include "tests/simulation/session/sim_router.h"
#include "tests/simulation/session/sim_scripts.h"

namespace sim {

class SimServer;

class SimShard final : public server::PartitionsApi,
                       public server::ClientsApi,
                       public server::ChannelsApi,
                       private server::TrackingApi,
                       private server::Scheduler,
                       private server::SessionOwner,
                       private server::CommandBatchTransport {
 public:
  using Task = std::function<void()>;

  SimShard(SimServer& server, server::ShardState state);
  ~SimShard() override;

  server::ShardState& state() { return state_; }
  server::HostTable& hosts() { return hosts_; }
  server::CommandStats& stats() { return stats_; }
  server::TrackedKeys& tracked_keys() { return tracked_keys_; }
  SimRouter& router() { return router_; }
  SimScripts& scripts() { return scripts_; }
  server::Coordinator& coordinator() { return coordinator_; }

  void Accept(const std::shared_ptr<SimConnection>& connection, uint64_t id,
              server::ClientOrigin origin);
  void ForEach(base::FunctionRef<void(server::ClientSession&)> visit);  // It may close sessions.
  // Runs the oldest message from another shard. Returns false if there is none.
  bool Deliver();
  void Flush();  // Ends an event loop iteration for the sessions.
  void Tick();
  void CloseSockets();  // Only destruction may follow.
  bool has_timers() const { return !timers_.empty(); }
  bool has_work() const;
  // True if no message, timer, request or reply is outstanding.
  bool idle() const;

  void OnFrame(raft::NodeId from, const CallFrame& frame);
  void OnLinkBroken(raft::NodeId peer);

  // Events of this shard's partitions.
  void OnReady(uint64_t waiter);
  void FailReplies(const server::GateError& error);
  void Invalidate(const server::KeyNotification& change);

  void Submit(uint32_t partition, server::Deferred command) override;
  void Pause(const server::PauseState& pause) override;
  int64_t Publish(server::ChannelKind kind, std::string_view channel,
                  std::string_view message) override;

 private:
  struct CopyServices final : server::CommandServices {
    explicit CopyServices(SimShard& of) : shard(of) {}
    server::scripting::Engine* scripts() override { return &shard.scripts().engine(); }
    int64_t Publish(server::ChannelKind kind, std::string_view channel,
                    std::string_view message) override {
      return shard.Publish(kind, channel, message);
    }
    SimShard& shard;
  };

  server::ClientSession* Find(uint64_t connection) const;
  uint64_t id() const;
  void SubmitStep(uint32_t partition, server::Deferred step);
  void Post(Task task);
  void On(SimShard& shard, Task task) { &shard == this ? task() : shard.Post(std::move(task)); }
  void OnAll(const std::function<void(SimShard&)>& work, const Task& done = {});
  void SetPause(const server::PauseState& pause);
  void Receive(raft::NodeId from, server::BatchPart part, std::string_view bytes);

  void ForEachSession(Visitor visit, std::function<void(std::string)> done) override;
  std::optional<server::ClientAddress> AddressOf(uint64_t client) const override;
  void ShowToMonitors(const server::Command& command, server::Args, int, std::string_view) override;
  server::Subscribers& subscribers() override;
  void Track(std::shared_ptr<const server::Tracker> tracker, Task done) override;
  void Defer(Task task) override { deferred_.push_back(std::move(task)); }
  void After(int64_t delay_ms, Task task) override;
  void OnActive(uint64_t connection) override;
  void OnYielded(uint64_t connection) override;
  void OnClosed(uint64_t connection) override;
  void OnProgress() override {}
  uint64_t ReadNs() override;
  server::ShardAddress Locate(uint32_t partition, bool local) const override;
  bool Send(server::ShardAddress to, server::BatchPart part, std::string& bytes) override;

  SimServer& server_;
  server::ShardState state_;
  server::ShardStats counters_;
  server::CommandStats stats_{state_, counters_};
  server::TrackedKeys tracked_keys_{0};
  server::HostTable hosts_;
  SimRouter router_;
  SimScripts scripts_;
  server::Services services_;
  CopyServices copy_services_{*this};
  server::Coordinator coordinator_;
  const server::SessionContext context_;
  server::CommandBatchRunner runner_;
  std::map<uint64_t, std::shared_ptr<SimConnection>> connections_;  // By client id.
  std::vector<std::shared_ptr<SimConnection>> closed_;
  std::deque<uint64_t> active_;
  std::deque<Task> mailbox_;
  std::vector<Task> deferred_;
  std::multimap<uint64_t, Task> timers_;
  uint64_t second_ = 0;
};

}  // namespace sim
