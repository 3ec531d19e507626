// Turns the keys of some slots into a sequence of changes, while clients keep writing them. A
// keyspace that applies the sequence until it is exhausted has the same keys in those slots.
//
// A key that changes after it was copied is copied again. A large value would make that too slow,
// so its effects are passed on instead.
#pragma once

#include <deque>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/partition/execution/partition.h"
#include "server/partition/execution/slot_record.h"
#include "server/partition/host/slot_moves/key_walk.h"

namespace server {

class SlotCopier final : private ChangeListener {
 public:
  struct Options {
    size_t slice_bytes = 128 << 10;  // Bounds the time for which other commands wait.
    size_t large_bytes = 16 << 10;
    // These bound what collects while the target is slow or silent.
    size_t effect_bytes_max = 16 << 20;  // Beyond it, a large value is copied again.
    size_t changed_keys_max = 250'000;   // Beyond it, the sequence is broken.
  };

  // The partition must lead, and have no other copier.
  SlotCopier(Partition& partition, discovery::SlotSet slots, const Options& options);
  ~SlotCopier() override { partition_.entry().set_listener(nullptr); }

  // Returns the changes of clients since the last call, and with `walks` the next keys. It seals
  // the open entry.
  std::vector<KeyChange> Next(bool walks);

  bool has_walked() const { return walk_.done(); }
  size_t backlog() const { return changed_.size() + ready_.size(); }
  // The sequence cannot continue: copied keys were cleared, databases were swapped, or too many
  // keys have changed.
  bool broken() const { return broken_ || partition_.keyspace().swaps() != swaps_; }

 private:
  using Key = std::pair<std::string, int>;  // With its database.

  // ChangeListener
  void OnChange(int database, const storage::HashedKey& key) override;
  void OnClear(int database) override { broken_ = broken_ || databases_.contains(database); }
  void OnSealed(std::string_view payload) override;

  void OnEffect(int database, std::span<const std::string_view> effect, int64_t now_ms);
  void StopFollowing(std::string_view name);
  void Copy(int database, const storage::Item& item);
  void Add(KeyChange change);

  Partition& partition_;
  const discovery::SlotSet slots_;
  const Options options_;
  const uint64_t swaps_ = partition_.keyspace().swaps();
  KeyWalk walk_;
  std::set<int> databases_;  // Those of the keys that were copied.
  std::set<Key> changed_;
  std::set<Key> followed_;  // Their effects are passed on.
  // Followed keys that a command with several keys or databases has changed in the open entry.
  std::set<std::string, std::less<>> changed_jointly_;
  std::deque<KeyChange> ready_;
  size_t ready_bytes_ = 0;
  size_t effect_bytes_ = 0;  // A part of those.
  bool broken_ = false;
};

}  // namespace server
