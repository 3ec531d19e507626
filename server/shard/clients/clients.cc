#include "server/shard/clients/clients.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cassert>
#include <memory>

#include "base/clock.h"
#include "resp/split_args.h"
#include "server/call/client_id.h"
#include "server/client/pushes.h"
#include "server/commands/observing/secrets.h"
#include "server/commands/session/moving_notice.h"
#include "server/platform/logging/logging.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/peers/node_relay.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// maxmemory-process closes such a client only if its socket is full.
constexpr size_t kSmallClientBytes = 64 << 10;
constexpr uint64_t kUnaskedClientsMax = 1024;  // An operator must be able to reach a full node.

void LogClosing(const ClientSession& session) {
  const CloseReason& reason = session.status().reason();
  if (reason.kind == CloseReason::Kind::kBug) {
    logging::Error("closing client {} at {} because of a bug, please report it: {}", session.id,
                   session.origin.address, reason.text);
  } else if (reason.kind != CloseReason::Kind::kOrdinary) {
    logging::Warn("closing client {} at {}: {}", session.id, session.origin.address, reason.text);
  }
}

std::unique_ptr<SocketBatch> OpenBatch(ShardLoop& loop) {
  if (!loop.settings().io_uring) return nullptr;
  auto batch = SocketBatch::Open(loop.events());
  if (batch) return std::move(*batch);
  if (loop.index() == 0) logging::Info("io_uring is not available: {}", batch.error());
  return nullptr;
}

}  // namespace

Clients::Clients(ShardLoop& loop, HostTable& hosts, const SessionContext& context, Events events)
    : loop_(loop),
      context_(context),
      events_(std::move(events)),
      batch_(OpenBatch(loop)),
      lending_(loop, hosts, draining_) {}

void Clients::Add(Stream stream, ClientOrigin origin) {
  origin.file_descriptor = FileDescriptorOf(stream);
  std::unique_ptr<TlsSession> tls = origin.encrypted ? loop_.tls()->AcceptClient() : nullptr;
  Connection& connection = MakeConnection(std::move(origin));
  connection.Attach(std::move(stream), std::move(tls));
  Start(connection);
}

uint64_t Clients::Add(std::shared_ptr<LocalStream> stream, ClientOrigin origin) {
  Connection& connection = MakeConnection(std::move(origin));
  connection.Attach(std::move(stream));
  Start(connection);
  return connection.session().address.connection;
}

Connection& Clients::MakeConnection(ClientOrigin origin) {
  const uint64_t tag = loop_.state().clustered() && loop_.settings().forwards()
                           ? ClientTagOfNode(loop_.state().topology->self)
                           : 0;
  return connections_.Add([&](uint64_t number) {
    const ClientAddress address{loop_.index(), number};
    ClientSession::Identity identity{loop_.shared().clients.Add(address, tag), address,
                                     std::move(origin)};
    return std::make_unique<Connection>(loop_, batch_.get(), context_, std::move(identity),
                                        throttled_, lending_);
  });
}

void Clients::Start(Connection& connection) {
  loop_.stats().connections.Add();
  if (socket_share_bytes_ != 0) connection.LimitBuffers(socket_share_bytes_);
  connection.Start();
  LimitSockets();
  LimitDraining();
  // A connection cannot wait, so it may pass the limit while room is being made.
  const auto ask = [this](base::MemoryUse use) {
    return base::Reservation(loop_.state().memory, use).GrowOrWait(kSmallClientBytes);
  };
  if (loop_.group().Sum(&ShardStats::connections) > kUnaskedClientsMax &&
      (ask(base::MemoryUse::kUpkeep) == base::Grant::kNever ||
       ask(base::MemoryUse::kReplica) != base::Grant::kYes)) {
    connection.session().Push("-OOM The server lacks the memory for another client\r\n");
    connection.session().CloseAfterReply();
  }
}

// A container pays for the kernel's buffers, and they fill faster than a cache can evict.
void Clients::LimitSockets() {
  const uint64_t limit = loop_.settings().process_bytes_max();
  const uint64_t share = limit / 32 / (loop_.group().Sum(&ShardStats::connections) + 1);
  const size_t bytes = limit == 0 ? 0 : std::bit_floor(std::clamp<size_t>(share, 4 << 10, 4 << 20));
  // A number of clients that wavers must not cause a system call for each of them.
  if (bytes == socket_share_bytes_ || bytes == 2 * socket_share_bytes_) return;
  socket_share_bytes_ = bytes;
  connections_.ForEach([bytes](Connection& connection) { connection.LimitBuffers(bytes); });
}

