#include "tests/simulation/cluster/client_link.h"

#include <algorithm>

namespace sim {

void ClientLink::Connect() {
  auto connection = std::make_shared<SimConnection>();
  connection->on_output = [self = shared_from_this(), &socket = *connection] {
    // A process that is ending sends nothing more.
    const bool sends = self->environment_.node.listening();
    self->ToClient(sends ? socket.TakeOutput() : "", socket.closed());
  };
  connection_ = connection;
  environment_.node.Accept(connection);
}

void ClientLink::Send(const std::vector<Words>& commands, Done done) {
  Random& random = environment_.random;
  pending_.push_back({commands.size(), std::move(done)});
  if (unsent_.empty())
    environment_.queue.At(environment_.queue.now(), [self = shared_from_this()] { self->Flush(); });
  for (const Words& words : commands)
    unsent_ += random.Percent(30) ? ToInline(words) : ToResp(words);
}

void ClientLink::Flush() {
  Random& random = environment_.random;
  std::string bytes = std::exchange(unsent_, {});
  while (!bytes.empty() && !Loses(up_)) {
    const size_t size = random.Percent(30) ? random.Between(1, bytes.size()) : bytes.size();
    ToNode([part = bytes.substr(0, size)](SimConnection& connection) { connection.Write(part); });
    bytes.erase(0, size);
  }
}

void ClientLink::CloseWith(void (SimConnection::*event)()) {
  if (!std::exchange(usable_, false)) return;
  Flush();
  ToNode(event);
}

Time ClientLink::NextArrival(Direction& direction) {
  const auto delay = static_cast<Time>(environment_.random.Between(100, 2000));
  return direction.last_arrival =
             std::max(direction.last_arrival, environment_.queue.now() + delay);
}

bool ClientLink::Loses(Direction& direction) {
  constexpr uint64_t kLostPpm = 1000;
  if (lossy_ && environment_.random.Below(1'000'000) < kLostPpm) direction.silent = true;
  return direction.silent;
}

void ClientLink::ToNode(std::function<void(SimConnection&)> event) {
  environment_.queue.At(NextArrival(up_), [self = shared_from_this(), event = std::move(event)] {
    SimNode& node = self->environment_.node;
    if (!node.listening() || node.incarnation() != self->incarnation_)
      return self->ToClient("", /*closed=*/true);
    node.OnClientEvent([self, event] {
      if (const auto connection = self->connection_.lock()) event(*connection);
    });
  });
}

void ClientLink::ToClient(std::string bytes, bool closed) {
  if (Loses(down_)) return;
  environment_.queue.At(NextArrival(down_), [self = shared_from_this(), bytes = std::move(bytes),
                                             closed] { self->Receive(bytes, closed); });
}

void ClientLink::Receive(const std::string& bytes, bool closed) {
  received_ += bytes;
  while (!received_.empty()) {
    const std::optional<size_t> size = CheckedReplySize(received_);
    if (!size || pending_.empty())
      return environment_.violation("a reply is malformed or has no command: " + received_);
    if (*size == 0) break;
    Pending& first = pending_.front();
    first.replies.push_back(received_.substr(0, *size));
    received_.erase(0, *size);
    if (first.replies.size() < first.count) continue;
    first.done(first.replies);
    pending_.pop_front();
  }
  if (!closed) return;
  usable_ = false;
  for (const Pending& each : std::exchange(pending_, {})) each.done({});
}

}  // namespace sim
