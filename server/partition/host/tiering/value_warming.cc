#include "server/partition/host/tiering/value_warming.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace server {
namespace {

constexpr size_t kWarmingBytes = 1 << 20;
constexpr size_t kWarmedKeysPerStep = 128;
constexpr size_t kKeysPerScan = 64;
constexpr size_t kScansPerStep = 16;
constexpr uint64_t kFutileMs = 10'000;
constexpr uint64_t kHottestWaitMs = 2000;  // As long as a leader waits for its successor.

// A value in blocks could displace far more than the room that there is.
bool IsWorthWarming(const storage::ItemHead& item) {
  return item.is_cold() && !item.lacks_value() && !item.location().has_blocks;
}

}  // namespace

// Keys come in the order of their hashes, so the first ones are a fair sample.
void ValueWarming::BeginHottest(storage::EvictionPolicy::Order order, uint64_t bytes) {
  constexpr size_t kSampleKeys = 512;
  const storage::Keyspace& keyspace = partition_.keyspace();
  std::vector<std::pair<double, const storage::ItemHead*>> sample;
  KeyWalk walk;
  for (size_t scans = 0; scans < 4 * kScansPerStep && sample.size() < kSampleKeys && !walk.done();
       ++scans) {
    walk.Next(keyspace, kKeysPerScan, [&](int, const storage::ItemHead& item) {
      if (item.is_cold())
        sample.emplace_back(storage::Evictor::WorthOf(keyspace, order, item), &item);
    });
  }
  if (sample.empty()) return;
  std::ranges::stable_sort(sample, std::greater(), [](const auto& each) { return each.first; });
  const size_t rank = sample.size() * bytes / (keyspace.tally().cold_bytes + 1);
  const storage::ItemHead& bar = *sample[std::min(rank, sample.size() - 1)].second;
  hottest_ = {storage::ItemPtr(storage::ItemFactory::CloneCold(bar)), order, bytes,
              partition_.state().monotonic_ms() + kHottestWaitMs};
  walk_ = {};
}

bool ValueWarming::Step(bool unplaces) {
  storage::Keyspace& keyspace = partition_.keyspace();
  storage::ValueTier& tier = keyspace.tier();
  if (keyspace.has_undo_log()) return false;
  for (size_t count = 0; !fetched_.empty(); fetched_.pop_front()) {
    const Fetched& next = fetched_.front();
    if (!next.has_arrived()) return false;
    if (++count > kWarmedKeysPerStep) return true;
    memory_.Settle(next.handle ? next.handle->location.value_bytes() : 0);
    storage::ItemHead* item = ItemOf(next);
    if (item == nullptr || !tier.IsAtHand(*item)) continue;
    const storage::LoadBudget memory{partition_.options().memory, base::MemoryUse::kWork};
    if (!tier.Load(next.database, *item, memory, storage::Urgency::kScan)) continue;
    has_loaded_ = true;
    if (unplaces && item->is_placed()) tier.Unplace(next.database, *item);
  }
  memory_ = {};
  if (!found_.empty()) return FetchFound();
  if (!walk_.done() && (!loads_hottest() || hottest_.bytes_left != 0)) {
    loads_hottest() ? FindHottest() : FindNext(unplaces);
    return true;
  }
  walk_ = {};
  const bool has_loaded = std::exchange(has_loaded_, false);
  if (!loads_hottest()) {
    if (!has_loaded)
      futile_ = {partition_.state().monotonic_ms() + kFutileMs, keyspace.tally().cold_keys,
                 unplaces};
    return false;
  }
  if (std::exchange(hottest_.takes_equal, true) || hottest_.bytes_left == 0) hottest_ = {};
  return true;
}

bool ValueWarming::IsFutile(bool unplaces) const {
  return partition_.state().monotonic_ms() < futile_.until_ms && unplaces == futile_.unplaces &&
         futile_.cold_keys != 0 && partition_.keyspace().tally().cold_keys == futile_.cold_keys;
}

void ValueWarming::Stop() {
  found_.clear();
  fetched_.clear();
  memory_ = {};
}

storage::ItemHead* ValueWarming::ItemOf(const Fetched& value) const {
  storage::Keyspace& keyspace = partition_.keyspace();
  return keyspace.database(value.database).Find(keyspace.Hash(value.key));
}

// All partitions of a node may warm at once. Values that find no memory stay on disk.
bool ValueWarming::FetchFound() {
  size_t count = 0;
  size_t bytes = 0;
  for (; count < found_.size(); ++count) {
    const storage::ItemHead* item = ItemOf(found_[count]);
    if (item == nullptr || !item->is_cold()) continue;
    const storage::Location& location = item->location();
    const size_t more = location.has_blocks ? item->full_bytes() : location.value_bytes();
    if (count > 0 && bytes + more > kWarmingBytes) break;  // A large value is refused alone.
    bytes += more;
  }
  bytes += std::min(bytes, kWarmingBytes);  // Records are read before they are unpacked.
  memory_ = {partition_.options().memory, base::MemoryUse::kWork};
  bool has_memory = bytes == 0;
  if (!has_memory && partition_.state().monotonic_ms() < hottest_.waits_until_ms) {
    const base::Grant grant = memory_.GrowOrWait(bytes);
    if (grant == base::Grant::kLater) return false;
    has_memory = grant == base::Grant::kYes;
  } else if (!has_memory) {
    has_memory = memory_.Grow(bytes);
  }
  // The hottest values lie far apart, and a handover waits for them. So they are read side by side.
  const auto urgency = loads_hottest() ? storage::Urgency::kCommand : storage::Urgency::kScan;
  for (; count > 0; --count, found_.pop_front()) {
    const storage::ItemHead* item = has_memory ? ItemOf(found_.front()) : nullptr;
    if (item == nullptr) continue;
    Fetched& next = fetched_.emplace_back(std::move(found_.front()));
    if (item->is_cold()) next.handle = partition_.keyspace().tier().Fetch(*item, urgency);
  }
  return true;
}

void ValueWarming::FindNext(bool unplaces) {
  storage::Keyspace& keyspace = partition_.keyspace();
  size_t bytes = 0;
  for (size_t scans = 0; scans < kScansPerStep && bytes < kWarmingBytes && !walk_.done(); ++scans) {
    walk_.Next(keyspace, kKeysPerScan, [&](int database, const storage::ItemHead& item) {
      if (unplaces ? !item.is_placed() || item.lacks_value() : !IsWorthWarming(item)) return;
      bytes += item.full_bytes();
      found_.push_back({database, std::string(item.key())});
    });
  }
}

void ValueWarming::FindHottest() {
  storage::Keyspace& keyspace = partition_.keyspace();
  const auto worth_of = [&](const storage::ItemHead& item) {
    return storage::Evictor::WorthOf(keyspace, hottest_.order, item);
  };
  const double bar = worth_of(*hottest_.bar);
  const uint64_t bytes_max = std::min<uint64_t>(kWarmingBytes, hottest_.bytes_left);
  uint64_t bytes = 0;
  for (size_t scans = 0; scans < kScansPerStep && bytes < bytes_max && !walk_.done(); ++scans) {
    walk_.Next(keyspace, kKeysPerScan, [&](int database, const storage::ItemHead& item) {
      if (!IsWorthWarming(item) || bytes >= hottest_.bytes_left) return;
      if (const double worth = worth_of(item); hottest_.takes_equal ? worth < bar : worth <= bar)
        return;
      bytes += item.location().value_bytes();
      found_.push_back({database, std::string(item.key())});
    });
  }
  hottest_.bytes_left -= std::min(bytes, hottest_.bytes_left);
}

}  // namespace server
