#include "storage/keyspace/tiering/compressor.h"

#include <algorithm>
#include <bit>
#include <ranges>
#include <utility>

#include "storage/keyspace/key_prefix.h"
#include "storage/keyspace/undo_log.h"
#include "storage/keyspace/value_pins.h"

namespace storage {
namespace {

// A sweep visits all keys, so it begins once this much has stayed plain for each of them.
constexpr size_t kUrgentSweepBytesPerKey = 4;
constexpr size_t kSweepBytesPerKey = 16;

// Each of the three steps needs the result of the one before.
void PrefetchAhead(const Keyspace& keyspace, const auto& entries, size_t next) {
  if (next + 3 > entries.size()) return;
  keyspace.database(entries[next + 2].database).Prefetch(entries[next + 2].hash);
  keyspace.database(entries[next + 1].database).PrefetchItem(entries[next + 1].hash);
  keyspace.database(entries[next].database).PrefetchValue(entries[next].hash);
}

}  // namespace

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
  SetRoom(terms.room);
  if (terms_.is_loading) has_unswept_ = true;
  if (terms.realms != terms_.realms) WantSweep(Scope::kUnqueued);
  if (awaits_room_ && keyspace_.charged_bytes() <= terms.bytes_max) {
    awaits_room_ = false;
    WantSweep(Scope::kUnqueued);
  }
  if (terms_.is_auto && !terms.is_auto) {
    WantSweep(Scope::kUnqueued);
    starting_bytes_ = state_.item_bytes + state_.tally.cold_bytes;
  }
  if (terms.now_ms - passed_over_ms_ > terms.idle_ms)
    WantSweepForPassedOver(kUrgentSweepBytesPerKey);
  // A new dictionary has no values before its sweep.
  const bool will_sweep =
      (sweep_ && sweep_scope_ != Scope::kPlain) || wanted_sweep_ != Scope::kNone;
  if (terms.now_ms / 1000 != terms_.now_ms / 1000 && !will_sweep) {
    dictionaries_.DropUnused();
    CountDictionaries();
  }
  dictionaries_.set_realms(terms.realms.get());
  terms_ = terms;
  if (!terms.is_loading || !terms.is_auto) return;
  // These values have fitted before, so eviction waits for all of them.
  Insist();
  starting_bytes_ = SIZE_MAX;
}

void Compressor::SetRoom(Room room) {
  if (terms_.room == Room::kAmple) has_unswept_ = true;
  terms_.room = room;
}

void Compressor::Insist() {
  constexpr uint64_t kLastsMs = 3000;
  if (yields()) starting_bytes_ = state_.item_bytes + state_.tally.cold_bytes;
  insists_until_ms_ = terms_.now_ms + kLastsMs;
}

bool Compressor::Hasten() {
  if (terms_.expands || terms_.room != Room::kShort) return false;
  WantSweepForPassedOver(kUrgentSweepBytesPerKey);
  return dictionaries_.Hasten() || sweep_ || has_unswept_ || wanted_sweep_ != Scope::kNone;
}

void Compressor::CountDictionaries() {
  const size_t bytes = dictionaries_.memory_bytes();
  state_.table_bytes += bytes - std::exchange(dictionary_bytes_, bytes);
}

void Compressor::Conclude() {
  if (!dictionaries_.Conclude()) return;
  WantSweep(Scope::kUnqueued);
  CountDictionaries();
}

DictionaryPtr Compressor::Adopt(const StoredDictionary& stored) {
  DictionaryPtr adopted = dictionaries_.Adopt(stored);
  CountDictionaries();
  return adopted;
}

bool Compressor::WouldUse(const Dictionary& dictionary, const ItemHead& item) {
  return SurvivesCompression(item) && !MustStayPlain(item) &&
         dictionaries_.For(item).get() == &dictionary;
}

void Compressor::OnTablesExchanged() { wanted_sweep_ = Scope::kAll; }

// A replica may compress the value with the dictionary of its new name, perhaps far less well.
void Compressor::OnRenamed(int database, Item& compressed, std::string_view old_key) {
  const std::string_view key = compressed.key();
  if (KeyPrefixOf(old_key) == KeyPrefixOf(key) &&
      (!terms_.realms || terms_.realms->Of(old_key) == terms_.realms->Of(key)))
    return;
  keyspace_.database(database).ExpandValue(&compressed);
  if (!MustStayPlain(compressed))
    Enqueue({keyspace_.Hash(key).hash, database}, compressed, /*uses=*/0);
}

