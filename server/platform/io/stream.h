// A connected TCP or Unix stream, before a Socket takes it over.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/platform/io/event_loop.h"
#include "server/platform/io/handle.h"

namespace server {

using Stream = Handle<uv_stream_t>;

int FileDescriptorOf(const Stream& stream);
// Sends a short text if the stream takes it at once. For refusing a connection.
void SendAndForget(const Stream& stream, std::string_view text);

// The rest is for TCP only. An address is "ip:port", or empty if the connection is broken.
std::string PeerAddressOf(const Stream& tcp);
std::string LocalAddressOf(const Stream& tcp);
std::string PeerHostOf(const Stream& tcp);  // Without the port.
bool IsFromLoopback(const Stream& tcp);
void SetNoDelay(const Stream& tcp);

}  // namespace server
