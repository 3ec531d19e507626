#include "server/shard/replicas/slot_census.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <utility>

namespace server {
namespace {

// Tables and indexes belong to no slot, so the items' bytes are scaled up to `memory_bytes`.
std::vector<HeavySlot> HeaviestSlots(const std::vector<uint64_t>& item_bytes,
                                     uint64_t memory_bytes) {
  const uint64_t total = std::reduce(item_bytes.begin(), item_bytes.end(), uint64_t{1});
  const uint64_t heavy_bytes_min = std::max<uint64_t>(total / 256, 16 << 10);
  const double scale =
      std::max(static_cast<double>(memory_bytes) / static_cast<double>(total), 1.0);
  std::vector<HeavySlot> heavy;
  for (size_t slot = 0; slot < item_bytes.size(); ++slot) {
    if (item_bytes[slot] < heavy_bytes_min) continue;
    heavy.push_back({static_cast<uint16_t>(slot),
                     static_cast<uint64_t>(scale * static_cast<double>(item_bytes[slot]))});
  }
  std::ranges::sort(heavy, std::greater(), &HeavySlot::bytes);
  heavy.resize(std::min(heavy.size(), kHeavySlotsMax));
  return heavy;
}

// The rate changes with the settings of tiering, so a result must not keep it.
uint64_t ChargeFor(uint64_t full_bytes, const storage::Keyspace& keyspace) {
  const double rate = static_cast<double>(keyspace.charged_slot_bytes()) /
                      static_cast<double>(std::max<size_t>(keyspace.full_slot_bytes(), 1));
  return static_cast<uint64_t>(rate * static_cast<double>(full_bytes));
}

}  // namespace

SlotCensus::SlotCensus(ShardLoop& loop, HostTable& hosts) : loop_(loop), hosts_(hosts) {
  loop.background().SetStep(BackgroundTask::kCensus, [this](uint64_t) {
    Advance();
    return walk_.has_value() || !due_.empty();
  });
}

void SlotCensus::Complete(std::vector<PartitionMeasure>& measures) {
  const Topology& topology = *loop_.state().topology;
  const bool is_limited = std::ranges::any_of(
      topology.nodes, [](const ClusterNode& node) { return node.memory_level != 0; });
  due_.clear();
  const bool wants_slots = is_limited && topology.wants_census;
  const bool wants_patterns = !topology.weighed_patterns.empty();
  if (!wants_slots && !wants_patterns) {
    results_.clear();
    walk_.reset();
    for (PartitionMeasure& measure : measures) measure.lacks_census = is_limited;
    return;
  }
  std::map<uint32_t, Result> known = std::exchange(results_, {});
  for (PartitionMeasure& measure : measures) {
    const uint32_t id = measure.partition;
    const discovery::SlotSet& slots = loop_.state().partition_map.SlotsOf(id);
    if (slots.empty()) continue;
    const Result& result = results_[id] = std::move(known[id]);
    measure.lacks_census = is_limited && !slots.Without(result.slots).empty();
    for (const HeavySlot& heavy : result.heavy) {
      if (!slots.Contains(heavy.slot)) continue;
      measure.heavy.push_back({heavy.slot, ChargeFor(heavy.bytes, hosts_.Find(id)->keyspace())});
    }
    const storage::Keyspace& keyspace = hosts_.Find(id)->keyspace();
    for (const auto& [pattern, bytes, largest] : result.patterns) {
      if (result.epoch == measure.epoch)
        measure.patterns.push_back(
            {pattern, ChargeFor(bytes, keyspace), ChargeFor(largest, keyspace)});
    }
    const bool is_outdated = result.epoch != measure.epoch && wants_patterns;
    const bool is_due =
        measure.lacks_census || is_outdated || loop_.monotonic_ms() >= result.repeat_ms;
    if (is_due && !(walk_ && walk_->partition == id))
      due_.insert(measure.lacks_census ? due_.end() : due_.begin(), id);
  }
  if (!due_.empty()) loop_.background().Wake(BackgroundTask::kCensus);
}

void SlotCensus::Walk::Add(const discovery::PartitionMap& map, const storage::ItemHead& item) {
  const uint16_t slot = map.SlotOf(item.key());
  bytes[slot] += item.stored_bytes();
  if (map.PartitionOf(slot) != partition) return;
  const std::string_view hashed = discovery::HashedPart(item.key());
  for (PatternBytes& each : patterns) {
    if (!discovery::MatchesPattern(each.pattern, hashed)) continue;
    each.bytes += item.stored_bytes();
    each.largest = std::max<uint64_t>(each.largest, item.stored_bytes());
  }
}

void SlotCensus::Advance() {
  constexpr size_t kSliceKeys = 1024;
  constexpr uint64_t kPauseMsMin = 2000;
  constexpr uint64_t kPausePerWalk = 30;  // For the whole shard.
  const uint64_t now_ms = loop_.monotonic_ms();
  if (!walk_) {
    if (due_.empty()) return;
    walk_ = Walk{due_.back(),
                 loop_.state().partition_map.SlotsOf(due_.back()),
                 now_ms,
                 KeyWalk(),
                 std::vector<uint64_t>(discovery::kSlots),
                 loop_.state().partition_map.EpochOf(due_.back())};
    for (const std::string& pattern : loop_.state().topology->weighed_patterns)
      walk_->patterns.push_back({pattern});
    due_.pop_back();
  }
  PartitionHost* host = hosts_.Find(walk_->partition);
  if (host == nullptr || !host->partition().serving()) return walk_.reset();
  walk_->keys.Next(host->keyspace(), kSliceKeys, [&](int, const storage::ItemHead& item) {
    walk_->Add(loop_.state().partition_map, item);
  });
  if (!walk_->keys.done()) return;
  results_[walk_->partition] = {
      .slots = std::move(walk_->slots),
      .repeat_ms =
          now_ms + kPauseMsMin + kPausePerWalk * results_.size() * (now_ms - walk_->began_ms),
      .heavy = HeaviestSlots(walk_->bytes, host->keyspace().full_slot_bytes()),
      .epoch = walk_->epoch,
      .patterns = std::move(walk_->patterns)};
  walk_.reset();
}

}  // namespace server
