#include "storage/tier/keyspace/value_tier.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/keyspace/value_pins.h"

namespace storage {
namespace {

uint64_t ReadIdOf(const ItemHead& item) { return item.location().id(); }

// Every head is that of an Item, whose value only this class fills and drops.
Item* WholeItem(const ItemHead& head) { return static_cast<Item*>(const_cast<ItemHead*>(&head)); }

tl::unexpected<Error> NoMemoryForValue() {
  return tl::unexpected(Error{Code::kNoMemory, "there is no memory for a value"});
}

// Half of the memory stays for the values on disk that are read.
size_t UnplacedCharge(const Keyspace& keyspace) {
  const TierTally& tally = keyspace.tally();
  return keyspace.memory_bytes() - tally.movable_bytes + tally.unplaced_bytes() +
         std::min(tally.unplaced_bytes(), tally.placed_bytes + tally.cold_bytes);
}

}  // namespace

void DeleteValueTier::operator()(ValueTier* tier) const { delete tier; }

ValueTier& Keyspace::tier() const {
  if (!tier_) tier_.reset(new ValueTier(const_cast<Keyspace&>(*this)));
  return *tier_;
}

// The parts are linear in the data, so that freeing bytes here frees about as many on each replica.
size_t Keyspace::ChargeByRates(size_t omitted_bytes) const {
  const TierTally& tally = state_.tally;
  const auto fixed = static_cast<double>(memory_bytes() - tally.movable_bytes - omitted_bytes);
  const auto values = static_cast<double>(tally.movable_bytes + tally.cold_bytes);
  // Keys leave a quarter of the memory to the values that are being read and written.
  const double in_memory =
      fixed + std::max(rates_.resident_share * values, std::min(values, fixed / 3));
  const auto on_disk = static_cast<double>(tally.record_bytes + tally.unplaced_bytes());
  const auto charge =
      static_cast<size_t>(std::max(in_memory, rates_.memory_per_disk_byte * on_disk));
  return rates_.may_write ? charge : std::max(charge, UnplacedCharge(*this) - omitted_bytes);
}

bool Keyspace::is_charged_for_unplaced() const {
  return !rates_.may_write && charged_bytes() == UnplacedCharge(*this);
}

bool ValueTier::IsAtHand(const ItemHead& item) const {
  if (!item.is_cold()) return true;
  const auto found = reads_.find(ReadIdOf(item));
  return found != reads_.end() && found->second->has_arrived;
}

ValueTicket ValueTier::Fetch(const ItemHead& item, Urgency urgency) {
  const Location location = item.location();
  std::shared_ptr<ValueRead>& read = reads_[ReadIdOf(item)];
  if (read) return read;
  read = std::make_shared<ValueRead>(ValueRead{files_.at(location.file), location});
  fetched_bytes_ += location.value_bytes();
  if (ValueReader* reader = keyspace_.value_reader()) {
    reader->Start(read, urgency);
  } else {
    ReadValues({&read, 1});
    read->has_arrived = true;
  }
  return read;
}

ValueTicket ValueTier::ReadNow(const ItemHead& item) {
  const Location location = item.location();
  const auto found = reads_.find(ReadIdOf(item));
  if (found != reads_.end() && found->second->has_arrived) return found->second;
  ++counts_.blocking_reads;
  const auto read = std::make_shared<ValueRead>(ValueRead{files_.at(location.file), location});
  ReadValues({&read, 1});
  return read;
}

Status ValueTier::Load(int database, ItemHead& item, const LoadBudget& memory, Urgency urgency) {
  if (!item.is_cold()) return {};
  const size_t encoded_bytes = item.location().value_bytes();
  if (loaded_bytes_ + encoded_bytes > granted_bytes_) {
    if (!base::MayAllocate(memory.budget, memory.use, encoded_bytes + kLoadStepBytes))
      return NoMemoryForValue();
    granted_bytes_ = loaded_bytes_ + encoded_bytes + kLoadStepBytes;
  }
  const ValueTicket read = ReadNow(item);
  const uint64_t hash = keyspace_.Hash(item.key()).hash;
  if (read->value && keyspace_.database(database).FillValue(WholeItem(item), hash, *read->value)) {
    loaded_bytes_ += item.value_bytes();
    // Without a ticket, only `reads_` and `read` hold the encoding.
    if (read.use_count() == 2 && reads_.erase(ReadIdOf(item)) != 0) fetched_bytes_ -= encoded_bytes;
    if (urgency == Urgency::kScan) return {};
    ++counts_.loads;
    counts_.loaded_bytes += read->location.size;
    return {};
  }
  const Error error =
      read->value ? read->file->Fail(MalformedValue()).value() : read->value.error();
  has_failed_ = has_failed_ || IsDamage(error);
  return tl::unexpected(error);
}

Result<ReadItem> ValueTier::Read(const ItemHead& item, const LoadBudget& memory) {
  if (!item.is_cold()) return ReadItem{&item.loaded()};
  Result<ReadItem> copy = Read(item, *ReadNow(item), memory);
  has_failed_ = has_failed_ || (!copy && IsDamage(copy.error()));
  return copy;
}

Result<ReadItem> ValueTier::Read(const ItemHead& cold, const ValueRead& read,
                                 const LoadBudget& memory) const {
  if (!read.value) return tl::unexpected(read.value.error());
  if (!base::MayAllocate(memory.budget, memory.use, cold.full_bytes())) return NoMemoryForValue();
  ItemPtr copy(ItemFactory::CloneCold(cold));
  if (!ItemFactory::FillValue(copy.get(), *read.value, keyspace_.hash_seed()))
    return read.file->Fail(MalformedValue());
  const Item* const item = copy.get();
  return ReadItem{item, std::move(copy)};
}

bool ValueTier::Restore(int database, ItemHead& item, std::string_view value) {
  if (!item.is_cold() || value.empty() || value.size() > Location::kBytesMax) return false;
  std::string record;
  const Location packed = PackValue(value.front(), value.substr(1), record);
  if (packed.checksum != item.location().checksum || packed.size != item.location().size)
    return false;
  if (!keyspace_.database(database).FillValue(WholeItem(item), keyspace_.Hash(item.key()).hash,
                                              value))
    return false;
  failure_times_.OnRepaired(item.location());
  Unplace(database, item);
  return true;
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
  if (!expects_misses_ || IsAtHand(item)) return false;
  if (!missed_.empty() && fetched_bytes_ > kMissedBytesMax) return true;
  ValueTicket ticket = Fetch(item, urgency);
  if (ticket->has_arrived) return false;
  missed_.push_back(std::move(ticket));
  return true;
}

std::vector<ValueTicket> ValueTier::TakeMissed() {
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

std::optional<Error> ValueTier::FindDamage() const {
  for (const auto& [number, file] : files_) {
    std::optional<Error> damage = file->damage();
    if (damage && RecordBytesIn(number) != 0) return damage;
  }
  return std::nullopt;
}

// A checkpoint would fail if it tried to move the records of a file that cannot be read.
std::vector<FileUse> ValueTier::ReadableFiles() const {
  std::vector<FileUse> uses;
  for (const auto& [number, file] : files_) {
    const uint64_t used = RecordBytesIn(number);
    const std::optional<Error> damage = file->damage();
    if (used != 0 && damage && damage->code != Code::kCorrupt) continue;
    uses.push_back({number, std::max(file->size(), used), used});  // It may have been cut.
  }
  return uses;
}

bool ValueTier::HasGarbage(bool places) const {
  const TierTally& tally = keyspace_.tally();
  if (!places && tally.record_bytes == 0) return !files_.empty();
  const std::vector<FileUse> uses = ReadableFiles();
  const auto is_abandoned = [this](const FileUse& use) {
    return use.live_bytes == 0 && files_.at(use.number)->is_damaged();
  };
  if (std::ranges::any_of(uses, is_abandoned)) return true;
  if (places) return IsCollectionDue(uses, tally.unplaced_bytes());
  uint64_t empty_bytes = 0;  // No record can move, so only empty files count.
  for (const FileUse& use : uses) empty_bytes += use.live_bytes == 0 ? use.size : 0;
  return empty_bytes > tally.record_bytes / 8;
}

TierPlan ValueTier::Plan(bool places, bool places_small) {
  ReleaseEmptyFiles();
  TierPlan plan{.places = places,
                .adopts = places && (!has_adopted_ || places_small),
                .places_small = places_small,
                .files = files_};
  if (places) plan.emptied = ChooseEmptied(ReadableFiles(), keyspace_.tally().unplaced_bytes());
  return plan;
}

}  // namespace storage
