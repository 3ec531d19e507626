// What the HTTP port has room for: clients, commands and memory.
#include <algorithm>

#include "server/admin/http_server.h"

namespace server {
namespace {

// The rest of kConnectionsMax is there for probes whenever keys wait for their leaders.
constexpr size_t kCommandsMax = 192;
constexpr size_t kHeldBytesMax = 256 << 20;  // Of requests and answers, over all connections.

}  // namespace

// Probes are not to be kept out by clients that hold their connections, whether they are silent,
// send a request bit by bit or do not take an answer. Who has kept us waiting for longest goes: a
// probe is among the newest. Only those whose requests are being run are left alone.
bool HttpServer::EvictSome() {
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

// Only bodies make room: heads are small, and may be those of probes. What is closed holds its
// memory until the next tick.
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

// One answer at a time may be larger than all that there is room for: else nobody could read it.
bool HttpServer::HasRoomForAnswer(uint64_t bytes) const {
  size_t held = 0;
  bool alone = true;
  for (const auto& connection : connections_) {
    held += connection->held_bytes();
    alone = alone && connection->answer_bytes() <= http::kValueAtOnceBytes;
  }
  return alone || held + bytes <= kHeldBytesMax;
}

bool HttpServer::HasRoomForCommand() const {
  return std::count_if(connections_.begin(), connections_.end(), [](const auto& connection) {
           return connection->runs_command();
         }) < static_cast<std::ptrdiff_t>(kCommandsMax);
}

}  // namespace server
