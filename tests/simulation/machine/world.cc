#include "tests/simulation/machine/world.h"

#include <algorithm>

namespace sim {

void Tally::operator+=(const Tally& other) {
  for (const auto& [name, sum] : other.sums) sums[name] += sum;
  for (const auto& [name, peak] : other.peaks) peaks[name] = std::max(peaks[name], peak);
}

Time World::Between(Time min, Time max) {
  return static_cast<Time>(random.Between(static_cast<uint64_t>(min), static_cast<uint64_t>(max)));
}

Thread& World::Spawn(std::function<void()> body) {
  return threads_.emplace_back(queue, nullptr, std::move(body));
}

void World::Sleep(Time duration) {
  WaitUntil([] { return false; }, duration);
}

bool World::WaitUntil(const std::function<bool()>& done, Time limit) {
  const Time until = now() + limit;
  while (!done()) {
    if (now() >= until) return false;
    if (Thread* const thread = Thread::current()) {
      thread->Park(until);
    } else if (violation_.empty() && !queue.empty() && queue.next() <= until) {
      queue.Step();
    } else {
      queue.JumpTo(until);
    }
  }
  return true;
}

bool World::Await(Time limit, const std::string& title,
                  const std::function<std::string()>& problem) {
  const Time until = now() + limit;
  while (violation_.empty()) {
    const std::string text = problem();
    if (text.empty()) return true;
    if (now() >= until) Violation(title + ": " + text);
    Sleep(100 * kMillisecond);
  }
  return false;
}

void World::Peak(const std::string& name, uint64_t value) {
  uint64_t& peak = tally.peaks[name];
  peak = std::max(peak, value);
}

void World::Violation(const std::string& what, Seat seat) {
  if (!violation_.empty()) return;
  violation_ = "at " + std::to_string(now() / kMillisecond) +
               " ms: " + (seat == Journal::kWorld ? "" : "node " + std::to_string(seat) + ": ") +
               what;
}

}  // namespace sim
