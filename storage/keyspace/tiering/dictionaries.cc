#include "storage/keyspace/tiering/dictionaries.h"

#include <algorithm>
#include <cassert>
#include <cmath>
#include <ranges>
#include <utility>

#include "base/random.h"
#include "storage/keyspace/allocation.h"
#include "storage/keyspace/key_prefix.h"
#include "storage/keyspace/value_codec.h"
#include "storage/types/family_value.h"
#include "storage/types/list.h"

namespace storage {
namespace {

constexpr size_t kLongBytes = 128;

const FamilyType* FamilyOrNull(const ItemHead& item) {
  return item.type() == Type::kFamily ? &item.family_type() : nullptr;
}

bool IsUnused(const DictionaryPtr& dictionary) { return dictionary->values() == 0; }

// See List::AppendBlock: a single block is decoded as a packed list, unless it is one long element.
bool KeepsEncoding(const List& list) {
  return list.packed() &&
         (list.size() > 1 || list.memory_bytes() < kDefaultThresholds.list_block_bytes);
}

}  // namespace

bool SurvivesCompression(const ItemHead& item) {
  constexpr size_t kCollectionBytesMax = 64 << 10;  // A read of one element decodes all.
  if (item.needs_load()) return item.is_compressed();
  if (item.type() == Type::kString) return item.value_size() <= CompressedValue::kPlainBytesMax;
  if (item.type() == Type::kStream || item.fields_expire()) return false;  // See IsMovable.
  if (item.type() == Type::kList && !KeepsEncoding(item.loaded().list())) return false;
  return item.value_bytes() <= kCollectionBytesMax;
}

bool IsCompressible(const ItemHead& item) {
  // A compressed string needs 32 bytes for pointers and sizes, so a shorter one gains no fifth.
  constexpr size_t kStringBytesMin = 96;
  if (item.needs_load()) return item.is_compressed();
  if (item.type() != Type::kString)
    return SurvivesCompression(item) && item.value_bytes() >= kLongBytes;
  return item.value_size() >= kStringBytesMin && SurvivesCompression(item) &&
         !LooksRandom(item.loaded().string());
}

bool IsQuickToLoad(const ItemHead& item) {
  constexpr size_t kBytesMax = 4 << 10;
  constexpr size_t kFewElements = 32;  // Clients read such a value whole, as a cached page.
  if (!item.changes_in_place() || item.value_bytes() <= kBytesMax) return true;
  return item.type() != Type::kFamily && item.value_size() <= kFewElements;
}

size_t PlainBytesOf(const ItemHead& item) {
  if (item.type() != Type::kString) return item.plain_value_bytes();
  return AllocationBytes(item.value_size());
}

size_t BytesSavedBy(const CompressedValue& value, const ItemHead& item) {
  constexpr size_t kPointerBytes = 16;  // An inline string's item grows by them.
  if (value.encoded_bytes() >= kLongBytes || item.type() != Type::kString) {
    const size_t plain = value.plain_bytes();
    const size_t compressed = value.memory_bytes() + kPointerBytes;
    return compressed <= plain - plain / 8 ? plain - compressed : 0;
  }
  const size_t head = sizeof(Item) + (item.expires() ? sizeof(int64_t) : 0) + item.key().size();
  const size_t plain = AllocationBytes(head + value.encoded_bytes());
  const size_t compressed = AllocationBytes(head + kPointerBytes) + value.memory_bytes();
  return 5 * compressed <= 4 * plain ? plain - compressed : 0;
}

std::string_view PayloadOf(const ItemHead& item, std::string& buffer) {
  if (item.type() == Type::kString && !item.is_compressed()) return item.loaded().string();
  buffer.clear();
  EncodeValueHead(item, buffer);
  const size_t head_bytes = buffer.size();
  buffer.clear();
  EncodeValue(item.resident(), buffer);
  return std::string_view(buffer).substr(head_bytes);
}

size_t BytesByContents(const ItemHead& item) {
  constexpr size_t kItemBytes = 32;
  if (!item.is_cold() && !SurvivesCompression(item)) return item.loaded_bytes();
  std::string buffer;
  const size_t bytes = item.needs_load() ? item.value_size() : PayloadOf(item, buffer).size();
  return AllocationBytes(kItemBytes + item.key().size()) + AllocationBytes(bytes);
}

std::string_view Dictionaries::RealmOf(const ItemHead& item) const {
  return realms_ != nullptr ? realms_->Of(item.key()).value_or("") : "";
}

std::string_view Dictionaries::PrefixOf(const ItemHead& item) const {
  return item.key().substr(0, std::max(KeyPrefixOf(item.key()).size(), RealmOf(item).size()));
}

Dictionaries::Kind* Dictionaries::FindKind(std::string_view prefix, Type type,
                                           const FamilyType* family) {
  const auto [begin, end] = by_prefix_.equal_range(prefix);
  for (const auto& [name, kind] : std::ranges::subrange(begin, end)) {
    if (kind->type == type && kind->dictionary->family() == family) return kind;
  }
  return nullptr;
}

Dictionaries::Kind* Dictionaries::FindKind(std::string_view prefix, const ItemHead& item) {
  return FindKind(prefix, item.type(), FamilyOrNull(item));
}

Dictionaries::Kind& Dictionaries::OthersLike(const ItemHead& item) {
  const std::string_view realm = RealmOf(item);
  Kind* const others = FindKind(realm, item);
  return others != nullptr ? *others : AddKind(realm, item.type(), FamilyOrNull(item));
}

Dictionaries::Kind& Dictionaries::OwnerOf(const ItemHead& item) {
  Kind* const own = FindKind(PrefixOf(item), item);
  return own != nullptr && !own->dictionary->empty() ? *own : OthersLike(item);
}

Dictionaries::Kind& Dictionaries::AddKind(std::string_view prefix, Type type,
                                          const FamilyType* family) {
  Kind& kind = kinds_.emplace_back(Kind{std::string(prefix), type, Dictionary::Make("", family)});
  by_prefix_.emplace(kind.prefix, &kind);
  return kind;
}

// A restart loads the prefixes in a random mix, and must find those that were written one after
// another. So the counts are exact, unless there are so many that the rarer half has to go.
void Dictionaries::CountPrefixOf(const ItemHead& item, size_t bytes) {
  constexpr size_t kKindsMax = 128;
  constexpr size_t kPrefixesMax = 4 * kKindsMax;
  if (kinds_.size() >= kKindsMax) return;
  const std::string_view prefix = PrefixOf(item);
  const uint64_t hash = keyspace_.Hash(prefix).hash + static_cast<uint64_t>(item.type());
  size_t& sum = prefix_bytes_[hash];
  sum += std::min(bytes, kPeriodBytesMin / 32);  // A few large values make no kind.
  if (sum >= kPeriodBytesMin) {
    prefix_bytes_.erase(hash);
    AddKind(prefix, item.type(), FamilyOrNull(item)).periods_left = 0;
  }
  if (prefix_bytes_.size() <= kPrefixesMax) return;
  std::vector<size_t> sums;
  sums.reserve(prefix_bytes_.size());
  for (const auto& [each, each_bytes] : prefix_bytes_) sums.push_back(each_bytes);
  const auto median = sums.begin() + kPrefixesMax / 2;
  std::ranges::nth_element(sums, median);
  std::erase_if(prefix_bytes_, [&](const auto& count) { return count.second <= *median; });
}

bool Dictionaries::OnCompressed(const ItemHead& item, const CompressedValue& value,
                                size_t saved_bytes) {
  const std::string_view prefix = PrefixOf(item);
  Kind& owner = OwnerOf(item);
  Kind* const own = owner.prefix == prefix ? &owner : FindKind(prefix, item);
  CountValue(owner, value);
  if (own == nullptr) {
    CountPrefixOf(item, value.encoded_bytes());
  } else if (own != &owner) {
    CountValue(*own, value);
  }
  return Judge(own != nullptr ? *own : owner, value, saved_bytes);
}

// Returns true if the kind is no longer futile. Short values shrink only after a training.
bool Dictionaries::Judge(Kind& kind, const CompressedValue& value, size_t saved_bytes) {
  constexpr uint32_t kTrialValues = 256;
  if (!kind.is_trained) return false;
  kind.trial.plain_bytes += value.plain_bytes();
  kind.trial.saved_bytes += saved_bytes;
  ++kind.trial.values;
  if (kind.trial.values < kTrialValues) return false;
  const Trial trial = std::exchange(kind.trial, {});
  const bool was_futile = kind.is_futile;
  SetFutile(kind, trial.saved_bytes < trial.plain_bytes / (was_futile ? 8 : 16));
  return was_futile && !kind.is_futile;
}

void Dictionaries::SetFutile(Kind& kind, bool is_futile) {
  if (kind.is_futile) --futile_kinds_;
  kind.is_futile = is_futile;
  if (kind.is_futile) ++futile_kinds_;
}

bool Dictionaries::SkipsFutile(const ItemHead& item) {
  constexpr uint64_t kValuesPerTry = 128;
  const Kind* const own = FindKind(PrefixOf(item), item);
  if (!(own != nullptr ? *own : OthersLike(item)).is_futile) return false;
  ++futile_values_;
  return futile_values_ % kValuesPerTry != 0;
}

void Dictionaries::CountValue(Kind& kind, const CompressedValue& value) {
  kind.idle_seconds = 0;
  kind.encoded_bytes += value.encoded_bytes();
  kind.untrained_bytes += value.encoded_bytes();
  kind.compressed_bytes += value.memory_bytes();
  // The sample of a rare kind takes a walk over all keys.
  if (kind.encoded_bytes < kind.period_bytes || kind.encoded_bytes < keyspace_.size()) return;
  const double ratio = static_cast<double>(std::exchange(kind.compressed_bytes, 0)) /
                       static_cast<double>(std::exchange(kind.encoded_bytes, 0));
  if (std::abs(ratio - kind.last_ratio) > ratio / 8) kind.periods_left = kind.pause_periods = 1;
  kind.last_ratio = ratio;
  if (kind.periods_left != 0) --kind.periods_left;
}

bool Dictionaries::Hasten() {
  for (Kind& kind : kinds_) {
    if (kind.untrained_bytes > std::max({kind.period_bytes / 4, kPeriodBytesMin, keyspace_.size()}))
      kind.periods_left = 0;
  }
  return is_learning();
}

bool Dictionaries::is_learning() const {
  return is_training() || std::ranges::count(kinds_, 0U, &Kind::periods_left) != 0;
}

bool Dictionaries::IsSampled(const ItemHead& item) {
  const std::string& prefix = trained_->prefix;
  if (item.type() != trained_->type || !item.key().starts_with(prefix) || !IsCompressible(item))
    return false;
  if (realms_ != nullptr && !realms_->Of(item.key())) return false;
  return FindKind(PrefixOf(item), item) == trained_ || &OwnerOf(item) == trained_;
}

bool Dictionaries::Sample(double progress) {
  if (!training_) {
    const auto due = std::ranges::find(kinds_, 0U, &Kind::periods_left);
    if (due == kinds_.end()) return false;
    trained_ = &*due;
    trained_->untrained_bytes = 0;
    kinds_.splice(kinds_.end(), kinds_, due);  // The other kinds come first next time.
    training_ = std::make_shared<Training>(trained_->dictionary);
    walk_.emplace(keyspace_, base::NextRandom(random_));
    is_taken_ = false;
  }
  if (!walk_) return false;
  std::string buffer;
  walk_->Step([&](int, const ItemHead& item) {
    if (IsSampled(item)) training_->Add(PayloadOf(item, buffer));
  });
  const size_t wanted = std::clamp<size_t>(keyspace_.memory_bytes() / 16, 256 << 10, 3 << 20);
  if (!walk_->done() && training_->sampled_bytes() < wanted) return true;
  const auto visited = static_cast<double>(walk_->visited() + 1);
  const double share =
      walk_->done() ? 1 : std::min(visited / static_cast<double>(keyspace_.size() + 1), 1.0);
  training_->EndSample(share * progress);
  sampled_progress_ = progress;
  walk_.reset();
  return true;
}

std::shared_ptr<Training> Dictionaries::TakeTraining() {
  if (!training_ || walk_ || is_taken_) return nullptr;
  is_taken_ = true;
  return training_;
}

bool Dictionaries::Conclude() {
  constexpr uint32_t kPausePeriodsMax = 1024;
  if (!training_ || !training_->done()) return false;
  const std::shared_ptr<Training> training = std::move(training_);
  Kind& kind = *std::exchange(trained_, nullptr);
  const double present_bytes = static_cast<double>(training->all_bytes()) * sampled_progress_;
  kind.period_bytes = std::max(static_cast<size_t>(present_bytes / 4), kPeriodBytesMin);
  kind.is_trained = true;
  kind.pause_periods = training->better() ? 1 : std::min(2 * kind.pause_periods, kPausePeriodsMax);
  kind.periods_left = kind.pause_periods;
  std::erase_if(kind.replaced, IsUnused);
  if (!training->better()) return false;
  kind.replaced.push_back(std::exchange(kind.dictionary, training->better()));
  kind.trial = {};
  SetFutile(kind, false);
  return true;
}

StoredDictionaries Dictionaries::InUse() const {
  StoredDictionaries stored;
  for (const Kind& kind : kinds_) {
    if (IsUnused(kind.dictionary) && std::ranges::all_of(kind.replaced, IsUnused)) continue;
    const uint8_t type = std::to_underlying(kind.type);
    for (const DictionaryPtr& each : kind.replaced) {
      if (!IsUnused(each)) stored.push_back(StoredDictionary::Of(each, kind.prefix, type));
    }
    stored.push_back(StoredDictionary::Of(kind.dictionary, kind.prefix, type));
  }
  return stored;
}

DictionaryPtr Dictionaries::Adopt(const StoredDictionary& stored) {
  const auto type = static_cast<Type>(stored.type);
  const FamilyType* const family =
      type == Type::kFamily ? FindFamilyType(stored.family_name) : nullptr;
  if (type > Type::kStream || (type == Type::kFamily && family == nullptr)) return nullptr;
  Kind* kind = FindKind(stored.prefix, type, family);
  if (kind == nullptr) kind = &AddKind(stored.prefix, type, family);
  assert(IsUnused(kind->dictionary));
  kind->dictionary = Dictionary::Make(*stored.content, family);
  kind->is_trained = !kind->dictionary->empty();
  return kind->dictionary;
}

void Dictionaries::Forget() {
  trained_ = nullptr;
  training_.reset();
  walk_.reset();
  for (Kind& kind : kinds_) {
    SetFutile(kind, false);
    forgotten_.append_range(std::exchange(kind.replaced, {}));
    if (kind.dictionary->empty()) continue;
    forgotten_.push_back(kind.dictionary);
    kind = {kind.prefix, kind.type, Dictionary::Make("", kind.dictionary->family())};
  }
  IndexKinds();
}

void Dictionaries::IndexKinds() {
  by_prefix_.clear();
  futile_kinds_ = 0;
  for (Kind& kind : kinds_) {
    by_prefix_.emplace(kind.prefix, &kind);
    if (kind.is_futile) ++futile_kinds_;
  }
}

void Dictionaries::DropUnused() {
  constexpr uint32_t kIdleSecondsMax = 60;
  if (keyspace_.size() == 0) prefix_bytes_ = {};
  std::erase_if(forgotten_, IsUnused);
  for (Kind& kind : kinds_) {
    std::erase_if(kind.replaced, IsUnused);
    ++kind.idle_seconds;
  }
  const size_t dropped = kinds_.remove_if([this](const Kind& kind) {
    if (&kind == trained_ || !kind.replaced.empty() || kind.dictionary->values() != 0) return false;
    // Short values stay plain until there is a dictionary, so a kind without one goes on counting.
    // A futile kind would be trained again in vain.
    const bool is_idle = kind.idle_seconds > kIdleSecondsMax;
    if (kind.dictionary->empty()) return keyspace_.size() == 0 || (is_idle && !kind.prefix.empty());
    return keyspace_.size() == 0 || is_idle || !kind.is_futile;
  });
  if (dropped != 0) IndexKinds();
}

void Dictionaries::ForEach(
    base::FunctionRef<void(std::string_view prefix, const Dictionary&)> visit) const {
  for (const Kind& kind : kinds_) {
    visit(kind.prefix, *kind.dictionary);
    for (const DictionaryPtr& each : kind.replaced) visit(kind.prefix, *each);
  }
  for (const DictionaryPtr& each : forgotten_) visit("", *each);
}

size_t Dictionaries::memory_bytes() const {
  size_t bytes = 0;
  ForEach([&bytes](std::string_view, const Dictionary& each) { bytes += each.memory_bytes(); });
  return bytes;
}

}  // namespace storage
