#include "storage/keyspace/note_index.h"

#include <algorithm>
#include <utility>

#include "storage/keyspace/key_hash.h"

namespace storage {

void NoteIndex::Add(uint64_t key_hash, const Item& item) {
  const Note note = item.note();
  note.tags.ForEach([&](std::string_view tag) { keys_.Insert({HashOf(tag), key_hash}); });
  if (item.hidden()) ++hidden_count_;
  if (note.lease.token != 0) ++lease_count_;
  if (note.lease.serial != 0) serials_.insert(note.lease.serial);
  DropOldFences();
  Account();
}

// A note that changes is removed and added again, so its lease's fences must stay for now.
void NoteIndex::Remove(uint64_t key_hash, const Item& item) {
  DropOldFences();
  const Note note = item.note();
  note.tags.ForEach([&](std::string_view tag) { keys_.Erase({HashOf(tag), key_hash}); });
  if (item.hidden()) --hidden_count_;
  if (note.lease.token != 0) --lease_count_;
  serials_.erase(note.lease.serial);
  Account();
}

void NoteIndex::Scan(std::string_view tag, uint64_t first_key_hash,
                     base::FunctionRef<bool(uint64_t key_hash)> visit) const {
  keys_.Scan({HashOf(tag), first_key_hash}, visit);
}

void NoteIndex::Fence(std::string_view tag) {
  const uint64_t hash = HashOf(tag);
  const auto [fence, is_new] = fences_.try_emplace(hash, last_serial_);
  if (is_new) fence_order_.push_back({hash, last_serial_});
  fence->second = last_serial_;
  DropOldFences();
  Account();
}

bool NoteIndex::IsOvertaken(const Lease& lease, const Tags& tags) const {
  if (tags.empty()) return false;
  bool overtaken = lease.serial <= dropped_serial_;
  tags.ForEach([&](std::string_view tag) {
    const auto fence = fences_.find(HashOf(tag));
    overtaken = overtaken || (fence != fences_.end() && lease.serial <= fence->second);
  });
  return overtaken;
}

void NoteIndex::CountMove(const Tags& tags) {
  tags.ForEach([this](std::string_view tag) { ++moves_[HashOf(tag) % moves_.size()]; });
}

uint64_t NoteIndex::HashOf(std::string_view tag) const { return KeyHash(tag, hash_seed_); }

// An undo may bring back a lease whose fences are gone, so `dropped_serial_` never decreases.
void NoteIndex::DropOldFences() {
  const uint64_t oldest = serials_.empty() ? UINT64_MAX : *serials_.begin();
  while (!fence_order_.empty() &&
         (fence_order_.front().serial < oldest || fence_order_.size() > kFencesMax)) {
    const PastFence first = fence_order_.front();
    fence_order_.pop_front();
    const auto fence = fences_.find(first.tag);
    if (fence->second != first.serial) {
      fence_order_.push_back({first.tag, fence->second});  // The tag was invalidated again.
    } else {
      dropped_serial_ = std::max(dropped_serial_, first.serial);
      fences_.erase(fence);
    }
  }
}

void NoteIndex::Account() {
  constexpr size_t kSerialBytes = 48;
  constexpr size_t kFenceBytes = 56;
  const size_t bytes =
      keys_.memory_bytes() + serials_.size() * kSerialBytes + fences_.size() * kFenceBytes;
  account_ += bytes - std::exchange(memory_bytes_, bytes);
}

}  // namespace storage
