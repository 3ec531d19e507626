// Moves a keyspace's values between memory and their files (docs/internals/tiering.md). It belongs
// to the keyspace's thread.
//
// A cold or compressed item must be loaded before its value is used. Fetch only reads ahead: it
// changes no item. Load always takes the value from the item's present location, so a late read
// cannot undo a write.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

#include "base/memory_budget.h"
#include "storage/keyspace/eviction.h"
#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/value_codec.h"
#include "storage/tier/garbage.h"
#include "storage/tier/stored_dictionary.h"
#include "storage/tier/value_reads.h"

namespace storage {

using ValueHandle = std::shared_ptr<const ValueRead>;  // It keeps a fetched value at hand.

enum class Urgency { kCommand, kScan };

struct LoadBudget {
  base::BudgetRef budget;
  base::MemoryUse use;
};

// For a caller that has asked for the memory already.
inline constexpr LoadBudget kGrantedLoad = {base::kUnlimitedMemory, base::MemoryUse::kReplica};

// A value for reading: the item itself, or a loaded copy with its key, deadline and note.
struct ReadItem {
  const Item* item = nullptr;  // Valid until the keyspace changes, unless it is the copy.
  ItemPtr copy = nullptr;
};

class ValueReader {
 public:
  virtual ~ValueReader() = default;
  // Runs ReadValues on another thread, and later sets `has_arrived` on this one.
  virtual void Start(std::shared_ptr<ValueRead> read, Urgency urgency) = 0;
};

// What one checkpoint does with values.
struct TierPlan {
  bool places = false;        // Movable values go into value files.
  bool adopts = false;        // Also those that have not changed.
  bool places_small = false;  // For tests: also values that are too small to be worth it.
  ValueFiles files = {};
  std::set<uint32_t> emptied = {};  // The values in these files move into new ones.
  bool places_bulky = true;         // See IsBulky.
  bool has_newer_rows = false;      // See CheckpointInfo.
  bool obeys_limit = false;         // See PlacingWriter.
  // A value that stays in its row remains compressed if it has one of these.
  StoredDictionaries dictionaries = {};
  bool wants_full = false;  // Only a full checkpoint removes the dictionaries that are outdated.
};

// What the checkpoints of a replica are to do; see TierPlan.
struct Placing {
  bool places = false;
  bool places_small = false;
  bool places_bulky = true;
  uint64_t room_bytes = UINT64_MAX;  // On the disk, for records that move.
};

using KeyName = std::pair<int, std::string>;  // With its database.

class ValueTier {
 public:
  explicit ValueTier(Keyspace& keyspace) : keyspace_(keyspace) {}

  // Whether Load and Read need not wait for the disk.
  bool IsAtHand(const ItemHead& item) const;
  // Begins to read a cold value, unless that has begun. Without a reader, it waits for the disk.
  ValueHandle Fetch(const ItemHead& item, Urgency urgency);
  // Both wait for the disk unless the value is at hand. The item does not move. Loads ask `memory`
  // by what their values take once decoded, and fail with kNoMemory.
  Status Load(int database, ItemHead& item, const LoadBudget& memory, Urgency urgency);
  // For a scan, which must not displace hot values.
  Result<ReadItem> Read(const ItemHead& item, const LoadBudget& memory);
  // The same for a cold item that may have left the keyspace. A read with blocks serves only once.
  Result<ReadItem> Read(const ItemHead& cold, const ValueRead& read, const LoadBudget& memory);

  // These reads of a placed value are not shared, and do not put it at hand.
  ValueHandle Check(const ItemHead& item);  // It only shows whether the record can be read.
  ValueHandle FetchEncoding(const ItemHead& item);
  // For a cold value with blocks. `use` gets a copy of the item on the reading thread.
  ValueHandle FetchInto(const ItemHead& item, std::function<void(const Item&)> use);

  // A suspect is a key whose read has failed. The keyspace's owner examines it, and calls Settle.
  // The handle arrives then, with kCorrupt if no replica has the value. It is null if there are too
  // many suspects.
  static constexpr size_t kSuspectsMax = 4096;
  ValueHandle Suspect(const ItemHead& item);
  // Returns null unless the value at hand has failed, and may yet return.
  ValueHandle SuspectIfFailed(const ItemHead& item);
  static bool IsHopeless(const ValueRead& arrived) { return !arrived.file && !arrived.value; }
  const auto& suspects() const { return suspects_; }
  void Settle(const KeyName& key, bool is_hopeless);
  // The item is cold. A search index that has skipped it takes it again once it is readable.
  void SetUnreadable(int database, ItemHead& item, bool is_unreadable);
  // Gives the key a lost value, also if it was absent. Its tags stay.
  void Lose(int database, std::string_view key, bool keeps_deadline);
  // Replaces the key by a peer's, or deletes it for null. The keyspace's observer sees no change.
  void Restore(const KeyName& key, ItemPtr item);
  // The bytes that handles hold or wait for, as of the last ForgetReads and later fetches.
  size_t fetched_bytes() const { return fetched_bytes_; }
  uint64_t loaded_bytes() const { return loaded_bytes_; }  // The memory of all loads so far.
  void ForgetReads();                                      // Those without a handle.

