#include "tests/simulation/cluster/network.h"

namespace sim {
namespace {

// The share of messages on a cut link that are retransmitted after it heals.
constexpr uint32_t kHeldByCutPpm = 100'000;

}  // namespace

void Network::Send(Seat from, Seat to, std::string packet) {
  if (Happens(quality_.drop_ppm)) return;
  const auto min = static_cast<uint64_t>(quality_.delay_min);
  const auto max = static_cast<uint64_t>(quality_.delay_max);
  Time at = queue_.now() + static_cast<Time>(random_.Between(min, max));
  if (Happens(quality_.late_ppm)) at += static_cast<Time>(random_.Below(kSecond));
  if (Happens(quality_.duplicate_ppm)) {
    Post(from, to, at + static_cast<Time>(random_.Below(20 * kMillisecond)), packet);
  }
  Post(from, to, at, std::move(packet));
}

void Network::SendInOrder(Seat from, Seat to, std::function<void()> arrive) {
  auto& stream = links_[{from, to}].stream;
  stream.push_back(std::move(arrive));
  if (stream.size() > 1) return;
  Transmit(from, to,
           static_cast<Time>(random_.Between(static_cast<uint64_t>(quality_.delay_min),
                                             static_cast<uint64_t>(quality_.delay_max))));
}

void Network::Transmit(Seat from, Seat to, Time delay) {
  constexpr Time kRetransmitAfter = 200 * kMillisecond;
  queue_.At(queue_.now() + delay, [this, from, to, connection = links_[{from, to}].connection] {
    Link& link = links_[{from, to}];
    if (link.connection != connection) return;
    if (link.held_until > queue_.now()) return Transmit(from, to, link.held_until - queue_.now());
    if (IsCut(from, to) || Happens(quality_.drop_ppm) || Happens(quality_.late_ppm))
      return Transmit(from, to, kRetransmitAfter);
    for (const auto& arrive : std::exchange(link.stream, {})) arrive();
  });
}

void Network::Break(Seat from, Seat to) {
  Link& link = links_[{from, to}];
  ++link.connection;
  link.stream.clear();
}

void Network::Post(Seat from, Seat to, Time at, std::string packet) {
  Link& link = links_[{from, to}];
  if (quality_.ordered) {
    at = std::max(at, link.last_arrival);
    link.last_arrival = at;
  }
  queue_.At(at,
            [this, from, to, connection = link.connection, packet = std::move(packet)]() mutable {
              if (links_[{from, to}].connection == connection) Arrive(from, to, std::move(packet));
            });
}

void Network::Arrive(Seat from, Seat to, std::string packet) {
  if (cut_.empty() || !IsCut(from, to)) return deliver_(from, to, std::move(packet));
  if (!Happens(kHeldByCutPpm)) return;
  Post(from, to, queue_.now() + static_cast<Time>(random_.Below(3 * kSecond)), std::move(packet));
}

}  // namespace sim
