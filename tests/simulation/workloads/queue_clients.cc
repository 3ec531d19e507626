#include "tests/simulation/workloads/queue_clients.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

using linearizability::Outcome;
using linearizability::RespValue;

Outcome OutcomeOfReply(const RespValue* reply, Stage& stage) {
  if (reply == nullptr) return Outcome::kUnknown;
  if (IsError(*reply) && OutcomeOf(*reply) == Outcome::kDone)
    stage.Violation("unexpected reply on a queue: " + reply->text);
  return OutcomeOf(*reply);
}

uint64_t ElementOf(const RespValue& value) {
  return base::ParseNumber<uint64_t>(value.text).value_or(UINT64_MAX);
}

}  // namespace

QueueClients::QueueClients(Stage& stage) : stage_(stage) {
  for (uint64_t count = random_.Between(1, 4); count > 0; --count)
    lists_.push_back("queue" + std::to_string(count) + ":" + std::to_string(random_.Below(1000)));
  history_.healthy = stage_.plan.undisturbed();
}

void QueueClients::Start() {
  stage_.queue.At(2 * kSecond, [this] { Next(/*pushes=*/true, nullptr); });
  for (uint64_t count = random_.Between(1, 3); count > 0; --count)
    stage_.queue.At(2 * kSecond, [this] { Next(/*pushes=*/false, nullptr); });
}

void QueueClients::Next(bool pushes, Link link) {
  if (link && (stage_.calm() || random_.Percent(20))) link->Close();
  if (stage_.calm()) return;
  if (!link || !link->usable()) link = ClientLink::Connect(stage_, stage_.AnySeat());
  // The lists are mostly empty, so that pops block.
  const auto next = [this, pushes, link] {
    stage_.Within((pushes ? 400 : 50) * kMillisecond, [this, pushes, link] { Next(pushes, link); });
  };
  if (!link) return next();
  pushes ? Push(link, next) : Pop(link, next);
}

void QueueClients::Push(const Link& link, const std::function<void()>& next) {
  const std::string& list = lists_[random_.Below(lists_.size())];
  const size_t element = history_.pushes.size();
  history_.pushes.push_back({.list = list, .invoked = now()});
  Ask(link, {{"RPUSH", list, std::to_string(element)}}, stage_.DrawTimeout(),
      [this, element, next](const RespValue* reply) {
        history_.pushes[element].outcome = OutcomeOfReply(reply, stage_);
        history_.pushes[element].returned = now();
        next();
      });
}

void QueueClients::Pop(const Link& link, const std::function<void()>& next) {
  Words lists = lists_;
  for (size_t i = 1; i < lists.size(); ++i) std::swap(lists[i], lists[random_.Below(i + 1)]);
  lists.resize(random_.Percent(40) ? 1 : random_.Between(1, lists.size()));
  // Each client that leaves may excuse a lost element, so most wait for their reply.
  const bool leaves = random_.Percent(5);
  const Time timeout =
      leaves ? static_cast<Time>(random_.Between(1, 300 * kMillisecond)) : stage_.plan.timeout_max;
  const auto block_ms = static_cast<uint64_t>(std::min(timeout / 2, 2 * kSecond) / kMillisecond);
  Words command = lists;
  command.insert(command.begin(), "BLPOP");
  command.push_back(leaves ? "0" : std::to_string(random_.Between(1, block_ms)) + "e-3");
  Ask(link, {command}, timeout, [this, lists, next, invoked = now()](const RespValue* reply) {
    QueueHistory::Pop& pop = history_.pops.emplace_back();
    pop = {lists, invoked, now(), OutcomeOfReply(reply, stage_)};
    if (pop.outcome == Outcome::kDone && reply->kind != RespValue::Kind::kNil) {
      if (reply->elements.size() != 2) return stage_.Violation("BLPOP's reply is no pair");
      stage_.Count("queues: elements popped");
      pop.taken = {reply->elements[0].text, ElementOf(reply->elements[1])};
    }
    next();
  });
}

void QueueClients::ReadAll(const std::function<void()>& done) {
  const auto again = [this, done] {
    stage_.Within(200 * kMillisecond, [this, done] { ReadAll(done); });
  };
  const Link link = ClientLink::Connect(stage_, stage_.AnySeat());
  if (!link) return again();
  std::vector<Words> commands = {{"MULTI"}};
  for (const std::string& list : lists_) commands.push_back({"LRANGE", list, "0", "-1"});
  commands.push_back({"EXEC"});
  Ask(link, commands, 3 * kSecond, [this, link, again, done](const RespValue* reply) {
    link->Close();
    if (reply == nullptr || reply->elements.size() != lists_.size()) return again();
    for (size_t i = 0; i < lists_.size(); ++i) {
      for (const RespValue& element : reply->elements[i].elements)
        history_.left.push_back({lists_[i], ElementOf(element)});
    }
    done();
  });
}

// The link must not own `then`, which may own the link. The timeout's event owns it.
void QueueClients::Ask(const Link& link, const std::vector<Words>& commands, Time timeout,
                       Then then) {
  const auto waiting = std::make_shared<Then>(std::move(then));
  stage_.After(timeout, [waiting, link] {
    if (!*waiting) return;
    link->Close();
    std::exchange(*waiting, nullptr)(nullptr);
  });
  link->Send(commands, [weak = std::weak_ptr(waiting)](const auto& replies) {
    const auto own = weak.lock();
    if (!own || !*own) return;
    const linearizability::RespValues values = RespValuesOf(replies);
    std::exchange(*own, nullptr)(values.empty() ? nullptr : &values.back());
  });
}

namespace {

void RunQueues(Stage& stage) {
  auto& clients = stage.Keep<QueueClients>();
  clients.Start();
  stage.AwaitSilence();
  stage.AwaitCall("the last read of the queues", [&](const auto& done) { clients.ReadAll(done); });
  if (const std::string fault = CheckQueues(clients.history()); !fault.empty())
    stage.Violation("blocking pops: " + fault);
}

}  // namespace

const Workload kQueues = {"queues", 35, NeedsDataAndForwarding, RunQueues};

}  // namespace sim
