// The functions of ItemHead, ItemFactory and Database that deal with compressed values.
#include <cassert>
#include <cstdlib>
#include <string>
#include <utility>

#include "storage/keyspace/allocation.h"
#include "storage/keyspace/string_buffer.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/keyspace/value_codec.h"

namespace storage {

size_t ItemHead::queued_bytes() const {
  constexpr size_t kInlineBytes = 256;  // The size of an inline string changes without notice.
  return kQueueEntryBytes + (is_inline() ? kInlineBytes : value_bytes());
}

Item* ItemFactory::WithCompressed(Item* item, CompressedPtr value) {
  if (item->is_inline())
    item = Reshape(item, item->key(), item->has_flag(Item::kExpirySlot), Item::kExternal);
  FreeValue(item);
  item->is_compressed_ = true;
  // Eviction weighs many items, and would otherwise miss the CPU's cache twice for each.
  if (item->type_ == Type::kString) {
    item->set_external(nullptr, value->memory_bytes());
    item->value_size_ = static_cast<uint32_t>(value->encoded_bytes());
  }
  item->Store(item->pointer_offset(), value.release());
  return item;
}

void ItemFactory::Expand(Item* item, uint64_t hash_seed) {
  const CompressedValue& value = item->compressed();
  item->is_compressed_ = false;
  if (item->type_ == Type::kString) {
    const size_t capacity = AllocationBytes(value.encoded_bytes());
    char* const bytes = AllocateBuffer(capacity);
    value.ExpandTo(bytes);
    return item->set_external(bytes, capacity);
  }
  std::string encoded(1, static_cast<char>(item->type_));
  value.AppendTo(encoded);
  Result<ItemPtr> decoded = DecodeValue({}, encoded, hash_seed);
  assert(decoded);
  item->Store(item->pointer_offset(), (*decoded)->pointer());
  std::free(decoded->release());
}

Item* ItemFactory::CloneExpanded(const ItemHead& compressed, uint64_t hash_seed) {
  Item* clone = CloneShell(compressed.resident());
  Expand(clone, hash_seed);
  return clone;
}

void Database::AccountCompression(const Item& item, bool adds) {
  const auto account = [&](size_t TierTally::*sum, size_t bytes) {
    for (TierTally* tally : {&places_.tally, &state_.tally})
      tally->*sum += adds ? bytes : 0 - bytes;
  };
  if (item.is_queued_) return account(&TierTally::queued_bytes, item.queued_bytes());
  const size_t bytes = item.value_bytes();
  const size_t saved = std::max(item.plain_value_bytes(), bytes) - bytes;
  account(&TierTally::compressed_keys, 1);
  account(&TierTally::compressed_bytes, bytes);
  account(&TierTally::saved_bytes, saved);
  if (IsMovable(item)) return;
  account(&TierTally::fixed_compressed_bytes, bytes);
  account(&TierTally::fixed_saved_bytes, saved);
}

void Database::SetQueued(Item& item, bool is_queued) {
  if (item.is_queued_ == is_queued) return;
  assert(!item.is_compressed());
  if (!is_queued) AccountCompression(item, false);
  item.is_queued_ = is_queued;
  if (is_queued) AccountCompression(item, true);
}

void Database::OfferToCompressor(uint64_t hash, Item& item) {
  if (item.is_queued_) return item.CountUse();
  state_.compressor->OnPlain(index_, hash, item);
}

Item* Database::CompressValue(Item* item, uint64_t hash, CompressedPtr value) {
  const Table::SlotRef ref = table_.FindItem(hash, item);
  const bool expires = item->expires();
  AccountRemoved(*item);
  Item* after = ItemFactory::WithCompressed(item, std::move(value));
  AccountAdded(*after);
  if (after == item) return after;
  ref.Replace(after);
  OnMoved(hash, item, expires, after);
  return after;
}

CompressedPtr Database::ExpandValue(Item* item) {
  CompressedPtr value(&item->compressed());
  AccountRemoved(*item);
  ItemFactory::Expand(item, state_.hash_seed);
  AccountAdded(*item);
  return value;
}

// Where most data does not compress, a share of the compressed bytes would hold no hot values. The
// room is then a share of all data, but no more than the values could fill.
size_t Keyspace::QueueRoomBytes() const {
  const TierTally& tally = state_.tally;
  const size_t others = state_.item_bytes - std::min(state_.item_bytes, tally.queued_bytes);
  const size_t all_loaded = tally.queued_bytes + tally.compressed_bytes + tally.saved_bytes +
                            tally.compressed_keys * ItemHead::kQueueEntryBytes;
  return std::max(tally.compressed_bytes / 16, std::min(others / 32, all_loaded));
}

// The queue's room is charged even while it is empty, so reads evict nothing. The bound on the gain
// also bounds snapshots and the time to load them.
size_t Keyspace::SurchargeForCompression() const {
  constexpr size_t kGainMax = 16;
  const TierTally& tally = state_.tally;
  if (charges_plain_) return tally.saved_bytes;
  const size_t room = QueueRoomBytes();
  const size_t least = (tally.compressed_bytes + tally.saved_bytes) / kGainMax;
  return tally.dictionary_margin_bytes() + room - std::min(room, tally.queued_bytes) + least -
         std::min(least, tally.compressed_bytes);
}

}  // namespace storage
