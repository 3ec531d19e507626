// Compresses the values of a keyspace that are not in use (docs/internals/compression.md). It
// belongs to the keyspace's thread, and ValueTier loads the values again.
//
// A value that was written or loaded waits in a queue, and goes round again if it was used
// meanwhile. Compressing invalidates pointers to items, as a change does.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/tiering/dictionaries.h"

namespace storage {

class Compressor {
 public:
  struct Terms {
    bool expands = false;    // All values become plain again.
    bool is_forced = false;  // For tests: every value at once, however small or hot.
    size_t spare_bytes = 0;  // What queued values may take, if that exceeds their usual room.
    uint64_t now_ms = 0;
    uint64_t idle_ms = 0;  // How long a value waits while there is room.
  };

  // Meanwhile, values that are loaded stay so.
  class Pause {
   public:
    explicit Pause(const Keyspace& keyspace) : compressor_(keyspace.compressor()) {
      if (compressor_ != nullptr) ++compressor_->pauses_;
    }
    ~Pause() {
      if (compressor_ != nullptr) --compressor_->pauses_;
    }
    Pause(const Pause&) = delete;
    Pause& operator=(const Pause&) = delete;

   private:
    Compressor* const compressor_;
  };

  // Returns the keyspace's compressor. A new one goes through the present values too.
  static Compressor& Start(Keyspace& keyspace);
  static void StopIfExpanded(Keyspace& keyspace);

  // What work must ask its budget for if it loads that much at once.
  static size_t BeyondOwnRoom(size_t bytes) {
    return bytes - std::min(bytes, 2 * CompressedValue::kPlainBytesMax);
  }

  const Terms& terms() const { return terms_; }
  void SetTerms(const Terms& terms);
  Dictionaries& dictionaries() { return dictionaries_; }

  // Call it between commands. While the queue exceeds its room, it works off twice of what has been
  // added, so that neither writes nor reads outrun the background.
  void KeepUp() {
    if (added_bytes_ != 0) WorkOffAdded();
  }
  size_t added_bytes() const { return added_bytes_; }  // Since then.
  enum class Shrinking {
    kEnded,     // Any remaining excess is for eviction.
    kUnderWay,  // Further calls will free more, and the excess can wait for them.
  };
  // Does a bounded amount of work towards a charge of at most `bytes_max`.
  Shrinking ShrinkTo(size_t bytes_max);
  // For a node that is short of memory. Returns true if the background may soon free some.
  bool Hasten() {
    return !terms_.expands && (dictionaries_.Hasten() || sweep_ || wanted_sweep_ != Scope::kNone);
  }
  bool Step();  // One piece of background work, apart from trainings. False: there is none.
  // Does all work at once, trainings too. It is for a thread that loads a keyspace.
  void CatchUp();

  // The keyspace reports these.
  void OnPlain(int database, uint64_t hash, Item& item);  // It is new or changed, and not queued.
  void OnTablesExchanged();                               // The queue no longer finds its items.
  void OnCleared();                                       // One of its databases.
  void Load(int database, Item& compressed);              // The item does not move.

 private:
  static constexpr size_t kRoomBytesMin = 16 << 10;  // It is not charged.

  // Items move and vanish, so an entry names no item, and may be outdated.
  struct Entry {
    uint64_t hash;
    int database;
    uint32_t since_ms = 0;
    // The value as it was loaded. It saves the work if the payload still has this checksum.
    CompressedPtr kept = nullptr;
    uint64_t checksum = 0;
  };

  explicit Compressor(Keyspace& keyspace) : keyspace_(keyspace) {}

  Item* Find(const Entry& entry) const;
  void Push(Entry entry);
  Entry Pop();
  void Enqueue(Entry entry, Item& item, uint8_t uses);
  bool Exceeds(size_t spare_bytes) const;
  bool Wants(const ItemHead& item) const;
  bool WantsAgain(const Entry& entry, const Item& item) const;
  bool IsAsLoaded(const Entry& entry, std::string_view payload) const;
  bool MayCompressNow(const Item& item) const;
  void WorkOffAdded();
  size_t TakeOldest(bool is_idle);
  void Compress(Entry entry, Item& item);
  bool WorkTowards(size_t bytes_max);
  bool Sweep();
  void Review(Entry entry);
  void Conclude();
  void CountDictionaries();

  Keyspace& keyspace_;
  KeyspaceState& state_ = keyspace_.state_;
  Terms terms_;
  Dictionaries dictionaries_{keyspace_};
  size_t dictionary_bytes_ = 0;
  std::deque<Entry> queue_;
  // Eviction waits while the items take no more than this. It only falls, and is 0 once the values
  // from before the start are compressed.
  size_t starting_bytes_ = state_.item_bytes + state_.tally.cold_bytes;
  size_t added_bytes_ = 0;
  size_t worked_bytes_ = 0;           // All that zstd has been given.
  size_t worked_bytes_at_sweep_ = 0;  // At the last one that CatchUp has run.
  int pauses_ = 0;
  // A sweep gives each value the state and the dictionary that it would get now.
  enum class Scope { kNone, kUnqueued, kAll };
  Scope wanted_sweep_ = Scope::kUnqueued;
  Scope sweep_scope_ = Scope::kNone;
  std::optional<EvenWalk> sweep_;
  std::vector<Entry> swept_;  // Visited, and not yet reviewed.
};

}  // namespace storage
