#include "server/tiering/host/value_warming.h"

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
  hottest_ = {storage::ItemPtr(storage::ItemFactory::CloneCold(bar)), order, bytes};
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
    storage::ItemHead* item = keyspace.database(next.database).Find(keyspace.Hash(next.key));
    if (item == nullptr || !tier.IsAtHand(*item)) continue;
    const storage::LoadBudget memory{partition_.options().memory, base::MemoryUse::kWork};
    if (!tier.Load(next.database, *item, memory, storage::Urgency::kScan)) continue;
    has_loaded_ = true;
    if (unplaces && item->is_placed()) tier.Unplace(next.database, *item);
  }
  if (!walk_.done() && (!loads_hottest() || hottest_.bytes_left != 0)) {
    loads_hottest() ? FetchHottest() : FetchNext(unplaces);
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

void ValueWarming::FetchNext(bool unplaces) {
  storage::Keyspace& keyspace = partition_.keyspace();
  size_t bytes = 0;
  for (size_t scans = 0; scans < kScansPerStep && bytes < kWarmingBytes && !walk_.done(); ++scans) {
    walk_.Next(keyspace, kKeysPerScan, [&](int database, const storage::ItemHead& item) {
      if (unplaces ? !item.is_placed() || item.lacks_value() : !IsWorthWarming(item)) return;
      bytes += item.full_bytes();
      fetched_.push_back(
          {database, std::string(item.key()),
           item.is_cold() ? keyspace.tier().Fetch(item, storage::Urgency::kScan) : nullptr});
    });
  }
}

// These values lie far apart, and a handover waits for them. So they are read side by side.
void ValueWarming::FetchHottest() {
  storage::Keyspace& keyspace = partition_.keyspace();
  const auto worth_of = [&](const storage::ItemHead& item) {
    return storage::Evictor::WorthOf(keyspace, hottest_.order, item);
  };
  const double bar = worth_of(*hottest_.bar);
  const uint64_t bytes_max = std::min<uint64_t>(kWarmingBytes, hottest_.bytes_left);
  uint64_t bytes = 0;
  for (size_t scans = 0; scans < kScansPerStep && bytes < bytes_max && !walk_.done(); ++scans) {
    walk_.Next(keyspace, kKeysPerScan, [&](int database, const storage::ItemHead& item) {
      if (!IsWorthWarming(item)) return;
      if (const double worth = worth_of(item); hottest_.takes_equal ? worth < bar : worth <= bar)
        return;
      bytes += item.location().value_bytes();
      fetched_.push_back({database, std::string(item.key()),
                          keyspace.tier().Fetch(item, storage::Urgency::kCommand)});
    });
  }
  hottest_.bytes_left -= std::min(bytes, hottest_.bytes_left);
}

}  // namespace server