// The process has descriptors for maxclients sockets. Closed clients use only the spare ones.
void Clients::LimitDraining() {
  const ClientRegistry& all = loop_.shared().clients;
  const auto spare = static_cast<size_t>(std::max<int64_t>(all.count_max() - all.count(), 0));
  draining_.Limit(spare / loop_.state().shards);
}

size_t Clients::share_bytes() const {
  constexpr size_t kMost = OutputSource::kWriteBytesMax;
  if (socket_share_bytes_ == 0) return kMost;
  return std::clamp(socket_share_bytes_ / 2, OutputSource::kPieceBytes, kMost);
}

bool Clients::is_memory_critical() const {
  return loop_.shared().memory.pressure >= MemoryPressure::kCritical;
}

ClientSession* Clients::Find(uint64_t connection) const {
  Connection* found = connections_.Find(connection);
  return found != nullptr ? &found->session() : nullptr;
}

void Clients::ForEach(base::FunctionRef<void(ClientSession&)> visit) const {
  connections_.ForEach([&](Connection& connection) { visit(connection.session()); });
}

void Clients::OnActive(uint64_t connection) {
  Connection* found = connections_.Find(connection);
  if (found == nullptr || !found->ScheduleFlush()) return;
  if (found->session().subscriptions.any()) {
    waiting_subscribers_.push_back(connection);
  } else {
    active_.push_back(connection);
  }
}

void Clients::OnClosed(uint64_t connection) {
  Connection& closed = *connections_.Find(connection);
  ClientSession& session = closed.session();
  assert(session.status().closed());  // Otherwise late replies would reach freed memory.
  LogClosing(session);
  closed.Flush();
  loop_.shared().clients.Remove(session.id);
  events_.on_closed(session);
  connections_.Remove(connection);
  loop_.stats().connections.Set(loop_.stats().connections.get() - 1);
}

void Clients::RunSlices() {
  loop_.UpdateTime();
  const uint64_t end_ns = loop_.state().monotonic_ns + RunQueue::kIterationNs;
  while (!run_queue().empty() && loop_.state().monotonic_ns < end_ns) {
    if (ClientSession* session = Find(run_queue().Pop())) session->RunSlice();
    loop_.UpdateTime();
  }
}

// Writing to thousands of subscribers would stall the other clients. A subscriber that waits for
// its turn gets more messages with one write.
void Clients::TakeWaitingSubscribers() {
  constexpr ptrdiff_t kSubscribersMax = 256;
  const auto begin = waiting_subscribers_.begin();
  const auto end = begin + std::min(kSubscribersMax, std::ssize(waiting_subscribers_));
  active_.insert(active_.begin(), begin, end);
  waiting_subscribers_.erase(begin, end);
}

void Clients::Flush() {
  unflushed_bytes() = 0;
  if (!yielded_.empty()) {
    for (const uint64_t connection : std::exchange(yielded_, {})) {
      if (ClientSession* session = Find(connection)) session->Resume();
    }
  }
  if (!waiting_subscribers_.empty()) TakeWaitingSubscribers();
  if (!active_.empty()) {  // For the times of the replies.
    loop_.ReadNs();
    loop_.CatchUpTime();
  }
  if (batch_ && active_.size() > 1) {
    for (const uint64_t number : active_) {
      if (Connection* connection = connections_.Find(number)) connection->SendInBatch();
    }
    batch_->FinishSending();
  }
  // A flush may run commands, which add to the list.
  for (size_t i = 0; i < active_.size(); ++i) {
    Connection* const connection = connections_.Find(active_[i]);
    if (connection == nullptr) continue;
    connection->Flush();
    connection->LendIfWanted();
  }
  active_.clear();
  if (on_flushed_) on_flushed_();
  lending_.Flush();
  connections_.FreeRemoved();
}

uint64_t Clients::UnusedOnPeer(raft::NodeId peer) const {
  const auto shares = loop_.shared().memory_board.Peer(peer);
  if (!shares) return loop_.settings().process_bytes_max() == 0 ? UINT64_MAX : 0;
  if (shares->budget == 0) return UINT64_MAX;
  uint64_t used = 0;
  for (const ReplicaMemory& replica : shares->replicas) used += replica.bytes;
  return Excess(shares->capacity, used);
}

void Clients::OnSecond() {
  context_.spare_batch.clear();  // Its commands may have had many arguments.
  draining_.Sweep();
  LimitSockets();
  connections_.ForEach([](Connection& connection) { connection.OnSecond(); });
}

