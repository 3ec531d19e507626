#include "server/client/pushes.h"

#include <cstdint>

#include "resp/writer.h"

namespace server {

void PushMessage(Session& session, const ChannelMessage& message,
                 const Subscribers::Receiver& receiver, std::string& scratch) {
  // The client may have unsubscribed while the message came from another thread. In RESP2 it would
  // take the message for the reply to its next command.
  if (!session.subscriptions.any()) return;
  scratch.clear();
  resp::Writer writer(scratch, session.resp_version);
  writer.Push(receiver.by_pattern ? 4 : 3);
  if (receiver.by_pattern) {
    writer.Bulk("pmessage");
    writer.Bulk(receiver.pattern);
  } else {
    writer.Bulk(message.kind == ChannelKind::kSharded ? "smessage" : "message");
  }
  writer.Bulk(message.channel);
  writer.Bulk(message.text);
  session.Push(scratch);
}

void PushInvalidation(Session& session, std::span<const std::string> keys, bool redirected) {
  std::string push;
  resp::Writer writer(push, session.resp_version);
  if (session.resp_version == 3) {
    writer.Push(2);
    writer.Bulk("invalidate");
  } else if (redirected && session.subscriptions.any()) {
    writer.Array(3);
    writer.Bulk("message");
    writer.Bulk("__redis__:invalidate");
  } else {
    return;  // RESP2 cannot express it.
  }
  keys.empty() ? writer.Null() : writer.Array(keys.size());
  for (const std::string& key : keys) writer.Bulk(key);
  session.Push(push);
}

// It is sent for every invalidation, because the client may keep filling its cache.
void PushBrokenRedirect(Session& session) {
  if (!session.tracking.tracker) return;
  session.tracking.redirect_is_broken = true;
  if (session.resp_version != 3) return;
  std::string push;
  resp::Writer writer(push, 3);
  writer.Push(2);
  writer.Bulk("tracking-redir-broken");
  writer.Integer(static_cast<int64_t>(session.tracking.redirects_to));
  session.Push(push);
}

}  // namespace server
