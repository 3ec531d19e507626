#include "tests/simulation/workloads/clients.h"

#include "tests/simulation/linearizability/checker.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

using linearizability::Outcome;

constexpr int kHopsMax = 8;
constexpr std::string_view kWatchFailed = "*-1\r\n";

// A watched transfer first reads the account that it debits.
std::vector<Words> CommandsOf(const Request& request, bool watched) {
  if (request.commands.size() == 1) return request.commands;
  std::vector<Words> commands;
  const std::string& key = request.commands[0][1];
  if (watched) commands = {{"WATCH", key}, {"GET", key}};
  commands.push_back({"MULTI"});
  commands.insert(commands.end(), request.commands.begin(), request.commands.end());
  commands.push_back({"EXEC"});
  return commands;
}

// True if a watched transfer ran although the balance that it had read has changed.
bool MissedChange(const Request& request, const std::vector<std::string>& replies) {
  const bool watched = replies.size() == request.commands.size() + 4 && replies[0] == "+OK\r\n";
  if (!watched || !replies[1].starts_with('$') || !replies.back().starts_with("*2")) return false;
  const int64_t read =
      replies[1] == "$-1\r\n" ? 0 : std::stoll(CanonicalReply(request, replies[1]));
  const int64_t left = std::stoll(CanonicalReply(request, replies.back()));
  return left != read - std::stoll(request.commands[0][2]);
}

bool IsRefusal(const std::string& reply) {
  for (const char* error :
       {"-CLUSTERDOWN", "-TRYAGAIN", "-LOADING", "-MISCONF", "-OOM", "-EXECABORT"}) {
    if (reply.starts_with(error)) return true;
  }
  return false;
}

}  // namespace

Clients::Clients(Stage& stage)
    : stage_(stage),
      map_(stage_.plan.groups_max()),
      workload_(random_.Between(1, random_.Percent(50) ? 3 : 24), stage_.plan.Has("moves")) {
  DrawManners();
}

// Clients that stay with one node read from a deposed leader, while clients that switch nodes make
// its data stale.
void Clients::DrawManners() {
  const uint64_t readers_percent = random_.Percent(50) ? 0 : random_.Between(20, 60);
  const uint64_t wanderers_percent = random_.Percent(40) ? 0 : random_.Between(20, 80);
  manners_.resize(1 + random_.Between(stage_.plan.burst_every == 0 ? 2 : 5, 10));
  for (size_t client = 1; client < manners_.size(); ++client) {
    manners_[client].only_reads = random_.Percent(readers_percent);
    if (random_.Percent(30)) manners_[client].pipeline_max = 4;
    if (random_.Percent(wanderers_percent)) {
      manners_[client].wanders_percent = random_.Between(5, 60);
    } else if (random_.Percent(30)) {
      manners_[client].leaves_percent = 0;
    }
  }
}

void Clients::Start() {
  for (Request& request : workload_.Setup()) {
    OperationPtr operation = New(0, std::move(request));
    operation->patient = true;
    Begin(operation);
  }
  for (size_t client = 1; client < manners_.size(); ++client) {
    stage_.After(kSecond + Delay(), [this, client] { Next(client); });
  }
}

// Returns `at`, or the start of the next burst. Between bursts all followers catch up with the
// leader.
Time Clients::NextAtWork(Time at) const {
  const Time every = stage_.plan.burst_every;
  if (every == 0 || at % every < every / 5) return at;
  return at - at % every + every;
}

void Clients::Next(size_t client) {
  if (stage_.calm()) return;
  const Manner& manner = manners_[client];
  const auto missing = std::make_shared<uint64_t>(random_.Between(1, manner.pipeline_max));
  for (uint64_t count = *missing; count > 0; --count) {
    OperationPtr operation =
        New(client, manner.only_reads ? workload_.DrawRead(random_) : workload_.Draw(random_));
    if (random_.Percent(manner.wanders_percent)) ViewOf(client, operation->partition) = 0;
    operation->then = [this, client, missing](Outcome, const std::string&) {
      if (--*missing > 0) return;
      const auto think = static_cast<uint64_t>(stage_.plan.think_max);
      const Time at = stage_.now() + static_cast<Time>(random_.Below(think));
      stage_.queue.At(NextAtWork(at), [this, client] { Next(client); });
    };
    Begin(operation);
  }
}

