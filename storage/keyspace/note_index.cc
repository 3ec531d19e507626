#include "storage/keyspace/note_index.h"

#include <utility>

#include "storage/keyspace/key_hash.h"

namespace storage {

NoteIndex::NoteIndex(uint64_t hash_seed, int database, size_t& account)
    : hash_seed_(hash_seed),
      id_(KeyHash({}, hash_seed) + static_cast<uint64_t>(database)),
      account_(&account) {}

void NoteIndex::MoveAccountTo(size_t& account) {
  *std::exchange(account_, &account) -= memory_bytes_;
  account += memory_bytes_;
}

void NoteIndex::Add(uint64_t key_hash, const Item& item) {
  const Note note = item.note();
  note.tags.ForEach([&](std::string_view tag) { keys_.Insert({HashOf(tag), key_hash}); });
  if (item.hidden()) ++hidden_count_;
  if (note.lease.token != 0) ++lease_count_;
  if (note.lease.serial != 0) serials_.insert(note.lease.serial);
  DropOldTagFences();
  Account();
}

// A note that changes is removed and added again, so its lease's fences must stay for now.
void NoteIndex::Remove(uint64_t key_hash, const Item& item) {
  DropOldTagFences();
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

void NoteIndex::FenceTag(std::string_view tag) {
  tag_fences_.Add(HashOf(tag), last_serial_);
  DropOldTagFences();
  Account();
}

bool NoteIndex::IsOvertaken(const KeyLease& lease, const Tags& tags) const {
  bool overtaken = false;
  tags.ForEach([&](std::string_view tag) {
    if (lease.serial <= tag_fences_.LastOf(HashOf(tag))) overtaken = true;
  });
  return overtaken;
}

void NoteIndex::CountMove(const Tags& tags) {
  tags.ForEach([this](std::string_view tag) { moves_.Add(HashOf(tag), moves_.last() + 1); });
  Account();
}

uint64_t NoteIndex::HashOf(std::string_view tag) const { return KeyHash(tag, hash_seed_); }

// If an undo brings back a lease whose fences are gone, every tag overtakes it.
void NoteIndex::DropOldTagFences() {
  tag_fences_.ForgetBefore(serials_.empty() ? UINT64_MAX : *serials_.begin());
}

void NoteIndex::Account() {
  constexpr size_t kSerialBytes = 48;
  const size_t bytes = keys_.memory_bytes() + serials_.size() * kSerialBytes +
                       tag_fences_.memory_bytes() + moves_.memory_bytes();
  *account_ += bytes - std::exchange(memory_bytes_, bytes);
}

}  // namespace storage
