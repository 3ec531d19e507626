#include "server/client/connection.h"

#include <sys/socket.h>

#include <algorithm>
#include <cassert>

#include "server/call/access.h"
#include "server/call/ticks.h"
#include "server/commands/users_api.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr size_t kPipelineMax = 64;  // Commands that are prefetched together.
// Then other clients are served before the rest of what this one has sent runs.
constexpr uint64_t kRunNsMax = 10'000'000;

// Whether what comes behind this command may have to wait for it: see Connection::held_.
bool MayHold(const Command* command) {
  if (command == nullptr) return false;
  return command->name == "exec" || (command->flags & kBlocking) != 0 ||
         !command->subcommands.empty() || MayAskAllShards(*command);
}

}  // namespace

Connection::Connection(Shard& shard, Handle<uv_stream_t> stream,
                       std::unique_ptr<TlsSession> session, uint64_t number)
    : shard_(shard),
      socket_(std::make_unique<Socket>(std::move(stream), std::move(session), *this)),
      number_(number),
      parser_({.bulk_bytes_max = shard.settings().proto_max_bulk_len}),
      self_(std::make_shared<Connection*>(this)) {
  encrypted = socket_->encrypted();
  const acl::Users& users = *shard.users().all();
  authenticated = !NeedsPassword(users);
  paused = shard.paused();
  SetUser(*this, users, users.default_user());
  parser_.set_authenticated(authenticated);
}

Connection::~Connection() {
  *self_ = nullptr;
  Unwatch();
}

bool Connection::Start() {
  received_ms_ = shard_.wall_ms();
  reading_ = StartReading();
  return reading_;
}

bool Connection::StartReading() {
  // One buffer serves all connections of a shard: what a command leaves behind is kept by its
  // parser.
  return socket_->Read(BufferOf({shard_.read_buffer(), Shard::kReadBufferBytes}));
}

// The client sends no more; what it has sent is answered first.
void Connection::OnEnded(int status) {
  const bool owed = unread_ || sending_bytes_ > 0 || !output_.empty();
  if (status != UV_EOF || !owed || key_wait) return Close();
  reading_ = false;
  half_closed_ = true;
  if (!unread_) close_after_reply = true;
  shard_.WantsFlush(*this);
}

void Connection::OnReceived(std::string_view bytes) {
  shard_.stats().input_bytes.Add(bytes.size());
  shard_.stats().reads.Add();
  last_active_ms = received_ms_ = shard_.wall_ms();
  if (ended()) return;
  // Read after the bytes were: a lease that holds now held after the commands were sent.
  shard_.RefreshMonotonicTime();
  if (pipeline_used_leader_ && !held_ && output_.empty() && input_bytes() == 0)
    pipeline_used_leader_ = false;
  parser_.Feed(bytes);
  RunCommands();
  StartOrStopReading();  // Before more is read.
  if (leaving_ && !unread_ && !in_multi && input_bytes() == 0) close_after_reply = true;
}

void Connection::ServeNow(char* buffer, size_t size) {
  if (closed() || running_) return;
  yielded_ = false;
  // Its end is for the loop to find.
  const ssize_t received = reading_ ? recv(file_descriptor, buffer, size, MSG_DONTWAIT) : 0;
  if (received > 0) socket_->Take({buffer, static_cast<size_t>(received)});
  FlushOutput();
}

void Connection::Leave(int64_t silent_ms, bool busy) {
  leaving_ = busy;
  if (owes_replies() || shard_.wall_ms() - received_ms_ < silent_ms) return;
  // A loop that was kept waiting itself may not have read yet what came meanwhile.
  char byte = 0;
  if (recv(file_descriptor, &byte, 1, MSG_PEEK | MSG_DONTWAIT) <= 0) Close();
}

void Connection::RunCommands() {
  unread_ = held_;
  if (!postponed_.empty() && !held_) RunPostponed();
  if (TakesMore()) {
    RunPipelines();
  } else {
    unread_ = true;
    parser_.KeepUnread();
  }
  if (half_closed_ && !unread_) close_after_reply = true;
  if (closed()) return;
  // What is queued for EXEC counts as not run yet, as in Redis.
  const auto waiting = static_cast<int64_t>(input_bytes() + queued_bytes());
  if (!ended() && waiting > shard_.settings().client_query_buffer_limit) {
    return CloseBecause("what it has sent exceeds client-query-buffer-limit");
  }
  shard_.WantsFlush(*this);
}

