#include "server/api/shown_maps.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "base/field_codec.h"

namespace server {
namespace {

struct EncodedMap {
  std::string own;
  std::vector<raft::NodeId> others;

  static auto Fields(auto& self) { return std::tie(self.own, self.others); }
};

}  // namespace

bool ShownMap::Names(raft::NodeId master) const {
  return std::ranges::binary_search(others, master);
}

bool ShownMap::LacksMasterOf(const ShownMap& other) const {
  return !std::ranges::includes(others, other.others);
}

std::string ShownMap::Encode() const {
  return base::EncodeFields(EncodedMap{.own = own.ToString(), .others = others});
}

std::optional<ShownMap> ShownMap::Decode(std::string_view bytes) {
  const std::optional<EncodedMap> map = base::DecodeKnownFields<EncodedMap>(bytes);
  if (!map || !std::ranges::is_sorted(map->others)) return std::nullopt;
  const std::optional<discovery::SlotSet> slots = discovery::SlotSet::Parse(map->own);
  if (!slots) return std::nullopt;
  return ShownMap{.own = *slots, .others = map->others};
}

std::vector<raft::NodeId> MapsOfClients::Entry::KnownMasters(int64_t now_ms) const {
  if (now_ms >= earlier_until_ms) return last->others;
  std::vector<raft::NodeId> both;
  std::ranges::set_intersection(earlier_masters, last->others, std::back_inserter(both));
  return both;
}

void MapsOfClients::Entry::Replace(ShownMapPtr map, int64_t now_ms) {
  if (last && last->LacksMasterOf(*map)) {
    earlier_masters = KnownMasters(now_ms);
    earlier_until_ms = now_ms + kRecentMs;
  }
  last = std::move(map);
  last_ms = now_ms;
}

std::string MapsOfClients::ClientOf(const std::string& host, std::string_view library) {
  constexpr size_t kLibraryBytesMax = 64;
  return host + " " + std::string(library.substr(0, kLibraryBytesMax));
}

bool MapsOfClients::Add(const std::string& client, ShownMapPtr map, std::optional<uint64_t> sent_at,
                        int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (clients_.size() == kClientsMax && !clients_.contains(client)) {
    const auto asked_ms = [](const auto& each) { return each.second.last_ms; };
    clients_.erase(std::ranges::min_element(clients_, {}, asked_ms));
  }
  Entry& entry = clients_[client];
  entry.Replace(std::move(map), now_ms);
  return std::exchange(entry.sent_at, sent_at) != sent_at;
}

std::optional<MapsOfClients::Maps> MapsOfClients::Find(const std::string& client,
                                                       int64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  const auto found = clients_.find(client);
  // No library sends a node anything by a map that gives it no slots.
  if (found == clients_.end() || found->second.last->own.empty()) return std::nullopt;
  return Maps{.last = found->second.last, .known_masters = found->second.KnownMasters(now_ms)};
}

void MapsOfClients::Inform(const std::string& client, ShownMapPtr current, int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  const auto found = clients_.find(client);
  if (found == clients_.end()) return;
  found->second.Replace(std::move(current), now_ms);
  found->second.sent_at.reset();
}

}  // namespace server
