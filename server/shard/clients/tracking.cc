#include "server/shard/clients/tracking.h"

#include <algorithm>
#include <cstdint>
#include <tuple>

#include "base/parse_number.h"
#include "server/call/tracker_prefix.h"
#include "server/client/pushes.h"
#include "server/shard/peers/node_relay.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr std::string_view kByPrefix = "b";
constexpr std::string_view kNoLoop = "noloop";

bool IsSharedBroadcast(const Tracker& tracker) {
  return tracker.covers_cluster && !tracker.prefixes.empty() && !tracker.replaced.load() &&
         !tracker.state->gone;
}

RelayMessage InvalidationFor(const Tracker& remote, std::string_view key) {
  return {RelayMessage::Kind::kInvalidate, RemoteClientId(remote.node, remote.client), key,
          remote.prefixes.empty() ? "" : kByPrefix};
}

}  // namespace

void Tracking::Track(TrackerPtr tracker, std::function<void()> done) {
  if (IsSharedBroadcast(*tracker)) {
    done = [this, tracker, done = std::move(done)] {
      SendPrefixes(raft::kNobody, *tracker);
      AfterPeersKnow(done);
    };
  }
  loop_.group().Gather<bool>(
      loop_.index(),
      [tracker = std::move(tracker)](Shard& shard) {
        shard.tracking().keys_.Add(tracker);
        return true;
      },
      [done = std::move(done)](const std::vector<bool>&) { done(); });
}

// The call may have been overtaken by its client's kClientGone. Its node then sends that again.
Tracking::TrackerPtr Tracking::TrackerFor(raft::NodeId from, const CallOrigin& origin) {
  if (!remote_.TracksReads(from, origin.client)) {
    if (!origin.tracks) return nullptr;
    // The read may have arrived after kClientGone. The client's node then sends that again.
    Send(from, {RelayMessage::Kind::kTracking, origin.client});
  }
  TrackerPtr tracker = remote_.For(from, origin);  // A call that is not tracked updates NOLOOP too.
  return origin.tracks ? tracker : nullptr;
}

void Tracking::OnChange(const KeyNotification& change, bool is_leader) {
  if (!change.all_keys) return InvalidateKey(change.readers, change.key, is_leader);
  if (is_leader || !loop_.settings().forwards()) return InvalidateAll();
  // A follower learns of it later, and tells only the clients that depend on its replica.
  loop_.group().OnAll([](Shard& shard) {
    shard.clients().ForEach([&tracking = shard.tracking()](const ClientSession& session) {
      const TrackerPtr& tracker = session.tracking.tracker;
      if (tracker && (tracker->prefixes.empty() ? tracker->state->reads_followers.load()
                                                : !tracking.HearsFromLeaders(*tracker)))
        tracking.Invalidate(tracker, {});
    });
  });
}

// If not, a BCAST client is told when this node's replica has the change. A client that reads from
// followers would otherwise read the old value again, and keep it.
bool Tracking::HearsFromLeaders(const Tracker& reader) const {
  return reader.covers_cluster && !reader.state->reads_followers;
}

bool Tracking::MayCopy(const std::string& key, size_t readers) {
  constexpr size_t kOverheadBytes = 64;
  if (copied_bytes_ == 0) copies_ = {loop_.state().memory, base::MemoryUse::kWork};
  copied_bytes_ += 2 * readers * (key.size() + kOverheadBytes);
  overflowed_ = overflowed_ || !copies_.Cover(copied_bytes_);
  return !overflowed_;
}

void Tracking::InvalidateKey(const std::vector<TrackerPtr>& readers, const std::string& key,
                             bool is_leader) {
  if (!MayCopy(key, readers.size())) return;
  for (const TrackerPtr& reader : readers) {
    const bool is_remote = reader->node != raft::kNobody;
    if (!reader->prefixes.empty()) {
      if (is_leader || (!is_remote && !HearsFromLeaders(*reader))) AddToBroadcast(reader, key);
    } else if (is_remote) {
      Send(reader->node, InvalidationFor(*reader, key));
    } else {
      Invalidate(reader, {key});
    }
  }
}

// A command may change a key several times. The leader must merge these changes for remote clients
// too, because its messages may reach the client's shard in different iterations.
void Tracking::AddToBroadcast(const TrackerPtr& reader, const std::string& key) {
  if (const std::string* prefix = FindPrefix(*reader, key))
    broadcasts_[{reader, *prefix}].insert(key);
}

