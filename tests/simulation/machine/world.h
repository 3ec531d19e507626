// What all machines and clients of a run share: time, chance, the network, DNS and the verdict.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>

#include "tests/simulation/machine/journal.h"
#include "tests/simulation/machine/network.h"
#include "tests/simulation/machine/threads.h"
#include "tests/simulation/random.h"

namespace sim {

// What has happened, by name. The part of a name before ": " is its line in the report.
struct Tally {
  std::map<std::string, uint64_t> sums;
  std::map<std::string, uint64_t> peaks;

  void operator+=(const Tally& other);
};

class World {
 public:
  // A headless service: the SRV records of a name list the hosts directly below it.
  struct Dns {
    std::map<std::string, Address> hosts;
    bool failing = false;
  };

  explicit World(uint64_t seed) : random(seed), network(queue, journal, random.Next()) {}
  virtual ~World() = default;

  Time now() const { return queue.now(); }
  Time Between(Time min, Time max);
  void After(Time delay, Work work) { queue.At(now() + delay, std::move(work)); }
  Thread& Spawn(std::function<void()> body);

  // A thread waits in these. Outside any thread, as in a test, they run the simulation meanwhile,
  // and return early after a violation. Events must not call them.
  void Sleep(Time duration);
  // Returns `done()`. A thread evaluates it whenever it is woken.
  bool WaitUntil(const std::function<bool()>& done, Time limit);
  // Polls until `problem` returns an empty string. After `limit` the problem is a violation.
  bool Await(Time limit, const std::string& title, const std::function<std::string()>& problem);

  void Note(const std::string& what) { journal.Note(Journal::kWorld, what); }
  void Count(const std::string& name, uint64_t count = 1) { tally.sums[name] += count; }
  void Peak(const std::string& name, uint64_t value);
  // The first one ends the run.
  void Violation(const std::string& what, Seat seat = Journal::kWorld);
  const std::string& violation() const { return violation_; }

  EventQueue queue;
  Journal journal{queue};
  Random random;
  Network network;
  Dns dns;
  Tally tally;

 private:
  std::deque<Thread> threads_;
  std::string violation_;
};

}  // namespace sim
