// Models one direction of a link: whether and when a packet arrives. It is deterministic, because
// the caller supplies the time and the random seed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace crash {

// The faults of a link. The default is a perfect link.
struct Conditions {
  bool cut = false;
  double loss = 0;       // 0 to 1, independently for each packet.
  double duplicate = 0;  // 0 to 1: the copy arrives after the packet itself.
  double reorder = 0;    // 0 to 1: held back for `reorder_us`, while later packets pass.
  int64_t reorder_us = 10'000;
  int64_t delay_us = 0;
  int64_t jitter_us = 0;         // The delay varies by up to this much either way; order is kept.
  uint64_t bytes_per_s_max = 0;  // 0: no limit. Drops packets beyond a backlog of 250 ms.
  size_t packet_bytes_max =
      0;  // 0: no limit. Larger packets vanish, as on a path with a small MTU.

  bool IsPerfect() const;
};

// Parses fields by name, as in "loss=0.2 delay_us=5000". Returns nullopt for invalid text.
std::optional<Conditions> ParseConditions(std::string_view text);

class Link {
 public:
  explicit Link(uint64_t seed) : random_(seed) {}

  // Applies to packets sent from now on. Packets in flight still arrive.
  void Set(const Conditions& conditions) { conditions_ = conditions; }
  const Conditions& conditions() const { return conditions_; }

  // Returns the arrival times of zero, one or two copies of the packet, on the clock of `now_us`.
  std::vector<int64_t> Send(size_t bytes, int64_t now_us);

 private:
  bool Happens(double probability);

  Conditions conditions_;
  std::mt19937_64 random_;
  int64_t free_at_us_ = 0;       // When the last byte accepted so far has left.
  int64_t last_arrival_us_ = 0;  // Ignores reordered packets.
};

}  // namespace crash
