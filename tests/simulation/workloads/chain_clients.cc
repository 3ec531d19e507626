#include "tests/simulation/workloads/chain_clients.h"

#include <utility>

#include "tests/simulation/workloads/workloads.h"

namespace sim {

ChainClients::ChainClients(Stage& stage)
    : stage_(stage),
      workload_({.seed = random_.Next(),
                 .prefix = std::to_string(random_.Below(1000)) + ":",
                 .writers = 1 + writers_,
                 .keys = random_.Between(2, 8),
                 .pipelines = true}) {}

void ChainClients::Start() {
  const size_t clients = writers_ + random_.Between(1, 3);
  for (size_t client = 1; client <= clients; ++client)
    stage_.queue.At(2 * kSecond, [this, client] { Next(client, nullptr); });
  stage_.queue.At(2 * kSecond, [this] { StageRace(); });
}

void ChainClients::Next(size_t client, Link link) {
  if (link && (stage_.calm() || random_.Percent(10))) link->EndInput();
  if (stage_.calm()) return;
  // A link that could lose replies would hide errors, and with them the excuse for a gap.
  if (!link || !link->usable()) link = ClientLink::Connect(stage_, stage_.AnySeat());
  const auto next = [this, client, link](bool succeeded) {
    if (link && !succeeded) link->EndInput();
    stage_.Within(stage_.plan.think_max, [this, client, link] { Next(client, link); });
  };
  if (!link) return next(false);
  if (client > writers_) return Send(link, workload_.DrawReads(now()), next);

  Pipeline pipeline = workload_.DrawWrites(client, now());
  if (random_.Percent(4)) {
    SendAndLeave(link, pipeline);
    return next(false);
  }
  Send(link, std::move(pipeline), next);
  if (random_.Percent(4)) link->EndInput();
}

// Under faults a command may fail, and the client would not learn of it.
void ChainClients::SendAndLeave(const Link& link, const Pipeline& pipeline) {
  using End = linearizability::ChainOperation::End;
  constexpr Time kRunsWithin = 3 * kSecond;
  const End end = stage_.plan.undisturbed() ? End::kOwed : End::kUnknown;
  for (const auto& step : pipeline) {
    link->Send(step.exchange.commands(), [](const auto&) {});
    workload_.Abandon(step, end, now() + kRunsWithin);
  }
  link->Reset();
}

void ChainClients::StageRace() {
  if (stage_.calm()) return;
  constexpr Time kHeldMax = 200 * kMillisecond;
  // The next race finds keys that are older than its read can take.
  const auto again = [this] { stage_.After(2 * kHeldMax, [this] { StageRace(); }); };
  const Seat reader = stage_.AnySeat();
  const Seat slow = stage_.AnySeat();
  const Seat writer = stage_.AnySeat();
  if (stage_.plan.nodes == 1) return;
  if (slow == reader || writer == reader) return StageRace();
  const Link reads = ClientLink::Connect(stage_, reader);
  if (!reads) return again();
  stage_.network.Hold(reader, slow, static_cast<Time>(random_.Between(kHeldMax / 8, kHeldMax)));
  Send(reads, workload_.ReadStrings(0, now()), [](bool) {});
  reads->EndInput();
  stage_.Within(10 * kMillisecond, [this, writer, slow, again] {
    const Link writes = ClientLink::Connect(stage_, writer);
    if (!writes) return again();
    Send(writes, workload_.DrawOvertakingWrites(0, now()), [this, slow, again](bool succeeded) {
      if (succeeded && random_.Percent(50)) HandOver(slow);
      again();
    });
    writes->EndInput();
  });
}

void ChainClients::HandOver(Seat from) {
  if (stage_.calm() || !stage_.plan.faults.Has(Fault::kTransfer)) return;
  stage_.HandOverAll(from);
}

void ChainClients::ReadAll(const std::function<void()>& done) {
  const auto missing = std::make_shared<size_t>(workload_.chains());
  for (size_t chain = 0; chain < workload_.chains(); ++chain) {
    ReadUntilDone(chain, [missing, done] {
      if (--*missing == 0) done();
    });
  }
}

void ChainClients::ReadUntilDone(size_t chain, const std::function<void()>& done) {
  const auto then = [this, chain, done](bool succeeded) {
    if (succeeded) return done();
    stage_.Within(200 * kMillisecond, [this, chain, done] { ReadUntilDone(chain, done); });
  };
  const Link link = ClientLink::Connect(stage_, stage_.AnySeat());
  if (!link) return then(false);
  Send(link, workload_.ReadWholeChain(chain, now()), then);
  link->EndInput();
}

// The link must not own `then`, which may own the link. The timeout's event owns it.
void ChainClients::Send(const Link& link, Pipeline pipeline, Then then) {
  const auto waiting = std::make_shared<Then>(std::move(then));
  const auto finish = [weak = std::weak_ptr(waiting)](bool succeeded) {
    if (const auto own = weak.lock(); own && *own) std::exchange(*own, nullptr)(succeeded);
  };
  stage_.After(stage_.DrawTimeout(), [waiting, finish] { finish(false); });
  const auto steps = std::make_shared<Pipeline>(std::move(pipeline));
  for (size_t i = 0; i < steps->size(); ++i) {
    link->Send((*steps)[i].exchange.commands(), [this, steps, i, finish](const auto& replies) {
      const bool succeeded =
          !replies.empty() && workload_.OnReplies((*steps)[i], RespValuesOf(replies), now());
      if (succeeded) stage_.Count("chains: operations done");
      if (i + 1 == steps->size()) finish(succeeded);
    });
  }
}

namespace {

void RunChains(Stage& stage) {
  auto& clients = stage.Keep<ChainClients>();
  clients.Start();
  stage.AwaitSilence();
  stage.AwaitCall("the last read of the chains", [&](const auto& done) { clients.ReadAll(done); });
  for (const std::string& disorder : linearizability::CheckChains(clients.history()))
    stage.Violation("out of order: " + disorder);
}

}  // namespace

const Workload kChains = {"chains", 30, NeedsDataAndForwarding, RunChains};

}  // namespace sim
