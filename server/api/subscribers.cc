#include "server/api/subscribers.h"

#include <algorithm>

#include "server/platform/config/glob.h"

namespace server {

void Subscribers::Add(ChannelKind kind, std::string_view name, const ClientAddress& client) {
  std::unique_lock lock(mutex_);
  listeners_[static_cast<size_t>(kind)][std::string(name)].push_back(client);
  ++count_;
  lock.unlock();
  if (on_change_) on_change_(kind, name);
}

void Subscribers::Remove(ChannelKind kind, std::string_view name, const ClientAddress& client) {
  std::unique_lock lock(mutex_);
  Listeners& listeners = listeners_[static_cast<size_t>(kind)];
  const auto found = listeners.find(name);
  if (found == listeners.end()) return;
  count_ -= std::erase(found->second, client);
  if (found->second.empty()) listeners.erase(found);
  lock.unlock();
  if (on_change_) on_change_(kind, name);
}

std::vector<Subscribers::Receiver> Subscribers::Find(ChannelKind kind,
                                                     std::string_view channel) const {
  std::vector<Receiver> receivers;
  if (count_.load(std::memory_order_acquire) == 0) return receivers;
  const std::lock_guard lock(mutex_);
  if (const auto found = of(kind).find(channel); found != of(kind).end()) {
    for (const ClientAddress& client : found->second) receivers.push_back({client, {}, false});
  }
  if (kind != ChannelKind::kPlain) return receivers;
  for (const auto& [pattern, clients] : of(ChannelKind::kPattern)) {
    if (!GlobMatch(pattern, channel)) continue;
    for (const ClientAddress& client : clients) receivers.push_back({client, pattern, true});
  }
  return receivers;
}

std::vector<std::string> Subscribers::Channels(ChannelKind kind, const std::string_view* pattern,
                                               bool all_nodes) const {
  std::vector<std::string> names;
  const std::lock_guard lock(mutex_);
  const auto add_matching = [&](const auto& by_name) {
    for (const auto& [name, subscribers] : by_name) {
      if (pattern == nullptr || GlobMatch(*pattern, name)) names.push_back(name);
    }
  };
  add_matching(of(kind));
  if (!all_nodes) return names;
  for (const auto& [node, counts] : remote_) add_matching(counts[static_cast<size_t>(kind)]);
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  return names;
}

void Subscribers::SetRemote(uint64_t node, ChannelKind kind, std::string_view name, size_t count) {
  const std::lock_guard lock(mutex_);
  Counts& counts = remote_[node][static_cast<size_t>(kind)];
  const auto entry = counts.insert_or_assign(std::string(name), count).first;
  if (count == 0) counts.erase(entry);
  has_remote_ = true;
}

void Subscribers::RemoveNode(uint64_t node) {
  const std::lock_guard lock(mutex_);
  remote_.erase(node);
  has_remote_ = !remote_.empty();
}

size_t Subscribers::CountRemote(ChannelKind kind, std::string_view name) const {
  size_t sum = 0;
  for (const auto& [node, by_kind] : remote_) {
    const Counts& counts = by_kind[static_cast<size_t>(kind)];
    if (const auto found = counts.find(name); found != counts.end()) sum += found->second;
  }
  return sum;
}

size_t Subscribers::CountRemoteReceivers(ChannelKind kind, std::string_view channel) const {
  if (!has_remote_.load(std::memory_order_acquire)) return 0;
  const std::lock_guard lock(mutex_);
  size_t sum = CountRemote(kind, channel);
  if (kind != ChannelKind::kPlain) return sum;
  for (const auto& [node, by_kind] : remote_) {
    for (const auto& [pattern, count] : by_kind[static_cast<size_t>(ChannelKind::kPattern)]) {
      if (GlobMatch(pattern, channel)) sum += count;
    }
  }
  return sum;
}

size_t Subscribers::Count(ChannelKind kind, std::string_view name, bool all_nodes) const {
  const std::lock_guard lock(mutex_);
  const auto found = of(kind).find(name);
  const size_t here = found == of(kind).end() ? 0 : found->second.size();
  return all_nodes ? here + CountRemote(kind, name) : here;
}

size_t Subscribers::size(ChannelKind kind) const {
  const std::lock_guard lock(mutex_);
  return of(kind).size();
}

}  // namespace server