// Granted replies may pass the limit by a little, until they have been sent. The grace begins with
// a measurement, so that a stall of this thread before it does not use it up.
bool Clients::StaysOverLimit() {
  constexpr uint64_t kGraceMs = 2000;
  constexpr uint64_t kShortGraceMs = 100;  // A client that reads frees its memory meanwhile.
  const MemoryPressure pressure = loop_.shared().memory.pressure;
  const uint64_t now_ms = loop_.monotonic_ms();
  const auto lasts = [now_ms](bool holds, std::optional<uint64_t>& since_ms, uint64_t grace_ms) {
    since_ms = holds ? std::optional(since_ms.value_or(now_ms)) : std::nullopt;
    return since_ms && now_ms > *since_ms + grace_ms;
  };
  const bool is_over = lasts(pressure >= MemoryPressure::kOver, over_since_ms_, kGraceMs);
  const bool is_exhausted =
      lasts(pressure == MemoryPressure::kExhausted, exhausted_since_ms_, kShortGraceMs);
  return is_over || is_exhausted;
}

void Clients::LimitMemory() {
  const uint64_t limit = ClientBudget(loop_.settings(), loop_.shared().memory.pressure);
  const bool is_explicit = loop_.settings().maxmemory_clients != 0;
  const bool is_over = StaysOverLimit();
  std::vector<std::pair<uint64_t, ClientSession*>> candidates;
  uint64_t bytes = 0;
  uint64_t traffic_bytes = 0;
  if (limit != 0) {
    ForEach([&](ClientSession& session) {
      if (session.is_replica()) return;
      traffic_bytes += session.traffic_bytes();
      // Requests and replies wait for the memory budget, but messages cannot.
      const bool listens = session.subscriptions.any() || session.modes.monitors;
      const bool may_grow = listens || session.tracking.tracker || is_over;
      if (!is_explicit && !(may_grow && session.activity().output_bytes != 0)) return;
      const size_t size = session.memory_bytes(/*unsent_values=*/is_explicit || listens);
      bytes += size;
      const size_t harmless_bytes = !session.sending() ? kSmallClientBytes
                                    : listens          ? 0
                                                       : FlowControl::kSmallBytes;
      const bool is_harmless = !is_explicit && size < harmless_bytes;
      if (!session.modes.no_evict && !is_harmless) candidates.emplace_back(size, &session);
    });
  }
  ShardStats& stats = loop_.stats();
  stats.client_bytes.Set(bytes);
  stats.traffic_bytes.Set(traffic_bytes);
  const auto size_of = [](const auto& each) { return each.first; };
  std::ranges::make_heap(candidates, {}, size_of);
  while (!candidates.empty()) {
    const auto largest = std::ranges::pop_heap(candidates, {}, size_of) - 1;
    ClientSession& session = *largest->second;
    const uint64_t size = largest->first;
    stats.largest_client_bytes.Set(size);
    if (loop_.group().Sum(&ShardStats::client_bytes) <= limit) return;
    // Shards with thousands of similar clients must not take turns for each one.
    const uint64_t tolerance = is_explicit ? 0 : size;
    if (size + tolerance < loop_.group().Max(&ShardStats::largest_client_bytes)) return;
    logging::Info("evicting client {} at {}: its {} bytes are too many for maxmemory-{}",
                  session.id, session.origin.address, size, is_explicit ? "clients" : "process");
    stats.evicted_clients.Add();
    stats.client_bytes.Set(bytes -= size);
    candidates.erase(largest);
    session.Close();
  }
  stats.largest_client_bytes.Set(0);
}

void Clients::ReleaseThrottled() {
  size_t released_bytes = 0;
  const bool is_critical = is_memory_critical();
  while (!throttled_.empty()) {
    Connection* connection = connections_.Find(throttled_.front());
    throttled_.pop_front();
    if (connection == nullptr) continue;
    connection->EndThrottle();
    released_bytes += connection->read_bytes();
    if (is_critical && released_bytes >= loop_.events().read_buffer().size()) return;
  }
}

void Clients::ServeNow() {
  busy_buffer_.resize(loop_.events().read_buffer().size());
  lending_.Deliver(run_queue());
  connections_.ForEach([this](Connection& connection) { connection.ServeNow(busy_buffer_); });
  lending_.Flush();
}

void Clients::SetUsers(acl::UsersPtr users, bool reloaded) {
  assert(loop_.group().IsCurrent(loop_.index()));
  const acl::UsersPtr before = std::exchange(loop_.state().users, std::move(users));
  ForEach([&](ClientSession& session) { session.OnUsersChanged(*before, reloaded); });
}

void Clients::Pause(const PauseState& pause) {
  loop_.group().OnAll([pause](Shard& shard) { shard.clients().SetPause(pause); });
}

void Clients::SetPause(const PauseState& pause) {
  assert(loop_.group().IsCurrent(loop_.index()));
  loop_.state().pause = loop_.state().pause.With(pause);
  for (const auto& host : context_.hosts.all()) host->state().set_paused(pause.active());
  if (!pause.active()) ResumePaused();
}