void Tracking::EndIteration() {
  invalidated_all_ = false;
  if (std::exchange(copied_bytes_, 0) == 0) return;
  const base::Reservation copies = std::move(copies_);
  if (std::exchange(overflowed_, false)) {
    broadcasts_.clear();
    InvalidateAll();
    invalidated_all_ = false;
  }
  const auto broadcasts = std::exchange(broadcasts_, {});
  // The map is ordered by addresses, on which a simulation must not depend.
  std::vector<decltype(broadcasts_)::const_pointer> by_client;
  by_client.reserve(broadcasts.size());
  for (const auto& each : broadcasts) by_client.push_back(&each);
  std::ranges::sort(by_client, {}, [](const auto* each) {
    const auto& [reader, prefix] = each->first;
    return std::tie(reader->client, prefix, each->second);
  });
  for (const auto* each : by_client) {
    const auto& [to, keys] = *each;
    const TrackerPtr& reader = to.first;
    if (reader->node == raft::kNobody) {
      Invalidate(reader, {keys.begin(), keys.end()});
    } else {
      for (const std::string& key : keys) Send(reader->node, InvalidationFor(*reader, key));
    }
  }
}

void Tracking::Invalidate(const TrackerPtr& reader, const Keys& keys) {
  if (!reader->replaced.load()) {
    return loop_.group().On(reader->listener.shard, [reader, keys](Shard& shard) {
      shard.tracking().Deliver(reader, keys);
    });
  }
  // The client has sent CLIENT TRACKING again since it read the keys.
  loop_.group().On(reader->address.shard, [reader, keys](Shard& shard) {
    const Session* session = shard.clients().Find(reader->address.connection);
    const TrackerPtr current = session != nullptr ? session->tracking.tracker : nullptr;
    // An invalidation does not survive a switch to or from BCAST.
    if (current && current->prefixes.empty() == reader->prefixes.empty())
      shard.tracking().Invalidate(current, keys);
  });
}

void Tracking::Deliver(const TrackerPtr& reader, const Keys& keys) {
  if (!reader->state->on || reader->state->gone) return;
  if (reader->listener_node != raft::kNobody) {
    const ClusterNode* node = loop_.state().topology->Find(reader->listener_node);
    if (node != nullptr && node->connected) {
      return Send(node->id, {RelayMessage::Kind::kRedirected, reader->listener_client,
                             std::to_string(reader->client), JoinRelayTexts(keys)});
    }
  } else if (Session* listener = clients_.Find(reader->listener.connection)) {
    return PushInvalidation(*listener, keys, reader->redirected);
  }
  if (reader->redirected)
    OnClient(reader->client, [](Tracking&, Session& session) { PushBrokenRedirect(session); });
}

void Tracking::InvalidateAll() {
  if (std::exchange(invalidated_all_, true)) return;
  keys_.Forget();
  for (const raft::NodeId node : remote_.nodes()) Send(node, {RelayMessage::Kind::kInvalidateAll});
  InvalidateAllOnNode();
}

void Tracking::InvalidateAllOnNode(raft::NodeId listener_node) {
  loop_.group().OnAll([listener_node](Shard& shard) {
    shard.clients().ForEach([&](const ClientSession& session) {
      const TrackerPtr& tracker = session.tracking.tracker;
      if (tracker && (listener_node == raft::kNobody || tracker->listener_node == listener_node))
        shard.tracking().Invalidate(tracker, {});
    });
  });
}

// Each shard with keys has an equal share. A key that is dropped from the table is invalidated.
void Tracking::EnforceLimit() {
  constexpr uint64_t kProcessBytesPerKey = 4096;
  const size_t sharing = loop_.state().clustered() ? loop_.state().shards : 1;
  const auto exceeds = [sharing](uint64_t value, uint64_t limit) {
    return limit != 0 && value > std::max<uint64_t>(limit / sharing, 1);
  };
  const Settings& settings = loop_.settings();
  while (exceeds(keys_.keys(), static_cast<uint64_t>(settings.tracking_table_max_keys)) ||
         exceeds(keys_.keys(), settings.process_bytes_max() / kProcessBytesPerKey) ||
         exceeds(keys_.memory_bytes(), settings.process_bytes_max() / 16)) {
    std::string key;
    const std::vector<TrackerPtr> readers = keys_.TakeAny(key);
    InvalidateKey(readers, key, /*is_leader=*/true);
  }
}

void Tracking::OnClientClosed(const Session& session) {
  if (session.tracking.client && loop_.state().clustered())
    Send(raft::kNobody, {RelayMessage::Kind::kClientGone, session.id});
}

void Tracking::Send(raft::NodeId to, const RelayMessage& message) {
  const auto send = [&streams = loop_.group().relay()->streams(), to](const RelayMessage& each) {
    to == raft::kNobody ? streams.Broadcast(each) : streams.Send(to, each);
  };
  if (loop_.index() == 0) return send(message);
  loop_.group().On(
      0, [send, kind = message.kind, number = message.number, name = std::string(message.name),
          value = std::string(message.value)](Shard&) {
        send({kind, number, name, value});
      });
}