void Connection::RunPipelines() {
  const uint64_t began_ns = shard_.turn_ns();
  uint64_t since_ns = began_ns;
  running_ = true;
  while (!ended()) {
    // Who has not authenticated may do so with the next command, and is held to other limits until
    // then.
    const size_t count_max = IsTrusted() ? kPipelineMax : 1;
    const bool more = ReadPipeline(count_max);
    Prefetch();
    RunPipeline();
    CountPipeline(since_ns);
    parser_.set_authenticated(IsTrusted());
    if (pipeline_size_ == kPipelineMax) shard_.OnProgress();
    CheckOutputLimits();  // Before the next commands: their replies may be large.
    if (!more) break;
    if (!closed() && !TakesMore() && sending_bytes_ == 0) Write();
    if (closed()) break;
    if (since_ns - began_ns > kRunNsMax) {
      yielded_ = true;
      shard_.ResumeSoon(*this);
    }
    if (TakesMore()) continue;
    parser_.KeepUnread();
    unread_ = true;
    break;
  }
  running_ = false;
  parser_.Release();
  if (!ended() && !parser_.error().empty()) FailProtocol();
}

// False: there is nothing left behind it.
bool Connection::ReadPipeline(size_t count_max) {
  pipeline_size_ = 0;
  while (pipeline_size_ < count_max) {
    if (pipeline_size_ == pipeline_.size()) pipeline_.emplace_back();
    Pending& pending = pipeline_[pipeline_size_];
    if (parser_.Next(pending.parsed) != resp::Parser::Outcome::kCommand) return false;
    Prepare(pending);
    ++pipeline_size_;
    if (MayHold(pending.command)) return true;
  }
  return true;
}

// Finds out where the command's first key lives, so that its memory is on its way while others run.
void Connection::Prepare(Pending& pending) {
  const auto& args = pending.parsed.args;
  pending.command = shard_.command_names().Find(args[0]);
  pending.host = nullptr;
  pending.has_key = false;
  if (pending.command == nullptr || pending.command->keys.first != 1 || args.size() < 2) return;
  if (pending.command->handler == nullptr) return;
  uint32_t partition = 0;
  if (shard_.partitions() > 1) {
    partition = shard_.partition_map().PartitionOf(discovery::SlotOf(args[1]));
  }
  pending.host = shard_.host(partition);
  if (pending.host == nullptr) return;
  storage::Keyspace& keyspace = pending.host->partition().keyspace();
  pending.first_key = keyspace.Hash(args[1]);
  pending.has_key = true;
  keyspace.database(database).Prefetch(pending.first_key.hash);
}

void Connection::Prefetch() {
  if (pipeline_size_ < 2) return;
  for (size_t i = 0; i < pipeline_size_; ++i) {
    const Pending& pending = pipeline_[i];
    if (!pending.has_key) continue;
    pending.host->partition().keyspace().database(database).PrefetchItem(pending.first_key.hash);
  }
}

void Connection::RunPipeline() {
  const CommandWatch& times = shard_.command_watch();
  const bool timed = times.on() && pipeline_size_ > 1;
  const bool monitored = shard_.monitored();
  uint64_t since = timed ? ReadTicks() : 0;
  for (size_t i = 0; i < pipeline_size_ && !ended(); ++i) {
    Dispatch(pipeline_[i]);
    if (monitored && !pipeline_[i].rejected && (pipeline_[i].command->flags & kSkipMonitor) == 0)
        [[unlikely]] {
      ShowToMonitors(pipeline_[i]);
    }
    if (!timed || !times.Times(pipeline_[i].command)) continue;
    const uint64_t now = ReadTicks();
    if (const uint64_t ns = times.SlowNsOf(now - since); ns != 0) [[unlikely]] {
      NoteTime(pipeline_[i], ns);
    }
    since = now;
  }
}

void Connection::ShowToMonitors(const Pending& pending) {
  if (!shard_.monitored()) return;
  shard_.TellMonitors(*pending.command, pending.parsed.args, database,
                      unix_socket ? "unix:" + shard_.settings().unixsocket : address);
}

// One look at the clock for all: see CommandTimes.
void Connection::CountPipeline(uint64_t& since_ns) {
  if (pipeline_size_ == 0) return;
  const uint64_t now_ns = Shard::ReadNs();
  const uint64_t each_ns = (now_ns - since_ns) / pipeline_size_;
  since_ns = now_ns;
  if (pipeline_size_ == 1) NoteTime(pipeline_[0], each_ns);
  for (size_t i = 0; i < pipeline_size_;) {
    const Pending& first = pipeline_[i];
    uint64_t alike = 0;
    for (; i < pipeline_size_ && pipeline_[i].command == first.command &&
           pipeline_[i].rejected == first.rejected && pipeline_[i].queued == first.queued;
         ++i) {
      ++alike;
    }
    if (first.command == nullptr || first.queued) continue;
    CommandStat& stat = shard_.command_times().Of(*first.command);
    if (first.rejected) {
      stat.rejected += alike;
    } else {
      stat.times.Add(each_ns, alike);
    }
  }
}

void Connection::NoteTime(const Pending& pending, uint64_t ns) {
  if (!shard_.command_watch().IsSlow(ns) || pending.command == nullptr) return;
  if (pending.rejected || pending.deferred) return;
  shard_.OnSlowCommand(*pending.command, pending.parsed.args, ns, this);
}

