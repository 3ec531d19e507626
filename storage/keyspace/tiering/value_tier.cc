#include "storage/keyspace/tiering/value_tier.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/keyspace/note.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/value_builder.h"
#include "storage/keyspace/value_pins.h"

namespace storage {
namespace {

uint64_t ReadIdOf(const ItemHead& item) { return item.location().id(); }

// Every head is that of an Item, whose value only this class fills and drops.
Item* WholeItem(const ItemHead& head) { return static_cast<Item*>(const_cast<ItemHead*>(&head)); }

std::unexpected<Error> NoMemoryForValue() {
  return std::unexpected(Error{Code::kNoMemory, "there is no memory for a value"});
}

// Decodes a value in blocks, so that the event loop need not, and no second copy exists.
class BuildingSink : public ValueSink {
 public:
  BuildingSink(const ItemHead& item, uint64_t hash_seed)
      : builder_(hash_seed, item.type() == Type::kString ? 1 + item.value_size() : 0) {}

  Status Add(std::string_view piece) override { return builder_.Add(piece); }
  Status Finish() override {
    Result<ItemPtr> built = builder_.Finish({});
    if (!built) return std::unexpected(built.error());
    built_ = std::move(*built);
    return {};
  }
  bool MoveInto(Item* cold) {
    assert(built_);
    return ItemFactory::MoveValue(cold, built_.release());
  }

 private:
  ValueBuilder builder_;
  ItemPtr built_;
};

class UsingSink final : public BuildingSink {
 public:
  UsingSink(const ItemHead& item, uint64_t hash_seed, std::function<void(const Item&)> use)
      : BuildingSink(item, hash_seed), copy_(ItemFactory::CloneCold(item)), use_(std::move(use)) {}

  Status Finish() override {
    const ItemPtr copy = std::move(copy_);
    if (!BuildingSink::Finish() || !MoveInto(copy.get())) return std::unexpected(MalformedValue());
    use_(*copy);
    return {};
  }

