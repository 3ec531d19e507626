#include "server/shard/standalone.h"

#include <algorithm>

#include "server/config/setting_table.h"
#include "server/logging/logging.h"
#include "server/shard/leadership.h"
#include "server/shard/shard.h"

namespace server {
namespace {

using RelayKind = RelayMessage::Kind;

constexpr uint64_t kOffsetEveryMs = Relay::kSilenceMsMax / 4;
constexpr std::string_view kChannelKindCodes = "cps";  // In the order of ChannelKind.

}  // namespace

Standalone::Standalone(Shard& home, ShardOwner& node)
    : loop_(home.loop()),
      hosts_(home.hosts()),
      clients_(home.clients()),
      tracking_(home.tracking()),
      subscribers_(loop_.shared().subscribers),
      node_(node),
      relay_(RandomBits(), {.send =
                                [&home](raft::NodeId to, std::string_view frame) {
                                  home.peers().Send(to, PeerFrame::kRelay, frame);
                                },
                            .started = std::bind_front(&Standalone::OnStarted, this),
                            .received = std::bind_front(&Standalone::OnMessage, this),
                            .reset = std::bind_front(&Standalone::OnReset, this)}),
      trackers_(tracking_.keys()) {
  subscribers_.set_on_change([this](ChannelKind kind, std::string_view name) {
    OnHome(
        [this, kind, own = std::string(name)] { relay_.Broadcast(SubscribersMessage(kind, own)); });
  });
}

void Standalone::OnHome(std::function<void()> work) {
  loop_.group().On(0, [work = std::move(work)](Shard&) { work(); });
}

void Standalone::OnFrame(raft::NodeId from, std::string_view frame) {
  OnHome([this, from, own = std::string(frame)] {
    relay_.OnFrame(from, own, loop_.state().time.slow_ms());
  });
}

void Standalone::OnTopology() {
  const Topology& topology = *loop_.state().topology;
  const ReplicaSet before = std::exchange(set_, ReplicaSetOf(topology, loop_.settings(), {}));
  // Only the old leader knew which keys the clients have copies of.
  if (before.master_id != set_.master_id) tracking_.InvalidateAll();
  std::vector<raft::NodeId> connected;
  for (const ClusterNode& node : topology.nodes) {
    if (node.id != topology.self && node.connected) connected.push_back(node.id);
  }
  if (topology.formed) relay_.SetPeers(connected);
}

void Standalone::Tick() {
  const uint64_t now_ms = loop_.monotonic_ms();
  UpdateOffsets();
  if (now_ms < hand_over_until_ms_) TryHandOver();
  if (now_ms < next_offset_ms_) return;
  next_offset_ms_ = now_ms + kOffsetEveryMs;
  relay_.Tick(loop_.state().time.slow_ms());
  relay_.Broadcast(OffsetMessage());
  CheckLeader();
}

// Subscribers and caching clients send nothing, so no error would tell them that this node is cut
// off. A closed connection makes them look for another node.
void Standalone::CheckLeader() {
  if (set_.is_master() || (set_.master_is_up && relay_.InSync(set_.master_id))) {
    leader_deadline_ms_ = 0;
    return;
  }
  const uint64_t now_ms = loop_.monotonic_ms();
  const auto wait_ms = static_cast<uint64_t>(loop_.settings().cluster_election_wait);
  if (leader_deadline_ms_ == 0) leader_deadline_ms_ = now_ms + wait_ms + Relay::kSilenceMsMax;
  if (now_ms < leader_deadline_ms_) return;
  leader_deadline_ms_ = 0;
  tracking_.InvalidateAll();
  if (set_.master_is_up) {
    return logging::Warn("the leader at {} runs a long command, or lacks 'cluster-standalone yes'",
                         set_.master()->Address());
  }
  clients_.ForEachSession(
      [](Session& session, std::string&) {
        if (session.subscriptions.any() && !session.origin.sentinel) session.CloseAfterReply();
      },
      [](const std::string&) {});
}

void Standalone::OnStarted(raft::NodeId to) {
  relay_.Send(to, OffsetMessage());
  for (const ChannelKind kind :
       {ChannelKind::kPlain, ChannelKind::kPattern, ChannelKind::kSharded}) {
    for (const std::string& name : subscribers_.Channels(kind, nullptr)) {
      const RelayMessage message = SubscribersMessage(kind, name);
      if (message.number != 0) relay_.Send(to, message);
    }
  }
}

// Ignores message kinds that a newer version has added.
void Standalone::OnMessage(raft::NodeId from, const RelayMessage& message) {
  switch (message.kind) {
    case RelayKind::kOffset:
      if (!set_.is_master()) SetOffset(from, message.number);
      return;
    case RelayKind::kSubscribers:
      if (const size_t kind = kChannelKindCodes.find(message.value);
          kind != std::string_view::npos) {
        subscribers_.SetRemote(from, static_cast<ChannelKind>(kind), message.name, message.number);
      }
      return;
    case RelayKind::kInvalidate:
      return InvalidateHere(message.number, message.name);
    case RelayKind::kInvalidateAll:
      return tracking_.InvalidateAllOnNode();
    case RelayKind::kClientGone:
      return trackers_.RemoveClient(from, message.number);
    case RelayKind::kSetting:
      return ApplySetting(message.name, message.value);
    case RelayKind::kHandOver:
      hand_over_term_ = message.number;
      hand_over_until_ms_ = loop_.monotonic_ms() + kHandOverMs;
      return;
  }
}

void Standalone::OnReset(raft::NodeId from) {
  subscribers_.RemoveNode(from);
  if (trackers_.RemoveNode(from)) relay_.Restart(from);  // Its clients then drop their copies.
  if (from == set_.master_id) tracking_.InvalidateAllOnNode();
}

RelayMessage Standalone::SubscribersMessage(ChannelKind kind, std::string_view name) const {
  return {RelayKind::kSubscribers, subscribers_.CountHere(kind, name), name,
          kChannelKindCodes.substr(static_cast<size_t>(kind), 1)};
}

RelayMessage Standalone::OffsetMessage() const {
  const PartitionHost* host = hosts_.FindStarted(0);
  return {RelayKind::kOffset, host != nullptr ? host->state().executed() : 0};
}

void Standalone::SetOffset(raft::NodeId node, raft::Index offset) {
  const std::lock_guard lock(offsets_mutex_);
  offsets_[node] = offset;
}

void Standalone::UpdateOffsets() {
  const PartitionHost* host = hosts_.FindStarted(0);
  if (host == nullptr) return;
  SetOffset(set_.self, host->state().executed());
  if (!host->state().IsLeader()) return;
  for (const raft::Progress& follower : host->core().followers()) {
    SetOffset(NodeOf(follower.id), follower.match);
  }
}

ReplicaOffsets Standalone::Offsets() {
  if (loop_.group().IsCurrent(0)) UpdateOffsets();
  const std::lock_guard lock(offsets_mutex_);
  return offsets_;
}

void Standalone::Invalidate(const Tracker& remote, std::string_view key) {
  relay_.Send(remote.node,
              {RelayKind::kInvalidate, RemoteClientId(remote.node, remote.client), key});
}

void Standalone::InvalidateAll() {
  for (const raft::NodeId node : trackers_.nodes()) relay_.Send(node, {RelayKind::kInvalidateAll});
}

void Standalone::InvalidateHere(uint64_t client, std::string_view key) {
  const std::optional<ClientAddress> address = clients_.AddressOf(client);
  if (!address) return OnTrackingClientGone(client);
  loop_.group().On(address->shard,
                   [number = address->connection, own = std::string(key)](Shard& shard) {
                     const Session* session = shard.clients().Find(number);
                     if (session == nullptr || !session->tracking.tracker) return;
                     if (session->tracking.tracker->prefixes.empty())
                       shard.tracking().Invalidate(session->tracking.tracker, {own});
                   });
}

void Standalone::OnTrackingClientGone(uint64_t client) {
  OnHome([this, client] { relay_.Broadcast({RelayKind::kClientGone, client}); });
}

void Standalone::ShareSettings(const std::vector<std::pair<std::string, std::string>>& pairs) {
  for (const auto& [name, value] : pairs) {
    if (IsSharedSetting(name)) relay_.Broadcast({RelayKind::kSetting, 0, name, value});
  }
}

void Standalone::ApplySetting(std::string_view name, std::string_view value) {
  if (!IsSharedSetting(name)) return;
  if (!node_.AdoptSetting(std::string(name), std::string(value))) {
    logging::Warn("CONFIG SET {} was accepted by another node, and is refused here", name);
  }
}

void Standalone::RequestHandOver(raft::NodeId leader, raft::Term term) {
  OnHome([this, leader, term] {
    const RelayMessage message{RelayKind::kHandOver, term};
    leader == set_.self ? OnMessage(leader, message) : relay_.Send(leader, message);
  });
}

// The search starts after this node, so that repeated failovers reach every replica.
void Standalone::TryHandOver() {
  if (set_.epoch != hand_over_term_) return;
  std::vector<ClusterNode> nodes = loop_.state().topology->nodes;
  std::rotate(nodes.begin(), std::ranges::find(nodes, set_.self, &ClusterNode::id), nodes.end());
  for (const ClusterNode& node : nodes) {
    if (!node.connected || node.suspected || node.unfit != Unfit::kNo) continue;
    if (!TransferLeadership(hosts_, 0, node.id)) continue;
    logging::Info("SENTINEL FAILOVER hands the leadership to node {}", node.name);
    hand_over_until_ms_ = 0;
    return;
  }
}

}  // namespace server