void Connection::FailProtocol() {
  resp::Writer(output_.buffer(), resp_version).Error("ERR " + parser_.error());
  CloseReply(nullptr, {});
  close_after_reply = true;
}

void Connection::CloseReply(Partition* partition, const Gate& gate) {
  if (reply_mode != ReplyMode::kOn) [[unlikely]] {
    output_.Discard();
    if (reply_mode == ReplyMode::kSkipNext) reply_mode = ReplyMode::kOn;
    return;
  }
  output_.Close(partition, gate);
}

std::function<void(std::string reply)> Connection::Defer() {
  if (captured_) return std::exchange(captured_, nullptr);
  assert(!reply_reserved_);
  reply_reserved_ = true;
  // With replies off the place stays empty.
  const bool discard = reply_mode != ReplyMode::kOn;
  if (reply_mode == ReplyMode::kSkipNext) reply_mode = ReplyMode::kOn;
  const bool holds = MayAskAllShards(*last_command);
  if (holds) held_ = true;
  return [self = self_, place = output_.Reserve(), discard, holds,
          command = last_command](std::string reply) {
    Connection* connection = *self;
    if (connection == nullptr || connection->closed()) return;
    if (holds) connection->held_ = false;
    if (reply.starts_with('-')) {
      if (!connection->TranslateError(reply)) return;
      connection->shard_.CountFailure(*command, reply);
    }
    connection->output_.Fill(place, discard ? std::string() : std::move(reply));
    if (connection->output_.unfilled() == 0) {
      connection->forwarded_bytes_ = 0;
      if (std::exchange(connection->draining_, false)) connection->held_ = false;
    }
    connection->shard_.WantsFlush(*connection);
  };
}

void Connection::Push(std::string_view message) {
  if (ended()) return;
  output_.buffer() += message;
  output_.Close(nullptr, {});
  shard_.WantsFlush(*this);
}

void Connection::FlushOutput() {
  if (closed()) return;
  // Here, where none of its commands runs: their arguments view the input.
  if (ended()) parser_.DropInput();
  if (sending_bytes_ == 0) Write();
  CheckOutputLimits();
  if (closed()) return;
  if (const OutputQueue::Blocked* blocked = output_.TakeBlocked()) {
    if (gated_since_ns_ == 0) gated_since_ns_ = shard_.turn_ns();
    shard_.host(blocked->partition->id())->replies().AddConnectionWaiter(blocked->gate, number_);
  }
  PauseOrResume();
}

void Connection::Write() {
  if (const std::string_view ready = output_.Ready(); !ready.empty()) {
    const int sent = socket_->TryWrite(ready);
    if (sent < 0 && sent != UV_EAGAIN) return Close();
    if (sent > 0) {
      shard_.stats().output_bytes.Add(static_cast<uint64_t>(sent));
      shard_.stats().writes.Add();
      last_active_ms = shard_.wall_ms();
      output_.Consume(static_cast<size_t>(sent));  // May move what is left.
    }
  }
  const std::string_view left = output_.Ready();
  if (left.empty()) {
    if (close_after_reply && output_.empty()) Close();
    return;
  }
  // The socket is full: it sends the rest when it can, and the queue waits until then.
  size_t begin = 0;
  std::string bytes = output_.TakeReady(begin);
  const size_t size = bytes.size() - begin;
  sending_bytes_ = size;
  const bool begun = socket_->Write(std::move(bytes), begin,
                                    [this, size](int status) { OnWritten(size, status); });
  if (!begun) Close();
}

void Connection::OnWritten(size_t size, int status) {
  sending_bytes_ = 0;
  if (status != 0) return Close();
  last_active_ms = shard_.wall_ms();
  shard_.stats().output_bytes.Add(size);
  shard_.stats().writes.Add();
  shard_.WantsFlush(*this);
}

void Connection::OnGatesFailed(const Partition* partition, raft::Index above,
                               std::string_view error) {
  if (IsStandalone() && output_.WouldFail(partition, above)) Abandon();
  gated_since_ns_ = 0;
  output_.Fail(partition, above, error);
  shard_.WantsFlush(*this);
}

void Connection::Forget(const Partition* partition, std::string_view error) {
  if (IsStandalone() && output_.WouldFail(partition, 0)) Abandon();
  gated_since_ns_ = 0;
  output_.Forget(partition, error);
  shard_.WantsFlush(*this);
}

void Connection::OnSettings(const Settings& settings) {
  parser_.set_bulk_bytes_max(settings.proto_max_bulk_len);
}

void Connection::Close() {
  if (closed()) return;
  *self_ = nullptr;
  if (key_wait) key_wait->end.store(KeyWait::End::kGone);
  if (tracking) tracking->gone.store(true);
  socket_.reset();
  shard_.Remove(*this);
}

}  // namespace server
