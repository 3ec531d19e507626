#include "server/client/session_status.h"

#include <string>

namespace server {

// Only the leader knows whether the command still waits. Its element may be on the way here.
void SessionStatus::CloseAfterReply() {
  constexpr int64_t kWithdrawTimeoutMs = 10'000;
  if (!Has(Hold::kBlocked) || !session_.key_wait) {
    withdrawing_ = false;
    ended_ = true;
    return Activate();
  }
  if (closed_ || std::exchange(withdrawing_, true)) return;
  session_.key_wait->Stop(KeyWait::End::kError);
  context_.services.scheduler.After(kWithdrawTimeoutMs, lifetime_.Guard([this] {
    if (withdrawing_)
      Close({CloseReason::Kind::kOutcomeUnknown, "no leader has ended its blocked command"});
  }));
}

void SessionStatus::Close(const CloseReason& reason) {
  if (std::exchange(closed_, true)) return;
  ended_ = true;
  lifetime_.End();
  reason_ = reason;
  if (session_.key_wait) session_.key_wait->Stop(KeyWait::End::kGone);
  if (session_.tracking.client) session_.tracking.client->gone.store(true);
  if (session_.is_replica()) context_.services.replication.OnReplicaClosed(session_.address);
  session_.SetMonitors(false, context_.state.counters.monitors);
  for (const ChannelKind kind :
       {ChannelKind::kPlain, ChannelKind::kPattern, ChannelKind::kSharded}) {
    for (const std::string& name : session_.subscriptions.of(kind))
      context_.services.channels.subscribers().Remove(kind, name, session_.address);
  }
  context_.owner.OnClosed(session_.address.connection);
}

void SessionStatus::HoldForPoll(Hold hold) {
  Add(hold);
  context_.services.scheduler.After(kMemoryPollMs, lifetime_.Guard([this, hold] {
    Release(hold);
    Activate();
  }));
}

}  // namespace server
