// The Pub/Sub commands. Messages reach clients through Session::Push.
#pragma once

#include "server/call/command.h"
#include "server/commands/docs/help.h"
#include "server/commands/session/session_call.h"

namespace server::commands {

void Subscribe(SessionCall& call);
void Unsubscribe(SessionCall& call);
void PSubscribe(SessionCall& call);
void PUnsubscribe(SessionCall& call);
void SSubscribe(SessionCall& call);
void SUnsubscribe(SessionCall& call);
void Publish(SessionCall& call);
void SPublish(SessionCall& call);
// The variants that run inside a transaction or script.
void PublishNested(Call& call);
void SPublishNested(Call& call);
void PubSubChannels(SessionCall& call);
void PubSubNumPat(SessionCall& call);
void PubSubNumSub(SessionCall& call);
void PubSubShardChannels(SessionCall& call);
void PubSubShardNumSub(SessionCall& call);

// Removes all subscriptions without notifying the client.
void ForgetSubscriptions(SessionCall& call);

inline constexpr Flags kListens = kPubSub | kNoScript | kLoading | kStale | kAllowSubscribed;
inline constexpr Flags kPublishes =
    kPubSub | kLoading | kStale | kFast | kMayWrite | kMayReplicate | Verb::kPublish;

// clang-format off
inline constexpr Command kPubSubSubcommands[] = {
    {"pubsub|channels", -2, kPubSub | kLoading | kStale, {}, nullptr, PubSubChannels,
     "pubsub", "2.8.0", "Names the channels that have subscribers"},
    {"pubsub|help", 2, kLoading | kStale, {}, nullptr, Help,
     "pubsub", "6.2.0", "Lists the subcommands"},
    {"pubsub|numpat", 2, kPubSub | kLoading | kStale, {}, nullptr, PubSubNumPat,
     "pubsub", "2.8.0", "Counts the patterns that have subscribers"},
    {"pubsub|numsub", -2, kPubSub | kLoading | kStale, {}, nullptr, PubSubNumSub,
     "pubsub", "2.8.0", "Counts the subscribers of each channel"},
    {"pubsub|shardchannels", -2, kPubSub | kLoading | kStale, {}, nullptr, PubSubShardChannels,
     "pubsub", "7.0.0", "Names the shard channels that have subscribers"},
    {"pubsub|shardnumsub", -2, kPubSub | kLoading | kStale, {}, nullptr, PubSubShardNumSub,
     "pubsub", "7.0.0", "Counts the subscribers of each shard channel"},
};

inline constexpr Command kPubSubCommands[] = {
    {"subscribe", -2, kListens | kAllowSentinel | Verb::kSubscribe, {}, nullptr, Subscribe,
     "pubsub", "2.0.0", "Starts receiving the messages of channels"},
    {"unsubscribe", -1, kListens | kAllowSentinel, {}, nullptr, Unsubscribe,
     "pubsub", "2.0.0", "Cancels SUBSCRIBE, for all channels if none is named"},
    {"psubscribe", -2,
     kListens | kAllowSentinel | Verb::kSubscribePatterns, {}, nullptr, PSubscribe,
     "pubsub", "2.0.0", "Starts receiving the messages of channels that match patterns"},
    {"punsubscribe", -1, kListens | kAllowSentinel, {}, nullptr, PUnsubscribe,
     "pubsub", "2.0.0", "Cancels PSUBSCRIBE, for all patterns if none is named"},
    {"ssubscribe", -2, kListens | Verb::kSubscribe, {1, -1, 1}, nullptr, SSubscribe,
     "pubsub", "7.0.0", "Starts receiving the messages of shard channels"},
    {"sunsubscribe", -1, kListens, {1, -1, 1}, nullptr, SUnsubscribe,
     "pubsub", "7.0.0", "Cancels SSUBSCRIBE, for all channels if none is named"},
    {"publish", 3, kPublishes, {}, PublishNested, Publish,
     "pubsub", "2.0.0", "Sends a message to a channel's subscribers"},
    {"spublish", 3, kPublishes, {1, 1, 1}, SPublishNested, SPublish,
     "pubsub", "7.0.0", "Sends a message to a shard channel's subscribers"},
    {"pubsub", -2, 0, {}, nullptr, nullptr,
     "pubsub", "2.8.0", "Inspects subscriptions", kPubSubSubcommands},
};
// clang-format on

}  // namespace server::commands
