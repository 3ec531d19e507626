// Compresses the values of a keyspace that are not in use (docs/internals/compression.md). It
// belongs to the keyspace's thread, and ValueTier loads the values again.
//
// A value that was written or loaded waits in a queue, and goes round again if it was used
// meanwhile. A sweep finds the plain values that are in no queue. Compressing invalidates pointers
// to items, as a change does.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/tiering/compression_batch.h"
#include "storage/keyspace/tiering/dictionaries.h"

namespace storage {

class Compressor {
 public:
  enum class Room {
    kAmple,   // New values do not even enter the queue.
    kEnough,  // Only the queue's overflow is compressed.
    kShort,   // So are idle values, and those that a sweep finds.
  };
  struct Terms {
    bool expands = false;    // All values become plain again.
    bool is_forced = false;  // For tests: every value at once, however small or hot.
    // Commands leave the work to batches, and values stay plain while those are behind. So do the
    // values for which the work would not pay.
    bool is_auto = false;
    bool rests = false;                              // With is_auto: no batch will run soon.
    bool is_loading = false;                         // See CompressingLoad; also for a replay.
    std::shared_ptr<const Realms> realms = nullptr;  // Null: all keys may share dictionaries.
    Room room = Room::kShort;
    size_t spare_bytes = 0;       // What queued values may take, if that exceeds their usual room.
    size_t bytes_max = SIZE_MAX;  // With is_auto: above this charge, commands do compress.
    size_t loaded_plain_bytes = 0;  // A load compresses only what keeps it below this size.
    uint64_t now_ms = 0;
    uint64_t idle_ms = 0;  // How long a value waits while the queue has room.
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
  void SetRoom(Room room);
  Dictionaries& dictionaries() { return dictionaries_; }
  void Conclude();  // Adopts the result of a training that has ended.
  DictionaryPtr Adopt(const StoredDictionary& stored);  // See Dictionaries::Adopt.
  bool WouldUse(const Dictionary& dictionary, const ItemHead& item);
  // Whether a cache evicts instead of waiting for compression.
  bool yields() const { return terms_.is_auto && terms_.now_ms >= insists_until_ms_; }
  // For keys that come from a backup or another server, and so must not outrun the batches. It
  // suspends `yields` for a few seconds.
  void Insist();

  // Call it between commands. It keeps the queue within its room, however fast clients write or
  // read. While it yields, the values that leave the queue here may stay plain.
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
  bool Hasten();

  // One piece of background work, apart from trainings. It may add a value to `batch`, which the
  // caller then runs and installs. Returns false if there is no work.
  bool Step(CompressionBatch& batch);
  bool has_backlog() const;               // The queue's overflow would fill a batch.
  void Install(CompressionBatch& batch);  // It skips the values that have changed.

  // Whether a read should copy a compressed string instead of loading it. That is so until the key
  // is read again soon, so that a scan or a rare key displaces no hot value.
  bool IsFirstRead(uint64_t hash);

  // The keyspace reports these.
  void OnPlain(int database, uint64_t hash, Item& item);  // It is new or changed, and not queued.
  void OnTablesExchanged();                               // The queue no longer finds its items.
  void OnRenamed(int database, Item& compressed, std::string_view old_key);
  void OnFlushed();                           // All of its databases.
  void Load(int database, Item& compressed);  // The item does not move.

 private:
  friend class CompressingLoad;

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
  // Gets a value that needs zstd, and is in no queue.
  using Sink = base::FunctionRef<void(Entry entry, Item& item)>;
  // A sweep gives each value of its scope the state and the dictionary that it would get now. It
  // leaves plain values alone while there is room.
  enum class Scope { kNone, kPlain, kUnqueued, kAll };

  explicit Compressor(Keyspace& keyspace) : keyspace_(keyspace) {}

  Item* Find(const Entry& entry) const;
  void Push(Entry entry);
  Entry Pop();
  void Enqueue(Entry entry, Item& item, uint8_t uses);
  size_t OverflowBytes(size_t spare_bytes) const;
  bool Exceeds(size_t spare_bytes) const;
  bool MustStayPlain(const ItemHead& item) const;
  bool Wants(const ItemHead& item) const;
  bool IsAsLoaded(const Entry& entry, const Item& item) const;
  bool MayCompressNow(const Item& item) const;
  void WorkOffAdded();
  bool MustTakeOldest() const;
  size_t TakeOldest(bool is_idle, Sink sink);
  bool WorkTowards(size_t bytes_max);

  void CompressNow(const Entry& entry, Item& item);
  void AddTo(CompressionBatch& batch, const Entry& entry, const Item& item);
  void PassOver(const Item& item);
  void Store(const Entry& entry, Item& item, CompressedPtr value);
  size_t batch_bytes() const;
  size_t waiting_bytes_max() const;

  void WantSweep(Scope scope) { wanted_sweep_ = std::max(wanted_sweep_, scope); }
  void WantSweepForPassedOver(size_t bytes_per_key);
  bool Sweep(Sink sink, bool is_short);
  bool BeginSweep(bool is_short);
  bool IsSwept(const ItemHead& item, bool is_short) const;
  void Review(Entry entry, Sink sink);
  void ReviewCompressed(Entry entry, Item& item, Sink sink);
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
  size_t worked_bytes_ = 0;       // All that zstd has been given.
  size_t passed_over_bytes_ = 0;  // Of values that have stayed plain since the last sweep began.
  uint64_t passed_over_ms_ = 0;
  uint64_t insists_until_ms_ = 0;
  int pauses_ = 0;
  const std::shared_ptr<void> batch_token_ = std::make_shared<char>();
  std::vector<uint16_t> first_reads_;  // Parts of the hashes of keys. Newer ones overwrite them.
  bool awaits_room_ = false;           // A sweep has left out values that would have grown.
  bool has_unswept_ = false;           // Plain values outside the queue, which may shrink.
  Scope wanted_sweep_ = Scope::kUnqueued;  // Never kPlain.
  Scope sweep_scope_ = Scope::kNone;
  std::optional<EvenWalk> sweep_;
  std::vector<Entry> swept_;  // Visited, and not yet reviewed.
};

}  // namespace storage
