// Writes the messages that a client gets without asking, in its protocol version.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "server/api/session.h"
#include "server/api/subscribers.h"

namespace server {

struct ChannelMessage {
  ChannelKind kind;
  std::string_view channel;
  std::string_view text;
};

// A shorter message is copied for each receiver.
inline constexpr size_t kSharedPushBytesMin = 1 << 10;

// What the receivers of one message have in common.
struct PushBuffers {
  size_t receivers = 0;
  std::string scratch = {};
  std::shared_ptr<const std::string> shared = {};  // The channel and the text, if they are long.
};

void PushMessage(Session& session, const ChannelMessage& message,
                 const Subscribers::Receiver& receiver, PushBuffers& buffers);
// No keys means all keys. `redirected` says that the session listens on behalf of another client.
void PushInvalidation(Session& session, std::span<const std::string> keys, bool redirected);
// The client that listened on behalf of this one has disconnected.
void PushBrokenRedirect(Session& session);

}  // namespace server
