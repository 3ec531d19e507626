#include "tests/simulation/workloads/transaction_clients.h"

#include <set>
#include <utility>

#include "discovery/slots.h"
#include "tests/simulation/linearizability/transaction_checker.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

using linearizability::Exchange;
using linearizability::Outcome;

}  // namespace

TransactionClients::TransactionClients(Stage& stage)
    : stage_(stage),
      workload_({.seed = random_.Next(),
                 .prefix = std::to_string(random_.Below(1000)) + ":",
                 .groups = random_.Between(1, 3),
                 .keys = random_.Between(2, 7)}) {}

void TransactionClients::Start() {
  for (uint64_t count = random_.Between(2, 8); count > 0; --count)
    stage_.queue.At(2 * kSecond, [this] { Next(nullptr); });
}

void TransactionClients::Next(std::shared_ptr<ClientLink> link) {
  if (link && (stage_.calm() || random_.Percent(10))) link->Close();
  if (stage_.calm()) return;
  if (!link || !link->usable())
    link = ClientLink::Connect(stage_, stage_.AnySeat(), /*lossy=*/true);
  if (!link) return stage_.Within(50 * kMillisecond, [this] { Next(nullptr); });
  const auto next = [this, link](Outcome) {
    stage_.Within(stage_.plan.think_max, [this, link] { Next(link); });
  };
  Begin({workload_.Draw(), link, next}, stage_.DrawTimeout());
}

void TransactionClients::ReadAll(std::function<void()> done) {
  const std::vector<Exchange> reads = workload_.FinalReads();
  const auto missing = std::make_shared<size_t>(reads.size());
  for (const Exchange& read : reads) {
    ReadUntilDone(read, [missing, done] {
      if (--*missing == 0) done();
    });
  }
}

void TransactionClients::ReadUntilDone(const Exchange& read, const std::function<void()>& done) {
  const auto again = [this, read, done] { ReadUntilDone(read, done); };
  const std::shared_ptr<ClientLink> link = ClientLink::Connect(stage_, stage_.AnySeat());
  if (!link) return stage_.Within(200 * kMillisecond, again);
  const auto then = [this, link, again, done](Outcome outcome) {
    link->Close();
    outcome == Outcome::kDone ? done() : stage_.Within(200 * kMillisecond, again);
  };
  Begin({read, link, then}, 3 * kSecond);
}

void TransactionClients::Begin(Call call, Time timeout) {
  stage_.Count("transactions: asked");
  call.exchange.transaction().invoked = stage_.now();
  const auto shared = std::make_shared<Call>(std::move(call));
  stage_.After(timeout, [this, shared] { Finish(*shared); });
  Send(shared);
}

// The link must not own the call, which owns the link.
void TransactionClients::Send(const CallPtr& call) {
  const auto on_replies = [this, weak = std::weak_ptr(call)](const auto& replies) {
    const CallPtr own = weak.lock();
    if (!own || own->finished) return;
    const linearizability::RespValues values = RespValuesOf(replies);
    if (values.empty() || !own->exchange.OnReplies(values)) return Finish(*own);
    stage_.Within(5 * kMillisecond, [this, own] {
      if (!own->finished) Send(own);
    });
  };
  call->link->Send(call->exchange.commands(), on_replies);
}

void TransactionClients::Finish(Call& call) {
  if (std::exchange(call.finished, true)) return;
  linearizability::Transaction& transaction = history_.emplace_back(call.exchange.transaction());
  transaction.returned = stage_.now();
  const Outcome outcome = transaction.outcome;
  if (outcome == Outcome::kDone) stage_.Count("transactions: done");
  if (outcome == Outcome::kDone && Spans(call.exchange))
    stage_.Count("transactions: across partitions");
  if (outcome == Outcome::kNotExecuted) stage_.Count("transactions: not executed");
  if (outcome == Outcome::kUnknown) stage_.Count("transactions: unknown");
  if (outcome != Outcome::kDone) call.link->Close();
  call.then(outcome);
}

bool TransactionClients::Spans(const Exchange& exchange) const {
  std::set<uint32_t> partitions;
  for (const std::string& key : exchange.keys()) partitions.insert(stage_.PartitionOf(key));
  return partitions.size() > 1;
}

namespace {

void RunTransactions(Stage& stage) {
  auto& clients = stage.Keep<TransactionClients>();
  clients.Start();
  stage.AwaitSilence();
  // A read could push a revocable lock aside.
  stage.Await(Stage::kServesWithin, "left behind", [&] { return stage.AnyLock(); });
  stage.AwaitCall("the last read of the transactions",
                  [&](const auto& done) { clients.ReadAll(done); });
  for (const auto& anomaly : linearizability::CheckTransactions(clients.history()))
    stage.Violation("not strictly serializable: " + anomaly.report);
}

}  // namespace

const Workload kTransactions = {"transactions", 40, NeedsDataAndForwarding, RunTransactions};

}  // namespace sim