Clients::OperationPtr Clients::New(size_t client, Request request) {
  auto operation = std::make_shared<Operation>();
  operation->client = client;
  operation->partition = map_.PartitionOf(discovery::SlotOf(request.commands[0][1]));
  operation->request = std::move(request);
  operation->recorded = kUnrecorded;
  return operation;
}

void Clients::Begin(const OperationPtr& operation) {
  stage_.Count("registers: asked");
  if (!operation->request.object.empty()) {
    operation->recorded = history_.size();
    linearizability::Operation& entry = history_.emplace_back();
    entry.client = operation->client;
    entry.invoked = ++stamp_;
    entry.object = operation->request.object;
    entry.command = operation->request.recorded;
  }
  if (!operation->patient) {
    stage_.After(stage_.DrawTimeout(), [this, operation] {
      if (operation->finished) return;
      if (const auto link = operation->link.lock(); link && operation->under_way) link->Close();
      // Most clients then try another node, so some reach the new leader while others do not.
      if (random_.Percent(manners_[operation->client].leaves_percent)) {
        ViewOf(operation->client, operation->partition) = 0;
      }
      Finish(operation, operation->under_way ? Outcome::kUnknown : Outcome::kNotExecuted, "");
    });
  }
  Send(operation);
}

Seat& Clients::ViewOf(size_t client, uint32_t partition) {
  Seat& view = views_[{client, partition}];
  if (view == 0) {
    view = random_.Between(1, stage_.plan.nodes);  // Any node can redirect.
  }
  return view;
}

void Clients::Send(const OperationPtr& operation) {
  const Seat to = ViewOf(operation->client, operation->partition);
  const std::shared_ptr<ClientLink> link = LinkFor(*operation, to);
  if (!link) {
    ViewOf(operation->client, operation->partition) = 0;
    return Retry(operation, static_cast<Time>(random_.Between(10, 100)) * kMillisecond);
  }
  operation->under_way = true;
  operation->link = link;
  link->Send(CommandsOf(operation->request, /*watched=*/random_.Percent(50)),
             [this, operation, to](const auto& replies) { OnReplies(operation, to, replies); });
  // Some clients disconnect without waiting for the reply.
  if (!operation->patient && random_.Below(300) == 0) link->Close();
}

// Returns null if the connection is refused.
std::shared_ptr<ClientLink> Clients::LinkFor(const Operation& operation, Seat to) {
  std::shared_ptr<ClientLink>& link = links_[{operation.client, to}];
  // An old connection may have broken unnoticed, which would cost the run its final reads.
  if (link && link->usable() && !operation.patient) return link;
  link = ClientLink::Connect(stage_, to, /*lossy=*/!operation.patient);
  return link;
}

void Clients::Retry(const OperationPtr& operation, Time delay) {
  operation->under_way = false;
  stage_.After(delay, [this, operation] {
    if (!operation->finished) Send(operation);
  });
}

