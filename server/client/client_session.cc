#include "server/client/client_session.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "server/client/transaction.h"
#include "server/client/user_checks.h"
#include "server/client/wait.h"
#include "server/client/watch.h"
#include "server/commands/session/moving_notice.h"
#include "storage/keyspace/prefetch.h"

namespace server {
namespace {

constexpr int64_t kIdleMs = 2000;  // Then a client gives its buffers back.
constexpr size_t kKeptOutputBytesMin = 4 << 10;
// Replies behind a full socket are set aside in parts, because one buffer would grow by doubling.
constexpr size_t kStalledPartBytes = 256 << 10;

}  // namespace

ClientSession::ClientSession(const SessionContext& context, Identity identity)
    : context_(context),
      status_(context, *this),
      replies_(context, *this, status_),
      flow_(context.state, context.stats.counters(), *this, status_, replies_),
      dispatcher_(context, *this, status_, replies_),
      pipeline_(context, *this, status_, dispatcher_, flow_, replies_) {
  const ShardState& state = context.state;
  id = identity.id;
  address = identity.address;
  origin = std::move(identity.origin);
  info.created_ms = info.last_active_ms = state.time.wall_ms;
  expects.slots = state.MapOfNewConnection();
  if (origin.http) info.name = "http";
  login.authenticated = origin.sentinel && state.settings->sentinel_requirepass.empty();
  if (!origin.sentinel) SetUser(*state.users, state.users->default_user());
  expects.master =
      SeesOneRedis(state, *this) && (origin.master_port || state.Leads(kMasterPartition));
}

ClientSession::~ClientSession() { multi.Unwatch(); }

void ClientSession::Receive(std::string_view bytes) {
  context_.stats.counters().input_bytes.Add(bytes.size());
  context_.stats.counters().reads.Add();
  ++info.reads;
  info.received_bytes += std::ssize(bytes);
  info.last_active_ms = context_.state.time.wall_ms;
  if (replica) replica->received_ms = context_.state.time.monotonic_ms;
  if (status_.ended() || !status_.Require(!running_, "input arrived during a command")) return;
  KeyCommands& keys = dispatcher_.keys();
  // Among many clients, these have left the CPU's cache since the last command.
  storage::PrefetchLine(replies_.queue().buffer().data());
  storage::PrefetchLine(keys.writes().all().data());
  if (keys.used_leader() && !status_.held() && !replies_.queue().waits() && pipeline_.bytes() == 0)
    keys.OnIdle();

  if (moving.due_id != 0 && commands::TakesMovingNotice(*this)) [[unlikely]]
    commands::PushMovingNotice(*this);
  timer_.OnRead(context_.state.monotonic_ns, info.received_bytes);
  pipeline_.Feed(bytes);
  RunCommands();
  if (close_when_answered_ && !backlog_ && !multi.open && pipeline_.bytes() == 0) CloseAfterReply();
}

void ClientSession::RunSlice() {
  share_.queued = false;
  if (!backlog_) return;
  RunCommands(/*has_slice=*/true);
  if (close_when_answered_ && !backlog_ && !multi.open && pipeline_.bytes() == 0) CloseAfterReply();
}

void ClientSession::RunCommands(bool has_slice) {
  RunQueue& queue = context_.owner.run_queue();
  const int64_t allowed_ns = has_slice ? RunQueue::kSliceNs : queue.free_ns();
  const uint64_t began_ns = context_.state.monotonic_ns;
  uint64_t now_ns = began_ns;
  const auto used_ns = [&] { return static_cast<int64_t>(now_ns - began_ns); };
  running_ = backlog_ = true;
  // The queue stands still during a long script, and clients must be able to kill that.
  while (backlog_ && MayRun() && (used_ns() < allowed_ns || context_.state.busy_with)) {
    backlog_ = pipeline_.RunBatch(now_ns);
    flow_.CheckOutput();  // The next replies may be large.
  }
  has_slice ? queue.Charge(used_ns(), share_.virtual_ns) : queue.Spend(used_ns());
  if (backlog_ && !share_.queued && MayRun()) {
    share_.queued = true;
    queue.Push(address.connection, share_.virtual_ns);
  }
  running_ = false;
  ContinueSequencer();
  status_.Activate();
  if (status_.ended()) {
    backlog_ = false;
    return pipeline_.DropInput();
  }
  pipeline_.Suspend();
  const size_t waiting_bytes = backlog_ ? std::max<size_t>(pipeline_.bytes(), 1) : 0;
  timer_.OnDispatched(info.received_bytes - static_cast<int64_t>(waiting_bytes), replies_.queue());
  if (key_wait) timer_.Discard(info.commands);  // The client has asked to wait.

  if (!backlog_ && !pipeline_.protocol_error().empty()) {
    replies_.writer().Error("ERR " + pipeline_.protocol_error());
    replies_.Finish();
    return CloseAfterReply();
  }
  if (status_.input_ended() && !HasInputToFinish()) return CloseAfterReply();
  flow_.CheckInput(pipeline_.bytes(), pipeline_.backlog_bytes());
}

// During a long script the partitions take no commands. Every session is flushed after it.
void ClientSession::ContinueSequencer() {
  Sequencer& sequencer = dispatcher_.keys().sequencer();
  if (sequencer.idle() || context_.state.busy_with) return;
  // A crowd's small replies ask for no memory, and may exhaust it. But a client with a backlog may
  // not read before it has sent everything.
  const bool must_read_first = sending() && !backlog_ && context_.owner.is_memory_critical();
  // The replies behind a run do not count, because they cannot leave before it is complete.
  const bool output_is_full =
      flow_.IsTooMuchOutput(replies_.queue().Ready().size()) || must_read_first;
  running_ = true;  // It may start a long script, during which this client must not be served.
  sequencer.Continue(output_is_full);
  running_ = false;
}

void ClientSession::OnInputEnded() {
  const bool owed = backlog_ || sending() || !replies_.queue().empty();
  const bool has_more = pipeline_.bytes() > 0 || pipeline_.has_postponed();
  if (!owed || (key_wait && !(has_more && status_.Has(Hold::kBlocked)))) return Close();
  // The later commands run if this one does not have to wait; see Replies::OnUnblocked.
  if (key_wait) key_wait->Stop(KeyWait::End::kError);
  status_.OnInputEnded();
  if (!HasInputToFinish()) return CloseAfterReply();
  status_.Activate();
}

// As in Redis, a client that leaves during CLIENT PAUSE has given up its commands. A late pop would
// lose its element.
bool ClientSession::HasInputToFinish() const {
  const PauseState& pause = context_.state.pause;
  return backlog_ && (!status_.Has(Hold::kPause) || !pause.active() || pause.is_internal);
}

void ClientSession::OnOutputFailed() {
  output_failed_ = true;
  flow_.stalled() = {};
  status_.Activate();
}

void ClientSession::OnGateOpened(uint64_t now_ns) {
  const uint64_t since_ns = std::exchange(gated_since_ns_, 0);
  if (since_ns != 0) context_.stats.gate_times().Add(now_ns - std::min(now_ns, since_ns));
  status_.Activate();
}

void ClientSession::OnGatesFailed(const GateError& error) {
  gated_since_ns_ = 0;
  replies_.OnGatesFailed(error);
}

void ClientSession::WithOutputBuffer(std::string& spare, base::FunctionRef<void()> work) {
  std::string& buffer = replies_.queue().buffer();
  if (!buffer.empty()) return work();
  buffer.swap(spare);
  work();
  if (buffer.size() > kKeptOutputBytesMin) return;  // The exchange stays, which saves a copy.
  spare.assign(buffer);
  buffer.swap(spare);
  spare.clear();
}

ClientSession::Output ClientSession::Take() {
  const bool produces = replies_.queue().source_bytes() != 0 && !sending() && !status_.closed();
  if (produces) [[unlikely]]
    output_failed_ ? replies_.queue().DropSources()
                   : replies_.queue().Produce(context_.owner.share_bytes());
  if (output_failed_) replies_.queue().Consume(replies_.queue().Ready().size());
  const bool dropped =
      status_.closed() && status_.reason().kind != CloseReason::Kind::kOutcomeUnknown;
  if (dropped || replies_.has_lost_push()) return {{}, status_.closed()};
  if (sending()) [[unlikely]] {
    if (!running_ && replies_.queue().Ready().size() >= kStalledPartBytes) OnSocketFull();
    return {{}, status_.closed()};
  }
  return {replies_.queue().Ready(), status_.closed(), produces};
}

void ClientSession::OnSent(size_t size) {
  CountSent(size);
  replies_.queue().Consume(size);
  // After a burst, thousands of clients must not each keep a large buffer.
  const size_t capacity = replies_.queue().buffer().capacity();
  if (capacity > kKeptOutputBytesMin && capacity > context_.owner.share_bytes() / 2)
    replies_.queue().Trim();
}

void ClientSession::OnSocketFull() {
  size_t begin = 0;
  std::string bytes = replies_.queue().TakeReady(begin);
  flow_.AddStalled(context_.owner.shared_texts().Share(std::move(bytes), begin));
}

void ClientSession::OnRestSent(size_t size) {
  if (!sending() || size == 0) return;  // The output may have failed meanwhile.
  CountSent(size);
  flow_.stalled().Consume(size);
  status_.Activate();
}

void ClientSession::CountSent(size_t size) {
  context_.stats.counters().output_bytes.Add(size);
  info.sent_bytes += static_cast<int64_t>(size);
  context_.stats.counters().writes.Add();
  info.last_active_ms = context_.state.time.wall_ms;
}

void ClientSession::Continue() {
  if (timer_.IsAnswered(replies_.queue()))
    timer_.Record(context_.state.monotonic_ns, info.commands, context_.stats.reply_times());
  ContinueSequencer();
  if (status_.ended()) {
    pipeline_.DropInput();
    if (!sending() && replies_.queue().empty()) Close();
  }
  flow_.CheckOutput();
  if (status_.closed()) return;
  replies_.PublishUnsent(flow_.output_bytes());
  pipeline_.ReleaseAnswered();
  if (!sending() && replies_.queue().PrepareSource()) [[unlikely]] {
    if (replies_.queue().source_failed())
      return status_.Close({CloseReason::Kind::kLimit, "the rest of its large reply is lost"});
    context_.owner.OnYielded(address.connection);
  }
  if (replica && replica->on_sent && flow_.output_bytes() == 0)
    std::exchange(replica->on_sent, nullptr)();
  if (const OutputQueue::Blocked* blocked = replies_.queue().TakeBlocked()) {
    if (gated_since_ns_ == 0) gated_since_ns_ = context_.state.monotonic_ns;
    context_.hosts.Find(blocked->partition->id())
        ->replies()
        .AddConnectionWaiter(blocked->gate, address.connection);
  }
  if (backlog_ && (!share_.queued || context_.state.busy_with) && MayRun()) RunCommands();
}

// An ended session reads in order to notice a disconnect. A queued one reads a little, because
// stopping and starting cost system calls.
bool ClientSession::wants_input() {
  constexpr size_t kQueuedBytesMax = 4 << 10;
  return !status_.input_ended() &&
         (!backlog_ || status_.ended() || (share_.queued && pipeline_.bytes() < kQueuedBytesMax) ||
          flow_.TakesInput(pipeline_.bytes()));
}

void ClientSession::OnSecond(size_t unacknowledged) {
  account_.OnSecond(context_.state.time.monotonic_ms);
  // WAIT may never end, and a disconnect can no longer be noticed.
  if (status_.input_ended() && key_wait && !status_.Has(Hold::kBlocked)) return Close();
  if (output_failed_ && !backlog_ && replies_.queue().empty()) return Close();
  const bool is_idle = !running_ && context_.state.time.wall_ms - info.last_active_ms > kIdleMs;
  pipeline_.OnSecond();
  replies_.retry().Release();
  if (is_idle) replies_.queue().Trim();
  if (sending() && !dispatcher_.keys().sequencer().idle())
    status_.Activate();  // Memory may be free.
  const std::string_view broken = BrokenInvariant();
  const size_t acknowledged = sending() ? static_cast<size_t>(info.sent_bytes) - unacknowledged : 0;
  if (status_.Require(broken.empty(), broken)) flow_.OnSecond(acknowledged, backlog_);
}

// The last command is still answered, because it may have made this very change.
void ClientSession::OnUsersChanged(const acl::Users& before, bool reloaded) {
  if (status_.ended() || !is_acl_user()) return;
  if (ApplyUsers(context_.state, *this, before, reloaded))
    return dispatcher_.keys().OnRightsChanged();
  key_wait ? Close() : CloseAfterReply();  // A blocked command may never be answered.
}

void ClientSession::OnPauseEnded() {
  if (!status_.Has(Hold::kPause)) return;
  status_.Release(Hold::kPause);
  status_.Activate();
}

bool ClientSession::owes_replies() const {
  return flow_.output_bytes() > 0 || replies_.queue().waits() ||
         (key_wait && !key_wait->waits.load()) ||
         (backlog_ && (!status_.held() || status_.Has(Hold::kIteration)));
}

size_t ClientSession::memory_bytes(bool unsent_values) const {
  const OutputQueue& queue = replies_.queue();
  const size_t outside = unsent_values ? flow_.stalled().size() + queue.ShareOfSources()
                                       : flow_.stalled().memory_bytes() + queue.PinnedBytes();
  return sizeof *this + pipeline_.bytes() + multi.queued_bytes + queue.size() -
         queue.source_bytes() + outside;
}

size_t ClientSession::traffic_bytes() const {
  constexpr size_t kForwardedCopies = 3;  // In its run, in a batch or plan, and in a frame.
  const bool is_idle = context_.state.time.wall_ms - info.last_active_ms > kIdleMs;
  if (is_idle && !backlog_ && !sending() && replies_.awaited() == 0) return 0;
  return pipeline_.allocated_bytes() + kForwardedCopies * replies_.forwarded_bytes() +
         replies_.queue().allocated_bytes() + flow_.stalled().memory_bytes();
}

std::string_view ClientSession::BrokenInvariant() const {
  if (status_.closed()) return {};
  if (replies_.queue().has_partial_reply()) return "a reply is incomplete";
  if (replies_.awaited() > 0 && !replies_.queue().waits())
    return "an awaited reply has no position";
  if (!multi.open && (multi.failed || !multi.queued.empty())) return "a transaction has no MULTI";
  if (status_.ended()) return {};

  // Each hold needs an event that will release it.
  const bool needs_reply =
      status_.Has(Hold::kAnswer) || status_.Has(Hold::kTransaction) || status_.Has(Hold::kDrain);
  if (needs_reply && replies_.awaited() == 0) return "it waits for a reply that is not due";
  if (status_.Has(Hold::kBlocked) && !key_wait) return "it is blocked without a command";
  if (status_.Has(Hold::kPause) && !context_.state.pauses_clients()) return "it is still paused";
  if ((status_.held() || pipeline_.has_postponed()) && !backlog_) return "it would not resume";
  return {};
}

void ClientSession::Exec(SessionCall& call) {
  RunTransaction(context_, status_, dispatcher_, call);
}

void ClientSession::Watch(SessionCall& call) { WatchKeys(call, status_, context_.coordinator); }

void ClientSession::Wait(SessionCall& call, const WaitGoal& goal) {
  dispatcher_.keys().writes().FollowMoves(context_.state.partition_map);
  ClientWrites writes = dispatcher_.keys().writes();
  // A client that has written nothing is told how many replicas there are.
  if (writes.all().empty()) writes.Note(OwnPartition(context_.state, context_.hosts), 1);
  key_wait = std::make_shared<KeyWait>();
  key_wait->waits.store(true);
  key_wait->CountAtSession(goal.timeout_ms != 0);
  WaitForReplicas(call.node,
                  {.writes = std::move(writes),
                   // A transaction never blocks.
                   .goal = multi.executing ? WaitGoal{.on_disk = goal.on_disk} : goal,
                   .client = key_wait},
                  [this, alive = status_.lifetime().token(), answer = Defer()](std::string reply) {
                    if (alive) key_wait.reset();
                    answer(std::move(reply));
                  });
}

Session::Activity ClientSession::activity() const {
  return {.input_bytes = pipeline_.bytes(),
          .output_bytes = flow_.output_bytes(),
          .postponed = pipeline_.has_postponed() && !running_ && !share_.queued,
          .closing = status_.ended()};
}

}  // namespace server
