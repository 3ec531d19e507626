#include "server/shard/peers/node_relay.h"

#include <algorithm>
#include <cassert>

#include "base/field_codec.h"
#include "base/parse_number.h"
#include "base/system_random.h"
#include "server/commands/cluster/cluster_view.h"
#include "server/commands/session/client_view.h"
#include "server/platform/logging/logging.h"
#include "server/shard/peers/relayed_commands.h"
#include "server/shard/shard.h"

namespace server {
namespace {

using RelayKind = RelayMessage::Kind;

constexpr uint64_t kOffsetEveryMs = Relay::kSilenceMsMax / 4;
constexpr std::string_view kChannelKindCodes = "cps";  // In the order of ChannelKind.

}  // namespace

NodeRelay::NodeRelay(Shard& home)
    : home_(home),
      relay_(base::RandomBits(), {.send =
                                      [&home](raft::NodeId to, std::string_view frame) {
                                        home.peers().Send(to, PeerFrame::kRelay, frame);
                                      },
                                  .started = std::bind_front(&NodeRelay::OnStarted, this),
                                  .received = std::bind_front(&NodeRelay::OnMessage, this),
                                  .reset = std::bind_front(&NodeRelay::OnReset, this)}),
      roles_(home, relay_),
      asker_(home.loop(), home.state().time, base::RandomBits(),
             {.timeout_ms = 2000, .slow_clock = true}) {
  home.channels().subscribers().set_on_change([this](ChannelKind kind, std::string_view name) {
    OnHome(
        [this, kind, own = std::string(name)] { relay_.Broadcast(SubscribersMessage(kind, own)); });
  });
}

void NodeRelay::OnHome(std::function<void()> work) {
  home_.group().On(0, [work = std::move(work)](Shard&) { work(); });
}

void NodeRelay::OnFrame(raft::NodeId from, std::string_view frame) {
  OnHome([this, from, own = std::string(frame)] {
    const std::optional<RelayMessage> lone = DecodeLoneFrame(own);
    if (!lone) return relay_.OnFrame(from, own, home_.state().time.slow_ms());
    if (lone->kind == RelayKind::kQuestion) OnQuestion(from, *lone, /*alone=*/true);
    if (lone->kind == RelayKind::kAnswer || lone->kind == RelayKind::kShownMap)
      OnMessage(from, *lone);
  });
}

void NodeRelay::Send(raft::NodeId to, const RelayMessage& message, bool alone) {
  if (!alone) return relay_.Send(to, message);
  home_.peers().Send(to, PeerFrame::kRelay, EncodeLoneFrame(message));
}

void NodeRelay::OnQuestion(raft::NodeId from, const RelayMessage& message, bool alone) {
  const auto answer = [this, from, id = message.number, alone](const std::string& reply) {
    Send(from, {RelayKind::kAnswer, id, {}, reply}, alone);
  };
  RunRelayedCommand(home_.services(), message, answer);
}

void NodeRelay::Ask(uint32_t shard, Question question, Done done) {
  OnHome([this, shard, question = std::move(question), done = std::move(done)] {
    ShareMonitors();
    UpdatePeers();  // The node may just have begun to forward.
    const auto send = [this, client = base::EncodeFields(question.client),
                       args = JoinRelayTexts(question.args),
                       alone = question.to_all_nodes](const AskAttempt& to) {
      Send(to.node, {RelayKind::kQuestion, to.id, client, args}, alone);
      return true;
    };
    const std::vector<raft::NodeId>* nodes = question.to_all_nodes ? &healthy_ : &answering_;
    const auto is_reachable = [nodes](auto node) { return std::ranges::count(*nodes, node) != 0; };
    const auto answer = [this, shard, done](Asker<std::string>::Replies by_node) {
      std::vector<std::string> replies;
      for (auto& [node, reply] : by_node) replies.push_back(std::move(reply));
      home_.group().On(shard, [done, replies = std::move(replies)](Shard&) { done(replies); });
    };
    asker_.Ask({.nodes = *nodes, .send = send, .awaits = is_reachable, .done = answer});
  });
}

void NodeRelay::OnTopology() {
  roles_.OnTopology();
  std::vector<std::pair<raft::NodeId, raft::Term>> leaders;
  for (const PartitionPlacement& placement : home_.state().topology->partitions)
    leaders.emplace_back(placement.last_leader, placement.term);
  // Only the old leader knew which keys the clients have copies of.
  if (std::exchange(leaders_, leaders) != leaders && home_.settings().forwards())
    home_.tracking().InvalidateAllOnNode();
  UpdatePeers();
}

// Two nodes have streams if either forwards, so a cluster of plain Redis Cluster ports has none.
void NodeRelay::UpdatePeers() {
  assert(home_.group().IsCurrent(0));
  const Topology& topology = *home_.state().topology;
  if (!topology.formed) return;
  std::vector<raft::NodeId> peers;
  healthy_.clear();
  answering_.clear();
  for (const ClusterNode& node : topology.nodes) {
    if (node.id == topology.self || !node.connected) continue;
    if (!node.suspected) healthy_.push_back(node.id);
    if (!node.forwards && !home_.settings().forwards()) continue;
    peers.push_back(node.id);
    if (!node.suspected) answering_.push_back(node.id);
  }
  relay_.SetPeers(peers);
  asker_.Recheck();
}

void NodeRelay::Tick() {
  if (home_.settings().one_redis()) roles_.Tick();
  const uint64_t now_ms = home_.monotonic_ms();
  if (now_ms < next_offset_ms_) return;
  next_offset_ms_ = now_ms + kOffsetEveryMs;
  UpdatePeers();
  relay_.Tick(home_.state().time.slow_ms());
  relay_.Broadcast({RelayKind::kOffset, roles_.own_offset()});
  ShareMonitors();
  if (home_.settings().forwards()) CheckLeaders();
}

bool NodeRelay::Hears(raft::NodeId leader) const {
  return leader == home_.state().topology->self || relay_.InSync(leader);
}

// Subscribers and caching clients send nothing, so no error would tell them that this node is cut
// off. A closed connection makes them look for another node.
void NodeRelay::CheckLeaders() {
  const Topology& topology = *home_.state().topology;
  const auto unheard = std::ranges::find_if(
      topology.partitions, [this](const PartitionPlacement& each) { return !Hears(each.leader); });
  if (topology.formed && unheard == topology.partitions.end()) {
    leader_deadline_ms_ = 0;
    return;
  }
  const uint64_t now_ms = home_.monotonic_ms();
  const auto wait_ms = static_cast<uint64_t>(home_.settings().cluster_election_wait);
  if (leader_deadline_ms_ == 0) leader_deadline_ms_ = now_ms + wait_ms + Relay::kSilenceMsMax;
  if (now_ms < leader_deadline_ms_) return;
  leader_deadline_ms_ = 0;
  home_.tracking().InvalidateAllOnNode();

  const ReplicaSet& set = roles_.set();
  if (!home_.settings().one_redis() || (set.master_is_up && Hears(set.master_id))) return;
  if (set.master_is_up) {
    return logging::Warn(
        "the leader at {} is starting, runs a long command, or lacks 'cluster-view one-redis'",
        set.master()->Address());
  }
  home_.clients().ForEachSession(
      [](Session& session, std::string&) {
        const bool moves = !session.origin.sentinel && !session.origin.redis_cluster;
        if (session.subscriptions.any() && moves) session.CloseAfterReply();
      },
      [](const std::string&) {});
}

void NodeRelay::OnStarted(raft::NodeId to) {
  relay_.Send(to, {RelayKind::kOffset, roles_.own_offset()});
  if (has_monitors_) relay_.Send(to, {RelayKind::kMonitors, 1});
  for (const ChannelKind kind :
       {ChannelKind::kPlain, ChannelKind::kPattern, ChannelKind::kSharded}) {
    for (const std::string& name : home_.channels().subscribers().Channels(kind, nullptr, false))
      relay_.Send(to, SubscribersMessage(kind, name));
  }
  home_.tracking().OnStreamStarted(to);
  SendPause(to);
}

void NodeRelay::SharePause(const PauseState& pause) {
  OnHome([this, pause] {
    UpdatePeers();
    const auto now_ms = static_cast<uint64_t>(home_.state().time.wall_ms);
    const uint64_t stamp = std::max({now_ms, pause_stamp_ + 1, unpause_stamp_ + 1});
    (pause.active() ? pause_stamp_ : unpause_stamp_) = stamp;
    if (pause_.until_ms <= static_cast<int64_t>(home_.monotonic_ms())) pause_ = {};
    pause_ = pause_.With(pause);
    for (const ClusterNode& node : home_.state().topology->nodes) SendPause(node.id);
  });
}

void NodeRelay::SendPause(raft::NodeId to) {
  if (unpause_stamp_ != 0) relay_.Send(to, {RelayKind::kUnpause, unpause_stamp_});
  const int64_t left_ms = pause_.until_ms - static_cast<int64_t>(home_.monotonic_ms());
  if (left_ms <= 0) return;
  relay_.Send(to, {RelayKind::kPause, pause_stamp_, pause_.writes_only ? "write" : "all",
                   std::to_string(left_ms)});
}

void NodeRelay::ShareHold(const MigrationHold& hold) {
  OnHome([this, bytes = base::EncodeFields(hold)] {
    UpdatePeers();
    relay_.Broadcast({.kind = RelayKind::kHold, .value = bytes});
  });
}

void NodeRelay::ShareShownMap(std::string client, TopologyPtr topology) {
  OnHome([this, client = std::move(client), topology = std::move(topology)] {
    for (const ClusterNode& node : topology->nodes) {
      if (node.id == topology->self || !node.connected) continue;
      const std::string map = commands::ShownMapOf(*topology, node.id).Encode();
      Send(node.id, {.kind = RelayKind::kShownMap, .name = client, .value = map}, /*alone=*/true);
    }
  });
}

void NodeRelay::OnPause(const RelayMessage& message) {
  if (message.number <= unpause_stamp_ || message.number == pause_stamp_) return;
  const auto now_ms = static_cast<int64_t>(home_.monotonic_ms());
  PauseState next;
  if (message.kind == RelayKind::kUnpause) {
    unpause_stamp_ = message.number;
    if (message.number < pause_stamp_) return;
  } else {
    const int64_t left_ms = base::ParseNumber<int64_t>(message.value).value_or(0);
    next = {now_ms + std::min(left_ms, INT64_MAX - now_ms), message.name == "write"};
    pause_stamp_ = std::max(pause_stamp_, message.number);
  }
  if (pause_.until_ms <= now_ms) pause_ = {};
  pause_ = pause_.With(next);
  home_.clients().Pause(next);
}

// Ignores message kinds that a newer version has added.
void NodeRelay::OnMessage(raft::NodeId from, const RelayMessage& message) {
  switch (message.kind) {
    case RelayKind::kOffset:
      return roles_.OnOffset(from, message.number);
    case RelayKind::kHandOver:
      return roles_.OnHandOver(message.number);
    case RelayKind::kSubscribers:
      if (const size_t kind = kChannelKindCodes.find(message.value);
          kind != std::string_view::npos) {
        home_.channels().subscribers().SetRemote(from, static_cast<ChannelKind>(kind), message.name,
                                                 message.number);
      }
      return;
    case RelayKind::kQuestion:
      return OnQuestion(from, message, /*alone=*/false);
    case RelayKind::kAnswer:
      return asker_.OnReply(from, message.number, std::string(message.value));
    case RelayKind::kPause:
    case RelayKind::kUnpause:
      return OnPause(message);
    case RelayKind::kHold:
      if (const auto hold = base::DecodeKnownFields<MigrationHold>(message.value))
        home_.clients().HoldWrites(*hold);
      return;
    case RelayKind::kShownMap:
      if (std::optional<ShownMap> map = ShownMap::Decode(message.value)) {
        home_.state().counters.maps_of_clients.Add(
            std::string(message.name), std::make_shared<const ShownMap>(std::move(*map)),
            std::nullopt, home_.state().time.wall_ms);
      }
      return;
    case RelayKind::kMonitors:
      return SetMonitored(from, message.number != 0);
    case RelayKind::kMonitorLine:
      return home_.clients().PushToMonitors(std::string(message.value), /*is_remote=*/true);
    case RelayKind::kInvalidate:
    case RelayKind::kInvalidateAll:
    case RelayKind::kClientGone:
    case RelayKind::kPrefixes:
    case RelayKind::kRedirected:
    case RelayKind::kListenerGone:
    case RelayKind::kTracking:
      return home_.tracking().OnRelayed(from, message);
  }
}

void NodeRelay::OnReset(raft::NodeId from) {
  home_.channels().subscribers().RemoveNode(from);
  SetMonitored(from, false);
  const auto leads = [from](const auto& leader) { return leader.first == from; };
  home_.tracking().OnStreamReset(from, std::ranges::any_of(leaders_, leads));
}

RelayMessage NodeRelay::SubscribersMessage(ChannelKind kind, std::string_view name) const {
  return {RelayKind::kSubscribers, home_.channels().subscribers().Count(kind, name, false), name,
          kChannelKindCodes.substr(static_cast<size_t>(kind), 1)};
}

// Each peer with monitors counts as one monitor of this node, which then formats its commands.
void NodeRelay::SetMonitored(raft::NodeId node, bool monitors) {
  const bool changed = monitors ? monitoring_.insert(node).second : monitoring_.erase(node) != 0;
  if (changed) home_.state().counters.monitors += monitors ? 1 : -1;
}

void NodeRelay::ShareMonitors() {
  const bool has_monitors =
      home_.settings().one_redis() && home_.state().counters.monitors > std::ssize(monitoring_);
  if (std::exchange(has_monitors_, has_monitors) != has_monitors)
    relay_.Broadcast({RelayKind::kMonitors, has_monitors ? 1u : 0u});
}

void NodeRelay::ShowToMonitors(std::string line) {
  OnHome([this, line = std::move(line)] {
    for (const raft::NodeId node : monitoring_)
      relay_.Send(node, {RelayKind::kMonitorLine, 0, {}, line});
  });
}

}  // namespace server
