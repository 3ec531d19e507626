#include "server/commands/session/session_pubsub.h"

#include <algorithm>
#include <string>
#include <vector>

#include "server/api/services.h"
#include "server/call/call.h"
#include "server/call/replies.h"
#include "server/commands/session/kept_names.h"
#include "server/partition/execution/errors.h"

namespace server::commands {
namespace {

// Empty if this node serves the channels. As in Redis Cluster, every replica of the slot does.
// Messages reach all nodes, so one that forwards serves every channel.
std::string ShardChannelError(const SessionCall& call, std::span<const std::string_view> channels) {
  const ShardState& state = call.node.state;
  if (!state.clustered() || call.covers_cluster()) return {};
  const uint16_t slot = discovery::SlotOf(channels.front());
  for (const std::string_view channel : channels) {
    if (discovery::SlotOf(channel) != slot) return std::string(kCrossSlotError);
  }
  const PartitionPlacement* placement = state.PlacementOf(state.partition_map.PartitionOf(slot));
  if (!state.topology->formed || placement == nullptr) return "CLUSTERDOWN Hash slot not served";
  const raft::NodeId self = state.topology->self;
  if (placement->leader == self || std::ranges::count(placement->replicas, self) != 0) return {};
  const std::string moved =
      state.MovedError(slot, placement->leader, call.session.origin.encrypted);
  return moved.empty() ? std::string(kClusterDownError) : moved;
}

struct SubscriptionWords {
  std::string_view begin;
  std::string_view end;
};

constexpr SubscriptionWords WordsOf(ChannelKind kind) {
  switch (kind) {
    case ChannelKind::kPlain:
      return {"subscribe", "unsubscribe"};
    case ChannelKind::kPattern:
      return {"psubscribe", "punsubscribe"};
    case ChannelKind::kSharded:
      return {"ssubscribe", "sunsubscribe"};
  }
  return {};
}

// Sharded channels are counted separately.
int64_t CountFor(const Session& session, ChannelKind kind) {
  const Subscriptions& all = session.subscriptions;
  if (kind == ChannelKind::kSharded) return static_cast<int64_t>(all.of(kind).size());
  return static_cast<int64_t>(all.of(ChannelKind::kPlain).size() +
                              all.of(ChannelKind::kPattern).size());
}

void ReplyOne(SessionCall& call, ChannelKind kind, std::string_view word,
              const std::string_view* name) {
  std::string message;
  resp::Writer writer(message, call.reply.version());
  writer.Push(3);
  writer.Bulk(word);
  name != nullptr ? writer.Bulk(*name) : writer.Null();
  writer.Integer(CountFor(call.session, kind));
  // CLIENT REPLY OFF does not suppress messages.
  call.session.modes.reply == ReplyMode::kOn ? call.reply.Raw(message) : call.session.Push(message);
}

// The Sentinel port may have no password, and must not let a client take the data's memory.
bool FitsSentinelPort(const SessionCall& call, ChannelKind kind) {
  constexpr int64_t kSubscriptionsMax = 64;
  constexpr size_t kNameBytesMax = 128;
  const auto names = call.args.subspan(1);
  return CountFor(call.session, kind) + std::ssize(names) <= kSubscriptionsMax &&
         std::ranges::all_of(names,
                             [](std::string_view name) { return name.size() <= kNameBytesMax; });
}

void Begin(SessionCall& call, ChannelKind kind) {
  if (call.session.origin.sentinel && !FitsSentinelPort(call, kind)) {
    return call.reply.Error("ERR The Sentinel port allows 64 subscriptions of up to 128 bytes");
  }
  if (!MayKeepNames(call, call.session.subscriptions.of(kind).size())) return;
  for (const std::string_view name : call.args.subspan(1)) {
    // A client of the Sentinel port must not get the application's messages.
    if (call.session.subscriptions.of(kind).emplace(name).second && !call.session.origin.sentinel) {
      call.node.channels.subscribers().Add(kind, name, call.session.address);
    }
    ReplyOne(call, kind, WordsOf(kind).begin, &name);
  }
}

void EndSubscriptions(SessionCall& call, ChannelKind kind) {
  auto& own = call.session.subscriptions.of(kind);
  const std::string_view word = WordsOf(kind).end;
  const auto end = [&](std::string_view name) {
    if (const auto found = own.find(name); found != own.end()) {
      own.erase(found);
      call.node.channels.subscribers().Remove(kind, name, call.session.address);
    }
    ReplyOne(call, kind, word, &name);
  };
  if (call.args.size() > 1) {
    for (const std::string_view name : call.args.subspan(1)) end(name);
    return;
  }
  if (own.empty()) return ReplyOne(call, kind, word, nullptr);
  const std::vector<std::string> all(own.begin(), own.end());
  for (const std::string& name : all) end(name);
}

void ReplyChannels(SessionCall& call, ChannelKind kind) {
  if (call.args.size() > 3) return ReplySubcommandSyntaxError(call);
  const std::string_view* pattern = call.args.size() == 3 ? &call.args[2] : nullptr;
  const std::vector<std::string> names =
      call.node.channels.subscribers().Channels(kind, pattern, call.covers_cluster());
  call.reply.Array(names.size());
  for (const std::string& name : names) call.reply.Bulk(name);
}

void ReplyCounts(SessionCall& call, ChannelKind kind) {
  const auto names = call.args.subspan(2);
  call.reply.Array(names.size() * 2);
  for (const std::string_view name : names) {
    call.reply.Bulk(name);
    call.reply.Integer(static_cast<int64_t>(
        call.node.channels.subscribers().Count(kind, name, call.covers_cluster())));
  }
}

// Returns the number of receivers.
int64_t Send(SessionCall& call, ChannelKind kind) {
  ChannelsApi& channels = call.node.channels;
  const int64_t receivers = channels.Publish(kind, call.args[1], call.args[2]);
  if (call.covers_cluster() || !call.node.state.clustered()) return receivers;
  // Redis Cluster counts the subscribers of one node.
  return std::ssize(channels.subscribers().Find(kind, call.args[1]));
}

void Post(SessionCall& call, ChannelKind kind) {
  if (!call.session.subscriptions.any() || call.session.multi.executing)
    return call.reply.Integer(Send(call, kind));
  // As in Redis, the reply precedes the client's own message, so its position is reserved first.
  const auto answer = call.session.Defer();
  answer(IntegerReply(Send(call, kind)));
}

}  // namespace

void Subscribe(SessionCall& call) { Begin(call, ChannelKind::kPlain); }
void Unsubscribe(SessionCall& call) { EndSubscriptions(call, ChannelKind::kPlain); }
void PSubscribe(SessionCall& call) { Begin(call, ChannelKind::kPattern); }
void PUnsubscribe(SessionCall& call) { EndSubscriptions(call, ChannelKind::kPattern); }

void SSubscribe(SessionCall& call) {
  if (call.session.multi.executing) {
    return call.reply.Error("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");
  }
  const std::string error = ShardChannelError(call, call.args.subspan(1));
  if (!error.empty()) return call.reply.Error(error);
  Begin(call, ChannelKind::kSharded);
}

void SUnsubscribe(SessionCall& call) { EndSubscriptions(call, ChannelKind::kSharded); }

void Publish(SessionCall& call) { Post(call, ChannelKind::kPlain); }

void SPublish(SessionCall& call) {
  const std::string error = ShardChannelError(call, call.args.subspan(1, 1));
  if (!error.empty()) return call.reply.Error(error);
  Post(call, ChannelKind::kSharded);
}

void PublishNested(Call& call) {
  call.reply.Integer(call.runner()->Publish(ChannelKind::kPlain, call.args[1], call.args[2]));
}

void SPublishNested(Call& call) {
  call.reply.Integer(call.runner()->Publish(ChannelKind::kSharded, call.args[1], call.args[2]));
}

void PubSubChannels(SessionCall& call) { ReplyChannels(call, ChannelKind::kPlain); }
void PubSubShardChannels(SessionCall& call) { ReplyChannels(call, ChannelKind::kSharded); }
void PubSubNumSub(SessionCall& call) { ReplyCounts(call, ChannelKind::kPlain); }
void PubSubShardNumSub(SessionCall& call) { ReplyCounts(call, ChannelKind::kSharded); }

void PubSubNumPat(SessionCall& call) {
  call.reply.Integer(
      static_cast<int64_t>(call.node.channels.subscribers()
                               .Channels(ChannelKind::kPattern, nullptr, call.covers_cluster())
                               .size()));
}

void ForgetSubscriptions(SessionCall& call) {
  for (const ChannelKind kind :
       {ChannelKind::kPlain, ChannelKind::kPattern, ChannelKind::kSharded}) {
    auto& own = call.session.subscriptions.of(kind);
    for (const std::string& name : own) {
      call.node.channels.subscribers().Remove(kind, name, call.session.address);
    }
    own.clear();
  }
}

}  // namespace server::commands