// A dictionary holds text from values, so it ends when all of them are flushed.
void Compressor::OnFlushed() { dictionaries_.Forget(); }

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

bool Compressor::MustStayPlain(const ItemHead& item) const {
  return terms_.expands || (terms_.realms && !terms_.realms->Of(item.key()));
}

bool Compressor::Wants(const ItemHead& item) const {
  if (MustStayPlain(item)) return false;
  if (terms_.is_forced) return SurvivesCompression(item);
  return IsCompressible(item) && (!terms_.is_auto || IsQuickToLoad(item));
}

void Compressor::OnPlain(int database, uint64_t hash, Item& item) {
  if (terms_.room == Room::kAmple) return;
  if (database == kLedgerDatabase || item.needs_load() || !Wants(item)) return;
  if (terms_.is_auto && dictionaries_.Skips(item)) return;
  if (yields() && (terms_.rests || OverflowBytes(terms_.spare_bytes) > waiting_bytes_max()))
    return PassOver(item);
  Enqueue({hash, database}, item, /*uses=*/1);
}

// The table remembers about as many keys as the queue has room for.
bool Compressor::IsFirstRead(uint64_t hash) {
  constexpr size_t kKeysPerSlot = 32;
  constexpr size_t kSlotsMin = 64;
  const size_t slots = std::bit_floor(state_.tally.compressed_keys / kKeysPerSlot + kSlotsMin);
  if (slots > first_reads_.size() || 4 * slots <= first_reads_.size())
    first_reads_ = std::vector<uint16_t>(slots);
  uint16_t& slot = first_reads_[hash & (first_reads_.size() - 1)];
  const auto mark = static_cast<uint16_t>(hash >> 48 | 1);
  const bool is_first = slot != mark;
  slot = is_first ? mark : 0;
  return is_first;
}

void Compressor::Load(int database, Item& compressed) {
  Entry entry{keyspace_.Hash(compressed.key()).hash, database};
  entry.kept = keyspace_.database(database).ExpandValue(&compressed);
  if (MustStayPlain(compressed)) return;
  std::string buffer;
  entry.checksum = keyspace_.Hash(PayloadOf(compressed, buffer)).hash;
  Enqueue(std::move(entry), compressed, /*uses=*/0);  // The command's lookup follows.
}

size_t Compressor::OverflowBytes(size_t spare_bytes) const {
  const size_t room = std::max({keyspace_.QueueRoomBytes(), spare_bytes, kRoomBytesMin});
  return state_.tally.queued_bytes - std::min(state_.tally.queued_bytes, room);
}

// Outdated entries must not pile up while a few keys are deleted and created again.
bool Compressor::Exceeds(size_t spare_bytes) const {
  constexpr size_t kBytesPerEntryMin = 64;
  if (queue_.empty() || terms_.is_forced) return !queue_.empty();
  if (queue_.size() == 1) return false;  // One hot value may exceed the room.
  return OverflowBytes(spare_bytes) != 0 ||
         queue_.size() * kBytesPerEntryMin > state_.tally.queued_bytes + kRoomBytesMin;
}

// The values of the running batches take memory beside the queue's room.
size_t Compressor::batch_bytes() const {
  return std::clamp<size_t>(keyspace_.memory_bytes() / 512, 8 << 10, 128 << 10);
}

// The overflow of the queue that may wait for the next batches.
size_t Compressor::waiting_bytes_max() const {
  return std::max(keyspace_.memory_bytes() / 256, 4 * batch_bytes());
}

bool Compressor::has_backlog() const { return OverflowBytes(terms_.spare_bytes) >= batch_bytes(); }

bool Compressor::MayCompressNow(const Item& item) const {
  if (state_.pins && state_.pins->Has(item)) return false;
  return state_.undo == nullptr || !state_.undo->RefersInto(item.type()) ||
         !item.changes_in_place() || item.needs_load() || item.has_flag(Item::kCovered);
}

