// Turns the keys of some slots into a sequence of changes, while clients keep writing them. A
// keyspace that applies the sequence until it is exhausted has the same keys in those slots.
//
// A key that changes after it was copied is copied again. A large value would make that too slow,
// so its effects are passed on instead. Values that need several slices come after the walk, one at
// a time. Each is frozen and read in pieces, and its effects wait behind the last piece.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "discovery/home_keys.h"
#include "server/partition/execution/partition.h"
#include "server/partition/execution/slot_record.h"
#include "server/partition/host/slot_moves/key_walk.h"
#include "storage/keyspace/frozen_value.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {

class SlotCopier final : private ChangeListener {
 public:
  struct Options {
    size_t slice_bytes = 128 << 10;  // Bounds the time for which other commands wait.
    size_t large_bytes = 16 << 10;
    // These bound what collects while the target is slow or silent.
    size_t effect_bytes_max = 16 << 20;  // Beyond it, a large value is copied again.
    size_t changed_keys_max = 250'000;   // Beyond it, the sequence is broken.
    size_t piece_bytes_min = 1024;       // For frozen values, whatever `slice_bytes` is.
  };

  // The partition must lead, and have no other copier.
  SlotCopier(Partition& partition, discovery::KeySet moving, const Options& options);
  ~SlotCopier() override { partition_.entry().set_listener(nullptr); }

  // Returns the changes of clients since the last call, and with `walks` the next keys. It seals
  // the open entry.
  std::vector<KeyChange> Next(bool walks);

  // Whether copied keys were flushed. Then call AddFlushes before any further change is sent.
  bool has_flushed() const { return !flushed_.empty(); }
  // Adds kFlushed to the changes that the target has yet to confirm. Their keys are copied again.
  void AddFlushes(std::vector<KeyChange>& unconfirmed);
  // Every key has been copied once.
  bool has_walked() const {
    return walk_.done() && walked_large_.empty() && cold_walked_ == 0 &&
           !(frozen_ && frozen_->is_walked);
  }
  size_t backlog() const {
    return changed_.size() + cold_.size() + ready_.size() + large_backlog() + flushed_.size();
  }
  size_t large_backlog() const {
    return changed_large_.size() + (frozen_ && !frozen_->is_walked ? 1 : 0);
  }
  // The current value takes too long for a lock on the partition.
  bool reads_huge_value() const {
    return frozen_ && frozen_->memory_bytes > options_.effect_bytes_max;
  }
  // The next value needs more memory than there is.
  bool is_blocked() const { return is_blocked_; }
  bool awaits_disk() const {
    return awaits_cold() || (awaited_huge_ && !awaited_huge_->has_arrived);
  }
  // The last call of Next has kept back effects, because the target would take long for them all.
  bool is_paced() const { return is_paced_; }
  // The keys whose writers should wait now, or their values would be copied again and again.
  std::vector<std::string> KeysToHold() const;
  // The sequence cannot continue: databases were swapped, too many
  // keys have changed, or too many values cannot be read.
  bool broken() const { return broken_ || partition_.keyspace().swaps() != swaps_; }

 private:
  using Key = std::pair<std::string, int>;  // With its database.

  struct Frozen {
    Key key;
    std::unique_ptr<storage::FrozenValue> value;
    bool is_walked;
    uint32_t access;
    size_t memory_bytes;
    size_t bytes_per_effort;
    base::Reservation record_memory;
    size_t read_bytes = 0;
    std::vector<KeyChange> effects = {};
    size_t effect_bytes = 0;

    size_t kept_bytes() const { return effect_bytes + value->preserved_bytes(); }
  };

  struct Cold {
    Key key;
    storage::ValueHandle handle;
    bool is_walked;
  };

  // ChangeListener
  void OnChange(int database, const storage::HashedKey& key) override;
  void OnClear(int database) override {
    if (databases_.contains(database)) flushed_.insert(database);
  }
  void OnSealed(std::string_view payload) override;

  void OnEffect(int database, std::span<const std::string_view> effect, int64_t now_ms);
  void StopFollowing(std::string_view name);
  void Copy(int database, const storage::Item& item);
  size_t piece_bytes() const { return std::max(options_.slice_bytes, options_.piece_bytes_min); }
  void CopyOrPostpone(int database, const storage::ItemHead& item, bool is_walked);
  void Await(Cold cold);
  void CopyCold(size_t bytes_max);
  void CopyLost(int database, const storage::ItemHead& item);
  bool LoadHuge(const Key& key);
  bool awaits_cold() const { return !cold_.empty() && !cold_.front().handle->has_arrived; }
  void ReadLarge(bool walks);
  bool FreezeNext();
  void Add(KeyChange change);
  std::vector<KeyChange> TakeReady(size_t bytes_max);

  Partition& partition_;
  const discovery::KeySet moving_;
  const Options options_;
  const uint64_t swaps_ = partition_.keyspace().swaps();
  KeyWalk walk_;
  std::set<int> databases_;  // Those of the keys that were copied.
  std::set<int> flushed_;    // Those of databases_ that were flushed since AddFlushes.
  std::set<Key> changed_;
  std::set<Key> followed_;  // Their effects are passed on.
  // Followed keys that a command with several keys or databases has changed in the open entry.
  std::set<std::string, std::less<>> changed_jointly_;
  std::set<Key> walked_large_;   // They wait to be frozen, like the next.
  std::set<Key> changed_large_;  // Those that have changed since the walk.
  std::optional<Frozen> frozen_;
  std::deque<Cold> cold_;  // Their values are on their way from the disk.
  size_t cold_bytes_ = 0;
  size_t cold_walked_ = 0;
  storage::ValueHandle awaited_huge_;  // The next value to be frozen.
  std::map<Key, int> huge_copies_;     // How often each huge value has been frozen.
  bool is_blocked_ = false;
  std::deque<KeyChange> ready_;
  size_t ready_bytes_ = 0;
  size_t effect_bytes_ = 0;    // A part of those.
  size_t recent_changes_ = 0;  // Changes and effects since the last call of Next.
  bool is_paced_ = false;
  bool broken_ = false;
};

}  // namespace server
