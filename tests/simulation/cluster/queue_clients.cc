#include "tests/simulation/cluster/queue_clients.h"

#include <algorithm>
#include <utility>

#include "base/parse_number.h"

namespace sim {
namespace {

using linearizability::Outcome;
using linearizability::RespValue;

// Follows the table in docs/start/clients.md. Any other error is a violation.
Outcome OutcomeOfReply(const RespValue* reply, const Clients::Environment& environment) {
  if (reply == nullptr) return Outcome::kUnknown;
  if (reply->kind != RespValue::Kind::kError) return Outcome::kDone;
  for (const char* refusal :
       {"TRYAGAIN", "CLUSTERDOWN", "LOADING", "UNBLOCKED", "MISCONF", "OOM"}) {
    if (reply->text.starts_with(refusal)) return Outcome::kNotExecuted;
  }
  if (!reply->text.starts_with("UNCERTAIN"))
    environment.violation("unexpected reply on a queue: " + reply->text);
  return Outcome::kUnknown;
}

uint64_t ElementOf(const RespValue& value) {
  return base::ParseNumber<uint64_t>(value.text).value_or(UINT64_MAX);
}

}  // namespace

QueueClients::QueueClients(Clients::Environment environment, uint64_t seed)
    : environment_(std::move(environment)), connector_(environment_, seed) {
  for (uint64_t count = random_.Between(1, 4); count > 0; --count)
    lists_.push_back("queue" + std::to_string(count) + ":" + std::to_string(random_.Below(1000)));
  history_.healthy = environment_.plan.faults.empty();
}

void QueueClients::Start() {
  environment_.queue.At(2 * kSecond, [this] { Next(/*pushes=*/true, nullptr); });
  for (uint64_t count = random_.Between(1, 3); count > 0; --count)
    environment_.queue.At(2 * kSecond, [this] { Next(/*pushes=*/false, nullptr); });
}

void QueueClients::Next(bool pushes, Link link) {
  if (link && (stopped_ || random_.Percent(20))) link->Close();
  if (stopped_) return;
  if (!link || !link->usable()) link = connector_.Connect(connector_.AnySeat(), /*lossy=*/false);
  // The lists are mostly empty, so that pops block.
  const auto next = [this, pushes, link] {
    connector_.After((pushes ? 400 : 50) * kMillisecond,
                     [this, pushes, link] { Next(pushes, link); });
  };
  if (!link) return next();
  pushes ? Push(link, next) : Pop(link, next);
}

void QueueClients::Push(const Link& link, const std::function<void()>& next) {
  const std::string& list = lists_[random_.Below(lists_.size())];
  const size_t element = history_.pushes.size();
  history_.pushes.push_back({.list = list, .invoked = now()});
  Ask(link, {{"RPUSH", list, std::to_string(element)}}, connector_.DrawTimeout(),
      [this, element, next](const RespValue* reply) {
        history_.pushes[element].outcome = OutcomeOfReply(reply, environment_);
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
  const Time timeout = leaves ? static_cast<Time>(random_.Between(1, 300 * kMillisecond))
                              : environment_.plan.timeout_max;
  const auto block_ms = static_cast<uint64_t>(std::min(timeout / 2, 2 * kSecond) / kMillisecond);
  Words command = lists;
  command.insert(command.begin(), "BLPOP");
  command.push_back(leaves ? "0" : std::to_string(random_.Between(1, block_ms)) + "e-3");
  Ask(link, {command}, timeout, [this, lists, next, invoked = now()](const RespValue* reply) {
    QueueHistory::Pop& pop = history_.pops.emplace_back();
    pop = {lists, invoked, now(), OutcomeOfReply(reply, environment_)};
    if (pop.outcome == Outcome::kDone && reply->kind != RespValue::Kind::kNil) {
      if (reply->elements.size() != 2) return environment_.violation("BLPOP's reply is no pair");
      pop.taken = {reply->elements[0].text, ElementOf(reply->elements[1])};
    }
    next();
  });
}

void QueueClients::ReadAll(const std::function<void()>& done) {
  const auto again = [this, done] {
    connector_.After(200 * kMillisecond, [this, done] { ReadAll(done); });
  };
  const Link link = connector_.Connect(connector_.AnySeat(), /*lossy=*/false);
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
  environment_.queue.At(now() + timeout, [waiting, link] {
    if (!*waiting) return;
    link->Close();
    std::exchange(*waiting, nullptr)(nullptr);
  });
  link->Send(commands, [this, weak = std::weak_ptr(waiting)](const auto& replies) {
    const auto own = weak.lock();
    if (!own || !*own) return;
    for (const std::string& reply : replies) environment_.journal.Mix(reply);
    const linearizability::RespValues values = RespValuesOf(replies);
    std::exchange(*own, nullptr)(values.empty() ? nullptr : &values.back());
  });
}

}  // namespace sim