 private:
  ItemPtr copy_;
  const std::function<void(const Item&)> use_;
};

}  // namespace

void DeleteValueTier::operator()(ValueTier* tier) const { delete tier; }

ValueTier& Keyspace::tier() const {
  if (!tier_) tier_.reset(new ValueTier(const_cast<Keyspace&>(*this)));
  return *tier_;
}

// The parts are linear in the data, so that freeing bytes here frees about as many on each replica.
std::pair<size_t, Scarcity> Keyspace::ChargeByRates(size_t omitted_bytes) const {
  const TierTally& tally = state_.tally;
  const size_t surcharge =
      charges_plain_ ? tally.fixed_saved_bytes : tally.fixed_compressed_bytes / 8;
  const auto fixed =
      static_cast<double>(memory_bytes() + surcharge - tally.movable_bytes - omitted_bytes);
  // A follower does not know what its cold values would save, and must charge as its leader does.
  const bool is_plain = charges_plain_ || rates_.resident_share != 0;
  const auto values =
      static_cast<double>(tally.movable_bytes + tally.cold_bytes +
                          (is_plain ? tally.saved_bytes - tally.fixed_saved_bytes : 0));
  const auto unplaced = static_cast<double>(tally.unplaced_bytes());
  const auto on_disk = static_cast<double>(tally.record_bytes) + unplaced;
  // Keys leave an eighth of the memory to the values that are being read and written.
  const double for_values = std::min(values, fixed / 7);
  const auto [bytes, scarcity] = std::max<std::pair<double, Scarcity>>(
      {{fixed + rates_.resident_share * values, Scarcity::kMemory},
       {fixed + for_values, for_values < values ? Scarcity::kKeyMemory : Scarcity::kMemory},
       {rates_.may_write ? 0 : fixed + std::min(values, unplaced * 9 / 8), Scarcity::kUnplaced},
       {rates_.memory_per_disk_byte * on_disk, Scarcity::kDisk}});
  // What fits without tiering also fits with a small disk.
  if (bytes > fixed + values) return {static_cast<size_t>(fixed + values), Scarcity::kMemory};
  return {static_cast<size_t>(bytes), scarcity};
}

Scarcity Keyspace::scarcity() const {
  return rates_.memory_per_disk_byte == 0 ? Scarcity::kMemory : ChargeByRates(0).second;
}

bool ValueTier::IsAtHand(const ItemHead& item) const {
  if (!item.is_cold() || item.location().is_lost()) return true;
  const auto found = reads_.find(ReadIdOf(item));
  return found != reads_.end() && found->second->has_arrived;
}

std::shared_ptr<ValueRead> ValueTier::NewRead(const ItemHead& item) const {
  auto read = std::make_shared<ValueRead>();
  read->location = item.location();
  if (read->location.is_lost()) {
    read->value = std::unexpected(Error{Code::kCorrupt, "no file has its present value"});
    read->has_arrived = true;
    return read;
  }
  read->file = files_.at(read->location.file);
  if (read->location.has_blocks)
    read->sink = std::make_unique<BuildingSink>(item, keyspace_.hash_seed());
  return read;
}

ValueHandle ValueTier::Start(std::shared_ptr<ValueRead> read, Urgency urgency) {
  if (read->has_arrived) return read;
  if (ValueReader* reader = keyspace_.value_reader()) {
    reader->Start(read, urgency);
  } else {
    ReadValues({&read, 1});
    read->has_arrived = true;
  }
  return read;
}

ValueHandle ValueTier::Fetch(const ItemHead& item, Urgency urgency) {
  if (item.location().is_lost()) return NewRead(item);
  std::shared_ptr<ValueRead>& read = reads_[ReadIdOf(item)];
  if (read) return read;
  read = NewRead(item);
  fetched_bytes_ += item.location().value_bytes();
  return Start(read, urgency);
}

ValueHandle ValueTier::Check(const ItemHead& item) {
  const std::shared_ptr<ValueRead> read = NewRead(item);
  read->location.is_unreadable = true;  // A failure must not cause another check of the file.
  if (read->sink) {
    read->sink = std::make_unique<ValueSink>();
    read->location.set_value_bytes(kHugeValueBytes);  // It holds only a block.
  }
  return Start(read, Urgency::kScan);
}

ValueHandle ValueTier::FetchEncoding(const ItemHead& item) {
  const std::shared_ptr<ValueRead> read = NewRead(item);
  read->sink.reset();
  return Start(read, Urgency::kScan);
}

ValueHandle ValueTier::FetchInto(const ItemHead& item, std::function<void(const Item&)> use) {
  const std::shared_ptr<ValueRead> read = NewRead(item);
  read->sink = std::make_unique<UsingSink>(item, keyspace_.hash_seed(), std::move(use));
  return Start(read, Urgency::kScan);
}

ValueHandle ValueTier::ReadNow(const ItemHead& item) {
  const auto found = reads_.find(ReadIdOf(item));
  if (found != reads_.end() && found->second->has_arrived) return found->second;
  const std::shared_ptr<ValueRead> read = NewRead(item);
  if (read->has_arrived) return read;
  ++counts_.blocking_reads;
  ReadValues({&read, 1});
  return read;
}

bool ValueTier::Fill(Item* item, const ValueRead& read) {
  if (!read.sink) return ItemFactory::FillValue(item, *read.value, keyspace_.hash_seed());
  if (reads_.erase(ReadIdOf(*item)) != 0)
    fetched_bytes_ -= std::min(fetched_bytes_, read.location.value_bytes());
  return static_cast<BuildingSink&>(*read.sink).MoveInto(item);
}

std::unexpected<Error> ValueTier::FailLoad(const ItemHead& item, const ValueRead& read) {
  Error error = read.value ? MalformedValue() : read.value.error();
  if (!IsDiskFault(error)) return std::unexpected(error);
  ++failed_loads_;
  if (item.lacks_value()) error.code = Code::kCorrupt;  // The error has lasted.
  return std::unexpected(error);
}

Status ValueTier::Expand(int database, ItemHead& item, const LoadBudget& memory) {
  Compressor& compressor = *keyspace_.compressor();
  const size_t bytes = item.plain_value_bytes();
  if (Compressor::BeyondOwnRoom(compressor.added_bytes()) != 0 && !MayLoad(bytes, memory))
    return NoMemoryForValue();
  compressor.Load(database, *WholeItem(item));
  loaded_bytes_ += bytes;
  return {};
}

bool ValueTier::MayLoad(size_t bytes, const LoadBudget& memory) {
  if (loaded_bytes_ + bytes <= granted_bytes_) return true;
  if (!base::MayAllocate(memory.budget, memory.use, bytes + kLoadStepBytes)) return false;
  granted_bytes_ = loaded_bytes_ + bytes + kLoadStepBytes;
  return true;
}

Status ValueTier::Load(int database, ItemHead& item, const LoadBudget& memory, Urgency urgency) {
  if (item.is_compressed()) return Expand(database, item, memory);
  if (!item.is_cold()) return {};
  const size_t read_bytes = item.location().value_bytes();
  const bool is_decoded = item.location().has_blocks && IsAtHand(item);
  if (!is_decoded && !MayLoad(read_bytes, memory)) return NoMemoryForValue();
  const ValueHandle read = ReadNow(item);
  if (!read->value) return FailLoad(item, *read);
  if (item.lacks_value()) SetUnreadable(database, item, false);
  Item* const whole = WholeItem(item);
  if (!keyspace_.database(database).FillValue(whole, keyspace_.Hash(item.key()).hash,
                                              [&] { return Fill(whole, *read); }))
    return FailLoad(item, *read);

  loaded_bytes_ += item.value_bytes();
  // Without a handle, only `reads_` and `read` hold the encoding.
  if (read.use_count() == 2 && reads_.erase(ReadIdOf(item)) != 0) fetched_bytes_ -= read_bytes;
  if (urgency == Urgency::kScan) return {};
  ++counts_.loads;
  return {};
}

Result<ReadItem> ValueTier::Read(const ItemHead& item, const LoadBudget& memory) {
  if (item.is_compressed()) {
    Item* const copy = ItemFactory::CloneExpanded(item, keyspace_.hash_seed());
    return ReadItem{copy, ItemPtr(copy)};
  }
  if (!item.is_cold()) return ReadItem{&item.loaded()};
  if (!IsAtHand(item) && !base::MayAllocate(memory.budget, memory.use, item.full_bytes()))
    return NoMemoryForValue();
  return Read(item, *ReadNow(item), memory);
}

Result<ReadItem> ValueTier::Read(const ItemHead& cold, const ValueRead& read,
                                 const LoadBudget& memory) {
  if (!read.value) return FailLoad(cold, read);
  if (!read.sink && !base::MayAllocate(memory.budget, memory.use, cold.full_bytes()))
    return NoMemoryForValue();
  ItemPtr copy(ItemFactory::CloneCold(cold));
  if (!Fill(copy.get(), read)) return FailLoad(cold, read);
  const Item* const item = copy.get();
  return ReadItem{item, std::move(copy)};
}

void ValueTier::ForgetReads() {
  if (reads_.empty()) return;
  fetched_bytes_ = 0;
  std::erase_if(reads_, [this](const auto& entry) {
    const ValueRead& read = *entry.second;
    if (read.has_arrived && entry.second.use_count() == 1) return true;
    // A failed read holds no value. It counts as a byte, so that its owner calls this again.
    fetched_bytes_ += read.has_arrived && !read.value ? 1 : read.location.value_bytes();
    return false;
  });
}

bool ValueTier::Misses(const ItemHead& item, Urgency urgency) {
  // Work that needs more goes on with what it has got, and misses the rest in its next run.
  constexpr size_t kMissedBytesMax = 16 << 20;
  if (!expects_misses_) return false;
  const bool is_at_hand = IsAtHand(item);
  if (!is_at_hand && !missed_.empty() && fetched_bytes_ > kMissedBytesMax) return true;
  ValueHandle handle = is_at_hand ? SuspectIfFailed(item) : Fetch(item, urgency);
  if (!handle || handle->has_arrived) return false;
  missed_.push_back(std::move(handle));
  return true;
}

std::vector<ValueHandle> ValueTier::TakeMissed() {
  expects_misses_ = false;
  return std::exchange(missed_, {});
}

void ValueTier::Sample(size_t count, EvictionPolicy::Order order, std::vector<Candidate>& sample) {
  const std::span<const int> databases = keyspace_.databases_in_use();
  const KeyspaceState& state = keyspace_.state_;
  if (state.undo != nullptr) return;
  const size_t end = sample.size() + count;
  // One round at most, so that no item comes twice.
  for (size_t ended = 0; sample.size() < end && ended < databases.size();) {
    sampled_database_ %= databases.size();
    Database& database = keyspace_.database(databases[sampled_database_]);
    sample_cursor_ = database.ScanDroppable(sample_cursor_, count, [&](const ItemHead& item) {
      if (state.pins && state.pins->Has(item)) return;
      sample.push_back({Evictor::WorthOf(keyspace_, order, item), &database, WholeItem(item)});
    });
    if (sample_cursor_ != 0) continue;
    ++sampled_database_;
    ++ended;
  }
}

void ValueTier::Drop(const Candidate& candidate) {
  Database& database = *candidate.database;
  database.DropValue(candidate.item, database.table_.HashOf(candidate.item));
}

void ValueTier::DropAll() {
  // The first pass may begin in the middle.
  for (int pass = 0; pass < 2; ++pass) {
    std::vector<Candidate> sample;
    Sample(SIZE_MAX / 64, EvictionPolicy::Order::kRandom, sample);
    std::ranges::for_each(sample, Drop);
  }
}

void ValueTier::Unplace(int database, ItemHead& item) {
  has_adopted_ = false;  // The log does not show this change.
  keyspace_.database(database).Unplace(WholeItem(item), keyspace_.Hash(item.key()).hash);
}

void ValueTier::DropSpilled(int database, const HashedKey& key, const Location& location) {
  Database& keys = keyspace_.database(database);
  Item* item = keys.SetLocation(keys.LookUp(key).item, key.hash, location);
  const auto& pins = keyspace_.state_.pins;
  if (!pins || !pins->Has(*item)) keys.DropValue(item, key.hash);
}

uint64_t ValueTier::RecordBytesIn(uint32_t file) const {
  uint64_t bytes = 0;
  for (const int index : keyspace_.databases_in_use()) {
    const auto& of_files = keyspace_.database(index).places_.record_bytes;
    if (const auto found = of_files.find(file); found != of_files.end()) bytes += found->second;
  }
  return bytes;
}

void ValueTier::ReleaseEmptyFiles(const std::set<uint32_t>* numbers) {
  if (keyspace_.has_undo_log()) return;  // A deleted value may return.
  std::erase_if(files_, [&](const auto& entry) {
    return (numbers == nullptr || numbers->contains(entry.first)) &&
           RecordBytesIn(entry.first) == 0;
  });
}

// A file with an unreadable record cannot be emptied, so each checkpoint would try again.
std::vector<FileUse> ValueTier::ReadableFiles() const {
  std::set<uint32_t> unreadable;
  size_t keys = 0;
  for (const int index : keyspace_.databases_in_use()) {
    const Database& database = keyspace_.database(index);
    for (const std::string& key : database.unreadable_keys()) {
      if (++keys > kSuspectsMax) break;
      unreadable.insert(uint32_t{database.Find(keyspace_.Hash(key))->location().file});
    }
  }
  std::vector<FileUse> uses;
  for (const auto& [number, file] : files_) {
    const uint64_t used = RecordBytesIn(number);
    if (unreadable.contains(number) || (used != 0 && file->failures() != 0 && !suspects_.empty()))
      continue;
    uses.push_back({number, std::max(file->size(), used), used});  // It may have been cut.
  }
  return uses;
}

bool ValueTier::HasGarbage(bool places) const {
  const TierTally& tally = keyspace_.tally();
  if (!places && tally.record_bytes == 0) return !files_.empty();
  const std::vector<FileUse> uses = ReadableFiles();
  const auto is_abandoned = [this](const FileUse& use) {
    return use.live_bytes == 0 && files_.at(use.number)->failures() != 0;
  };
  if (std::ranges::any_of(uses, is_abandoned)) return true;
  if (places) return IsCollectionDue(uses, tally.unplaced_bytes() - tally.bulky_bytes);
  uint64_t empty_bytes = 0;  // No record can move, so only empty files count.
  for (const FileUse& use : uses) empty_bytes += use.live_bytes == 0 ? use.size : 0;
  return empty_bytes > tally.record_bytes / 8;
}

TierPlan ValueTier::Plan(const Placing& placing) {
  ReleaseEmptyFiles();
  const TierTally& tally = keyspace_.tally();
  const bool has_bulky = placing.places_bulky && tally.bulky_bytes != 0;
  TierPlan plan{.places = placing.places,
                .adopts = placing.places && (!has_adopted_ || placing.places_small || has_bulky),
                .places_small = placing.places_small,
                .files = files_,
                .places_bulky = placing.places_bulky,
                .has_newer_rows = tally.keys_in_blocks + tally.unreadable_keys != 0,
                .obeys_limit = placing.room_bytes != UINT64_MAX};
  if (plan.places)
    plan.emptied = ChooseEmptied(ReadableFiles(), tally.unplaced_bytes() - tally.bulky_bytes,
                                 placing.room_bytes);
  if (Compressor* const compressor = keyspace_.compressor())
    plan.dictionaries = compressor->dictionaries().InUse();
  const size_t kept_bytes_max =
      was_flushed_ ? 0 : 2 * BytesOf(plan.dictionaries) + keyspace_.memory_bytes() / 1024;
  plan.wants_full = stored_dictionary_bytes_ > kept_bytes_max;
  was_flushed_ = false;
  return plan;
}

// The functions of ValueTier that deal with values that cannot be read.

ValueHandle ValueTier::Suspect(const ItemHead& item) {
  const HashedKey key = keyspace_.Hash(item.key());
  const std::span<const int> databases = keyspace_.databases_in_use();
  const auto database = std::ranges::find(
      databases, &item, [&](int index) { return keyspace_.database(index).Find(key); });
  assert(database != databases.end());
  KeyName name(*database, item.key());
  if (suspects_.size() >= kSuspectsMax && !suspects_.contains(name)) return nullptr;
  std::shared_ptr<ValueRead>& handle = suspects_[std::move(name)];
  if (!handle) handle = std::make_shared<ValueRead>();
  return handle;
}

ValueHandle ValueTier::SuspectIfFailed(const ItemHead& item) {
  if (!item.is_cold() || item.location().is_unreadable || ReadNow(item)->value) return nullptr;
  return Suspect(item);
}

void ValueTier::Settle(const KeyName& key, bool is_hopeless) {
  const auto suspect = suspects_.extract(key);
  assert(suspect);
  if (is_hopeless)
    suspect.mapped()->value = std::unexpected(Error{Code::kCorrupt, "no replica has the value"});
  suspect.mapped()->has_arrived = true;
}

void ValueTier::SetUnreadable(int database, ItemHead& item, bool is_unreadable) {
  assert(item.is_cold());
  Database& keys = keyspace_.database(database);
  Location location = item.location();
  if (!is_unreadable) {
    if (keys.key_index_) keys.key_index_->OnChange(item.key());
    const auto read = reads_.find(location.id());
    if (read != reads_.end() && read->second->has_arrived && !read->second->value)
      reads_.erase(read);
  }
  if (location.is_unreadable == is_unreadable) return;
  location.is_unreadable = is_unreadable;
  const HashedKey key = keyspace_.Hash(item.key());
  keys.MarkDirty(keys.table_.Find(key.hash, key.key), key.hash);
  keys.SetLocation(keys.LookUp(key).item, key.hash, location);
}

void ValueTier::Lose(int database, std::string_view key, bool keeps_deadline) {
  Database& keys = keyspace_.database(database);
  const HashedKey hashed = keyspace_.Hash(key);
  ItemFactory::Cold cold{Type::kString, nullptr, 0, kNoExpiry, Location::Lost()};
  std::string note;
  if (const ItemHead* old = keys.Find(hashed); old != nullptr && !old->hidden()) {
    if (old->type() != Type::kStream) cold.type = old->type();
    if (old->type() == Type::kFamily) cold.family = &old->family_type();
    if (keeps_deadline) cold.expire_at_ms = old->expire_at_ms();
    note = Note{.tags = old->note().tags}.Pack();  // An invalidation must still find the key.
  }
  keys.Delete(hashed);
  Suspect(*keys.Insert(hashed, ItemFactory::WithNote(ItemFactory::NewCold(key, cold), note)));
}

void ValueTier::Restore(const KeyName& key, ItemPtr item) {
  assert(!keyspace_.has_undo_log());
  Database& keys = keyspace_.database(key.first);
  const HashedKey hashed = keyspace_.Hash(key.second);
  if (keyspace_.IsForeign(hashed.key)) {
    keys.foreign().Subtract(KeyTally::Of(keys.Find(hashed)));
    keys.foreign().Add(KeyTally::Of(item.get()));
  }
  ChangeObserver* const observer = std::exchange(keyspace_.state_.observer, nullptr);
  keys.Delete(hashed);
  if (item) keys.Insert(hashed, item.release());
  keyspace_.state_.observer = observer;
  has_adopted_ = false;  // The log does not show this change.
}

std::set<uint32_t> ValueTier::TakeFailedFiles() {
  std::set<uint32_t> failed;
  std::map<uint32_t, uint64_t> before = std::exchange(taken_failures_, {});
  for (const auto& [number, file] : files_) {
    const uint64_t failures = file->failures();
    if (failures == 0) continue;
    taken_failures_[number] = failures;
    if (failures != before[number]) failed.insert(number);
  }
  return failed;
}

}  // namespace storage
