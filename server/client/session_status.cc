#include "server/client/session_status.h"

#include <string>

namespace server {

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

}  // namespace server