void Tracking::OnClient(uint64_t client, std::function<void(Tracking&, Session&)> visit,
                        std::function<void(Tracking&)> missing) {
  const std::optional<ClientAddress> address = clients_.AddressOf(client);
  loop_.group().On(address ? address->shard : loop_.index(),
                   [address, visit = std::move(visit), missing = std::move(missing)](Shard& shard) {
                     Session* session =
                         address ? shard.clients().Find(address->connection) : nullptr;
                     if (session != nullptr) return visit(shard.tracking(), *session);
                     if (missing) missing(shard.tracking());
                   });
}

void Tracking::OnRelayed(raft::NodeId from, const RelayMessage& message) {
  using enum RelayMessage::Kind;
  const uint64_t client = message.number;
  if (message.kind == kInvalidate) {
    OnRemoteChange(from, client, std::string(message.name), message.value == kByPrefix);
  } else if (message.kind == kInvalidateAll) {
    InvalidateAllOnNode();
  } else if (message.kind == kClientGone) {
    loop_.group().OnAll([=](Shard& shard) { shard.tracking().remote_.RemoveClient(from, client); });
  } else if (message.kind == kTracking) {
    if (!clients_.AddressOf(client)) Send(from, {kClientGone, client});
  } else if (message.kind == kPrefixes) {
    loop_.group().OnAll([from, client, prefixes = SplitRelayTexts(message.value),
                         no_loop = message.name == kNoLoop](Shard& shard) {
      shard.tracking().remote_.SetPrefixes(from, client, prefixes, no_loop);
    });
  } else if (message.kind == kRedirected) {
    OnClient(
        client,
        [keys = SplitRelayTexts(message.value)](Tracking&, Session& listener) {
          PushInvalidation(listener, keys, /*redirected=*/true);
        },
        [from, reader = base::ParseNumber<uint64_t>(message.name).value_or(0)](Tracking& here) {
          here.Send(from, {kListenerGone, reader});
        });
  } else if (message.kind == kListenerGone) {
    OnClient(client, [](Tracking&, Session& session) { PushBrokenRedirect(session); });
  }
}

// A leader learns only here that a client has switched BCAST off.
void Tracking::OnRemoteChange(raft::NodeId from, uint64_t client, const std::string& key,
                              bool by_prefix) {
  OnClient(
      client,
      [=](Tracking& here, const Session& session) {
        const TrackerPtr& tracker = session.tracking.tracker;
        const bool broadcasts = tracker && !tracker->prefixes.empty();
        if (!here.MayCopy(key, 1)) return;
        if (by_prefix && broadcasts) return here.AddToBroadcast(tracker, key);
        if (by_prefix) return here.Send(from, {RelayMessage::Kind::kPrefixes, client});
        if (tracker && !broadcasts) here.Invalidate(tracker, {key});
      },
      [=](Tracking& here) {
        here.Send(from, {RelayMessage::Kind::kClientGone, client});
      });
}

void Tracking::OnStreamStarted(raft::NodeId to) {
  bool has_prefixes = false;
  for (const TrackerPtr& tracker : keys_.broadcasts()) {
    if (!IsSharedBroadcast(*tracker)) continue;
    SendPrefixes(to, *tracker);
    has_prefixes = true;
  }
  // The node has reported no changes until it has these prefixes.
  if (has_prefixes) AfterPeersKnow([this] { InvalidateAllOnNode(); });
  InvalidateAllOnNode(/*listener_node=*/to);
  loop_.group().OnAll([to](Shard& shard) {
    for (const uint64_t client : shard.tracking().remote_.ReadersOn(to))
      shard.tracking().Send(to, {RelayMessage::Kind::kTracking, client});
  });
}

// The trackers of its clients are dropped, so those clients must drop their copies.
void Tracking::OnStreamReset(raft::NodeId from, bool is_leader) {
  InvalidateAllOnNode(is_leader ? raft::kNobody : from);
  loop_.group().OnAll([from](Shard& shard) {
    Tracking& tracking = shard.tracking();
    if (tracking.remote_.RemoveNode(from))
      tracking.Send(from, {RelayMessage::Kind::kInvalidateAll});
  });
}

void Tracking::SendPrefixes(raft::NodeId to, const Tracker& tracker) {
  Send(to, {RelayMessage::Kind::kPrefixes, tracker.client, tracker.state->no_loop ? kNoLoop : "",
            JoinRelayTexts(tracker.prefixes)});
}

// The command follows the earlier messages in each stream, and visits every shard.
void Tracking::AfterPeersKnow(std::function<void()> done) {
  loop_.Defer([this, done = std::move(done)] {
    loop_.group().relay()->Ask(loop_.index(), {{"client", "list", "id", "0"}},
                               [done](const std::vector<std::string>&) { done(); });
  });
}

}  // namespace server
