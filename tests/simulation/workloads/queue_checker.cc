#include "tests/simulation/workloads/queue_checker.h"

#include <algorithm>
#include <map>
#include <set>

namespace sim {
namespace {

class QueueChecker {
 public:
  explicit QueueChecker(const QueueHistory& history) : history_(history) {}

  std::string Run() {
    for (const Pop& pop : history_.pops) {
      if (!pop.taken) continue;
      if (!Names(pop, pop.taken->list)) return "a pop took from " + pop.taken->list;
      if (std::string text = Find(*pop.taken, pop.invoked); !text.empty()) return text;
    }
    for (const QueueHistory::Element& element : history_.left) {
      if (std::string text = Find(element, INT64_MAX); !text.empty()) return text;
    }
    for (uint64_t number = 0; number < history_.pushes.size(); ++number) {
      if (history_.pushes[number].outcome != Outcome::kDone) continue;
      std::set<const Pop*> tried;
      if (!there_until_.contains(number) && !Excuse(number, tried))
        return Describe(number) + " is lost";
      if (const Pop* pop = history_.healthy ? PopThatSleptOn(number) : nullptr)
        return Describe(number) + " did not wake the pop at " + std::to_string(pop->invoked);
    }
    return "";
  }

 private:
  using Outcome = linearizability::Outcome;
  using Pop = QueueHistory::Pop;

  static constexpr Time kSoon = kSecond;

  static bool Names(const Pop& pop, const std::string& list) {
    return std::ranges::count(pop.lists, list) > 0;
  }

  std::string Find(const QueueHistory::Element& element, Time there_until) {
    const uint64_t number = element.number;
    if (number >= history_.pushes.size() || history_.pushes[number].list != element.list)
      return std::to_string(number) + " was never pushed to " + element.list;
    if (history_.pushes[number].outcome == Outcome::kNotExecuted)
      return Describe(number) + " exists, but its push was refused";
    return there_until_.emplace(number, there_until).second ? "" : Describe(number) + " came twice";
  }

  // Finds a pop that may have taken the element, by an augmenting path in the bipartite matching.
  bool Excuse(uint64_t number, std::set<const Pop*>& tried) {
    const QueueHistory::Push& push = history_.pushes[number];
    for (const Pop& pop : history_.pops) {
      if (pop.outcome != Outcome::kUnknown || !Names(pop, push.list)) continue;
      if (history_.healthy && pop.returned + kSoon < push.invoked) continue;
      if (!tried.insert(&pop).second) continue;
      const auto other = excused_.find(&pop);
      if (other != excused_.end() && !Excuse(other->second, tried)) continue;
      excused_[&pop] = number;
      return true;
    }
    return false;
  }

  const Pop* PopThatSleptOn(uint64_t number) const {
    const QueueHistory::Push& push = history_.pushes[number];
    const auto until = there_until_.find(number);
    if (until == there_until_.end()) return nullptr;
    const auto found = std::ranges::find_if(history_.pops, [&](const Pop& pop) {
      return pop.outcome == Outcome::kDone && !pop.taken && Names(pop, push.list) &&
             std::max(pop.invoked, push.returned) + kSoon < std::min(pop.returned, until->second);
    });
    return found == history_.pops.end() ? nullptr : &*found;
  }

  std::string Describe(uint64_t number) const {
    const QueueHistory::Push& push = history_.pushes[number];
    return "element " + std::to_string(number) + " of " + push.list + ", pushed from " +
           std::to_string(push.invoked) + " to " + std::to_string(push.returned) + ",";
  }

  const QueueHistory& history_;
  std::map<uint64_t, Time> there_until_;  // By element: no pop has taken it before this time.
  std::map<const Pop*, uint64_t> excused_;
};

}  // namespace

std::string CheckQueues(const QueueHistory& history) { return QueueChecker(history).Run(); }

}  // namespace sim
