// What a database knows about the notes of its items: the keys of each tag, the leases, and the
// invalidations that have overtaken those.
//
// A lease may not store a tag that was invalidated after the lease was granted. Leases therefore
// get ascending serials, and an invalidation leaves a fence with the newest serial. A fence is
// dropped once no earlier lease is left. Serials and fences are not stored: each replica derives
// its own from the log, and a lease from a checkpoint counts as overtaken by every tag.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <string_view>
#include <unordered_map>

#include "storage/keyspace/item.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/tag_index.h"

namespace storage {

class NoteIndex {
 public:
  // Beyond this many fences, the oldest leases count as overtaken by every tag.
  static constexpr size_t kFencesMax = 32768;

  // It tracks its memory in `account`, which must outlive it.
  NoteIndex(uint64_t hash_seed, size_t& account) : hash_seed_(hash_seed), account_(account) {}
  ~NoteIndex() { account_ -= memory_bytes_; }
  NoteIndex(const NoteIndex&) = delete;
  NoteIndex& operator=(const NoteIndex&) = delete;

  // The item must have a note, and keep it and its visibility between these two calls.
  void Add(uint64_t key_hash, const Item& item);
  void Remove(uint64_t key_hash, const Item& item);

  size_t hidden_count() const { return hidden_count_; }
  size_t lease_count() const { return lease_count_; }  // Lapsed ones included.
  size_t memory_bytes() const { return memory_bytes_; }
  // See TagIndex::Scan.
  void Scan(std::string_view tag, uint64_t first_key_hash,
            base::FunctionRef<bool(uint64_t key_hash)> visit) const;

  uint64_t NextSerial() { return ++last_serial_; }
  void Fence(std::string_view tag);
  bool IsOvertaken(const Lease& lease, const Tags& tags) const;

  // A renamed key may slip past a running invalidation, which therefore starts again if the count
  // for its tag has changed. Tags share counters.
  void CountMove(const Tags& tags);
  uint64_t MovesOf(std::string_view tag) const { return moves_[HashOf(tag) % moves_.size()]; }

 private:
  struct PastFence {
    uint64_t tag;
    uint64_t serial;
  };

  uint64_t HashOf(std::string_view tag) const;
  void DropOldFences();
  void Account();

  const uint64_t hash_seed_;
  size_t& account_;
  size_t memory_bytes_ = 0;
  TagIndex keys_;
  size_t hidden_count_ = 0;
  size_t lease_count_ = 0;
  std::set<uint64_t> serials_;  // Of the leases that have one.
  uint64_t last_serial_ = 0;
  std::unordered_map<uint64_t, uint64_t> fences_;  // From a tag to its newest fence.
  std::deque<PastFence> fence_order_;
  uint64_t dropped_serial_ = 0;  // Of the newest fence that was dropped.
  std::array<uint64_t, 64> moves_ = {};
};

}  // namespace storage
