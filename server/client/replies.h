// The replies of one session: their order, CLIENT REPLY, and the replies that arrive later.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/client/redirect_loop.h"
#include "server/client/reply_retry.h"
#include "server/client/session_status.h"
#include "server/partition/execution/command_batch.h"

namespace server {

// True for session commands that may answer later. Their effect on functions, users, settings or
// tracking applies to the client's next command, which therefore waits.
inline bool MayAskAllShards(const Command& command) {
  return command.session != nullptr && (command.flags & (kFast | kTransaction)) == 0;
}

inline const OutputBufferLimit& OutputLimitOf(const ShardState& state, const Session& session) {
  // Redis has no default limit for MONITOR, so one that is not read would take all memory.
  const bool listens = session.subscriptions.any() || session.modes.monitors;
  return state.settings->client_output_buffer_limit[listens ? kPubSubClient : kNormalClient];
}

// Whether the command may run again if its reply is thrown away.
inline bool IsRepeatableRead(const Command& command) {
  return command.Has(kRead) && MayBatch(command) && !MayChangeKeys(command);
}

class CommandRun;

// Identifies a command whose reply arrives later.
struct RequestId {
  uint64_t reservation = 0;
  const Command* command = nullptr;
  bool discarded = false;  // By CLIENT REPLY.
};

class Replies {
 public:
  using Answer = std::function<void(std::string reply)>;
  // Each session may have that much without asking. In a run, it takes over twice the memory.
  static constexpr size_t kLittleForwardedBytes = 4 << 10;

  Replies(const SessionContext& context, Session& session, SessionStatus& status)
      : context_(context), session_(session), status_(status) {}
  ~Replies() { SetForwarded(0); }

  // For a reply that is known at once: write it, then call Finish.
  resp::Writer writer() { return {queue_.buffer(), session_.resp_version}; }
  void Finish(Partition* partition = nullptr, const Gate& gate = {}) {
    if (audited_) [[unlikely]]
      FinishAudited();
    TakeDiscard() ? queue_.Discard() : queue_.Close(partition, gate);
  }
  // Whether CLIENT REPLY discards the next reply. Call it once for each.
  bool TakeDiscard() {
    if (session_.modes.reply == ReplyMode::kOn) [[likely]]
      return false;
    if (session_.modes.reply == ReplyMode::kSkipNext) session_.modes.reply = ReplyMode::kOn;
    return true;
  }
  // Before Finish, for a value that the writer has borrowed. Sends it without a copy where it can.
  // See OutputQueue::EndBulk for the result.
  size_t EndBulk(std::string_view value, const Gate& gate);
  // For the reply of a read that was too small to ask for memory. Returns false while memory is
  // short and slow clients hold much of it.
  bool MayKeep(size_t bytes);
  // After that: calls `again` when the read may run again. Returns false if the reply must stay.
  bool AwaitTurn(size_t bytes, std::function<void()> again);
  // The whole reply to a command that did not run.
  void Reject(std::string_view error);
  void Push(std::string_view message, bool during_command = false);
  void Push(std::shared_ptr<const std::string> message);
  // Then FlowControl closes the session. That is not safe in the middle of a delivery.
  bool has_lost_push() const { return has_lost_push_; }

  // Reserves the position of the command's reply. The result calls OnReply if the session is open.
  // `call` has the arguments for COMMANDLOG.
  OnOutcome Defer(const Command& command, std::shared_ptr<const PartitionCall> call = nullptr);
  void OnReply(const RequestId& id, Outcome outcome);
  // The same for the units of a run. Call Await for each reservation.
  uint64_t Reserve();
  void Await() { ++awaited_; }
  // Takes the run's new replies, and returns how many reservations they have completed.
  size_t TakeFrom(CommandRun& run);
  // The reply to a blocking command has no reserved position, because messages may overtake it.
  void OnUnblocked(const PartitionCall& call, Outcome outcome);
  void OnGatesFailed(const GateError& error);
  void CountFailure(const Command& command, std::string_view reply);  // Of a command that has run.
  void CountMoved(std::string_view error);
  // Then its commands are forwarded. Without the relay, invalidations could not come back.
  bool ignores_moved() const { return redirects_.is_stuck() && !session_.tracking.tracker; }
  // `undo` runs if the flush that is dispatched next fails. It may be null.
  void OnFailedFlush(std::function<void()> undo) { undo_flush_ = std::move(undo); }
  // The next Finish or Defer gives the entry its outcome, and adds it to the audit trail.
  void Audit(std::unique_ptr<AuditEntry> entry) { audited_ = std::move(entry); }

  size_t awaited() const { return awaited_; }
  // The size of the commands that were sent to a leader since no reply was awaited.
  size_t forwarded_bytes() const { return forwarded_bytes_; }
  void CountForwarded(size_t bytes) { SetForwarded(forwarded_bytes_ + bytes); }
  // Sets the room of a call that returns values from another node. Its reply must be reserved.
  void GiveRoom(Deferred& command);
  size_t room_bytes() const { return room_bytes_; }  // A part of forwarded_bytes().
  // Tells the threads that grant more room how much the client has yet to read.
  void PublishUnsent(size_t bytes) {
    if (unsent_bytes_) unsent_bytes_->store(bytes, std::memory_order_relaxed);
  }
  // See CommandRun::value_bytes.
  size_t value_bytes() const { return value_bytes_; }
  void set_value_bytes(size_t bytes) { value_bytes_ = bytes; }
  const ForwardingSessions& forwarding_sessions() const { return forwarding_sessions_; }
  ReplyRetry& retry() { return retry_; }
  OutputQueue& queue() { return queue_; }
  const OutputQueue& queue() const { return queue_; }

 private:
  void SetForwarded(size_t bytes) {
    if (forwarded_bytes_ >= kLittleForwardedBytes) {
      --forwarding_sessions_.count;
      forwarding_sessions_.bytes -= forwarded_bytes_;
    }
    if (bytes >= kLittleForwardedBytes) {
      ++forwarding_sessions_.count;
      forwarding_sessions_.bytes += bytes;
    }
    forwarded_bytes_ = bytes;
  }
  [[gnu::cold]] void FinishAudited();
  bool AdmitPush(size_t bytes);
  bool Inspect(const Command& command, Outcome& outcome);
  bool MayRelay(const Command& command, size_t bytes) const;
  void BeginDownload(uint64_t reservation, std::string_view ticket, bool discards);
  void OnFilled(bool was_awaited);
  void Abandon();
  void LogLarge(const Command& command, const PartitionCall* call, size_t bytes);

  const SessionContext& context_;
  Session& session_;
  SessionStatus& status_;
  std::unique_ptr<AuditEntry> audited_;
  OutputQueue queue_;
  ReplyRetry retry_{context_, status_};
  RedirectLoop redirects_;
  std::string joined_;  // For TakeFrom. A member, so that its memory is reused.
  std::function<void()> undo_flush_;
  size_t awaited_ = 0;
  size_t forwarded_bytes_ = 0;
  size_t room_bytes_ = 0;
  size_t value_bytes_ = 0;
  std::shared_ptr<std::atomic<size_t>> unsent_bytes_;  // Null until a call needs it.
  ForwardingSessions& forwarding_sessions_ = context_.owner.forwarding_sessions();
  bool has_lost_push_ = false;
};

}  // namespace server
