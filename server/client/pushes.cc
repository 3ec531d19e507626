#include "server/client/pushes.h"

#include <cstdint>
#include <utility>

#include "resp/writer.h"

namespace server {

void PushMessage(Session& session, const ChannelMessage& message,
                 const Subscribers::Receiver& receiver, PushBuffers& buffers) {
  // The client may have unsubscribed while the message came from another thread. In RESP2 it would
  // take the message for the reply to its next command.
  if (!session.subscriptions.any()) return;
  std::string& scratch = buffers.scratch;
  scratch.clear();
  resp::Writer writer(scratch, session.resp_version);
  writer.Push(receiver.by_pattern ? 4 : 3);
  if (receiver.by_pattern) {
    writer.Bulk("pmessage");
    writer.Bulk(receiver.pattern);
  } else {
    writer.Bulk(message.kind == ChannelKind::kSharded ? "smessage" : "message");
  }
  constexpr size_t kCopiedBytesMax = 16 << 10;  // Copying so little is cheaper than sharing it.
  const size_t bytes = message.channel.size() + message.text.size();
  const bool shares = bytes >= kSharedPushBytesMin && bytes * buffers.receivers > kCopiedBytesMax;
  if (!buffers.shared) {
    std::string shared;
    resp::Writer rest(shares ? shared : scratch, session.resp_version);
    rest.Bulk(message.channel);
    rest.Bulk(message.text);
    if (shares) buffers.shared = std::make_shared<const std::string>(std::move(shared));
  }
  session.Push(scratch);
  if (shares) session.PushShared(buffers.shared);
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
