#include "storage/tier/keyspace/dictionaries.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/random.h"
#include "storage/keyspace/key_prefix.h"
#include "storage/keyspace/value_codec.h"
#include "storage/types/list.h"

namespace storage {
namespace {

const FamilyType* FamilyOrNull(const ItemHead& item) {
  return item.type() == Type::kFamily ? &item.family_type() : nullptr;
}

}  // namespace

bool IsCompressible(const ItemHead& item, bool even_small) {
  constexpr size_t kBytesMin = 128;
  constexpr size_t kCollectionBytesMax = 64 << 10;  // A read of one element decodes all.
  if (item.needs_load()) return item.is_compressed();
  if (item.type() == Type::kString) {
    return (even_small || item.value_size() >= kBytesMin) &&
           item.value_size() <= CompressedValue::kPlainBytesMax &&
           (even_small || !LooksRandom(item.loaded().string()));
  }
  // See IsMovable. A list in blocks could return in another encoding.
  if (item.type() == Type::kStream || item.fields_expire() ||
      (item.type() == Type::kList && !item.loaded().list().packed()))
    return false;
  const size_t bytes = item.value_bytes();
  return (even_small || bytes >= kBytesMin) && bytes <= kCollectionBytesMax;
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

Dictionaries::Kind& Dictionaries::KindOf(const ItemHead& item) {
  const std::string_view prefix = KeyPrefixOf(item.key());
  Kind* others = nullptr;
  for (Kind& kind : kinds_) {
    if (kind.type != item.type() || kind.dictionary->family() != FamilyOrNull(item)) continue;
    if (kind.prefix == prefix) return kind;
    if (kind.prefix.empty()) others = &kind;
  }
  return others != nullptr ? *others : AddKind("", item);
}

Dictionaries::Kind& Dictionaries::AddKind(std::string_view prefix, const ItemHead& item) {
  return kinds_.emplace_back(
      Kind{std::string(prefix), item.type(), Dictionary::Make("", FamilyOrNull(item))});
}

void Dictionaries::VoteForPrefixOf(const ItemHead& item, size_t bytes) {
  constexpr size_t kKindsMax = 32;
  const std::string_view prefix = KeyPrefixOf(item.key());
  if (prefix.empty() || kinds_.size() >= kKindsMax) return;
  const uint64_t hash = keyspace_.Hash(prefix).hash + static_cast<uint64_t>(item.type());
  bytes = std::min(bytes, kPeriodBytesMin / 32);  // A few large values make no kind.
  Vote& vote = votes_[hash % votes_.size()];
  if (vote.hash != hash && vote.bytes <= bytes) vote = {hash, 0};
  vote.bytes = vote.hash == hash ? vote.bytes + bytes : vote.bytes - bytes;
  if (vote.bytes < kPeriodBytesMin) return;
  vote = {};
  AddKind(prefix, item).periods_left = 0;
}

void Dictionaries::OnCompressed(const ItemHead& item, const CompressedValue& value) {
  Kind& kind = KindOf(item);
  if (kind.prefix.empty()) VoteForPrefixOf(item, value.encoded_bytes());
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
  return is_training() || std::ranges::count(kinds_, 0U, &Kind::periods_left) != 0;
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
    if (item.type() == trained_->type && item.key().starts_with(trained_->prefix) &&
        IsCompressible(item) && &KindOf(item) == trained_)
      training_->Add(PayloadOf(item, buffer));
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

void Dictionaries::DropUnused() {
  for (Kind& kind : kinds_)
    std::erase_if(kind.replaced, [](const DictionaryPtr& each) { return each->values() == 0; });
  // Short values stay plain until their kind has a dictionary, so such a kind must go on counting.
  kinds_.remove_if([this](const Kind& kind) {
    return &kind != trained_ && kind.replaced.empty() && kind.dictionary->values() == 0 &&
           (!kind.dictionary->empty() || keyspace_.size() == 0);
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
