// The network of a simulated cluster. It delivers messages in virtual time over links that can be
// slow, lossy, cut in one direction, or broken and reconnected.
//
// By default a link keeps messages in order, as TCP does. A broken connection loses its messages in
// flight. A message delayed by a cut may arrive much later.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "tests/simulation/cluster/event_queue.h"
#include "tests/simulation/cluster/sim_names.h"
#include "tests/simulation/random.h"

namespace sim {

class Network {
 public:
  struct Quality {
    uint32_t drop_ppm = 0;
    uint32_t duplicate_ppm = 0;
    uint32_t late_ppm = 0;  // Messages that arrive up to a second late.
    Time delay_min = 100;
    Time delay_max = 500;
    bool ordered = true;
    bool operator==(const Quality&) const = default;
  };
  using Deliver = std::function<void(Seat from, Seat to, std::string packet)>;

  Network(EventQueue& queue, uint64_t seed, Deliver deliver)
      : queue_(queue), random_(seed), deliver_(std::move(deliver)) {}

  void set_quality(const Quality& quality) { quality_ = quality; }
  const Quality& quality() const { return quality_; }

  void Send(Seat from, Seat to, std::string packet);
  // For frames that rely on TCP. Whatever the quality, `arrive` runs once and in order, unless the
  // connection breaks.
  void SendInOrder(Seat from, Seat to, std::function<void()> arrive);
  // Delays those frames for a while, as a full socket buffer would.
  void HoldCalls(Seat from, Seat to, Time duration) {
    links_[{from, to}].held_until = queue_.now() + duration;
  }

  // Nothing passes from `from` to `to` until Heal.
  void Cut(Seat from, Seat to) { cut_.insert({from, to}); }
  void CutBoth(Seat one, Seat other) {
    Cut(one, other);
    Cut(other, one);
  }
  void Heal() { cut_.clear(); }
  bool IsCut(Seat from, Seat to) const { return cut_.contains({from, to}); }
  // Whether new messages queue behind one that a cut has delayed, as behind a lost TCP segment.
  bool IsHeldUp(Seat from, Seat to) const {
    const auto link = links_.find({from, to});
    return quality_.ordered && link != links_.end() &&
           link->second.last_arrival > queue_.now() + quality_.delay_max;
  }
  // Breaks the connection and drops its messages in flight.
  void Break(Seat from, Seat to);

 private:
  struct Link {
    uint64_t connection = 0;
    Time last_arrival = 0;
    Time held_until = 0;
    std::deque<std::function<void()>> stream;  // See SendInOrder.
  };

  void Post(Seat from, Seat to, Time at, std::string packet);
  void Transmit(Seat from, Seat to, Time delay);
  void Arrive(Seat from, Seat to, std::string packet);
  bool Happens(uint32_t ppm) { return ppm != 0 && random_.Below(1'000'000) < ppm; }

  EventQueue& queue_;
  Random random_;
  const Deliver deliver_;
  Quality quality_;
  std::set<std::pair<Seat, Seat>> cut_;
  std::map<std::pair<Seat, Seat>, Link> links_;
};

}  // namespace sim
