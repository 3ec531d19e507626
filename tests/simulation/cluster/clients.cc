#include "tests/simulation/cluster/clients.h"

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

Clients::Clients(Environment environment, uint64_t seed)
    : environment_(std::move(environment)),
      random_(seed),
      map_(environment_.plan.groups_max()),
      workload_(environment_.plan.objects, environment_.plan.moves_slots) {
  DrawManners();
}

void Clients::DrawManners() {
  const Plan& plan = environment_.plan;
  manners_.resize(plan.clients + 1);
  for (size_t client = 1; client <= plan.clients; ++client) {
    manners_[client].only_reads = random_.Percent(plan.readers_percent);
    if (random_.Percent(30)) manners_[client].pipeline_max = 4;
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
  const auto missing = std::make_shared<uint64_t>(random_.Between(1, manner.pipeline_max));
  for (uint64_t count = *missing; count > 0; --count) {
    OperationPtr operation =
        New(client, manner.only_reads ? workload_.DrawRead(random_) : workload_.Draw(random_));
    if (random_.Percent(manner.wanders_percent)) ViewOf(client, operation->partition) = 0;
    operation->then = [this, client, missing](Outcome, const std::string&) {
      if (--*missing > 0) return;
      const auto think = static_cast<uint64_t>(environment_.plan.think_max);
      const Time at = environment_.queue.now() + static_cast<Time>(random_.Below(think));
      environment_.queue.At(NextAtWork(at), [this, client] { Next(client); });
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
    view = random_.Between(1, environment_.plan.nodes);  // Any node can redirect.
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
  SimNode& node = environment_.node(to);
  if (!node.listening()) return nullptr;
  ++counts_.sessions;
  link = std::make_shared<ClientLink>(
      ClientLink::Environment{environment_.queue, random_, node, environment_.violation},
      /*lossy=*/!operation.patient);
  link->Connect();
  return link;
}

void Clients::Retry(const OperationPtr& operation, Time delay) {
  operation->under_way = false;
  environment_.queue.At(environment_.queue.now() + delay, [this, operation] {
    if (!operation->finished) Send(operation);
  });
}

void Clients::OnReplies(const OperationPtr& operation, Seat from,
                        const std::vector<std::string>& replies) {
  if (operation->finished) return;
  if (operation->patient) operation->link.lock()->Close();
  if (MissedChange(operation->request, replies))
    environment_.violation("EXEC ran after a change of the watched " +
                           operation->request.commands[0][1]);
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

void Clients::Probe(uint32_t partition, std::function<void()> done, uint64_t key_number) {
  // A key of that partition.
  std::string key;
  for (;; ++key_number) {
    key = "probe:" + std::to_string(key_number);
    if (map_.PartitionOf(discovery::SlotOf(key)) == partition) break;
  }
  const std::string value = std::to_string(environment_.queue.now());
  OperationPtr write = New(0, {"", {}, {{"SET", key, value}}});
  write->patient = true;
  write->then = [=, this](Outcome outcome, const std::string&) {
    // A write without a reply may still take effect, so its key is not used again.
    if (outcome != Outcome::kDone) return Probe(partition, done, key_number + 1);
    OperationPtr read = New(0, {"", {}, {{"GET", key}}});
    read->patient = true;
    read->then = [=, this](Outcome read_outcome, const std::string& reply) {
      if (read_outcome != Outcome::kDone) return Probe(partition, done, key_number);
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
