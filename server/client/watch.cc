#include "server/client/watch.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/api/rerouting.h"
#include "server/api/services.h"
#include "server/client/routing.h"
#include "server/commands/session/kept_names.h"
#include "server/partition/execution/partition_call.h"

namespace server {
namespace {

// Answers a WATCH once all its keys are watched. A key whose slot has moved unexpectedly counts as
// changed, because a second attempt to watch it could follow the client's read.
struct WatchReply {
  size_t missing = 0;
  std::optional<Outcome> error;
  OnOutcome answer;

  static bool Fails(const Outcome& outcome) {
    return outcome.is_error() && outcome.status != Outcome::Status::kMisrouted;
  }
  void OnReply(const Outcome& outcome) {
    if (!error && Fails(outcome)) error = outcome;
    if (--missing == 0) answer(error.value_or(Outcome::Replied("+OK\r\n")));
  }
};

Deferred WatchLocally(const SessionCall& call, const WatchedKey& key,
                      const std::shared_ptr<WatchReply>& result) {
  Deferred deferred;
  deferred.command = &call.command;
  deferred.caller.stale = call.session.modes.readonly;
  deferred.caller.client = call.session.id;
  deferred.run = [watch = call.session.multi.watch, key](Partition& on, std::string& out) {
    on.watches().Watch(key.database, key.key, watch);
    resp::Writer(out, 2).Ok();
    return Gate{};
  };
  deferred.answer = [result, watch = call.session.multi.watch](const Outcome& outcome) {
    if (outcome.status == Outcome::Status::kMisrouted) watch->dirty.store(true);
    result->OnReply(outcome);
  };
  return deferred;
}

Deferred WatchOnLeader(const SessionCall& call, const WatchedKey& key,
                       const std::shared_ptr<WatchReply>& result, Coordinator& coordinator) {
  key.state->end_at_leader = [&coordinator, &map = call.node.state.partition_map,
                              name = key.key](std::string_view reply) {
    if (const uint64_t token = WatchTokenIn(reply)) coordinator.EndWatch(map.OwnerOf(name), token);
  };
  PartitionCall question;
  question.caller.client = call.session.id;
  question.steps.push_back(WatchStep(key.database, key.key, {.is_owned = true}));
  Deferred deferred = DeferredOf(std::move(question), /*slot=*/0);
  deferred.answer = [result, state = key.state](Outcome outcome) {
    result->OnReply(outcome);
    state->failed = WatchReply::Fails(outcome);
    // No watch has the token 0.
    state->reply =
        outcome.status == Outcome::Status::kMisrouted ? ":0\r\n" : std::move(outcome.reply);
    if (state->on_reply) std::exchange(state->on_reply, nullptr)();
  };
  return deferred;
}

}  // namespace

void WatchKeys(SessionCall& call, SessionStatus& status, Coordinator& coordinator) {
  const ShardState& state = call.node.state;
  Session& session = call.session;
  if (!MayKeepNames(call, session.multi.watched.size())) return;
  const bool on_leader = state.clustered() && Forwards(state, session);
  if (!on_leader && !session.multi.watch) session.multi.watch = std::make_shared<WatchState>();
  auto result = std::make_shared<WatchReply>();
  result->missing = call.args.size() - 1;
  result->answer = session.DeferOutcome();
  // While slots move, later commands wait, so that a key can be watched at its next owner.
  const bool follows_moves = !state.partition_map.moves().empty();
  if (follows_moves) {
    status.Add(Hold::kTransaction);
    result->answer =
        status.lifetime().Guard([&status, answer = std::move(result->answer)](Outcome outcome) {
          status.Release(Hold::kTransaction);
          answer(std::move(outcome));
        });
  }

  for (const std::string_view arg : call.args.subspan(1)) {
    const uint16_t slot = state.clustered() ? state.partition_map.SlotOf(arg) : uint16_t{0};
    const uint32_t partition = state.partition_map.PartitionOf(slot);
    const WatchedKey key{session.database, std::string(arg),
                         on_leader ? std::make_shared<RemoteWatch>() : nullptr, partition};
    session.multi.watched.push_back(key);
    Deferred deferred =
        on_leader ? WatchOnLeader(call, key, result, coordinator) : WatchLocally(call, key, result);
    deferred.caller.forwards = session.origin.http;
    deferred.caller.redirects = session.origin.redis_cluster;
    deferred.caller.encrypted = session.origin.encrypted;
    deferred.slot = slot;
    follows_moves ? SubmitToKey(call.node, key.key, deferred)
                  : SubmitByMap(call.node, partition, std::move(deferred));
  }
}

}  // namespace server
