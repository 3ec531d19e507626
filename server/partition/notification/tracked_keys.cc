#include "server/partition/notification/tracked_keys.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "server/call/tracker_prefix.h"

namespace server {
namespace {

bool HasLeft(const std::shared_ptr<const Tracker>& tracker) { return tracker->state->gone; }

// A client of another node may have one tracker for its reads, and one for its prefixes.
std::pair<uint64_t, bool> IdentityOf(const TrackedKeys::TrackerPtr& tracker) {
  return {tracker->client, tracker->node != 0 && !tracker->prefixes.empty()};
}

// A client may have read the key before and after it sent CLIENT TRACKING ON once more.
void RemoveDuplicates(std::vector<TrackedKeys::TrackerPtr>& told) {
  std::ranges::sort(told, {}, [](const TrackedKeys::TrackerPtr& tracker) {
    return std::pair(IdentityOf(tracker), tracker->replaced.load());
  });
  const auto is_same = [](const TrackedKeys::TrackerPtr& a, const TrackedKeys::TrackerPtr& b) {
    return IdentityOf(a) == IdentityOf(b);
  };
  told.erase(std::unique(told.begin(), told.end(), is_same), told.end());
}

}  // namespace

void TrackedKeys::Remember(std::string_view key, const TrackerPtr& tracker) {
  auto found = readers_.find(key);
  if (found == readers_.end()) {
    found = readers_.try_emplace(std::string(key)).first;
    key_bytes_ += key.size();
  }
  std::set<TrackerPtr>& readers = found->second;
  if (!readers.insert(tracker).second) return;
  ++items_;
  // Remove departed clients whenever the size doubles. That keeps them below half of the set at
  // amortized constant cost.
  if (!std::has_single_bit(readers.size())) return;
  items_ -= std::erase_if(readers, HasLeft);
}

// A replaced tracker represents its client until this call removes it.
void TrackedKeys::Add(const TrackerPtr& tracker) {
  const auto is_older = [&tracker](const TrackerPtr& other) {
    return IdentityOf(other) == IdentityOf(tracker);
  };
  std::erase_if(trackers_, is_older);
  std::erase_if(broadcasts_, is_older);
  trackers_.push_back(tracker);
  if (!tracker->prefixes.empty()) broadcasts_.push_back(tracker);
  Sweep();
}

void TrackedKeys::Sweep() {
  std::erase_if(trackers_, HasLeft);
  std::erase_if(broadcasts_, HasLeft);
  any_on_ = std::ranges::any_of(
      trackers_, [](const TrackerPtr& tracker) { return tracker->state->on.load(); });
  if (trackers_.empty()) Forget();
}

std::vector<TrackedKeys::TrackerPtr> TrackedKeys::Take(std::string_view key, uint64_t by) {
  Readers told;
  if (const auto found = readers_.find(key); found != readers_.end()) {
    told.assign(found->second.begin(), found->second.end());
    items_ -= told.size();
    key_bytes_ -= key.size();
    readers_.erase(found);
  }
  for (const TrackerPtr& tracker : broadcasts_) {
    if (FindPrefix(*tracker, key) != nullptr) told.push_back(tracker);
  }
  std::erase_if(told, [by](const TrackerPtr& tracker) {
    const TrackingClient& client = *tracker->state;
    return client.gone || !client.on || (client.no_loop && tracker->client == by);
  });
  if (told.size() > 1) RemoveDuplicates(told);
  return told;
}

std::vector<TrackedKeys::TrackerPtr> TrackedKeys::TakeAny(std::string& key) {
  if (readers_.empty()) return {};
  key = readers_.begin()->first;
  const std::set<TrackerPtr>& readers = readers_.begin()->second;
  Readers told(readers.begin(), readers.end());
  items_ -= told.size();
  key_bytes_ -= key.size();
  readers_.erase(readers_.begin());
  std::ranges::sort(told, {}, IdentityOf);  // A simulation must not depend on addresses.
  return told;
}

}  // namespace server
