// The keys that MIGRATE is moving. Writes to them wait on all nodes, or a client could take a job
// that the target gets too. A hold ends by itself unless it is renewed, because its node may die.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

namespace server {

struct MigrationHold {
  static constexpr int64_t kLifetimeMs = 1000;

  uint64_t id = 0;
  int32_t database = 0;
  std::vector<uint16_t> slots = {};  // Of the keys, in order. Without any, the hold has ended.

  static auto Fields(auto& self) { return std::tie(self.id, self.database, self.slots); }
};

class MigrationHolds {
 public:
  bool empty() const { return holds_.empty(); }
  // Without a database, it looks at all.
  bool Covers(std::optional<int> database, uint16_t slot) const {
    return std::ranges::any_of(holds_, [&](const auto& entry) {
      const MigrationHold& hold = entry.second.hold;
      return database.value_or(hold.database) == hold.database &&
             std::ranges::binary_search(hold.slots, slot);
    });
  }

  // Holds are numbered from 1 as they begin.
  uint64_t last_number() const { return last_number_; }
  bool HasAnyUpTo(uint64_t number) const {
    return std::ranges::any_of(holds_,
                               [=](const auto& entry) { return entry.second.number <= number; });
  }

  // Begins, renews or ends a hold.
  void Put(const MigrationHold& hold, uint64_t now_ms) {
    if (hold.slots.empty()) {
      holds_.erase(hold.id);
      return;
    }
    Entry& entry = holds_[hold.id];
    if (entry.number == 0) entry = {.hold = hold, .number = ++last_number_};
    entry.until_ms = now_ms + MigrationHold::kLifetimeMs;
  }
  // Returns true if a hold has ended.
  bool Expire(uint64_t now_ms) {
    const auto is_due = [now_ms](const auto& entry) { return entry.second.until_ms <= now_ms; };
    return std::erase_if(holds_, is_due) != 0;
  }

 private:
  struct Entry {
    MigrationHold hold;
    uint64_t number = 0;
    uint64_t until_ms = 0;
  };
  std::map<uint64_t, Entry> holds_;
  uint64_t last_number_ = 0;
};

}  // namespace server
