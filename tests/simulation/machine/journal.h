// Records a run. It keeps each node's last events for diagnosis, and a hash of all events for
// comparing two runs of one seed.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "tests/simulation/machine/event_queue.h"

namespace sim {

class Journal {
 public:
  static constexpr uint64_t kWorld = 0;  // Not a node: the network, clients, the schedule.

  explicit Journal(const EventQueue& queue) : queue_(queue) {}

  void Note(uint64_t node, std::string event);
  // Adds a value to the hash without recording an event.
  void Mix(uint64_t value) { hash_ = (hash_ ^ value) * 0x9E3779B97F4A7C15u + (hash_ >> 29); }
  void Mix(std::string_view bytes);

  uint64_t hash() const { return hash_; }
  // Prints each event as it happens.
  void set_verbose(bool verbose) { verbose_ = verbose; }
  // The last events of each node.
  std::string Text() const;

 private:
  static constexpr size_t kKept = 60;  // Events per node.

  struct Entry {
    Time at;
    std::string event;
  };

  const EventQueue& queue_;
  std::map<uint64_t, std::deque<Entry>> last_;
  uint64_t hash_ = 0;
  bool verbose_ = false;
};

}  // namespace sim
