// Tells the holder of blocked commands which of them need its attention: those that have timed out
// or were ended from outside. The others cost nothing, however many there are.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "server/call/key_wait.h"

namespace server {

class WaitAlarms {
 public:
  // `wait` may be null. `deadline_ms` is monotonic, or 0 if there is none.
  void Add(uint64_t id, KeyWait* wait, uint64_t deadline_ms) {
    if (wait != nullptr) wait->ReportTo(ended_, id);
    if (deadline_ms != 0) deadlines_.emplace(deadline_ms, id);
  }
  void RemoveDeadline(uint64_t id, uint64_t deadline_ms) { deadlines_.erase({deadline_ms, id}); }
  void Raise(uint64_t id) { ended_->Add(id); }

  bool HasDue(uint64_t now_ms) const { return ended_->any() || HasTimedOut(now_ms); }
  // An id may occur twice, or belong to a command that has left its holder.
  std::vector<uint64_t> TakeDue(uint64_t now_ms) {
    std::vector<uint64_t> ids = ended_->Take();
    while (HasTimedOut(now_ms))
      ids.push_back(deadlines_.extract(deadlines_.begin()).value().second);
    return ids;
  }

 private:
  bool HasTimedOut(uint64_t now_ms) const {
    return !deadlines_.empty() && deadlines_.begin()->first <= now_ms;
  }

  const std::shared_ptr<EndedWaits> ended_ = std::make_shared<EndedWaits>();
  std::set<std::pair<uint64_t, uint64_t>> deadlines_;  // With their ids.
};

}  // namespace server
