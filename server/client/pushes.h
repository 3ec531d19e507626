// Writes the messages that a client gets without asking, in its protocol version.
#pragma once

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

// `scratch` saves an allocation for each receiver.
void PushMessage(Session& session, const ChannelMessage& message,
                 const Subscribers::Receiver& receiver, std::string& scratch);
// No keys means all keys. `redirected` says that the session listens on behalf of another client.
void PushInvalidation(Session& session, std::span<const std::string> keys, bool redirected);
// The client that listened on behalf of this one has disconnected.
void PushBrokenRedirect(Session& session);

}  // namespace server
