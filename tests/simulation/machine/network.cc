#include "tests/simulation/machine/network.h"

#include <algorithm>

#include "tests/simulation/machine/tcp_socket.h"
#include "tests/simulation/uncounted.h"

namespace sim {
namespace {

bool IsBetweenMachines(const Address& from, const Address& to) {
  return from.seat() != kClientSeat && to.seat() != kClientSeat && from.seat() != to.seat();
}

}  // namespace

std::string Address::host() const {
  return "10.0." + std::to_string(ip >> 8 & 255) + "." + std::to_string(seat());
}

Network::Network(EventQueue& queue, Journal& journal, uint64_t seed)
    : queue_(queue), journal_(journal), random_(seed) {
  PowerOn(IpOf(kClientSeat));
}

void Network::PowerOff(Seat seat) {
  hosts_[seat].ip = 0;
  for (const auto& socket : SocketsOf(seat)) socket->Vanish();
}

std::shared_ptr<TcpSocket> Network::NewSocket(Seat seat) {
  const Uncounted uncounted;
  constexpr uint16_t kEphemeral = 1 << 15;
  Host& host = hosts_[seat];
  const auto port = static_cast<uint16_t>(kEphemeral | host.ports_used++);
  auto socket = std::make_shared<TcpSocket>(*this, Address{host.ip, port});
  std::erase_if(host.sockets, [](const auto& each) { return each.expired(); });
  host.sockets.push_back(socket);
  return socket;
}

std::vector<std::shared_ptr<TcpSocket>> Network::SocketsOf(Seat seat) const {
  std::vector<std::shared_ptr<TcpSocket>> sockets;
  for (const auto& each : hosts_[seat].sockets) {
    if (auto socket = each.lock()) sockets.push_back(std::move(socket));
  }
  return sockets;
}

bool Network::Accepts(const Address& address) const {
  return std::ranges::any_of(hosts_[address.seat()].sockets, [&](const auto& each) {
    const auto socket = each.lock();
    return socket && socket->accepts() && socket->local().port == address.port;
  });
}

void Network::CutBoth(Seat one, Seat other) {
  Cut(one, other);
  Cut(other, one);
}

void Network::Isolate(Seat seat) {
  for (Seat other = 1; other < kSeats; ++other) {
    if (other != seat) CutBoth(seat, other);
  }
}

void Network::Heal() {
  for (Host& host : hosts_) host.cut = {};
}

void Network::Hold(Seat from, Seat to, Time duration) {
  hosts_[from].held_until[to] = queue_.now() + duration;
}

bool Network::IsHeldUp(Seat from, Seat to) const {
  return std::ranges::any_of(SocketsOf(from), [&](const auto& socket) {
    return socket->remote().ip == hosts_[to].ip && socket->retransmitting();
  });
}

void Network::ResetConnections(Seat seat) {
  for (const auto& socket : SocketsOf(seat)) {
    if (socket->connected() && IsBetweenMachines(socket->local(), socket->remote()))
      socket->Break();
  }
}

bool Network::Passes(const Address& from, const Address& to) {
  if (hosts_[from.seat()].ip != from.ip || hosts_[to.seat()].ip != to.ip) return false;
  if (!IsBetweenMachines(from, to)) return true;
  return !IsCut(from.seat(), to.seat()) && !Happens(quality_.drop_ppm);
}

Time Network::ArrivalOf(const Address& from, const Address& to) {
  // A constant delay applies to clients too, so that a scenario's pipeline arrives in one piece.
  if (!IsBetweenMachines(from, to) && quality_.delay_min != quality_.delay_max)
    return queue_.now() + static_cast<Time>(random_.Between(100, 2000));
  uint64_t delay = random_.Between(static_cast<uint64_t>(quality_.delay_min),
                                   static_cast<uint64_t>(quality_.delay_max));
  if (Happens(quality_.late_ppm)) delay += random_.Below(kSecond);
  return std::max(queue_.now() + static_cast<Time>(delay),
                  hosts_[from.seat()].held_until[to.seat()]);
}

}  // namespace sim
