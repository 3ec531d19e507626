// The subscriptions of all shards of this node. It is thread-safe.
//
// PUBLISH must return the number of receivers at once, because scripts cannot wait. That needs a
// lock, which is skipped while there are no subscribers.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/client_address.h"
#include "server/call/subscriptions.h"

namespace server {

class Subscribers {
 public:
  void Add(ChannelKind kind, std::string_view name, const ClientAddress& client);
  void Remove(ChannelKind kind, std::string_view name, const ClientAddress& client);

  struct Receiver {
    ClientAddress client;
    std::string pattern;  // The pattern that matched, if any.
    bool by_pattern = false;
  };
  // The receivers of a message. `kind` is kPlain or kSharded.
  std::vector<Receiver> Find(ChannelKind kind, std::string_view channel) const;

  size_t size(ChannelKind kind) const;  // Names with subscribers on this node.

  // Nodes that forward report how many subscribers they have. `on_change` is set before
  // any client connects, and is called on the thread of Add or Remove.
  using OnChange = std::function<void(ChannelKind kind, std::string_view name)>;
  void set_on_change(OnChange on_change) { on_change_ = std::move(on_change); }
  void SetRemote(uint64_t node, ChannelKind kind, std::string_view name, size_t count);
  void RemoveNode(uint64_t node);
  size_t CountRemoteReceivers(ChannelKind kind, std::string_view channel) const;

  // With `all_nodes`, these include what other nodes have reported. A null `pattern` matches all.
  std::vector<std::string> Channels(ChannelKind kind, const std::string_view* pattern,
                                    bool all_nodes) const;
  size_t Count(ChannelKind kind, std::string_view name, bool all_nodes) const;

 private:
  using Listeners = std::map<std::string, std::vector<ClientAddress>, std::less<>>;
  const Listeners& of(ChannelKind kind) const { return listeners_[static_cast<size_t>(kind)]; }
  using Counts = std::map<std::string, size_t, std::less<>>;
  size_t CountRemote(ChannelKind kind, std::string_view name) const;  // With the lock held.

  OnChange on_change_;
  mutable std::mutex mutex_;
  std::array<Listeners, 3> listeners_;                // By ChannelKind.
  std::map<uint64_t, std::array<Counts, 3>> remote_;  // By node and ChannelKind.
  std::atomic<bool> has_remote_ = false;
  std::atomic<size_t> count_ = 0;  // The number of subscriptions.
};

}  // namespace server
