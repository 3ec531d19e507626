#include "tests/simulation/scenarios/session_rig.h"

#include <doctest/doctest.h>

#include <algorithm>

namespace sim {
namespace {

Plan PlanOfRig(const RigShape& shape) {
  Plan plan{.seed = shape.seed,
            .nodes = shape.nodes,
            .partitions = shape.partitions,
            .replicas = shape.nodes,
            .settings = {{"threads", std::to_string(shape.threads)}}};
  if (shape.mode == ServerMode::kSingle) plan.traits = {"single"};
  if (shape.mode == ServerMode::kForwarding) plan.traits = {"forwarding"};
  if (shape.mode == ServerMode::kOneRedis) plan.traits = {"forwarding", "one-redis"};
  plan.settings["enable-debug-command"] = "yes";
  plan.hardware.sync_max = 200;
  plan.network.delay_max = plan.network.delay_min;  // A pipeline arrives in one piece.
  return plan;
}

}  // namespace

SessionRig::SessionRig(const RigShape& shape) : cluster(PlanOfRig(shape)) {
  cluster.journal.set_verbose(std::getenv("LOOM_SEED") != nullptr);
  cluster.Start();
  cluster.Await(Stage::kServesWithin, "the start",
                [this] { return cluster.WhatDiffers(/*under_load=*/false); });
  if (shape.mode != ServerMode::kSingle) GatherLeaders();
  REQUIRE(cluster.violation() == "");
}

SessionRig::~SessionRig() {
  Resume();
  connections_.clear();
  cluster.network.Heal();
  for (const auto& each : cluster.nodes()) each->Shutdown();
  cluster.Await(Stage::kSettlesWithin, "the shutdown", [this] {
    return std::ranges::any_of(cluster.nodes(), &NodeMachine::running) ? "it does not end" : "";
  });
  CHECK(cluster.violation() == "");
  const bool has_bug = node().log().find("because of a bug") != std::string::npos;
  CHECK_MESSAGE(has_bug == expects_bug, node().log());
}

// The balancer leaves a new leader in place for more than a second.
void SessionRig::GatherLeaders() {
  cluster.Await(Stage::kServesWithin, "node 1", [this] {
    bool leads_all = true;
    for (uint32_t partition = 0; partition < cluster.plan.partitions; ++partition) {
      leads_all = leads_all && node().Leads(partition);
      for (const auto& each : cluster.nodes()) each->TransferLeadership(partition, node().self());
    }
    return leads_all ? "" : "it does not lead all partitions";
  });
}

// The network chooses among the threads' listeners.
RawConnection& SessionRig::Connect(uint32_t thread) {
  REQUIRE(thread < node().shards().size());
  while (true) {
    RawConnection& client = connections_.emplace_back(cluster, 1);
    Run(1);
    REQUIRE(RunUntil([&] { return SessionOf(client) != nullptr; }));
    if (SessionOf(client)->address.shard == thread) return client;
    connections_.pop_back();
  }
}

void SessionRig::Send(RawConnection& client, std::string_view commands) {
  std::string bytes;
  for (const char c : commands) c == ';' ? bytes += "\r\n" : bytes += c;
  client.Write(bytes + "\r\n");
}

std::string SessionRig::Output(RawConnection& client) {
  const std::string bytes = client.TakeOutput();
  std::string text;
  for (size_t at = 0; at < bytes.size();) {
    const std::string line = bytes.substr(at, bytes.find("\r\n", at) - at);
    text += (line.starts_with('-') ? line.substr(0, line.find(' ')) : line) + '|';
    at += line.size() + 2;
  }
  return text;
}

std::string SessionRig::Ask(RawConnection& client, std::string_view commands) {
  Send(client, commands);
  Settle();
  return Output(client);
}

bool SessionRig::RunUntil(const std::function<bool()>& done, Time limit) {
  const auto check = [this](const server::ClientSession& session) {
    if (const std::string_view broken = session.BrokenInvariant(); !broken.empty())
      cluster.Violation("session at " + session.origin.address + ": " + std::string(broken));
  };
  return cluster.WaitUntil(
      [&] {
        if (node().at_rest()) ForEachSession(check);
        return done();
      },
      limit);
}

void SessionRig::On(uint32_t index, const std::function<void(server::Shard&)>& task) {
  const auto done = std::make_shared<bool>(false);
  node().Post(index, [this, index, task, done] {
    task(shard(index));
    *done = true;
  });
  REQUIRE(RunUntil([done] { return *done; }));
}

void SessionRig::Stall(uint32_t index) {
  stalled_ = true;
  node().Post(index, [this] {
    while (stalled_) Thread::current()->Sleep(kMillisecond);
  });
}

void SessionRig::SetSocketBuffers(size_t bytes) {
  Network::Quality quality = cluster.network.quality();
  quality.buffer_bytes = bytes;
  cluster.network.set_quality(quality);
}

void SessionRig::ForEachSession(base::FunctionRef<void(server::ClientSession&)> visit) {
  for (server::Shard* each : node().shards()) each->clients().ForEach(visit);
}

server::ClientSession* SessionRig::SessionOf(const RawConnection& client) {
  server::ClientSession* found = nullptr;
  ForEachSession([&, address = client.address()](server::ClientSession& session) {
    if (session.origin.address == address) found = &session;
  });
  return found;
}

bool SessionRig::ClosedFor(const RawConnection& client, const std::string& logged_reason) {
  const std::string& log = node().log();
  const size_t line = log.find(" at " + client.address());
  return SessionOf(client) == nullptr && log.find(logged_reason, line) < log.find('\n', line);
}

bool SessionRig::idle() {
  bool busy = false;
  ForEachSession([&](const server::ClientSession& session) {
    busy = busy || session.owes_replies() || session.has_backlog() || session.status().ended();
  });
  return !busy;
}

}  // namespace sim
