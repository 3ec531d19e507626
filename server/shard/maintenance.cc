#include "server/shard/maintenance.h"

#include <utility>

#include "server/shard/shard.h"

namespace server {

Maintenance::Maintenance(ShardLoop& loop, HostTable& hosts, ShardOwner& node)
    : loop_(loop),
      expiry_(loop, hosts),
      memory_(loop, hosts, node),
      checkpoints_(hosts, loop.stats()),
      verification_(loop, hosts),
      pace_(loop.events(), [this] { Advance(); }) {}

void Maintenance::Verify(uint32_t partition, Verification::Done done) {
  ShardGroup& group = loop_.group();
  const auto answer = [&group, caller = loop_.index(),
                       done = std::move(done)](const Verifier::Outcome& outcome) {
    group.On(caller, [done, outcome](Shard&) { done(outcome); });
  };
  group.On(group.IndexOf(partition), [partition, answer](Shard& owner) {
    owner.maintenance().verification_.Start(partition, answer);
  });
}

void Maintenance::CallForeign(ForeignCall call, std::function<void(ForeignOutcome)> done) {
  std::unique_ptr<TlsSession> tls =
      loop_.settings().tls_cluster ? loop_.tls()->DialPeer() : nullptr;
  MigrationClient& client = *migrations_.emplace_back(std::make_unique<MigrationClient>(
      loop_.events(), loop_.resolver(), std::move(tls), std::move(call)));
  client.Start([this, &client, done = std::move(done)](ForeignOutcome outcome) {
    std::erase_if(migrations_, [&](const auto& each) { return each.get() == &client; });
    done(std::move(outcome));
  });
}

void Maintenance::StartPacing() {
  if (!std::exchange(pacing_, true)) pace_.Every(1);
}

void Maintenance::Advance() {
  const bool checkpoints_run = checkpoints_.Advance();
  pacing_ = verification_.Advance() || checkpoints_run;
  if (!pacing_) pace_.Stop();
}

}  // namespace server
