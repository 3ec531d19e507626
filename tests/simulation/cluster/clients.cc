#include "tests/simulation/cluster/clients.h"

#include <cassert>

namespace sim {
namespace {

using linearizability::Outcome;

constexpr int kHopsMax = 8;
constexpr uint32_t kLostPpm = 2000;  // Applies to requests and to replies.

std::string ToResp(const Words& words) {
  std::string resp = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    resp += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return resp;
}

server::Gate RunOne(server::Partition& partition, const Words& words, bool as_came,
                    std::string& reply) {
  const std::vector<std::string_view> args(words.begin(), words.end());
  const std::string raw = as_came ? ToResp(words) : "";
  resp::Writer writer(reply, 2);
  server::Request request;
  request.command = server::FindCommand(args[0]);
  request.args = args;
  request.raw = raw;
  return partition.Execute(request, writer);
}

// Runs the commands as EXEC does: atomically, in one log entry.
server::Gate RunAll(server::Partition& partition, const std::vector<Words>& commands, bool as_came,
                    std::string& reply) {
  if (commands.size() == 1) return RunOne(partition, commands[0], as_came, reply);
  server::Gate last;
  bool wrote = false;
  resp::Writer(reply, 2).Array(commands.size());
  for (const Words& words : commands) {
    const server::Gate gate = RunOne(partition, words, false, reply);
    wrote = wrote || gate.index == partition.entry().index();
    last.index = std::max(last.index, gate.index);
    last.read = std::max(last.read, gate.read);
  }
  if (wrote) last.read = 0;
  return last;
}

bool IsRefusal(const std::string& reply) {
  for (const char* error : {"-CLUSTERDOWN", "-TRYAGAIN", "-LOADING", "-MISCONF", "-OOM"}) {
    if (reply.starts_with(error)) return true;
  }
  return false;
}

}  // namespace

Clients::Clients(Environment environment, uint64_t seed)
    : environment_(std::move(environment)),
      random_(seed),
      map_(environment_.plan.partitions),
      workload_(environment_.plan.objects) {
  DrawManners();
}

void Clients::DrawManners() {
  const Plan& plan = environment_.plan;
  manners_.resize(plan.clients + 1);
  for (size_t client = 1; client <= plan.clients; ++client) {
    manners_[client].only_reads = random_.Percent(plan.readers_percent);
    if (random_.Percent(plan.wanderers_percent)) {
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
  for (size_t client = 1; client <= environment_.plan.clients; ++client) {
    environment_.queue.At(environment_.queue.now() + 2 * kSecond + Delay(),
                          [this, client] { Next(client); });
  }
}

// Returns `at`, or the start of the next burst. Between bursts all followers catch up with the
// leader.
Time Clients::NextAtWork(Time at) const {
  const Time every = environment_.plan.burst_every;
  if (every == 0 || at % every < every / 5) return at;
  return at - at % every + every;
}

void Clients::Next(size_t client) {
  if (stopped_) return;
  const Manner& manner = manners_[client];
  OperationPtr operation =
      New(client, manner.only_reads ? workload_.DrawRead(random_) : workload_.Draw(random_));
  if (random_.Percent(manner.wanders_percent)) ViewOf(client, operation->partition) = 0;
  operation->then = [this, client](Outcome, const std::string&) {
    const auto think = static_cast<uint64_t>(environment_.plan.think_max);
    const Time at = environment_.queue.now() + static_cast<Time>(random_.Below(think));
    environment_.queue.At(NextAtWork(at), [this, client] { Next(client); });
  };
  Begin(operation);
}

Clients::OperationPtr Clients::New(size_t client, Request request) {
  auto operation = std::make_shared<Operation>();
  operation->client = client;
  operation->slot = discovery::SlotOf(request.commands[0][1]);
  operation->partition = map_.PartitionOf(operation->slot);
  operation->request = std::move(request);
  operation->recorded = kUnrecorded;
  return operation;
}

void Clients::Begin(const OperationPtr& operation) {
  ++counts_.asked;
  if (!operation->request.object.empty()) {
    operation->recorded = history_.size();
    linearizability::Operation& entry = history_.emplace_back();
    entry.client = operation->client;
    entry.invoked = ++stamp_;
    entry.object = operation->request.object;
    entry.command = operation->request.recorded;
  }
  if (!operation->patient) {
    const Plan& plan = environment_.plan;
    const auto timeout = static_cast<Time>(random_.Between(
        static_cast<uint64_t>(plan.timeout_min), static_cast<uint64_t>(plan.timeout_max)));
    environment_.queue.At(environment_.queue.now() + timeout, [this, operation] {
      if (operation->finished) return;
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
    view = random_.Between(1, environment_.plan.nodes);  // Any node can redirect.
  }
  return view;
}

void Clients::Send(const OperationPtr& operation) {
  const Seat to = ViewOf(operation->client, operation->partition);
  operation->under_way = true;
  const uint64_t attempt = ++operation->attempt;
  if (IsLost(*operation)) return;
  environment_.queue.At(environment_.queue.now() + Delay(),
                        [this, operation, attempt, to] { Arrive(operation, attempt, to); });
}

bool Clients::IsLost(const Operation& operation) {
  return !operation.patient && random_.Below(1'000'000) < kLostPpm;
}

void Clients::Arrive(const OperationPtr& operation, uint64_t attempt, Seat at) {
  server::Deferred command;
  const std::vector<Words>& commands = operation->request.commands;
  command.command = server::FindCommand(commands[0][0]);
  assert(command.command != nullptr && "the workload names a command that there is not");
  command.slot = operation->slot;
  command.run = [commands, as_came = random_.Percent(50)](server::Partition& partition,
                                                          std::string& reply) {
    return RunAll(partition, commands, as_came, reply);
  };
  const auto answer = [this, operation, attempt, at](const std::optional<std::string>& reply) {
    if (IsLost(*operation)) return;
    environment_.queue.At(
        environment_.queue.now() + Delay(),
        [this, operation, attempt, at, reply] { OnReply(operation, attempt, at, reply); });
  };
  if (environment_.node(at).Submit(operation->partition, std::move(command), answer)) return;
  // The connection is refused.
  if (operation->finished || operation->attempt != attempt) return;
  ViewOf(operation->client, operation->partition) = 0;
  Retry(operation, static_cast<Time>(random_.Between(10, 100)) * kMillisecond);
}

void Clients::Retry(const OperationPtr& operation, Time delay) {
  operation->under_way = false;
  environment_.queue.At(environment_.queue.now() + delay, [this, operation] {
    if (!operation->finished) Send(operation);
  });
}

void Clients::OnReply(const OperationPtr& operation, uint64_t attempt, Seat from,
                      const std::optional<std::string>& reply) {
  if (operation->finished || attempt != operation->attempt) return;
  Seat& view = ViewOf(operation->client, operation->partition);
  if (!reply || reply->starts_with("-UNCERTAIN")) {
    view = 0;
    return Finish(operation, Outcome::kUnknown, "");
  }
  if (reply->starts_with("-MOVED ")) {
    view = std::stoull(reply->substr(reply->rfind(' ')));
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
  view = from;
  Finish(operation, Outcome::kDone, *reply);
}

void Clients::Finish(const OperationPtr& operation, Outcome outcome, const std::string& reply) {
  operation->finished = true;
  counts_.done += outcome == Outcome::kDone;
  counts_.not_executed += outcome == Outcome::kNotExecuted;
  counts_.unknown += outcome == Outcome::kUnknown;
  environment_.journal.Mix(static_cast<uint64_t>(environment_.queue.now()));
  environment_.journal.Mix(reply);
  if (operation->recorded != kUnrecorded) {
    linearizability::Operation& entry = history_[operation->recorded];
    entry.outcome = outcome;
    entry.returned = ++stamp_;
    if (outcome == Outcome::kDone) entry.reply = CanonicalReply(operation->request, reply);
  }
  if (operation->then) operation->then(outcome, reply);
}

void Clients::Probe(uint32_t partition, std::function<void()> done) {
  // A key of that partition.
  std::string key;
  for (uint64_t i = 0;; ++i) {
    key = "probe:" + std::to_string(i);
    if (map_.PartitionOf(discovery::SlotOf(key)) == partition) break;
  }
  const std::string value = std::to_string(environment_.queue.now());
  OperationPtr write = New(0, {"", {}, {{"SET", key, value}}});
  write->patient = true;
  write->then = [this, key, value, partition, done](Outcome outcome, const std::string&) {
    if (outcome != Outcome::kDone) return Probe(partition, done);
    OperationPtr read = New(0, {"", {}, {{"GET", key}}});
    read->patient = true;
    read->then = [this, value, partition, done](Outcome read_outcome, const std::string& reply) {
      if (read_outcome != Outcome::kDone) return Probe(partition, done);
      if (reply.find(value) == std::string::npos) {
        environment_.violation("partition " + std::to_string(partition) +
                               ": a write that was just acknowledged is not read");
      }
      done();
    };
    Begin(read);
  };
  Begin(write);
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

}  // namespace sim
