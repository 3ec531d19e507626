#include "tests/simulation/cluster/transaction_clients.h"

#include <set>
#include <utility>

#include "discovery/slots.h"

namespace sim {
namespace {

using linearizability::Exchange;
using linearizability::Outcome;

}  // namespace

TransactionCounts& TransactionCounts::operator+=(const TransactionCounts& other) {
  asked += other.asked;
  done += other.done;
  across += other.across;
  not_executed += other.not_executed;
  unknown += other.unknown;
  anomalies += other.anomalies;
  on_chains += other.on_chains;
  popped += other.popped;
  cache += other.cache;
  return *this;
}

TransactionClients::TransactionClients(Clients::Environment environment, uint64_t seed)
    : environment_(std::move(environment)),
      connector_(environment_, seed),
      workload_({.seed = random_.Next(),
                 .prefix = std::to_string(random_.Below(1000)) + ":",
                 .groups = random_.Between(1, 3),
                 .keys = random_.Between(2, 7)}) {}

void TransactionClients::Start() {
  for (size_t i = 0; i < environment_.plan.transaction_clients; ++i)
    environment_.queue.At(2 * kSecond, [this] { Next(nullptr); });
}

void TransactionClients::Next(std::shared_ptr<ClientLink> link) {
  if (link && (stopped_ || random_.Percent(10))) link->Close();
  if (stopped_) return;
  if (!link || !link->usable()) link = connector_.Connect(connector_.AnySeat(), /*lossy=*/true);
  if (!link) return connector_.After(50 * kMillisecond, [this] { Next(nullptr); });
  const auto next = [this, link](Outcome) {
    connector_.After(environment_.plan.think_max, [this, link] { Next(link); });
  };
  Begin({workload_.Draw(), link, next}, connector_.DrawTimeout());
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
  const std::shared_ptr<ClientLink> link =
      connector_.Connect(connector_.AnySeat(), /*lossy=*/false);
  if (!link) return connector_.After(200 * kMillisecond, again);
  const auto then = [this, link, again, done](Outcome outcome) {
    link->Close();
    outcome == Outcome::kDone ? done() : connector_.After(200 * kMillisecond, again);
  };
  Begin({read, link, then}, 3 * kSecond);
}

void TransactionClients::Begin(Call call, Time timeout) {
  ++counts_.asked;
  call.exchange.transaction().invoked = environment_.queue.now();
  const auto shared = std::make_shared<Call>(std::move(call));
  environment_.queue.At(environment_.queue.now() + timeout, [this, shared] { Finish(*shared); });
  Send(shared);
}

// The link must not own the call, which owns the link.
void TransactionClients::Send(const CallPtr& call) {
  const auto on_replies = [this, weak = std::weak_ptr(call)](const auto& replies) {
    const CallPtr own = weak.lock();
    if (!own || own->finished) return;
    const linearizability::RespValues values = RespValuesOf(replies);
    if (values.empty() || !own->exchange.OnReplies(values)) return Finish(*own);
    connector_.After(5 * kMillisecond, [this, own] {
      if (!own->finished) Send(own);
    });
  };
  call->link->Send(call->exchange.commands(), on_replies);
}

void TransactionClients::Finish(Call& call) {
  if (std::exchange(call.finished, true)) return;
  linearizability::Transaction& transaction = history_.emplace_back(call.exchange.transaction());
  transaction.returned = environment_.queue.now();
  const Outcome outcome = transaction.outcome;
  counts_.done += outcome == Outcome::kDone;
  counts_.across += outcome == Outcome::kDone && Spans(call.exchange);
  counts_.not_executed += outcome == Outcome::kNotExecuted;
  counts_.unknown += outcome == Outcome::kUnknown;
  environment_.journal.Mix(static_cast<uint64_t>(transaction.returned));
  environment_.journal.Mix(static_cast<uint64_t>(outcome));
  if (outcome != Outcome::kDone) call.link->Close();
  call.then(outcome);
}

bool TransactionClients::Spans(const Exchange& exchange) const {
  Seat seat = 1;
  while (seat <= environment_.plan.nodes && !environment_.node(seat).running()) ++seat;
  if (seat > environment_.plan.nodes) return false;
  const discovery::PartitionMap& map = environment_.node(seat).map();
  std::set<uint32_t> partitions;
  for (const std::string& key : exchange.keys())
    partitions.insert(map.PartitionOf(discovery::SlotOf(key)));
  return partitions.size() > 1;
}

}  // namespace sim
