// What a database knows about the notes of its items: the keys of each tag, the leases, and the
// invalidations that have overtaken those.
//
// A lease may not store a tag that was invalidated after the lease was granted, because its holder
// may be computing from old data. The holder may learn the value's tags only while it computes, so
// an invalidation cannot tell which leases it affects. Leases therefore get ascending serials, and
// an invalidation leaves a fence with the newest serial. A fence is dropped once no earlier lease
// is left.
//
// Serials and fences are not stored: each replica derives its own from the log, and a lease from a
// checkpoint counts as overtaken by every tag. That costs one more computation, and never a stale
// value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>

#include "storage/keyspace/item.h"
#include "storage/keyspace/note.h"
#include "storage/keyspace/recent_tags.h"
#include "storage/keyspace/tag_index.h"

namespace storage {

class NoteIndex {
 public:
  // Beyond this many fences, the oldest leases count as overtaken by every tag.
  static constexpr size_t kTagFencesMax = 32768;

  // It tracks its memory in `account`, which must outlive it. `database` is its first owner.
  NoteIndex(uint64_t hash_seed, int database, size_t& account);
  ~NoteIndex() { *account_ -= memory_bytes_; }
  NoteIndex(const NoteIndex&) = delete;
  NoteIndex& operator=(const NoteIndex&) = delete;

  void MoveAccountTo(size_t& account);

  // The item must have a note, and keep it and its visibility between these two calls.
  void Add(uint64_t key_hash, const Item& item);
  void Remove(uint64_t key_hash, const Item& item);

  size_t hidden_count() const { return hidden_count_; }
  size_t lease_count() const { return lease_count_; }  // Lapsed ones included.
  size_t memory_bytes() const { return memory_bytes_; }
  // Another index has another id, and the positions and moves of this one mean nothing there.
  uint64_t id() const { return id_; }
  // See TagIndex::Scan.
  void Scan(std::string_view tag, uint64_t first_key_hash,
            base::FunctionRef<bool(uint64_t key_hash)> visit) const;

  uint64_t NextSerial() { return ++last_serial_; }
  void FenceTag(std::string_view tag);
  bool IsOvertaken(const KeyLease& lease, const Tags& tags) const;
  bool IsOvertakenByAnyTag(const KeyLease& lease) const {
    return lease.serial <= tag_fences_.last();
  }

  // A key that is renamed or copied may slip past a running invalidation. Such moves are numbered,
  // both where the key leaves and where it arrives.
  void CountMove(const Tags& tags);
  uint64_t last_move() const { return moves_.last(); }
  uint64_t LastMoveOf(std::string_view tag) const { return moves_.LastOf(HashOf(tag)); }

 private:
  friend class Defragmenter;

  static constexpr size_t kMovesMax = 8192;

  uint64_t HashOf(std::string_view tag) const;
  void DropOldTagFences();
  void Account();

  const uint64_t hash_seed_;
  const uint64_t id_;
  size_t* account_;
  size_t memory_bytes_ = 0;
  TagIndex keys_;
  size_t hidden_count_ = 0;
  size_t lease_count_ = 0;
  std::set<uint64_t> serials_;  // Of the leases that have one.
  uint64_t last_serial_ = 0;
  RecentTags tag_fences_{kTagFencesMax};
  RecentTags moves_{kMovesMax};
};

}  // namespace storage
