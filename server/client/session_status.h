// Whether a session may run its next command: it is open, and nothing holds it back.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/lifetime.h"
#include "server/client/session_context.h"

namespace server {

// Why later commands must wait. Several reasons can apply at once, and each is released separately.
enum class Hold : uint16_t {
  kAnswer = 1,           // A command such as CONFIG SET has to take effect first.
  kBlocked = 2,          // A command such as BLPOP waits for keys.
  kTransaction = 4,      // EXEC may still change the session, or WATCH may have to be repeated.
  kPause = 8,            // CLIENT PAUSE, or another client's MIGRATE.
  kDrain = 16,           // Submitted commands have to be answered first.
  kFlush = 32,           // A flush deletes definitions first.
  kReplyMemory = 64,     // See ReplyRetry.
  kRequestMemory = 128,  // For a large request or transaction.
  kMessages = 256,       // See AddsToBacklog.
  kIteration = 512,      // Its next message waits for the next iteration of the event loop.
};

// A client that waits for memory asks this often, and gets an error after this time.
inline constexpr int64_t kMemoryPollMs = 10;
inline constexpr uint64_t kMemoryWaitMs = 30'000;

struct CloseReason {
  enum class Kind {
    kOrdinary,
    kLimit,
    kOutcomeUnknown,  // The replies before the affected command are still sent.
    kBug,             // An invariant of the session broke. No data is at risk.
  };
  Kind kind = Kind::kOrdinary;
  std::string_view text = {};  // A literal, for the log.
};

class SessionStatus {
 public:
  SessionStatus(const SessionContext& context, Session& session)
      : context_(context), session_(session) {}
  SessionStatus(const SessionStatus&) = delete;
  SessionStatus& operator=(const SessionStatus&) = delete;

  void Add(Hold hold) { holds_ |= static_cast<uint16_t>(hold); }
  void Release(Hold hold) { holds_ &= ~unsigned{static_cast<uint16_t>(hold)}; }
  void HoldForPoll(Hold hold);  // Releases it after kMemoryPollMs.
  bool Has(Hold hold) const { return (holds_ & static_cast<uint16_t>(hold)) != 0; }
  bool held() const { return holds_ != 0; }

  // Asks the owner for Take and Continue.
  void Activate() { context_.owner.OnActive(session_.address.connection); }

  // Runs no further command, and closes once the earlier ones are answered. A blocked command is
  // withdrawn first: it is answered only if it has taken something by then.
  void CloseAfterReply();
  bool withdrawing() const { return withdrawing_; }
  // Also ends its subscriptions, its tracking and a blocked command.
  void Close(const CloseReason& reason = {});
  // Replaces `assert` in a session: a violation closes this client and leaves the others alone.
  bool Require(bool invariant, std::string_view violation) {
    if (!invariant) Close({CloseReason::Kind::kBug, violation});
    return invariant;
  }

  void OnInputEnded() { input_ended_ = true; }
  bool input_ended() const { return input_ended_; }  // The client may have disconnected.
  bool ended() const { return ended_; }              // No further command runs.
  bool closed() const { return closed_; }
  const CloseReason& reason() const { return reason_; }
  // Ends when the session is closed. Callbacks check it before they touch the session.
  const base::Lifetime& lifetime() const { return lifetime_; }

 private:
  const SessionContext& context_;
  Session& session_;
  unsigned holds_ = 0;
  bool input_ended_ = false;
  bool withdrawing_ = false;
  bool ended_ = false;
  bool closed_ = false;
  CloseReason reason_;
  base::Lifetime lifetime_;
};

}  // namespace server
