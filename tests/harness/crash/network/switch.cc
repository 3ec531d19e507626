#include "tests/harness/crash/network/switch.h"

#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstring>
#include <utility>

namespace crash {
namespace {

constexpr size_t kPacketBytesMax = 65536;
constexpr size_t kPacketsOnTheWayMax = 200'000;
constexpr int kPacketsPerTurn = 64;  // Read from one port before moving to the next.

int64_t NowUs() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::microseconds>(now).count();
}

}  // namespace

Descriptor& Descriptor::operator=(Descriptor&& other) noexcept {
  std::swap(fd_, other.fd_);
  return *this;
}

Descriptor::~Descriptor() {
  if (fd_ >= 0) close(fd_);
}

Descriptor OpenTun(const std::string& namespace_path, const std::string& device) {
  const Descriptor own(open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC));
  if (!namespace_path.empty()) {
    const Descriptor other(open(namespace_path.c_str(), O_RDONLY | O_CLOEXEC));
    if (other.get() < 0 || setns(other.get(), CLONE_NEWNET) != 0) return Descriptor();
  }
  Descriptor tun(open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC));
  ifreq request = {};
  request.ifr_flags = IFF_TUN | IFF_NO_PI;
  std::strncpy(request.ifr_name, device.c_str(), IFNAMSIZ - 1);
  // The device stays in the namespace in which it was made, and the descriptor stays with us.
  const bool made = tun.get() >= 0 && ioctl(tun.get(), TUNSETIFF, &request) == 0;
  if (!namespace_path.empty() && setns(own.get(), CLONE_NEWNET) != 0) return Descriptor();
  if (!made) return Descriptor();
  return tun;
}

Switch::Switch(std::vector<Port> ports, uint64_t seed) : ports_(std::move(ports)) {
  for (size_t i = 0; i < ports_.size() * ports_.size(); ++i) links_.emplace_back(seed * 1000 + i);
}

void Switch::RunUntilReadable(int control) {
  std::vector<pollfd> watched;
  for (const Port& port : ports_)
    watched.push_back({.fd = port.tun.get(), .events = POLLIN, .revents = 0});
  watched.push_back({.fd = control, .events = POLLIN, .revents = 0});
  while (true) {
    timespec wait = {};
    const timespec* limit = nullptr;
    if (!on_the_way_.empty()) {
      const int64_t us = std::max<int64_t>(on_the_way_.top().arrives_us - NowUs(), 0);
      wait = {.tv_sec = us / 1'000'000, .tv_nsec = us % 1'000'000 * 1000};
      limit = &wait;
    }
    ppoll(watched.data(), watched.size(), limit, nullptr);
    DeliverDue(NowUs());
    for (size_t i = 0; i < ports_.size(); ++i) {
      if (watched[i].revents != 0) Read(i);
    }
    if (watched.back().revents != 0) return;
  }
}

void Switch::Read(size_t from) {
  uint8_t buffer[kPacketBytesMax];
  const int64_t now_us = NowUs();
  for (int i = 0; i < kPacketsPerTurn; ++i) {
    const ssize_t size = read(ports_[from].tun.get(), buffer, sizeof(buffer));
    if (size <= 0) return;
    Forward(from, buffer, static_cast<size_t>(size), now_us);
  }
}

void Switch::Forward(size_t from, const uint8_t* data, size_t size, int64_t now_us) {
  const bool is_ipv4 = size >= 20 && data[0] >> 4 == 4;
  if (!is_ipv4) return;
  const uint32_t address = static_cast<uint32_t>(data[16]) << 24 |
                           static_cast<uint32_t>(data[17]) << 16 |
                           static_cast<uint32_t>(data[18]) << 8 | static_cast<uint32_t>(data[19]);
  const auto found = std::ranges::find(ports_, address, &Port::address);
  if (found == ports_.end()) return;
  const size_t to = static_cast<size_t>(found - ports_.begin());

  for (const int64_t arrives_us : LinkBetween(from, to).Send(size, now_us)) {
    if (arrives_us <= now_us) {
      Deliver(to, data, size);
    } else if (on_the_way_.size() < kPacketsOnTheWayMax) {
      on_the_way_.push({arrives_us, next_number_++, to, std::vector<uint8_t>(data, data + size)});
    }
  }
}

void Switch::Deliver(size_t to, const uint8_t* data, size_t size) {
  // A packet that the receiver's queue has no room for is lost, as on any network.
  [[maybe_unused]] const ssize_t written = write(ports_[to].tun.get(), data, size);
}

void Switch::DeliverDue(int64_t now_us) {
  while (!on_the_way_.empty() && on_the_way_.top().arrives_us <= now_us) {
    const Packet& packet = on_the_way_.top();
    Deliver(packet.to, packet.bytes.data(), packet.bytes.size());
    on_the_way_.pop();
  }
}

}  // namespace crash