// It works off twice of what has been added, so that neither writes nor reads outrun it.
void Compressor::WorkOffAdded() {
  constexpr size_t kEntriesUnderUndo = 8;  // Perhaps none of them can leave.
  if (pauses_ != 0) return;
  if (keyspace_.charged_bytes() > terms_.bytes_max) WorkTowards(terms_.bytes_max);
  const auto sink = [this](Entry entry, Item& item) {
    if (!yields()) return CompressNow(entry, item);
    if (!IsAsLoaded(entry, item)) return PassOver(item);
    // Its dictionary has been replaced. The read must not raise the charge all the same.
    keyspace_.database(entry.database).CompressValue(&item, entry.hash, std::move(entry.kept));
    WantSweep(Scope::kUnqueued);
  };
  const bool is_undoable = state_.undo != nullptr && !state_.undo->empty();
  size_t entries = is_undoable ? kEntriesUnderUndo : 3 * queue_.size();
  size_t done_bytes = 0;
  for (; entries != 0 && done_bytes < 2 * added_bytes_ && MustTakeOldest(); --entries)
    done_bytes += TakeOldest(/*is_idle=*/false, sink);
  added_bytes_ =
      is_undoable && entries == 0 ? added_bytes_ - std::min(added_bytes_, done_bytes) : 0;
}

// A value that was only read returns without zstd. Others wait for the next few batches.
bool Compressor::MustTakeOldest() const {
  if (!Exceeds(terms_.spare_bytes)) return false;
  if (!yields() || queue_.front().kept) return true;
  const size_t overflow = OverflowBytes(terms_.spare_bytes);
  return overflow == 0 || overflow > 2 * waiting_bytes_max();
}

bool Compressor::IsAsLoaded(const Entry& entry, const Item& item) const {
  if (!entry.kept || !SurvivesCompression(item)) return false;
  std::string buffer;
  const std::string_view payload = PayloadOf(item, buffer);
  return entry.kept->encoded_bytes() == payload.size() &&
         keyspace_.Hash(payload).hash == entry.checksum;
}

// Returns the bytes that have left the queue, or 1 if the entry has gone round again.
size_t Compressor::TakeOldest(bool is_idle, Sink sink) {
  Entry entry = Pop();
  PrefetchAhead(keyspace_, queue_, 0);
  Item* const item = Find(entry);
  if (item == nullptr || !item->is_queued_) return sizeof(Entry);
  const bool is_hot = item->uses_ > 1 && !terms_.is_forced;
  if (!terms_.expands && (is_hot || !MayCompressNow(*item)) && (entry.kept || Wants(*item))) {
    // Each further use earns one round. A round in idle time is long, and spends them all.
    if (is_hot) item->uses_ = (is_idle ? 1 : item->uses_ - 1) & 3;
    if (is_idle) entry.kept.reset();
    Push(std::move(entry));
    return 1;
  }
  const size_t bytes = item->queued_bytes();
  keyspace_.database(entry.database).SetQueued(*item, false);
  if (MustStayPlain(*item)) return bytes;
  // A collection loses its spare capacity at a load, and may then be below the least size. It is
  // compressed again all the same, so that a read does not raise the charge.
  const bool is_as_loaded = IsAsLoaded(entry, *item);
  if (is_as_loaded && &entry.kept->dictionary() == dictionaries_.For(*item).get()) {
    keyspace_.database(entry.database).CompressValue(item, entry.hash, std::move(entry.kept));
  } else if (is_as_loaded || Wants(*item)) {
    sink(std::move(entry), *item);
  }
  return bytes;
}

void Compressor::CompressNow(const Entry& entry, Item& item) {
  std::string buffer;
  const std::string_view payload = PayloadOf(item, buffer);
  if (payload.size() > CompressedValue::kPlainBytesMax) return;
  worked_bytes_ += payload.size();
  Store(entry, item, dictionaries_.For(item)->Compress(payload, PlainBytesOf(item)));
}

void Compressor::AddTo(CompressionBatch& batch, const Entry& entry, const Item& item) {
  if (batch.empty()) {
    batch.token_ = batch_token_;
    batch.plain_bytes_max_ = batch_bytes();
    if (has_backlog()) batch.payloads_.reserve(batch_bytes() + batch_bytes() / 8);
  }
  CompressionBatch::Job job{entry.hash, entry.database, dictionaries_.For(item)};
  size_t bytes = 0;
  if (item.is_compressed()) {
    job.old = item.compressed().Clone();
    bytes = job.old->encoded_bytes();
  } else {
    std::string buffer;
    const std::string_view payload = PayloadOf(item, buffer);
    if (payload.size() > CompressedValue::kPlainBytesMax) return;
    bytes = payload.size();
    job.payload = {batch.payloads_.size(), bytes};
    batch.payloads_ += payload;
  }
  worked_bytes_ += bytes;
  batch.plain_bytes_ += bytes;
  batch.jobs_.push_back(std::move(job));
}