void Clients::HoldWrites(const MigrationHold& hold) {
  loop_.group().OnAll([hold](Shard& shard) {
    shard.state().migrations.Put(hold, shard.monotonic_ms());
    if (hold.slots.empty()) shard.clients().ResumePaused();
  });
}

void Clients::EndDuePauses(uint64_t now_ms) {
  ShardState& state = loop_.state();
  if (state.pause.active() && static_cast<int64_t>(now_ms) >= state.pause.until_ms) SetPause({});
  if (state.migrations.Expire(now_ms)) ResumePaused();
}

// A session that has another reason to wait pauses again.
void Clients::ResumePaused() {
  ForEach([](ClientSession& session) { session.OnPauseEnded(); });
}

// Only a subscriber reads while it is idle. In a pool, an unread notice would hide that the
// connection has been closed since, and the next command on it would fail.
bool Clients::AskToMove(int64_t id) {
  bool are_gone = true;
  ForEach([&](ClientSession& session) {
    if (!commands::TakesMovingNotice(session)) return;
    if (!session.moving.sent) session.moving.due_id = id;
    if (session.moving.due_id != 0 && session.subscriptions.any())
      commands::PushMovingNotice(session);
    are_gone = are_gone && !session.moving.sent && id == 0;
  });
  return are_gone;
}

bool Clients::OweReplies() const {
  bool owe = false;
  ForEach([&](const ClientSession& session) { owe = owe || session.owes_replies(); });
  return owe;
}

bool Clients::Dismiss(int64_t silent_ms, bool busy_too) {
  connections_.ForEach([&](Connection& connection) {
    ClientSession& session = connection.session();
    if (busy_too) session.CloseWhenAnswered();
    if (busy_too && session.status().Has(Hold::kBlocked)) session.CloseAfterReply();
    connection.CloseIfSilent(silent_ms);
  });
  return loop_.stats().connections.get() == 0;
}

bool Clients::EndSessions() {
  draining_.Sweep();
  bool answered = draining_.empty() && !lending_.awaits_returns();
  connections_.ForEach([&](Connection& connection) {
    ClientSession& session = connection.session();
    if (session.is_replica()) return;  // It has yet to get the last writes.
    session.CloseAfterReply();
    if (session.key_wait) session.key_wait->Stop(KeyWait::End::kTimeout);  // WAIT may never end.
    connection.RecallForAWhile();
    answered = answered && !session.status().withdrawing() && !session.owes_replies() &&
               !connection.HasUnsentOutput();
  });
  return answered;
}

void Clients::ForEachSession(Visitor visit, std::function<void(std::string)> done) {
  loop_.group().Gather<std::string>(
      loop_.index(),
      [visit = std::move(visit)](Shard& shard) {
        std::string out;
        shard.clients().ForEach([&](ClientSession& session) { visit(session, out); });
        return out;
      },
      [done = std::move(done)](const std::vector<std::string>& parts) {
        std::string joined;
        for (const std::string& part : parts) joined += part;
        done(std::move(joined));
      });
}

// The line has Redis's format. A transaction's commands are shown when they are queued.
void Clients::ShowToMonitors(const Command& command, Args args, int database,
                             std::string_view source) {
  if ((command.flags & kAdmin) != 0 || IsInternal(command)) return;
  const int64_t micros = base::ReadUnixMicros();
  std::string line =
      fmt::format("+{}.{:06} [{} {}]", micros / 1'000'000, micros % 1'000'000, database, source);
  for (const std::string_view arg : commands::HideSecrets(command, args)) {
    line += ' ';
    // Quoting takes up to four bytes for one, and the line is copied as it grows.
    const bool fits =
        base::MayAllocate(loop_.state().memory, base::MemoryUse::kWork, 8 * arg.size());
    resp::AppendQuoted(fits ? arg : "(too large)", line);
  }
  line += "\r\n";
  if (loop_.settings().one_redis()) loop_.group().relay()->ShowToMonitors(line);
  PushToMonitors(std::move(line), /*is_remote=*/false);
}

void Clients::PushToMonitors(std::string line, bool is_remote) {
  const auto shared = std::make_shared<const std::string>(std::move(line));
  loop_.group().OnAll([shared, is_remote](Shard& shard) {
    shard.clients().ForEach([&](ClientSession& session) {
      if (!session.modes.monitors || session.modes.reply != ReplyMode::kOn) return;
      if (is_remote && !SeesOneRedis(shard.state(), session)) return;
      shared->size() < kSharedPushBytesMin ? session.Push(*shared) : session.PushShared(shared);
    });
  });
}

}  // namespace server