void Clients::OnReplies(const OperationPtr& operation, Seat from,
                        const std::vector<std::string>& replies) {
  if (operation->finished) return;
  if (const auto link = operation->link.lock(); link && operation->patient) link->Close();
  if (MissedChange(operation->request, replies))
    stage_.Violation("EXEC ran after a change of the watched " + operation->request.commands[0][1]);
  const std::string* reply = replies.empty() ? nullptr : &replies.back();
  Seat& view = ViewOf(operation->client, operation->partition);
  if (!reply || reply->starts_with("-UNCERTAIN")) {
    view = 0;
    return Finish(operation, Outcome::kUnknown, "");
  }
  if (reply->starts_with("-MOVED ")) {
    view = std::stoull(reply->substr(reply->rfind(':') + 1)) - kPortBase;
    if (++operation->hops % kHopsMax != 0 || operation->patient) {
      return Retry(operation, operation->hops > 2 ? 20 * kMillisecond : 1);
    }
    return Finish(operation, Outcome::kNotExecuted, "");
  }
  if (IsRefusal(*reply)) {
    view = 0;
    if (operation->patient || random_.Percent(60)) {
      return Retry(operation, static_cast<Time>(random_.Between(20, 200)) * kMillisecond);
    }
    return Finish(operation, Outcome::kNotExecuted, "");
  }
  // A follower may have seen the change, so the node need not be the leader.
  if (*reply == kWatchFailed) return Retry(operation, Delay());
  if (reply->starts_with('-'))  // The history does not keep the text.
    stage_.Note("registers: " + operation->request.object + ": " +
                reply->substr(0, reply->find('\r')));
  view = from;
  Finish(operation, Outcome::kDone, *reply);
}

void Clients::Finish(const OperationPtr& operation, Outcome outcome, const std::string& reply) {
  operation->finished = true;
  if (outcome == Outcome::kDone) stage_.Count("registers: done");
  if (outcome == Outcome::kNotExecuted) stage_.Count("registers: not executed");
  if (outcome == Outcome::kUnknown) stage_.Count("registers: unknown");
  if (operation->recorded != kUnrecorded) {
    linearizability::Operation& entry = history_[operation->recorded];
    entry.outcome = outcome;
    entry.returned = ++stamp_;
    if (outcome == Outcome::kDone) entry.reply = CanonicalReply(operation->request, reply);
  }
  if (operation->then) operation->then(outcome, reply);
}

void Clients::ReadAll(std::function<void()> done) {
  auto missing = std::make_shared<size_t>(0);
  for (Request& request : workload_.ReadsOfAll()) {
    ++*missing;
    OperationPtr read = New(0, std::move(request));
    read->patient = true;
    read->then = [missing, done](Outcome, const std::string&) {
      if (--*missing == 0) done();
    };
    Begin(read);
  }
}

namespace {

// An eviction is a DEL at an unknown time. The model of a bank cannot lose a single account.
linearizability::History WithEvictions(linearizability::History history,
                                       const Evictions& evictions) {
  std::set<std::string> objects;
  for (const linearizability::Operation& each : history) objects.insert(each.object);
  for (const auto& [key, count] : evictions.by_key) {
    if (objects.contains(key)) {
      history.insert(history.end(), count, {.object = key, .command = {"DEL"}, .reply = {}});
    } else if (const std::string bank = key.substr(0, key.rfind(':')); objects.contains(bank)) {
      std::erase_if(history, [&](const auto& each) { return each.object == bank; });
    }
  }
  return history;
}

void RunRegisters(Stage& stage) {
  auto& clients = stage.Keep<Clients>();
  clients.Start();
  stage.AwaitSilence();
  stage.AwaitCall("the last read of the registers",
                  [&](const auto& done) { clients.ReadAll(done); });
  if (!stage.plan.keeps_data && !stage.plan.only_evicts) return;
  const bool may_evict = stage.plan.only_evicts || stage.evictions.are_justified;
  if (may_evict && !stage.evictions.are_all_known)
    return stage.Count("registers: runs with unknown evictions");
  const linearizability::Verdict verdict = linearizability::Check(
      may_evict ? WithEvictions(clients.history(), stage.evictions) : clients.history(),
      {.steps_max = 2'000'000, .memory_bytes_max = 256 << 20});
  stage.Count("registers: histories checked", verdict.objects);
  for (const linearizability::Problem& problem : verdict.problems) {
    if (problem.answer == linearizability::Answer::kUndecided) {
      stage.Count("registers: histories undecided");
    } else {
      stage.Violation("not linearizable: " + problem.object + "\n" + problem.report);
    }
  }
}

}  // namespace

const Workload kRegisters = {"registers", 75, NeedsNothing, RunRegisters};

}  // namespace sim
