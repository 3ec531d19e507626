#include "server/client/replies.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/large_string.h"
#include "resp/memory_errors.h"
#include "server/call/replies.h"
#include "server/client/downloads.h"
#include "server/client/flushed_definitions.h"
#include "server/client/transaction_plan.h"
#include "server/client/user_checks.h"
#include "server/partition/execution/errors.h"
#include "server/transaction/pipelines/command_run.h"

namespace server {
namespace {

// Empty for a transaction.
std::vector<std::string_view> ArgsOf(const CommandRun& run, const CommandRun::Unit& unit) {
  std::vector<std::string_view> args(unit.is_transaction() ? 0
                                                           : run.commands().CountArgs(unit.first));
  for (size_t i = 0; i < args.size(); ++i) args[i] = run.commands().Arg(unit.first, i);
  return args;
}

// What the client will get.
size_t BytesOf(std::string_view reply) {
  if (!DownloadTicket::IsIn(reply)) [[likely]]
    return reply.size();
  const DownloadTicket ticket = DownloadTicket::Parse(reply).value_or(DownloadTicket());
  return ticket.head.size() + ticket.bytes;
}

}  // namespace

size_t Replies::EndBulk(std::string_view value, const Gate& gate) {
  const auto send = [&](std::span<const std::string_view> parts) -> size_t {
    if (session_.modes.reply != ReplyMode::kOn) return 0;
    // Output beyond the limit closes the client, even if its socket would take it.
    const auto limit = static_cast<size_t>(OutputLimitOf(context_.state, session_).hard_bytes);
    if (limit != 0 && queue_.size() + value.size() + parts.back().size() > limit) return 0;
    return context_.owner.SendNow(session_.address.connection, parts);
  };
  return queue_.EndBulk(value, gate, send, context_.state.memory);
}

// Some replies may always be under way, so a crowd advances even if the budget refuses everything.
bool Replies::MayKeep(size_t bytes) {
  const ShardState& state = context_.state;
  const uint64_t limit = state.settings->process_bytes_max();
  if (limit == 0 || bytes < CommandStats::kNotableReplyBytes || bytes > base::kUnreservedBytes)
    return true;
  SessionOwner& owner = context_.owner;
  const size_t unsent = owner.shared_texts().bytes() + owner.unflushed_bytes();
  // A reply that will probably leave at once must not wait behind those of stalled clients.
  constexpr int64_t kMoreThanSocketsHold = 256 << 10;
  const bool leaves = bytes <= 2 * CommandStats::kNotableReplyBytes ||
                      session_.info.sent_bytes > kMoreThanSocketsHold;
  base::Reservation work(state.memory, base::MemoryUse::kWork);
  if (unsent * state.shards > limit / 128 && work.GrowOrWait(bytes) != base::Grant::kYes &&
      !(leaves && base::Reservation(state.memory, base::MemoryUse::kUpkeep).Grow(bytes)))
    return false;
  owner.unflushed_bytes() += bytes;
  return true;
}

bool Replies::AwaitTurn(size_t bytes, std::function<void()> again) {
  // The budget cannot see the replies of those that have just woken, so few wake at a time.
  constexpr size_t kWokenBytesMax = 1 << 20;
  const auto has_turn = [this, bytes] {
    return context_.owner.unflushed_bytes() < kWokenBytesMax && MayKeep(bytes);
  };
  return retry_.WaitUntil(has_turn, std::move(again));
}

void Replies::FinishAudited() {
  audited_->outcome = AuditOutcomeOf(queue_.partial_reply());
  context_.state.counters.audit.Add(*std::exchange(audited_, nullptr));
}

void Replies::Reject(std::string_view error) {
  ++session_.info.errors;
  const size_t begin = queue_.buffer().size();
  writer().Error(error);
  context_.stats.CountError(std::string_view(queue_.buffer()).substr(begin));
  Finish();
}

void Replies::CountFailure(const Command& command, std::string_view reply) {
  ++session_.info.errors;
  context_.stats.CountFailure(command, reply);
  if (undo_flush_ && MayFlush(command)) std::exchange(undo_flush_, nullptr)();
}

bool Replies::AdmitPush(size_t bytes) {
  if (status_.ended() || has_lost_push_) return false;
  status_.Activate();
  has_lost_push_ =
      !session_.is_replica() && !context_.owner.AdmitPush(session_.address.connection, bytes);
  return !has_lost_push_;
}

void Replies::Push(std::string_view message, bool during_command) {
  if (AdmitPush(message.size())) queue_.Push(message, during_command);
}

void Replies::Push(std::shared_ptr<const std::string> message) {
  constexpr size_t kMarksBytes = 256;
  const bool is_first = message.use_count() <= 2;  // The caller has the other reference.
  if (AdmitPush(kMarksBytes + (is_first ? message->size() : 0)))
    queue_.Push(OutputSource::OfText(std::move(message)), /*continues=*/false);
}

uint64_t Replies::Reserve() {
  status_.Require(!queue_.has_partial_reply(), "a command both wrote and deferred its reply");
  return queue_.Reserve();
}

OnOutcome Replies::Defer(const Command& command, std::shared_ptr<const PartitionCall> call) {
  const RequestId id{Reserve(), &command, TakeDiscard()};
  Await();
  if (MayAskAllShards(command)) status_.Add(Hold::kAnswer);
  OnOutcome answer = status_.lifetime().Guard([this, id, call = std::move(call)](Outcome outcome) {
    LogLarge(*id.command, call.get(), BytesOf(outcome.reply));
    OnReply(id, std::move(outcome));
  });
  if (!audited_) [[likely]]
    return answer;
  AuditTrail& trail = context_.state.counters.audit;
  return [&trail, entry = trail.Begin(*std::exchange(audited_, nullptr)),
          answer = std::move(answer)](Outcome outcome) mutable {
    if (outcome.status != Outcome::Status::kUnknown) entry.outcome = AuditOutcomeOf(outcome.reply);
    trail.End(std::move(entry));
    answer(std::move(outcome));
  };
}

void Replies::LogLarge(const Command& command, const PartitionCall* call, size_t bytes) {
  if (!context_.stats.IsLargeReply(bytes)) [[likely]]
    return;
  const auto args = call != nullptr ? call->steps[0].views() : std::vector<std::string_view>();
  context_.stats.OnLarge(kLargeReplyLog, command, args, bytes, session_);
}

// The first call gets as much as a local reply may take without asking. A script that may span
// runs alone.
void Replies::GiveRoom(Deferred& command) {
  if (!unsent_bytes_) unsent_bytes_ = std::make_shared<std::atomic<size_t>>(queue_.size());
  const bool is_first = awaited_ == 1 || command.call->may_span;
  command.room = {.bytes = FirstRoomBytes(value_bytes_, is_first), .unsent_bytes = unsent_bytes_};
  if (is_first) return;
  room_bytes_ += command.room.bytes;
  CountForwarded(command.room.bytes);
}

// The reply of a single read on another node has not asked this node's budget. Every other reply
// with values has had a ReplyRoom.
bool Replies::MayRelay(const Command& command, size_t bytes) const {
  if (bytes <= OutputSource::kPieceBytes / 4 || !context_.state.clustered() ||
      queue_.size() + bytes <= base::kUnreservedBytes)
    return true;
  if (command.handler == nullptr || !command.Has(kRead) || MayChangeKeys(command)) return true;
  // The reply itself is measured already.
  if (base::Reservation(context_.state.memory, base::MemoryUse::kWork).Grow(1)) return true;
  // The client's later writes may have run, so the read cannot. Its reply may pass the limit,
  // as long as the next few replies would still fit.
  constexpr size_t kNextReplies = 4;
  const size_t limit = context_.state.memory.limit_bytes();
  const auto available = static_cast<size_t>(context_.state.settings->available_memory) / 32 * 31;
  // A large machine has far more than the limit.
  const size_t unusable = available - std::min(available, limit + limit / 8);
  const size_t margin = unusable + limit / 32 + kNextReplies * bytes;
  return context_.state.memory.SpareForReplicas() >= margin;
}

void Replies::OnReply(const RequestId& id, Outcome outcome) {
  if (!MayRelay(*id.command, outcome.reply.size()))
    std::string(resp::kRefusedReply).swap(outcome.reply);
  if (MayChangeKeys(*id.command) || IsScript(*id.command) || id.command->verb() == Verb::kExec)
    value_bytes_ = std::max(value_bytes_ / 2, outcome.reply.size());
  if (!Inspect(*id.command, outcome)) return Abandon();
  if (MayAskAllShards(*id.command)) status_.Release(Hold::kAnswer);
  if (DownloadTicket::IsIn(outcome.reply)) [[unlikely]]
    BeginDownload(id.reservation, std::exchange(outcome.reply, {}), id.discarded);
  OnFilled(queue_.Fill(id.reservation, id.discarded ? std::string() : std::move(outcome.reply)));
}

void Replies::BeginDownload(uint64_t reservation, std::string_view ticket, bool discards) {
  std::optional<DownloadTicket> parsed = DownloadTicket::Parse(ticket);
  if (!status_.Require(parsed && parsed->bytes != 0, "the ticket of a reply is damaged")) return;
  auto source = context_.downloads.Begin(*parsed, /*window_bytes=*/2 * context_.owner.share_bytes(),
                                         [this] { status_.Activate(); });
  if (discards) return;
  queue_.FillPart(reservation, std::move(parsed->head));
  queue_.FillPart(reservation, std::move(source));
}

size_t Replies::TakeFrom(CommandRun& run) {
  constexpr size_t kCopiedBytesMax = 64 << 10;
  size_t completed = 0;
  uint64_t reservation = 0;
  Outcome error;
  run.TakeAnswered([&](const CommandRun::Unit& unit, std::string_view reply, bool ends) {
    if (status_.closed()) return;
    reservation = unit.reservation;
    const bool has_failed = unit.status != Outcome::Status::kReplied;
    if (has_failed) [[unlikely]] {
      error = {unit.status, std::string(reply)};
      if (unit.is_transaction()) error.reply = ExecAbortReply(error);
      if (!Inspect(*unit.command, error)) {
        queue_.FillPart(reservation, std::exchange(joined_, {}));
        return Abandon();
      }
      reply = error.reply;
    } else if (resp::IsError(reply)) [[unlikely]] {  // Its own error, which is only counted.
      CountFailure(*unit.command, reply);
    }
    if (const size_t bytes = BytesOf(reply); context_.stats.IsLargeReply(bytes)) [[unlikely]]
      context_.stats.OnLarge(kLargeReplyLog, *unit.command, ArgsOf(run, unit), bytes, session_);
    if (DownloadTicket::IsIn(reply)) [[unlikely]] {
      queue_.FillPart(reservation, std::exchange(joined_, {}));
      BeginDownload(reservation, std::exchange(reply, {}), unit.discards);
    }
    if (ends && !unit.discards && joined_.empty() && reply.size() <= kCopiedBytesMax) {
      ++completed;
      return OnFilled(queue_.FillWithCopy(reservation, reply));
    }
    if (!unit.discards && joined_.empty() && reply.size() > kCopiedBytesMax && !has_failed) {
      joined_ = run.TakeReply(unit);
    } else if (!unit.discards && reply.size() > base::kCopiedStringBytesMax && !has_failed) {
      base::Append(joined_, run.TakeReply(unit));
    } else if (!unit.discards) {
      if (joined_.size() + reply.size() > std::max(joined_.capacity(), kCopiedBytesMax))
        joined_.reserve(joined_.size() + run.AnsweredBytesFrom(unit));
      joined_ += reply;
    }
    if (!ends) return;
    ++completed;
    OnFilled(joined_.size() > kCopiedBytesMax ? queue_.Fill(reservation, std::move(joined_))
                                              : queue_.FillWithCopy(reservation, joined_));
    joined_.clear();
  });
  if (!joined_.empty()) queue_.FillPart(reservation, std::exchange(joined_, {}));
  ClearForReuse(joined_);
  return completed;
}

void Replies::OnUnblocked(const PartitionCall& call, Outcome outcome) {
  const Command& command = *call.steps[0].command;
  if (!status_.Require(status_.Has(Hold::kBlocked), "a blocking command was answered twice"))
    return;
  status_.Release(Hold::kBlocked);
  if (const auto wait = std::exchange(session_.key_wait, nullptr)) {
    const bool is_served = !outcome.is_error() && !resp::IsNull(outcome.reply);
    wait->result = is_served ? KeyWait::Result::kServed : KeyWait::Result::kNothing;
  }
  if (status_.withdrawing()) status_.CloseAfterReply();
  if ((status_.input_ended() || status_.ended()) && outcome.status == Outcome::Status::kUnblocked)
    return status_.CloseAfterReply();                   // See KeyCommands::RunBlocking.
  if (outcome.status == Outcome::Status::kUnblocked) {  // See KeyCommands::OnRightsChanged.
    const std::string refusal =
        AccessRefusal(context_.services, session_, command, call.steps[0].views());
    if (!refusal.empty()) outcome = Outcome::Replied(commands::ErrorReply(refusal));
  }
  if (!Inspect(command, outcome)) return Abandon();
  LogLarge(command, &call, outcome.reply.size());
  if (outcome.reply.size() > OutputSource::kPieceBytes && session_.modes.reply == ReplyMode::kOn) {
    // The waiters of a lease or a stream get equal replies.
    const TextRest reply = context_.owner.shared_texts().Share(std::move(outcome.reply));
    if (reply.text.use_count() > 1 || MayRelay(command, reply.text->size())) {
      queue_.Push(OutputSource::OfText(reply.text, reply.begin), /*continues=*/false);
    } else {
      queue_.Push(resp::kRefusedReply);
    }
  } else {
    queue_.buffer() += outcome.reply;
    Finish();
  }
  status_.Activate();
}

void Replies::OnFilled(bool was_awaited) {
  if (!status_.Require(was_awaited, "a command was answered twice")) return;
  if (--awaited_ == 0) {
    SetForwarded(0);
    room_bytes_ = 0;
    status_.Release(Hold::kDrain);
  }
  status_.Activate();
}

void Replies::OnGatesFailed(const GateError& error) {
  if (SeesOneRedis(context_.state, session_) && queue_.WouldFail(error)) return Abandon();
  queue_.Fail(error);
  status_.Activate();
}

// Counts an error, and translates it for one Redis. Returns false if it has no
// translation.
//
// Libraries for a single Redis do not know the errors of a cluster, and some workers exit on one.
// They all handle a closed connection, and they treat LOADING as temporary.
bool Replies::Inspect(const Command& command, Outcome& outcome) {
  if (!outcome.is_error()) return true;
  if (SeesOneRedis(context_.state, session_)) {
    if (outcome.status == Outcome::Status::kUnknown ||
        outcome.status == Outcome::Status::kNotExecuted)
      return false;
    if (outcome.status == Outcome::Status::kNoLeader) {
      outcome.reply = commands::ErrorReply(kNoLeaderError);
      status_.CloseAfterReply();  // The next connection may reach a node that has a leader.
    }
  }
  if (outcome.status == Outcome::Status::kNotLeader) CountMoved(outcome.reply);
  CountFailure(command, outcome.reply);
  return true;
}

void Replies::CountMoved(std::string_view error) {
  context_.stats.counters().moved.Add();
  redirects_.OnMoved(error, context_.state.time.monotonic_ms);
}

void Replies::Abandon() {
  status_.Close({CloseReason::Kind::kOutcomeUnknown,
                 "leadership moved, and the outcome of its command is unknown"});
}

}  // namespace server
