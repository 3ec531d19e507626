// The limits of the HTTP port: clients, commands and memory.
#include <algorithm>

#include "server/admin/http_server.h"

namespace server {
namespace {

// The rest of kConnectionsMax stays available to probes while commands wait for their leaders.
constexpr size_t kCommandsMax = 192;
constexpr size_t kHeldBytesMax = 256 << 20;  // Requests and responses of all connections.

}  // namespace

// Clients that are silent, send slowly or do not read must not keep probes out. The client that has
// been stalled longest is evicted, since a probe is among the newest. Clients whose requests are
// running are exempt. Returns false if no connection could be freed.
bool HttpServer::EvictIfFull() {
  std::erase_if(connections_, [](const auto& connection) { return connection->closed(); });
  if (connections_.size() < kConnectionsMax) return true;
  HttpConnection* slowest = nullptr;
  for (const auto& connection : connections_) {
    const http::Conversation& conversation = connection->conversation();
    if (!conversation.waits_for_client()) continue;
    if (slowest == nullptr || conversation.since_ms() < slowest->conversation().since_ms()) {
      slowest = connection.get();
    }
  }
  if (slowest == nullptr) return false;
  slowest->Abort(503, "too many clients");
  slowest->Close();
  return true;
}

// Aborts only requests with bodies, because heads are small and may belong to probes. A closed
// connection holds its memory until the next tick.
void HttpServer::LimitRequests() {
  size_t held = 0;
  HttpConnection* largest = nullptr;
  for (const auto& connection : connections_) {
    held += connection->held_bytes();
    if (connection->closed() || !connection->conversation().receives_body()) continue;
    if (largest == nullptr || connection->held_bytes() > largest->held_bytes()) {
      largest = connection.get();
    }
  }
  if (held > kHeldBytesMax && largest != nullptr) {
    largest->Abort(503, "too much is being sent to this node at the same time");
  }
}

// One response at a time may exceed the limit. Otherwise a larger value could never be read.
bool HttpServer::CanBufferAnswer(uint64_t bytes) const {
  size_t held = 0;
  bool alone = true;
  for (const auto& connection : connections_) {
    held += connection->held_bytes();
    alone = alone && connection->answer_bytes() <= http::kValueAtOnceBytes;
  }
  return alone || held + bytes <= kHeldBytesMax;
}

bool HttpServer::CanRunCommand() const {
  return std::count_if(connections_.begin(), connections_.end(), [](const auto& connection) {
           return connection->runs_command();
         }) < static_cast<std::ptrdiff_t>(kCommandsMax);
}

}  // namespace server
