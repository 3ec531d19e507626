// A run as its workloads see it. They know the nodes only as clients and operators do.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "tests/simulation/workloads/plan.h"

namespace sim {

inline constexpr uint16_t kPortBase = 7000;  // A node's client port is this plus its seat.
inline constexpr uint16_t kPeerPort = 17000;
inline constexpr uint16_t kHttpPort = 8080;

// What a check must know to tell an evicted key from a lost write.
struct Evictions {
  bool MayInclude(const std::string& key) const { return !are_all_known || by_key.contains(key); }

  std::map<std::string, uint64_t> by_key;  // How often a leader has logged one, or an expiry.
  bool are_all_known = true;               // An only voter may release an entry before it is seen.
  bool are_justified = false;  // A node's data has come near maxmemory. That justifies OOM too.
};

class Stage : public World {
 public:
  enum class Phase {
    kFaults,
    kRecovery,  // The faults have ended. Clients continue until every partition serves.
    kCalm,      // Workloads stop, and check their results.
  };
  // After the faults, processes start within seconds, and elections take a few timeouts.
  static constexpr Time kServesWithin = 20 * kSecond;
  static constexpr Time kSettlesWithin = 90 * kSecond;

  explicit Stage(Plan given) : World(given.seed), plan(std::move(given)) {}

  virtual Machine& machine(Seat seat) = 0;
  // They override the plan's from the node's next start on. An empty value removes a setting.
  virtual SettingTexts& settings(Seat seat) = 0;
  // Describes why the cluster is not complete and in step, or returns an empty string. `under_load`
  // allows for the commands that are under way.
  virtual std::string WhatDiffers(bool under_load) const = 0;
  virtual std::string AnyLock() const = 0;  // Describes a lock of a transaction, if there is one.
  virtual uint32_t PartitionOf(const std::string& key) const = 0;
  virtual void HandOverAll(Seat from) = 0;  // At once, unlike CLUSTER HANDOVER.

  Seat AnySeat() { return random.Between(1, plan.nodes); }
  Address AddressOf(Seat seat) {
    return {machine(seat).ip(), static_cast<uint16_t>(kPortBase + seat)};
  }
  Time DrawTimeout() { return Between(plan.timeout_min, plan.timeout_max); }
  void Within(Time delay_max, Work work) { After(Between(1, delay_max), std::move(work)); }
  void Think(Time max) { Sleep(Between(1, max)); }
  bool calm() const { return phase == Phase::kCalm; }
  // Returns when the phase is kCalm, and all commands from before have ended or timed out.
  void AwaitSilence();
  // Calls `begin`, and waits until its argument has been called.
  void AwaitCall(const std::string& title, const std::function<void(std::function<void()>)>& begin);
  // Runs each function on a thread of its own, and returns when all have.
  void Together(const std::vector<std::function<void()>>& bodies);

  // Makes an object that lives as long as the run, for callbacks that outlast their workload.
  template <typename Object>
  Object& Keep() {
    return *static_cast<Object*>(kept_.emplace_back(std::make_shared<Object>(*this)).get());
  }

  const Plan plan;
  Phase phase = Phase::kFaults;
  Evictions evictions;

 private:
  std::vector<std::shared_ptr<void>> kept_;
};

}  // namespace sim
