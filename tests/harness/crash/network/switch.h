// A switch between network namespaces, in user space: every namespace has one TUN device, and each
// packet goes through the Link from its sender to its receiver. Kernels differ in what they can do
// to packets (netem, nftables), and few can do all of it; this needs TUN only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <queue>
#include <string>
#include <vector>

#include "tests/harness/crash/network/link.h"

namespace crash {

// A descriptor that is closed with its owner.
class Descriptor {
 public:
  explicit Descriptor(int fd = -1) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(other.fd_) { other.fd_ = -1; }
  Descriptor& operator=(Descriptor&& other) noexcept;
  ~Descriptor();
  int get() const { return fd_; }

 private:
  int fd_;
};

// Creates a TUN device in a namespace (a file such as /run/netns/n1; empty: the caller's). On
// failure, returns an invalid descriptor and sets errno.
Descriptor OpenTun(const std::string& namespace_path, const std::string& device);

class Switch {
 public:
  struct Port {
    Descriptor tun;
    uint32_t address = 0;  // IPv4, in host byte order.
  };

  Switch(std::vector<Port> ports, uint64_t seed);

  size_t size() const { return ports_.size(); }
  Link& LinkBetween(size_t from, size_t to) { return links_[from * ports_.size() + to]; }

  // Carries packets until `control` can be read. Does not return for any other reason.
  void RunUntilReadable(int control);

 private:
  struct Packet {
    int64_t arrives_us;
    uint64_t number;  // Breaks ties in arrival time by sending order.
    size_t to;
    std::vector<uint8_t> bytes;
    bool operator<(const Packet& other) const {
      return arrives_us != other.arrives_us ? arrives_us > other.arrives_us : number > other.number;
    }
  };

  void Read(size_t from);
  void Forward(size_t from, const uint8_t* data, size_t size, int64_t now_us);
  void Deliver(size_t to, const uint8_t* data, size_t size);
  void DeliverDue(int64_t now_us);

  std::vector<Port> ports_;
  std::vector<Link> links_;  // Row: sender.
  std::priority_queue<Packet> on_the_way_;
  uint64_t next_number_ = 0;
};

}  // namespace crash
