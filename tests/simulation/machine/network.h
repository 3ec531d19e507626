// The network between simulated machines. Its links can be slow, lossy, or cut in one direction.
// Programs see it through TCP (tcp_socket.h).
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/machine/journal.h"
#include "tests/simulation/random.h"

namespace sim {

class TcpSocket;

// A machine's number, and the last byte of its addresses.
using Seat = uint64_t;
inline constexpr Seat kClientSeat = 0;  // Faults spare its links.
inline constexpr Seat kSeats = 16;

struct Address {
  uint32_t ip = 0;
  uint16_t port = 0;

  Seat seat() const { return ip % kSeats; }
  std::string host() const;
};

// 10.0.lease.seat
constexpr uint32_t IpOf(Seat seat, uint64_t lease = 1) {
  return static_cast<uint32_t>(10 << 24 | lease % 256 << 8 | seat);
}

class Network {
 public:
  struct Quality {
    uint32_t drop_ppm = 0;
    uint32_t late_ppm = 0;  // Segments that arrive up to a second late.
    Time delay_min = 100;
    Time delay_max = 500;
    size_t buffer_bytes = 256 << 10;  // Of a socket, for each direction.

    bool operator==(const Quality&) const = default;
  };

  Network(EventQueue& queue, Journal& journal, uint64_t seed);

  void set_quality(const Quality& quality) { quality_ = quality; }
  const Quality& quality() const { return quality_; }

  void PowerOn(uint32_t ip) { hosts_[Address{ip}.seat()].ip = ip; }
  void PowerOff(Seat seat);  // Its connections fall silent.
  std::shared_ptr<TcpSocket> NewSocket(Seat seat);
  bool Accepts(const Address& address) const;  // A socket listens there.

  // Nothing passes from `from` to `to` until Heal.
  void Cut(Seat from, Seat to) { hosts_[from].cut[to] = true; }
  void CutBoth(Seat one, Seat other);
  void Join(Seat one, Seat other) { hosts_[one].cut[other] = hosts_[other].cut[one] = false; }
  void Isolate(Seat seat);
  void Heal();
  bool IsCut(Seat from, Seat to) const { return hosts_[from].cut[to]; }
  // Delays what is sent from now on until `duration` has passed.
  void Hold(Seat from, Seat to, Time duration);
  // Whether bytes still wait for their retransmission.
  bool IsHeldUp(Seat from, Seat to) const;
  void ResetConnections(Seat seat);  // Those with other machines.

  // The payload that machines have sent to each other, and that clients have sent or received.
  uint64_t peer_bytes() const { return peer_bytes_; }
  uint64_t client_bytes() const { return client_bytes_; }

 private:
  friend class TcpSocket;

  struct Host {
    uint32_t ip = 0;  // 0 without power.
    uint16_t ports_used = 0;
    std::array<bool, kSeats> cut{};
    std::array<Time, kSeats> held_until{};
    std::vector<std::weak_ptr<TcpSocket>> sockets;
  };

  std::vector<std::shared_ptr<TcpSocket>> SocketsOf(Seat seat) const;
  bool Passes(const Address& from, const Address& to);
  Time ArrivalOf(const Address& from, const Address& to);
  bool Happens(uint32_t ppm) { return ppm != 0 && random_.Below(1'000'000) < ppm; }

  EventQueue& queue_;
  Journal& journal_;
  Random random_;
  Quality quality_;
  std::array<Host, kSeats> hosts_;
  uint64_t peer_bytes_ = 0;
  uint64_t client_bytes_ = 0;
};

}  // namespace sim