  // For work that finds its keys as it goes. While its caller is ready to run it again, this
  // fetches a value that is not at hand and returns true. The work must then not use the value.
  bool Misses(const ItemHead& item, Urgency urgency = Urgency::kCommand);
  void ExpectMisses() { expects_misses_ = true; }
  bool expects_misses() const { return expects_misses_; }
  bool has_missed() const { return !missed_.empty(); }
  std::vector<ValueHandle> TakeMissed();  // It ends ExpectMisses.

  struct Candidate {
    double worth;
    Database* database;
    Item* item;
  };
  // Adds the next few values that can be dropped. They stay valid until the keyspace changes.
  void Sample(size_t count, EvictionPolicy::Order order, std::vector<Candidate>& sample);
  static void Drop(const Candidate& candidate);
  void DropAll();  // Every value that has a location.
  // The value must not be cold. The next checkpoint writes it again.
  void Unplace(int database, ItemHead& item);

  // Drops a value that is in a file, but in no checkpoint. Call Unplace before it is written.
  void DropSpilled(int database, const HashedKey& key, const Location& location);
  void AddFile(const std::shared_ptr<ValueFile>& file) { files_.emplace(file->number(), file); }
  // All of them, or only those among `numbers`.
  void ReleaseEmptyFiles(const std::set<uint32_t>* numbers = nullptr);
  const ValueFiles& files() const { return files_; }
  uint64_t failed_loads() const { return failed_loads_; }  // Those for which the disk is to blame.
  // The files in which a read of any thread has failed since the last call.
  std::set<uint32_t> TakeFailedFiles();
  // Whether a checkpoint would remove enough files. Without `places` any file is enough.
  bool HasGarbage(bool places) const;
  TierPlan Plan(const Placing& placing);
  bool has_adopted() const { return has_adopted_; }  // All clean, movable values have a location.
  void set_adopted(bool adopted) { has_adopted_ = adopted; }
  void set_stored_dictionary_bytes(size_t bytes) { stored_dictionary_bytes_ = bytes; }
  void OnFlushed() { was_flushed_ = true; }  // The stored dictionaries hold text of deleted values.

  struct Counts {
    uint64_t loads = 0;  // For commands.
    uint64_t blocking_reads = 0;
  };
  Counts TakeCounts() { return std::exchange(counts_, {}); }

 private:
  static constexpr size_t kLoadStepBytes = 256 << 10;

  std::shared_ptr<ValueRead> NewRead(const ItemHead& item) const;
  ValueHandle Start(std::shared_ptr<ValueRead> read, Urgency urgency);
  ValueHandle ReadNow(const ItemHead& item);
  bool MayLoad(size_t bytes, const LoadBudget& memory);
  Status Expand(int database, ItemHead& item, const LoadBudget& memory);
  bool Fill(Item* item, const ValueRead& read);
  std::unexpected<Error> FailLoad(const ItemHead& item, const ValueRead& read);
  std::vector<FileUse> ReadableFiles() const;
  uint64_t RecordBytesIn(uint32_t file) const;

  Keyspace& keyspace_;
  ValueFiles files_;
  std::unordered_map<uint64_t, std::shared_ptr<ValueRead>> reads_;  // By Location::id.
  size_t fetched_bytes_ = 0;
  uint64_t loaded_bytes_ = 0;
  uint64_t granted_bytes_ = kLoadStepBytes;  // Loading asks again when loaded_bytes_ passes this.
  bool expects_misses_ = false;
  std::vector<ValueHandle> missed_;
  size_t sampled_database_ = 0;  // A position in Keyspace::databases_in_use.
  uint64_t sample_cursor_ = 0;
  bool has_adopted_ = false;
  size_t stored_dictionary_bytes_ = 0;  // In the newest checkpoint.
  bool was_flushed_ = false;            // Since the last plan.
  uint64_t failed_loads_ = 0;
  std::map<uint32_t, uint64_t> taken_failures_;  // By file.
  std::map<KeyName, std::shared_ptr<ValueRead>> suspects_;
  Counts counts_;
};

}  // namespace storage
