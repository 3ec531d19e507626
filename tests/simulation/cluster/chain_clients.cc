#include "tests/simulation/cluster/chain_clients.h"

#include <utility>

namespace sim {

ChainClients::ChainClients(Clients::Environment environment, Network& network, uint64_t seed)
    : environment_(std::move(environment)),
      network_(network),
      connector_(environment_, seed),
      workload_({.seed = random_.Next(),
                 .prefix = std::to_string(random_.Below(1000)) + ":",
                 .writers = 1 + writers_,
                 .keys = random_.Between(2, 8),
                 .pipelines = environment_.plan.checks_order}) {}

void ChainClients::Start() {
  const size_t clients = writers_ + random_.Between(1, 3);
  for (size_t client = 1; client <= clients; ++client)
    environment_.queue.At(2 * kSecond, [this, client] { Next(client, nullptr); });
  environment_.queue.At(2 * kSecond, [this] { StageRace(); });
}

void ChainClients::Next(size_t client, Link link) {
  if (link && (stopped_ || random_.Percent(10))) link->EndInput();
  if (stopped_) return;
  // A link that could lose replies would hide errors, and with them the excuse for a gap.
  if (!link || !link->usable()) link = connector_.Connect(connector_.AnySeat(), /*lossy=*/false);
  const auto next = [this, client, link](bool succeeded) {
    if (link && !succeeded) link->EndInput();
    connector_.After(environment_.plan.think_max, [this, client, link] { Next(client, link); });
  };
  if (!link) return next(false);
  if (client > writers_) return Send(link, workload_.DrawReads(now()), next);

  Pipeline pipeline = workload_.DrawWrites(client, now());
  if (environment_.plan.checks_order && random_.Percent(4)) {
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
  const End end = environment_.plan.faults.empty() ? End::kOwed : End::kUnknown;
  for (const auto& step : pipeline) {
    link->Send(step.exchange.commands(), [](const auto&) {});
    workload_.Abandon(step, end, now() + kRunsWithin);
  }
  link->Reset();
}

void ChainClients::StageRace() {
  if (stopped_) return;
  constexpr Time kHeldMax = 200 * kMillisecond;
  // The next race finds keys that are older than its read can take.
  const auto again = [this] {
    environment_.queue.At(now() + 2 * kHeldMax, [this] { StageRace(); });
  };
  const Seat reader = connector_.AnySeat();
  const Seat slow = connector_.AnySeat();
  const Seat writer = connector_.AnySeat();
  if (environment_.plan.nodes == 1) return;
  if (slow == reader || writer == reader) return StageRace();
  const Link reads = connector_.Connect(reader, /*lossy=*/false);
  if (!reads) return again();
  network_.HoldCalls(reader, slow, static_cast<Time>(random_.Between(kHeldMax / 8, kHeldMax)));
  Send(reads, workload_.ReadStrings(0, now()), [](bool) {});
  reads->EndInput();
  connector_.After(10 * kMillisecond, [this, writer, slow, again] {
    const Link writes = connector_.Connect(writer, /*lossy=*/false);
    if (!writes) return again();
    Send(writes, workload_.DrawOvertakingWrites(0, now()), [this, slow, again](bool succeeded) {
      if (succeeded && random_.Percent(50)) HandOver(slow);
      again();
    });
    writes->EndInput();
  });
}

void ChainClients::HandOver(Seat from) {
  if (stopped_ || !environment_.plan.faults.Has(Fault::kTransfer)) return;
  SimNode& leader = environment_.node(from);
  for (uint32_t partition = 0; partition < environment_.plan.groups_max(); ++partition) {
    for (Seat to = 1; to <= environment_.plan.nodes && leader.listening(); ++to)
      leader.TransferLeadership(partition, environment_.node(to).self());
  }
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
    connector_.After(200 * kMillisecond, [this, chain, done] { ReadUntilDone(chain, done); });
  };
  const Link link = connector_.Connect(connector_.AnySeat(), /*lossy=*/false);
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
  environment_.queue.At(now() + connector_.DrawTimeout(), [waiting, finish] { finish(false); });
  const auto steps = std::make_shared<Pipeline>(std::move(pipeline));
  for (size_t i = 0; i < steps->size(); ++i) {
    link->Send((*steps)[i].exchange.commands(), [this, steps, i, finish](const auto& replies) {
      for (const std::string& reply : replies) environment_.journal.Mix(reply);
      const bool succeeded =
          !replies.empty() && workload_.OnReplies((*steps)[i], RespValuesOf(replies), now());
      if (i + 1 == steps->size()) finish(succeeded);
    });
  }
}

}  // namespace sim