void Compressor::Install(CompressionBatch& batch) {
  std::string buffer;
  for (const auto& [index, job] : std::views::enumerate(batch.jobs_)) {
    PrefetchAhead(keyspace_, batch.jobs_, static_cast<size_t>(index) + 1);
    const Entry entry{job.hash, job.database};
    Item* const item = Find(entry);
    if (item == nullptr || item->is_queued_ || MustStayPlain(*item) || !SurvivesCompression(*item))
      continue;
    if (item->is_compressed() != (job.old != nullptr)) continue;
    const std::string_view payload = job.payload.In(batch.payloads_);
    if (job.old ? *job.old != item->compressed() : payload != PayloadOf(*item, buffer)) continue;
    if (pauses_ == 0 && MayCompressNow(*item) && job.dictionary == dictionaries_.For(*item)) {
      const size_t encoded_bytes = job.old ? job.old->encoded_bytes() : payload.size();
      Store(entry, *item,
            job.dictionary->NewValue(job.frame.In(batch.frames_), encoded_bytes,
                                     PlainBytesOf(*item)));
    } else if (!job.old) {
      Enqueue({job.hash, job.database}, *item, /*uses=*/0);
    }
  }
  batch = {};
}

void Compressor::PassOver(const Item& item) {
  passed_over_bytes_ += PlainBytesOf(item);
  passed_over_ms_ = terms_.now_ms;
  WantSweepForPassedOver(kSweepBytesPerKey);
}

void Compressor::Store(const Entry& entry, Item& item, CompressedPtr value) {
  // A value that has lost its dictionary to a new realm counts towards that realm's training.
  if (!item.is_compressed() || value->dictionary().empty()) {
    const size_t saved_bytes = BytesSavedBy(*value, item);
    const bool shrinks_again = dictionaries_.OnCompressed(item, *value, saved_bytes);
    if (shrinks_again) has_unswept_ = true;
    if (saved_bytes == 0 && !item.is_compressed() && !terms_.is_forced) return;
  }
  Database& database = keyspace_.database(entry.database);
  Item* const after = database.CompressValue(&item, entry.hash, std::move(value));
  // The next checkpoint writes it again, so that a restart need not compress it.
  if (after->epoch() != 0 || after->is_placed()) return;
  if (state_.capture == nullptr || !state_.capture->Awaits(entry.database, entry.hash, *after))
    database.MarkDirty(database.table_.FindItem(entry.hash, after), entry.hash);
}

void Compressor::WantSweepForPassedOver(size_t bytes_per_key) {
  if (passed_over_bytes_ > bytes_per_key * keyspace_.size()) has_unswept_ = true;
}

bool Compressor::Sweep(Sink sink, bool is_short) {
  if (!swept_.empty()) {
    Entry entry = std::move(swept_.back());
    swept_.pop_back();
    Review(std::move(entry), sink);
    return true;
  }
  if (sweep_ && sweep_->done()) sweep_.reset();
  if (sweep_ && sweep_scope_ == Scope::kPlain && wanted_sweep_ != Scope::kNone) sweep_.reset();
  if (!sweep_ && !BeginSweep(is_short)) return false;
  if (!is_short && sweep_scope_ == Scope::kPlain) return false;
  if (!is_short) has_unswept_ = true;
  sweep_->Step([&](int database, const ItemHead& item) {
    if (IsSwept(item, is_short)) swept_.push_back({keyspace_.Hash(item.key()).hash, database});
  });
  return true;
}

// Returns false if none is wanted.
bool Compressor::BeginSweep(bool is_short) {
  if (wanted_sweep_ == Scope::kNone && !(has_unswept_ && is_short)) return false;
  sweep_scope_ = std::max(wanted_sweep_, Scope::kPlain);
  wanted_sweep_ = Scope::kNone;
  has_unswept_ = false;
  passed_over_bytes_ = 0;
  sweep_.emplace(keyspace_, 0);
  return true;
}

