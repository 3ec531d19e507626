#include "storage/keyspace/value_tier.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "storage/keyspace/value_pins.h"

namespace storage {
namespace {

constexpr uint64_t kGarbageBytesMin = 256 << 10;

struct FileUse {
  uint32_t number;
  uint64_t size;
  uint64_t live_bytes;

  double live_share() const { return static_cast<double>(live_bytes) / static_cast<double>(size); }
};

uint64_t ReadIdOf(const Item& item) { return item.place().id(); }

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
size_t Keyspace::ChargeByRates() const {
  const TierTally& tally = state_.tally;
  const auto fixed = static_cast<double>(memory_bytes() - tally.movable_bytes);
  const auto values = static_cast<double>(tally.movable_bytes + tally.cold_bytes);
  // Keys leave a quarter of the memory to the values that are being read and written.
  const double in_memory =
      fixed + std::max(rates_.resident_share * values, std::min(values, fixed / 3));
  const auto on_disk = static_cast<double>(tally.record_bytes + tally.unplaced_bytes());
  const auto charge =
      static_cast<size_t>(std::max(in_memory, rates_.memory_per_disk_byte * on_disk));
  return rates_.may_write ? charge : std::max(charge, UnplacedCharge(*this));
}

bool Keyspace::is_charged_for_unplaced() const {
  return !rates_.may_write && charged_bytes() == UnplacedCharge(*this);
}

bool ValueTier::IsAtHand(const Item& item) const {
  if (!item.is_cold()) return true;
  const auto found = reads_.find(ReadIdOf(item));
  return found != reads_.end() && found->second->has_arrived;
}

ValueTicket ValueTier::Fetch(const Item& item, Urgency urgency) {
  const Place place = item.place();
  std::shared_ptr<ValueRead>& read = reads_[ReadIdOf(item)];
  if (read) return read;
  read = std::make_shared<ValueRead>(ValueRead{files_.at(place.file), place});
  fetched_bytes_ += place.value_bytes();
  if (ValueReader* reader = keyspace_.value_reader()) {
    reader->Start(read, urgency);
  } else {
    ReadValues({&read, 1});
    read->has_arrived = true;
  }
  return read;
}

ValueTicket ValueTier::ReadNow(const Item& item) {
  const Place place = item.place();
  const auto found = reads_.find(ReadIdOf(item));
  if (found != reads_.end() && found->second->has_arrived) return found->second;
  ++counts_.blocking_reads;
  const auto read = std::make_shared<ValueRead>(ValueRead{files_.at(place.file), place});
  ReadValues({&read, 1});
  return read;
}

Status ValueTier::Load(int database, Item& item, Urgency urgency) {
  if (!item.is_cold()) return {};
  const ValueTicket read = ReadNow(item);
  const uint64_t hash = keyspace_.Hash(item.key()).hash;
  if (read->value && keyspace_.database(database).FillValue(&item, hash, *read->value)) {
    if (urgency == Urgency::kScan) return {};
    ++counts_.loads;
    counts_.loaded_bytes += read->place.size;
    return {};
  }
  const Error error = read->value ? MalformedValue() : read->value.error();
  has_failed_ = has_failed_ || IsDamage(error);
  return tl::unexpected(error);
}

Result<ItemPtr> ValueTier::Copy(const Item& cold) {
  Result<ItemPtr> copy = Copy(cold, *ReadNow(cold));
  has_failed_ = has_failed_ || (!copy && IsDamage(copy.error()));
  return copy;
}

Result<ItemPtr> ValueTier::Copy(const Item& cold, const ValueRead& read) const {
  if (!read.value) return tl::unexpected(read.value.error());
  ItemPtr copy(ItemFactory::CloneCold(cold));
  if (!ItemFactory::FillValue(copy.get(), *read.value, keyspace_.hash_seed()))
    return tl::unexpected(MalformedValue());
  return copy;
}

void ValueTier::ForgetReads() {
  if (reads_.empty()) return;
  std::erase_if(reads_, [this](const auto& entry) {
    if (!entry.second->has_arrived || entry.second.use_count() > 1) return false;
    fetched_bytes_ -= entry.second->place.value_bytes();
    return true;
  });
}

bool ValueTier::Misses(const Item& item, Urgency urgency) {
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
    sample_cursor_ = database.ScanDroppable(sample_cursor_, count, [&](const Item& item) {
      if (state.pins && state.pins->Has(item)) return;
      sample.push_back(
          {Evictor::WorthOf(keyspace_, order, item), &database, const_cast<Item*>(&item)});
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

void ValueTier::Unplace(int database, Item& item) {
  keyspace_.database(database).Unplace(&item, keyspace_.Hash(item.key()).hash);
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
    if (std::optional<Error> damage = file->damage()) return damage;
  }
  return has_failed_ ? std::optional(MalformedValue()) : std::nullopt;
}

// Emptying the emptiest files at 1.36 times the data writes each value about 2.3 times under even
// overwrites. A round visits all keys, so it frees a fixed share of the data, and keeps up
// with the new values.
std::set<uint32_t> ValueTier::ChooseEmptied() const {
  constexpr size_t kSmallFilesMax = 48;
  std::vector<FileUse> uses;
  uint64_t live_bytes = 0;
  uint64_t garbage_bytes = 0;
  for (const auto& [number, file] : files_) {
    const uint64_t used = RecordBytesIn(number);
    const FileUse use{number, std::max(file->size(), used), used};  // It may have been cut.
    const std::optional<Error> damage = file->damage();
    if (use.live_bytes == 0 || (damage && damage->code != Code::kCorrupt)) continue;
    uses.push_back(use);
    live_bytes += use.live_bytes;
    garbage_bytes += use.size - use.live_bytes;
  }
  std::set<uint32_t> emptied;
  if (garbage_bytes > kGarbageBytesMin + live_bytes / 100 * 36) {
    std::ranges::sort(uses, {}, &FileUse::live_share);
    const uint64_t moved_bytes_max = live_bytes / 24 + 2 * keyspace_.tally().unplaced_bytes();
    uint64_t moved_bytes = 0;
    for (const FileUse& use : uses) {
      if (garbage_bytes <= live_bytes / 100 * 32 || moved_bytes > moved_bytes_max) break;
      emptied.insert(use.number);
      garbage_bytes -= use.size - use.live_bytes;
      moved_bytes += use.live_bytes;
    }
  }
  const uint64_t small_bytes = std::min<uint64_t>(live_bytes / (8 * kSmallFilesMax), 4 << 20);
  std::erase_if(uses, [&](const FileUse& use) { return use.size > small_bytes + (64 << 10); });
  if (uses.size() > kSmallFilesMax) {
    for (const FileUse& use : uses) emptied.insert(use.number);
  }
  return emptied;
}

bool ValueTier::HasGarbage(bool places) const {
  uint64_t empty_bytes = 0;
  for (const auto& [number, file] : files_)
    empty_bytes += RecordBytesIn(number) == 0 ? file->size() : 0;
  const uint64_t live_bytes = keyspace_.tally().record_bytes;
  if (!places && live_bytes == 0) return !files_.empty();
  return empty_bytes > kGarbageBytesMin + live_bytes / 64 || (places && !ChooseEmptied().empty());
}

TierPlan ValueTier::Plan(bool places, bool places_small) {
  ReleaseEmptyFiles();
  TierPlan plan{.places = places,
                .adopts = places && (!has_adopted_ || places_small),
                .places_small = places_small,
                .files = files_};
  if (places) plan.emptied = ChooseEmptied();
  return plan;
}

}  // namespace storage
