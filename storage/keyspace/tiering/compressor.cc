#include "storage/keyspace/tiering/compressor.h"

#include <algorithm>
#include <utility>

#include "storage/keyspace/allocation.h"
#include "storage/keyspace/undo_log.h"
#include "storage/keyspace/value_pins.h"

namespace storage {

void DeleteCompressor::operator()(Compressor* compressor) const { delete compressor; }

Compressor& Compressor::Start(Keyspace& keyspace) {
  if (!keyspace.state_.compressor) keyspace.state_.compressor.reset(new Compressor(keyspace));
  return *keyspace.state_.compressor;
}

void Compressor::StopIfExpanded(Keyspace& keyspace) {
  KeyspaceState& state = keyspace.state_;
  Compressor& own = *state.compressor;
  if (!own.terms_.expands || !own.queue_.empty() || own.sweep_ || state.undo != nullptr) return;
  own.wanted_sweep_ = Scope::kAll;  // A renamed key may have escaped the last one.
  if (state.tally.compressed_keys != 0 || state.tally.queued_bytes != 0) return;
  state.table_bytes -= own.dictionary_bytes_;
  state.compressor.reset();
}

void Compressor::SetTerms(const Terms& terms) {
  if (terms.expands != terms_.expands || terms.is_forced != terms_.is_forced)
    wanted_sweep_ = Scope::kAll;
  // A new dictionary has no values before its sweep.
  if (terms.now_ms / 1000 != terms_.now_ms / 1000 && !sweep_ && wanted_sweep_ == Scope::kNone) {
    dictionaries_.DropUnused();
    CountDictionaries();
  }
  terms_ = terms;
}

void Compressor::CountDictionaries() {
  const size_t bytes = dictionaries_.memory_bytes();
  state_.table_bytes += bytes - std::exchange(dictionary_bytes_, bytes);
}

void Compressor::Conclude() {
  if (!dictionaries_.Conclude()) return;
  wanted_sweep_ = std::max(wanted_sweep_, Scope::kUnqueued);
  CountDictionaries();
}

void Compressor::OnTablesExchanged() { wanted_sweep_ = Scope::kAll; }

// A dictionary holds text from values, so it ends when all of them are flushed.
void Compressor::OnCleared() {
  if (keyspace_.size() == 0) dictionaries_.Forget();
}

Item* Compressor::Find(const Entry& entry) const {
  const Table& table = keyspace_.database(entry.database).table_;
  Item* found = nullptr;
  table.ForEachLike(entry.hash, [&](Item& item) {
    if (table.HashOf(&item) == entry.hash) found = &item;
  });
  return found;
}

void Compressor::Push(Entry entry) {
  static_assert(sizeof(Entry) == ItemHead::kQueueEntryBytes);
  entry.since_ms = static_cast<uint32_t>(terms_.now_ms);
  state_.table_bytes += sizeof(Entry) + (entry.kept ? entry.kept->memory_bytes() : 0);
  queue_.push_back(std::move(entry));
}

Compressor::Entry Compressor::Pop() {
  Entry entry = std::move(queue_.front());
  queue_.pop_front();
  state_.table_bytes -= sizeof(Entry) + (entry.kept ? entry.kept->memory_bytes() : 0);
  return entry;
}

void Compressor::Enqueue(Entry entry, Item& item, uint8_t uses) {
  keyspace_.database(entry.database).SetQueued(item, true);
  item.uses_ = uses & 3;
  added_bytes_ += item.queued_bytes();
  Push(std::move(entry));
}

bool Compressor::Wants(const ItemHead& item) const {
  return terms_.is_forced ? SurvivesCompression(item) : IsCompressible(item);
}

void Compressor::OnPlain(int database, uint64_t hash, Item& item) {
  if (database != kLedgerDatabase && !terms_.expands && !item.needs_load() && Wants(item))
    Enqueue({hash, database}, item, /*uses=*/1);
}

void Compressor::Load(int database, Item& compressed) {
  Entry entry{keyspace_.Hash(compressed.key()).hash, database};
  entry.kept = keyspace_.database(database).ExpandValue(&compressed);
  if (terms_.expands) return;
  std::string buffer;
  entry.checksum = keyspace_.Hash(PayloadOf(compressed, buffer)).hash;
  Enqueue(std::move(entry), compressed, /*uses=*/0);  // The command's lookup follows.
}

// Outdated entries must not pile up while a few keys are deleted and created again.
bool Compressor::Exceeds(size_t spare_bytes) const {
  constexpr size_t kBytesPerEntryMin = 64;
  if (queue_.empty() || terms_.is_forced) return !queue_.empty();
  if (queue_.size() == 1) return false;  // One hot value may exceed the room.
  const TierTally& tally = state_.tally;
  return tally.queued_bytes > std::max({keyspace_.QueueRoomBytes(), spare_bytes, kRoomBytesMin}) ||
         queue_.size() * kBytesPerEntryMin > tally.queued_bytes + kRoomBytesMin;
}

bool Compressor::MayCompressNow(const Item& item) const {
  if (state_.pins && state_.pins->Has(item)) return false;
  return state_.undo == nullptr || !state_.undo->RefersInto(item.type()) ||
         !item.changes_in_place() || item.needs_load() || item.has_flag(Item::kCovered);
}

void Compressor::WorkOffAdded() {
  constexpr size_t kEntriesUnderUndo = 8;  // Perhaps none of them can leave.
  if (pauses_ != 0) return;
  const bool is_undoable = state_.undo != nullptr && !state_.undo->empty();
  size_t entries = is_undoable ? kEntriesUnderUndo : 3 * queue_.size();
  size_t done_bytes = 0;
  for (; entries != 0 && done_bytes < 2 * added_bytes_ && Exceeds(terms_.spare_bytes); --entries)
    done_bytes += TakeOldest(/*is_idle=*/false);
  added_bytes_ =
      is_undoable && entries == 0 ? added_bytes_ - std::min(added_bytes_, done_bytes) : 0;
}

bool Compressor::IsAsLoaded(const Entry& entry, std::string_view payload) const {
  return entry.kept && entry.kept->encoded_bytes() == payload.size() &&
         keyspace_.Hash(payload).hash == entry.checksum;
}

// A collection loses its spare capacity at a load, and may then be below the least size. It is
// compressed again all the same, so that a read does not raise the charge.
bool Compressor::WantsAgain(const Entry& entry, const Item& item) const {
  std::string buffer;
  return entry.kept && SurvivesCompression(item) && IsAsLoaded(entry, PayloadOf(item, buffer));
}

// Returns the bytes that have left the queue, or 1 if the entry has gone round again.
size_t Compressor::TakeOldest(bool is_idle) {
  Entry entry = Pop();
  Item* const item = Find(entry);
  if (item == nullptr || !item->is_queued_) return sizeof(Entry);
  const bool is_wanted = !terms_.expands && (Wants(*item) || WantsAgain(entry, *item));
  const bool is_hot = item->uses_ > 1 && !terms_.is_forced;
  if (is_wanted && (is_hot || !MayCompressNow(*item))) {
    // Each further use earns one round. A round in idle time is long, and spends them all.
    if (is_hot) item->uses_ = (is_idle ? 1 : item->uses_ - 1) & 3;
    if (is_idle) entry.kept.reset();
    Push(std::move(entry));
    return 1;
  }
  const size_t bytes = item->queued_bytes();
  keyspace_.database(entry.database).SetQueued(*item, false);
  if (is_wanted) Compress(std::move(entry), *item);
  return bytes;
}

void Compressor::Compress(Entry entry, Item& item) {
  constexpr size_t kPointerBytes = 16;  // An inline string's item grows by them.
  std::string buffer;
  const std::string_view payload = PayloadOf(item, buffer);
  if (payload.size() > CompressedValue::kPlainBytesMax) return;
  const size_t plain_bytes =
      item.type() == Type::kString ? AllocationBytes(payload.size()) : item.plain_value_bytes();
  Dictionary& dictionary = dictionaries_.For(item);
  const bool is_kept = IsAsLoaded(entry, payload) && &entry.kept->dictionary() == &dictionary;
  CompressedPtr value = std::move(entry.kept);
  if (!is_kept) {
    worked_bytes_ += payload.size();
    value = dictionary.Compress(payload, plain_bytes);
    if (!item.is_compressed()) dictionaries_.OnCompressed(item, *value);
  }
  const bool gains = value->memory_bytes() + kPointerBytes <= plain_bytes - plain_bytes / 8;
  if (gains || item.is_compressed() || terms_.is_forced)
    keyspace_.database(entry.database).CompressValue(&item, entry.hash, std::move(value));
}

bool Compressor::Sweep() {
  if (!swept_.empty()) {
    Entry entry = std::move(swept_.back());
    swept_.pop_back();
    Review(std::move(entry));
    return true;
  }
  if (sweep_ && sweep_->done()) sweep_.reset();
  if (!sweep_) {
    if (wanted_sweep_ == Scope::kNone) return false;
    sweep_scope_ = std::exchange(wanted_sweep_, Scope::kNone);
    sweep_.emplace(keyspace_, 0);
  }
  sweep_->Step([this](int database, const ItemHead& item) {
    if (item.is_queued_ ? sweep_scope_ == Scope::kAll : Wants(item))
      swept_.push_back({keyspace_.Hash(item.key()).hash, database});
  });
  return true;
}

void Compressor::Review(Entry entry) {
  Item* const item = Find(entry);
  if (item == nullptr) return;
  keyspace_.database(entry.database).SetQueued(*item, false);
  if (!Wants(*item)) return;
  if (item->is_compressed()) {
    if (terms_.expands) return Load(entry.database, *item);
    const Dictionary& present = dictionaries_.For(*item);
    if (&present == &item->compressed().dictionary() || present.empty()) return;
  }
  if (terms_.expands) return;
  if (!MayCompressNow(*item)) return Enqueue(std::move(entry), *item, /*uses=*/0);
  Compress(std::move(entry), *item);
}

// Returns true if it has stopped only to bound the pause.
bool Compressor::WorkTowards(size_t bytes_max) {
  constexpr int kStepsMax = 128;
  constexpr size_t kWorkBytesMax = 32 << 10;
  const size_t work_end = worked_bytes_ + kWorkBytesMax;
  for (int step = 0; keyspace_.charged_bytes() > bytes_max; ++step) {
    if (step == kStepsMax || worked_bytes_ >= work_end) return true;
    if (Exceeds(0)) {
      TakeOldest(/*is_idle=*/false);
    } else if (state_.undo != nullptr || !Sweep()) {
      break;
    }
  }
  return false;
}

// Eviction waits as long as the keyspace is near its limit, apart from the queue's overflow. While
// the values from before the start are compressed, it also waits as long as the keyspace shrinks.
Compressor::Shrinking Compressor::ShrinkTo(size_t bytes_max) {
  if (pauses_ != 0 || terms_.expands || keyspace_.charges_plain_) return Shrinking::kEnded;
  const bool has_work = WorkTowards(bytes_max);
  const size_t charged = keyspace_.charged_bytes();
  if (charged <= bytes_max) return Shrinking::kEnded;
  const auto is_near = [](size_t bytes, size_t limit) { return bytes <= limit + limit / 64; };
  const size_t queued = state_.tally.queued_bytes;
  const size_t overflow = queued - std::min(queued, keyspace_.QueueRoomBytes());
  // The charge would not do here: it rises at first, by the queue's room and the dictionaries.
  const size_t data_bytes = state_.item_bytes + state_.tally.cold_bytes;
  starting_bytes_ = std::min(starting_bytes_, data_bytes);
  const bool waits = (starting_bytes_ != 0 && is_near(data_bytes, starting_bytes_)) ||
                     (has_work && is_near(charged - std::min(charged, overflow), bytes_max));
  return waits ? Shrinking::kUnderWay : Shrinking::kEnded;
}

bool Compressor::Step() {
  if (pauses_ != 0 || state_.undo != nullptr) return false;
  Conclude();
  // During a training the work may be in vain.
  const bool has_swept = (terms_.expands || !dictionaries_.is_training()) && Sweep();
  if (!has_swept && !dictionaries_.is_learning()) starting_bytes_ = 0;
  if (queue_.empty()) return has_swept;
  const uint32_t waited_ms = static_cast<uint32_t>(terms_.now_ms) - queue_.front().since_ms;
  const bool is_idle = terms_.expands || keyspace_.size() == 0 ||
                       (waited_ms > terms_.idle_ms && !dictionaries_.is_training());
  // Frozen values would otherwise go round without a pause.
  if (!is_idle && (waited_ms == 0 || !Exceeds(terms_.spare_bytes))) return has_swept;
  TakeOldest(is_idle);
  return true;
}

void Compressor::CatchUp() {
  if (added_bytes_ == 0) return;
  added_bytes_ = 0;
  for (size_t left = queue_.size();
       left != 0 && (state_.tally.queued_bytes > kRoomBytesMin || Exceeds(0)); --left)
    TakeOldest(/*is_idle=*/false);
  while (dictionaries_.Sample()) continue;
  if (const std::shared_ptr<Training> training = dictionaries_.TakeTraining()) {
    training->Run();
    Conclude();
  }
  // A sweep visits all keys. To keep the load linear, it waits for that much work of compressing.
  constexpr size_t kWorkBytesPerKey = 32;
  if (worked_bytes_ - worked_bytes_at_sweep_ < kWorkBytesPerKey * keyspace_.size()) return;
  while (Sweep()) continue;
  worked_bytes_at_sweep_ = worked_bytes_;
}

}  // namespace storage
