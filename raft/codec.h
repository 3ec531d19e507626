// Peer messages as bytes. The format is drawn in codec.cc.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/rope.h"
#include "raft/core/message.h"

namespace raft {

// Append the message to `out`. A rope shares the large payloads.
void Encode(const Message& message, base::Rope& out);
void Encode(const Message& message, std::string& out);

// Decodes exactly one message. Returns nullopt if the bytes are malformed, or any are left over.
// Counts and lengths are checked against the input's size before they are used.
std::optional<Message> Decode(std::string_view bytes);

}  // namespace raft
