// WATCH. This node's partitions say when a key of theirs changes. With cluster-forward the leader
// may be elsewhere: then it watches, and EXEC takes back what it answered.
#include <algorithm>

#include "server/client/connection.h"
#include "server/commands/session/session_call.h"
#include "server/partition/errors.h"
#include "server/partition/partition_call.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// The reply of one WATCH, once all its keys are watched.
struct Watching {
  size_t missing = 0;
  std::string error;
  std::function<void(std::string)> answer;

  void OnReply(std::string_view reply) {
    if (error.empty() && reply.starts_with('-')) error = reply;
    if (--missing == 0) answer(error.empty() ? "+OK\r\n" : std::move(error));
  }
};

// The key's partition tells `watch` when it changes.
Deferred WatchHere(const WatchedKey& key, const std::shared_ptr<WatchState>& watch,
                   const std::shared_ptr<Watching>& watching) {
  Deferred deferred;
  deferred.run = [watch, key](Partition& on, std::string& out) {
    on.watches().Watch(key.database, key.key, watch);
    resp::Writer(out, 2).Ok();
    return Gate{};
  };
  deferred.answer = [watching](const std::string& reply) { watching->OnReply(reply); };
  return deferred;
}

// Whoever leads looks after the key.
Deferred WatchElsewhere(const WatchedKey& key, uint64_t client,
                        const std::shared_ptr<Watching>& watching) {
  PartitionCall question;
  question.client = client;
  question.steps.push_back(WatchStep(key.database, key.key, {}));
  Deferred deferred = DeferredOf(std::move(question), /*slot=*/0);
  deferred.answer = [watching, state = key.state](std::string reply) {
    watching->OnReply(reply);
    state->reply = std::move(reply);
    if (state->on_reply) std::exchange(state->on_reply, nullptr)();
  };
  return deferred;
}

}  // namespace

void Connection::Watch(SessionCall& call) {
  const bool many = shard_.topology()->cluster_enabled;
  const bool elsewhere = many && Forwards();
  if (!elsewhere && !watch) watch = std::make_shared<WatchState>();
  auto watching = std::make_shared<Watching>();
  watching->missing = call.args.size() - 1;
  watching->answer = Defer();
  for (const std::string_view arg : call.args.subspan(1)) {
    WatchedKey key{database, std::string(arg), nullptr};
    if (elsewhere) key.state = std::make_shared<WatchedState>();
    watched.push_back(key);
    Deferred deferred =
        elsewhere ? WatchElsewhere(key, id, watching) : WatchHere(key, watch, watching);
    if (!elsewhere) deferred.command = &call.command;
    deferred.stale = readonly && !elsewhere;
    deferred.forwards = forwards;
    deferred.encrypted = encrypted;
    deferred.slot = many ? discovery::SlotOf(arg) : uint16_t{0};
    const uint32_t partition = many ? shard_.partition_map().PartitionOf(deferred.slot) : 0;
    shard_.OnPartition(partition, std::move(deferred));
  }
}

// Watched keys are looked at where the transaction runs. If it touches none, that is where the
// first of them lives. False: the error has been replied.
bool Connection::RouteWatched(const std::vector<WatchedKey>& keys, resp::Writer& reply,
                              Destination& to) const {
  if (keys.empty() || !shard_.topology()->cluster_enabled) return true;
  const auto partition_of = [&](const WatchedKey& key) {
    return shard_.partition_map().PartitionOf(discovery::SlotOf(key.key));
  };
  if (!to.has_keys) {
    to.slot = discovery::SlotOf(keys.front().key);
    to.partition = partition_of(keys.front());
  }
  const bool there = std::ranges::all_of(keys, [&](const WatchedKey& key) {
    return key.state == nullptr || partition_of(key) == to.partition;
  });
  if (!there) reply.Error(kCrossSlotError);
  return there;
}

}  // namespace server
