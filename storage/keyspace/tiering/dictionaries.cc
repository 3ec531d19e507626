#include "storage/keyspace/tiering/dictionaries.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/random.h"
#include "storage/keyspace/allocation.h"
#include "storage/keyspace/key_prefix.h"
#include "storage/keyspace/value_codec.h"
#include "storage/types/list.h"

namespace storage {
namespace {

const FamilyType* FamilyOrNull(const ItemHead& item) {
  return item.type() == Type::kFamily ? &item.family_type() : nullptr;
}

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
  constexpr size_t kBytesMin = 128;
  if (item.needs_load()) return item.is_compressed();
  if (!SurvivesCompression(item)) return false;
  if (item.type() != Type::kString) return item.value_bytes() >= kBytesMin;
  return item.value_size() >= kBytesMin && !LooksRandom(item.loaded().string());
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

Dictionaries::Kind* Dictionaries::FindKind(std::string_view prefix, const ItemHead& item) {
  for (Kind& kind : kinds_) {
    if (kind.prefix == prefix && kind.type == item.type() &&
        kind.dictionary->family() == FamilyOrNull(item))
      return &kind;
  }
  return nullptr;
}

Dictionaries::Kind& Dictionaries::OthersLike(const ItemHead& item) {
  Kind* const others = FindKind("", item);
  return others != nullptr ? *others : AddKind("", item);
}

Dictionaries::Kind& Dictionaries::OwnerOf(const ItemHead& item) {
  Kind* const own = FindKind(KeyPrefixOf(item.key()), item);
  return own != nullptr && !own->dictionary->empty() ? *own : OthersLike(item);
}

Dictionaries::Kind& Dictionaries::AddKind(std::string_view prefix, const ItemHead& item) {
  return kinds_.emplace_back(
      Kind{std::string(prefix), item.type(), Dictionary::Make("", FamilyOrNull(item))});
}

// A restart loads the prefixes in a random mix, and must find those that were written one after
// another. So the counts are exact, unless there are so many that the rarer half has to go.
void Dictionaries::CountPrefixOf(const ItemHead& item, size_t bytes) {
  constexpr size_t kKindsMax = 128;
  constexpr size_t kPrefixesMax = 4 * kKindsMax;
  if (kinds_.size() >= kKindsMax) return;
  const std::string_view prefix = KeyPrefixOf(item.key());
  const uint64_t hash = keyspace_.Hash(prefix).hash + static_cast<uint64_t>(item.type());
  size_t& sum = prefix_bytes_[hash];
  sum += std::min(bytes, kPeriodBytesMin / 32);  // A few large values make no kind.
  if (sum >= kPeriodBytesMin) {
    prefix_bytes_.erase(hash);
    AddKind(prefix, item).periods_left = 0;
  }
  if (prefix_bytes_.size() <= kPrefixesMax) return;
  std::vector<size_t> sums;
  sums.reserve(prefix_bytes_.size());
  for (const auto& [each, each_bytes] : prefix_bytes_) sums.push_back(each_bytes);
  const auto median = sums.begin() + kPrefixesMax / 2;
  std::ranges::nth_element(sums, median);
  std::erase_if(prefix_bytes_, [&](const auto& count) { return count.second <= *median; });
}

void Dictionaries::OnCompressed(const ItemHead& item, const CompressedValue& value) {
  Kind& owner = OwnerOf(item);
  CountValue(owner, value);
  const std::string_view prefix = KeyPrefixOf(item.key());
  if (owner.prefix == prefix) return;
  Kind* const own = FindKind(prefix, item);
  if (own == nullptr) return CountPrefixOf(item, value.encoded_bytes());
  CountValue(*own, value);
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
  return (prefix.empty() ? &OwnerOf(item) : FindKind(KeyPrefixOf(item.key()), item)) == trained_;
}

bool Dictionaries::Sample() {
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
  const size_t wanted = std::clamp<size_t>(keyspace_.memory_bytes() / 16, 256 << 10, 2 << 20);
  if (!walk_->done() && training_->sampled_bytes() < wanted) return true;
  const auto visited = static_cast<double>(walk_->visited() + 1);
  training_->EndSample(
      walk_->done() ? 1 : std::min(visited / static_cast<double>(keyspace_.size() + 1), 1.0));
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
  kind.period_bytes = std::max(training->all_bytes() / 4, kPeriodBytesMin);
  kind.pause_periods = training->better() ? 1 : std::min(2 * kind.pause_periods, kPausePeriodsMax);
  kind.periods_left = kind.pause_periods;
  std::erase_if(kind.replaced, [](const DictionaryPtr& each) { return each->values() == 0; });
  if (!training->better()) return false;
  kind.replaced.push_back(std::exchange(kind.dictionary, training->better()));
  return true;
}

void Dictionaries::Forget() {
  trained_ = nullptr;
  training_.reset();
  walk_.reset();
  for (Kind& kind : kinds_) {
    if (kind.dictionary->empty()) continue;
    kind.replaced.push_back(kind.dictionary);
    kind = {kind.prefix, kind.type, Dictionary::Make("", kind.dictionary->family()), kind.replaced};
  }
}

void Dictionaries::DropUnused() {
  constexpr uint32_t kIdleSecondsMax = 60;
  if (keyspace_.size() == 0) prefix_bytes_ = {};
  for (Kind& kind : kinds_) {
    std::erase_if(kind.replaced, [](const DictionaryPtr& each) { return each->values() == 0; });
    ++kind.idle_seconds;
  }
  kinds_.remove_if([this](const Kind& kind) {
    if (&kind == trained_ || !kind.replaced.empty() || kind.dictionary->values() != 0) return false;
    // Short values stay plain until there is a dictionary, so a kind without one goes on counting.
    const bool is_abandoned = !kind.prefix.empty() && kind.idle_seconds > kIdleSecondsMax;
    return !kind.dictionary->empty() || keyspace_.size() == 0 || is_abandoned;
  });
}

void Dictionaries::ForEach(
    base::FunctionRef<void(std::string_view prefix, const Dictionary&)> visit) const {
  for (const Kind& kind : kinds_) {
    visit(kind.prefix, *kind.dictionary);
    for (const DictionaryPtr& each : kind.replaced) visit(kind.prefix, *each);
  }
}

size_t Dictionaries::memory_bytes() const {
  size_t bytes = 0;
  ForEach([&bytes](std::string_view, const Dictionary& each) { bytes += each.memory_bytes(); });
  return bytes;
}

}  // namespace storage
