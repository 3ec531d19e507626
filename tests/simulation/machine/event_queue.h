// Schedules events in virtual time. Simultaneous events run in scheduling order, so that a run
// depends only on its seed.
#pragma once

#include <algorithm>
#include <cstdint>
#include <ctime>
#include <utility>
#include <vector>

#include "tests/simulation/machine/work.h"
#include "tests/simulation/uncounted.h"

namespace sim {

// Microseconds since the run began.
using Time = int64_t;

inline constexpr Time kMillisecond = 1000;
inline constexpr Time kSecond = 1000 * kMillisecond;
inline constexpr Time kNever = INT64_MAX;

// Rounds up, so that no wait ends early.
constexpr Time TimeOf(const timespec& time) {
  return time.tv_sec * kSecond + (time.tv_nsec + 999) / 1000;
}

class EventQueue {
 public:
  using Work = sim::Work;

  Time now() const { return now_; }
  bool empty() const { return heap_.empty(); }
  Time next() const { return heap_.front().at; }  // The queue must not be empty.
  uint64_t done() const { return done_; }         // Counts the events that have run.

  void At(Time at, Work work) {
    const Uncounted uncounted;
    uint32_t index = static_cast<uint32_t>(works_.size());
    if (free_.empty()) {
      works_.push_back(std::move(work));
    } else {
      index = free_.back();
      free_.pop_back();
      works_[index] = std::move(work);
    }
    heap_.push_back({std::max(at, now_), ++last_, index});
    std::push_heap(heap_.begin(), heap_.end());
  }

  // Time jumps to the next event. The queue must not be empty.
  void Step() {
    std::pop_heap(heap_.begin(), heap_.end());
    const Event event = heap_.back();
    heap_.pop_back();
    Work work = std::move(works_[event.index]);
    free_.push_back(event.index);
    JumpTo(event.at);
    ++done_;
    work();
  }

  // Events that are due before `at` run late.
  void JumpTo(Time at) { now_ = std::max(now_, at); }

 private:
  struct Event {
    Time at;
    uint64_t number;
    uint32_t index;  // An index into works_, which keeps heap elements small.
    bool operator<(const Event& other) const {  // The heap's top is the earliest.
      return at != other.at ? at > other.at : number > other.number;
    }
  };

  std::vector<Event> heap_;
  std::vector<Work> works_;
  std::vector<uint32_t> free_;  // Unused indexes of works_.
  Time now_ = 0;
  uint64_t last_ = 0;
  uint64_t done_ = 0;
};

}  // namespace sim