bool Compressor::IsSwept(const ItemHead& item, bool is_short) const {
  if (item.is_queued_) return sweep_scope_ == Scope::kAll;
  if (item.is_compressed()) return sweep_scope_ != Scope::kPlain;
  return is_short && Wants(item);
}

void Compressor::Review(Entry entry, Sink sink) {
  Item* const item = Find(entry);
  if (item == nullptr) return;
  if (item->is_compressed()) return ReviewCompressed(std::move(entry), *item, sink);
  keyspace_.database(entry.database).SetQueued(*item, false);
  if (!Wants(*item) || (terms_.is_auto && dictionaries_.Skips(*item))) return;
  if (!MayCompressNow(*item)) return Enqueue(std::move(entry), *item, /*uses=*/0);
  sink(std::move(entry), *item);
}

// After a change of the realms, values may grow. A follower must not get ahead of its leader's
// evictions in that.
void Compressor::ReviewCompressed(Entry entry, Item& item, Sink sink) {
  const bool must_expand = MustStayPlain(item);
  const Dictionary* const present = must_expand ? nullptr : dictionaries_.For(item).get();
  if (present == &item.compressed().dictionary()) return;
  const bool grows = must_expand || present->empty();
  if (grows && !must_expand && !terms_.realms) return;
  if (grows && keyspace_.charged_bytes() > terms_.bytes_max) {
    awaits_room_ = true;
  } else if (must_expand) {
    Load(entry.database, item);
  } else {
    sink(std::move(entry), item);
  }
}

// Returns true if it has stopped only to bound the pause.
bool Compressor::WorkTowards(size_t bytes_max) {
  constexpr int kStepsMax = 128;
  constexpr size_t kWorkBytesMax = 32 << 10;
  const auto sink = [this](Entry entry, Item& item) { CompressNow(entry, item); };
  const size_t work_end = worked_bytes_ + kWorkBytesMax;
  WantSweepForPassedOver(kUrgentSweepBytesPerKey);
  for (int step = 0; keyspace_.charged_bytes() > bytes_max; ++step) {
    if (step == kStepsMax || worked_bytes_ >= work_end) return true;
    if (Exceeds(0)) {
      TakeOldest(/*is_idle=*/false, sink);
    } else if (state_.undo != nullptr || !Sweep(sink, /*is_short=*/true)) {
      break;
    }
  }
  return false;
}

// Eviction waits as long as the keyspace is near its limit, apart from the queue's overflow. While
// the values from before the start are compressed, it also waits as long as the keyspace shrinks.
Compressor::Shrinking Compressor::ShrinkTo(size_t bytes_max) {
  if (pauses_ != 0 || terms_.expands || keyspace_.charges_plain_) return Shrinking::kEnded;
  const bool has_work = WorkTowards(bytes_max) || batch_token_.use_count() > 1;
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

bool Compressor::Step(CompressionBatch& batch) {
  if (pauses_ != 0 || state_.undo != nullptr) return false;
  const auto sink = [&](Entry entry, Item& item) {
    if (terms_.room != Room::kAmple || item.is_compressed()) AddTo(batch, entry, item);
  };
  const uint32_t waited_ms =
      queue_.empty() ? 0 : static_cast<uint32_t>(terms_.now_ms) - queue_.front().since_ms;
  const bool has_waited = waited_ms > terms_.idle_ms && terms_.room != Room::kEnough;
  const bool is_idle = !queue_.empty() && (terms_.expands || keyspace_.size() == 0 ||
                                           (has_waited && !dictionaries_.is_training()));
  // Frozen values would otherwise go round without a pause.
  const bool takes = is_idle || (waited_ms != 0 && Exceeds(terms_.spare_bytes));
  if (takes) TakeOldest(is_idle, sink);
  // The queue comes first, because a sweep also visits the values that are compressed already.
  // Until a training has ended, the sweep's work may be in vain.
  if ((takes && has_backlog()) || (dictionaries_.is_learning() && !terms_.expands)) return takes;
  if (Sweep(sink, terms_.room == Room::kShort)) return true;
  if (terms_.room == Room::kShort && batch_token_.use_count() == 1) starting_bytes_ = 0;
  return takes;
}

}  // namespace storage
