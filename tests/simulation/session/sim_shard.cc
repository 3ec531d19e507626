#include "tests/simulation/session/sim_shard.h"

#include <algorithm>

#include "server/client/pushes.h"
#include "tests/simulation/session/sim_server.h"

namespace sim {

SimShard::SimShard(SimServer& server, server::ShardState state)
    : server_(server),
      state_(std::move(state)),
      router_(state_, hosts_, id(), server.options().send_call),
      scripts_(context_, server.scripts()),
      services_{server.services().all(),
                state_,
                *this,
                *this,
                server.services(),
                *this,
                *this,
                *this,
                scripts_,
                &server.services(),
                &server.services()},
      coordinator_(id(), {state_.time, state_.partition_map, copy_services_,
                          std::bind_front(&SimShard::SubmitStep, this), *this, state_.index}),
      context_{services_, state_, hosts_, router_.forwarder(), stats_, *this, coordinator_},
      runner_({state_.index, *this, stats_.timer(),
               [this](uint32_t partition) { return hosts_.Find(partition); },
               [](const server::Request&, uint64_t) {}}) {}

SimShard::~SimShard() {
  for (const auto& [id, connection] : connections_) connection->Detach();
  for (const auto& connection : closed_) connection->Detach();
}

void SimShard::CloseSockets() {
  for (const auto& [id, connection] : connections_) connection->OnProcessEnded();
}

void SimShard::Accept(const std::shared_ptr<SimConnection>& connection, uint64_t id,
                      server::ClientOrigin origin) {
  origin.address = "client:" + std::to_string(id);
  connection->Attach(std::make_unique<server::ClientSession>(
      context_, server::ClientSession::Identity{id, {state_.index, id}, std::move(origin)}));
  connections_[id] = connection;
}

server::ClientSession* SimShard::Find(uint64_t connection) const {
  const auto found = connections_.find(connection);
  return found == connections_.end() ? nullptr : &found->second->session();
}

void SimShard::ForEach(base::FunctionRef<void(server::ClientSession&)> visit) {
  for (auto next = connections_.begin(); next != connections_.end();) {
    const uint64_t id = next->first;
    visit(next->second->session());
    next = connections_.upper_bound(id);
  }
}

void SimShard::OnActive(uint64_t connection) {
  if (std::ranges::find(active_, connection) == active_.end()) active_.push_back(connection);
}

void SimShard::OnYielded(uint64_t connection) {
  Defer([this, connection] {
    if (server::ClientSession* session = Find(connection)) session->Resume();
  });
}

void SimShard::OnClosed(uint64_t connection) {
  SimConnection& closed = *closed_.emplace_back(connections_.at(connection));
  closed.Flush();
  if (const auto& wait = closed.session().key_wait) router_.forwarder().OnClientGone(*wait);
  connections_.erase(connection);
  if (closed.reason().kind == server::CloseReason::Kind::kBug)
    server_.ReportBug(connection, closed.reason().text);
}

uint64_t SimShard::ReadNs() { return state_.monotonic_ns + server_.options().batch_ns; }

void SimShard::Flush() {
  for (const Task& task : std::exchange(deferred_, {})) task();
  coordinator_.Flush();
  while (!active_.empty()) {
    const auto found = connections_.find(active_.front());
    active_.pop_front();
    if (found == connections_.end()) continue;
    SimConnection& connection = *found->second;
    connection.Flush();
    server_.Check(connection.session());
  }
  for (const auto& connection : std::exchange(closed_, {})) connection->Detach();
}

void SimShard::Tick() {
  coordinator_.Tick();
  router_.Tick();
  const uint64_t now_ms = state_.time.monotonic_ms;
  while (!timers_.empty() && timers_.begin()->first <= now_ms)
    timers_.extract(timers_.begin()).mapped()();
  if (state_.pause.active() && state_.time.wall_ms >= state_.pause.until_ms) SetPause({});
  if (std::exchange(second_, now_ms / 1000) == now_ms / 1000) return;
  ForEach([this](const server::Session& session) { connections_.at(session.id)->OnSecond(); });
  tracked_keys_.Sweep();
}

void SimShard::After(int64_t delay_ms, Task task) {
  timers_.emplace(state_.time.monotonic_ms + static_cast<uint64_t>(delay_ms), std::move(task));
}

bool SimShard::has_work() const {
  return hosts_.has_work() || coordinator_.has_work() || !active_.empty() || !deferred_.empty();
}

bool SimShard::idle() const {
  return mailbox_.empty() && timers_.empty() && deferred_.empty() &&
         std::ranges::none_of(connections_, [](const auto& entry) {
           const server::ClientSession& session = entry.second->session();
           return session.owes_replies() || session.has_backlog() || session.status().ended();
         });
}

void SimShard::Post(Task task) {
  mailbox_.push_back(std::move(task));
  if (server_.options().on_posted) server_.options().on_posted(*this);
}

bool SimShard::Deliver() {
  if (mailbox_.empty()) return false;
  const Task task = std::move(mailbox_.front());
  mailbox_.pop_front();
  task();
  return true;
}

void SimShard::OnAll(const std::function<void(SimShard&)>& work, const Task& done) {
  auto missing = std::make_shared<size_t>(state_.shards);
  for (SimShard& shard : server_.shards()) {
    On(shard, [this, &shard, work, done, missing] {
      work(shard);
      if (!done) return;
      shard.On(*this, [done, missing] {
        if (--*missing == 0) done();
      });
    });
  }
}

void SimShard::Submit(uint32_t partition, server::Deferred command) {
  if (SimShard& owner = server_.ShardOf(partition); &owner != this) {
    command.answer = [this, answer = command.answer](const server::Outcome& outcome) {
      Post([answer, outcome] { answer(outcome); });
    };
    return owner.Post([&owner, partition, command] { owner.Submit(partition, command); });
  }
  router_.Submit(partition, std::move(command));
}

void SimShard::SubmitStep(uint32_t partition, server::Deferred step) {
  const auto& on_step = server_.options().on_step;
  if (!on_step || on_step(partition, step)) Submit(partition, std::move(step));
}

uint64_t SimShard::id() const {
  return server_.options().id * SimServer::kShardsMax + state_.index;
}

server::ShardAddress SimShard::Locate(uint32_t partition, bool local) const {
  const raft::NodeId leader = local ? raft::kNobody : router_.RemoteLeader(partition);
  if (leader != raft::kNobody) return {.node = leader};
  return {.shard = server_.ShardOf(partition).state().index};
}

bool SimShard::Send(server::ShardAddress to, server::BatchPart part, std::string& bytes) {
  if (to.remote()) {
    const SimRouter::Send& send = server_.options().send_call;
    const bool is_request = part == server::BatchPart::kCommands;
    return send && send(to.node, {.kind = is_request ? CallFrame::Kind::kBatch
                                                     : CallFrame::Kind::kBatchResults,
                                  .payload = bytes});
  }
  SimShard& receiver = server_.shards()[to.shard];
  const Task receive = [&receiver, part, bytes] { receiver.Receive(raft::kNobody, part, bytes); };
  &receiver == this ? Defer(receive) : receiver.Post(receive);
  return true;
}

void SimShard::Receive(raft::NodeId from, server::BatchPart part, std::string_view bytes) {
  if (part == server::BatchPart::kCommands) return runner_.Run(from, bytes, /*may_run=*/true);
  coordinator_.batcher().OnResults(bytes);
}

void SimShard::OnFrame(raft::NodeId from, const CallFrame& frame) {
  if (frame.kind == CallFrame::Kind::kBatch)
    return Receive(from, server::BatchPart::kCommands, frame.payload);
  if (frame.kind != CallFrame::Kind::kBatchResults) return router_.OnFrame(from, frame);
  base::Reader in(frame.payload);
  std::string bytes = frame.payload;
  Send({.shard = server::TakeBatchHeader(in).sender.shard}, server::BatchPart::kResults, bytes);
}

void SimShard::OnLinkBroken(raft::NodeId peer) {
  router_.OnLinkBroken(peer);
  coordinator_.batcher().Abandon(peer);
}

void SimShard::OnReady(uint64_t waiter) {
  if (server::ClientSession* session = Find(waiter)) session->OnGateOpened(state_.monotonic_ns);
}

void SimShard::FailReplies(const server::GateError& error) {
  ForEach([&](server::ClientSession& session) { session.OnGatesFailed(error); });
}

void SimShard::ForEachSession(Visitor visit, std::function<void(std::string)> done) {
  auto out = std::make_shared<std::string>();
  OnAll([=](SimShard& shard) { shard.ForEach([&](server::Session& each) { visit(each, *out); }); },
        [=] { done(*out); });
}

void SimShard::Pause(const server::PauseState& pause) {
  OnAll([pause](SimShard& shard) { shard.SetPause(pause); });
}

void SimShard::SetPause(const server::PauseState& pause) {
  state_.pause = state_.pause.With(pause);
  for (const auto& host : hosts_.all()) host->state().set_paused(pause.active());
  if (!pause.active()) ForEach([](server::ClientSession& session) { session.OnPauseEnded(); });
}

std::optional<server::ClientAddress> SimShard::AddressOf(uint64_t client) const {
  for (const SimShard& shard : server_.shards()) {
    if (const server::Session* session = shard.Find(client)) return session->address;
  }
  return std::nullopt;
}

void SimShard::ShowToMonitors(const server::Command& command, server::Args, int, std::string_view) {
  if ((command.flags & server::kAdmin) != 0) return;
  OnAll([line = "+monitor " + std::string(command.name) + "\r\n"](SimShard& shard) {
    shard.ForEach([&](server::Session& session) {
      if (session.modes.monitors && session.modes.reply == server::ReplyMode::kOn)
        session.Push(line);
    });
  });
}

server::Subscribers& SimShard::subscribers() { return server_.subscribers(); }

int64_t SimShard::Publish(server::ChannelKind kind, std::string_view channel,
                          std::string_view message) {
  const auto receivers = subscribers().Find(kind, channel);
  for (const server::Subscribers::Receiver& receiver : receivers) {
    SimShard& to = server_.shards()[receiver.client.shard];
    On(to, [&to, kind, receiver, name = std::string(channel), text = std::string(message)] {
      std::string scratch;
      if (server::Session* session = to.Find(receiver.client.connection))
        server::PushMessage(*session, {kind, name, text}, receiver, scratch);
    });
  }
  return std::ssize(receivers);
}

void SimShard::Track(std::shared_ptr<const server::Tracker> tracker, Task done) {
  OnAll([tracker](SimShard& shard) { shard.tracked_keys_.Add(tracker); }, done);
}

void SimShard::Invalidate(const server::KeyNotification& change) {
  auto readers = change.readers;
  // They are ordered by memory address, which differs between runs.
  std::ranges::sort(readers, {}, [](const auto& reader) { return reader->client; });
  for (const auto& reader : readers) {
    if (reader->replaced) continue;
    SimShard& to = server_.shards()[reader->listener.shard];
    On(to, [&to, reader, key = change.key] {
      if (server::Session* listener = to.Find(reader->listener.connection)) {
        server::PushInvalidation(*listener, {&key, 1}, reader->redirected);
      } else if (server::Session* session = to.Find(reader->client)) {
        server::PushBrokenRedirect(*session);
      }
    });
  }
}

}  // namespace sim
