// The session fuzzer with a node to itself, and with checks from inside. LOOM_RUNS sets how often.
#include <doctest/doctest.h>

#include <cstdlib>

#include "tests/simulation/scenarios/session_rig.h"
#include "tests/simulation/workloads/session_fuzzer.h"

namespace sim {
namespace {

RigShape DrawRigShape(uint64_t seed) {
  Random random(base::MixBits(seed));
  const auto up_to = [&](uint64_t max) { return static_cast<uint32_t>(random.Between(1, max)); };
  const auto mode = static_cast<ServerMode>(random.Below(4));
  if (mode == ServerMode::kSingle) return {.threads = up_to(3), .seed = seed};
  return {mode, up_to(3), up_to(3), up_to(2), seed};
}

server::ClientSession* DrawSession(SessionRig& rig) {
  std::vector<server::ClientSession*> all = {nullptr};
  rig.ForEachSession([&](server::ClientSession& session) { all.push_back(&session); });
  return all[rig.cluster.random.Below(all.size())];
}

void DisturbSessions(SessionRig& rig) {
  SimCluster& cluster = rig.cluster;
  const uint64_t choice = cluster.random.Below(64);
  if (choice < 40) {
    rig.RunUntil([] { return false; }, cluster.Between(1, 500));
  } else if (choice < 54) {
    rig.Resume();
    rig.Run(cluster.Between(1, choice == 53 ? 2000 : 200));
  } else if (choice < 57) {
    cluster.Note("a thread stalls");
    rig.Stall(static_cast<uint32_t>(cluster.random.Below(rig.node().shards().size())));
  } else if (choice < 59) {
    cluster.Note("the disk stalls");
    rig.node().faults.disk_stuck_until = cluster.now() + cluster.Between(1, 100 * kMillisecond);
  } else if (choice < 61) {
    cluster.Note("node 2 is not heard for a while");
    cluster.network.Hold(2, 1, cluster.Between(1, choice == 60 ? 3 * kSecond : 50 * kMillisecond));
  } else if (choice < 63) {  // A pipeline that takes long yields to other clients.
    rig.node().faults.cpu_delay_max = cluster.random.Percent(30) ? 20 * kMillisecond : 0;
  } else if (server::ClientSession* session = DrawSession(rig)) {
    cluster.Note(session->origin.address + " is dismissed");
    session->CloseWhenAnswered();
  }
}

// Removes every reason to wait. All commands must then be answered.
void DrainSessions(SessionRig& rig, SessionFuzzer& fuzzer) {
  rig.Resume();
  rig.node().Repair();
  rig.cluster.Await(3 * Stage::kSettlesWithin, "sessions", [&]() -> std::string {
    for (server::Shard* shard : rig.node().shards()) {
      shard->Post([shard] {
        shard->clients().ForEach([](server::ClientSession& session) {
          // A blocked session whose client may be gone has to end by itself.
          if (session.key_wait && !session.status().input_ended())
            session.key_wait->Stop(server::KeyWait::End::kTimeout);
        });
      });
    }
    rig.Run(5);
    const std::string missing = fuzzer.Drain();
    return !missing.empty() || rig.idle() ? missing : "a session never finishes";
  });
}

std::string WhatOutlivesSessions(SessionRig& rig) {
  using server::ChannelKind;
  const server::SharedState& shared = rig.shard(0).group().shared();
  if (shared.clients.count() != 0) return "a session";
  for (const auto kind : {ChannelKind::kPlain, ChannelKind::kPattern, ChannelKind::kSharded}) {
    if (shared.subscribers.size(kind) != 0) return "a subscription";
  }
  for (const auto& node : rig.cluster.nodes()) {
    for (const auto& [id, replica] : node->replicas()) {
      if (!replica.host->deferred().idle()) return "a blocked command";
    }
    for (server::Shard* shard : node->shards()) {
      if (shard->state().monitored()) return "a monitor";
      if (!shard->tracking().keys().empty()) return "a tracker";
    }
  }
  return "";
}

// Returns the hash of the run.
uint64_t FuzzSessions(uint64_t seed) {
  INFO("LOOM_SEED=", seed);
  SessionRig rig(DrawRigShape(seed));
  SimCluster& cluster = rig.cluster;
  if (cluster.random.Percent(50))
    rig.SetSocketBuffers(cluster.plan.nodes == 1 ? cluster.random.Between(100, 1000) : 4096);
  {
    SessionFuzzer fuzzer(cluster, [&rig] {
      const server::ClientSession* session = DrawSession(rig);
      return session != nullptr ? session->id : 1;
    });
    for (uint64_t steps = cluster.random.Between(20, 500); steps > 0; --steps) {
      if (!cluster.violation().empty()) break;
      cluster.random.Percent(60) ? fuzzer.Step() : DisturbSessions(rig);
    }
    DrainSessions(rig, fuzzer);
  }
  // A transaction's decision stays until it is overdue if an election kept it from being forgotten.
  cluster.Await(Stage::kSettlesWithin, "outlives its client",
                [&] { return WhatOutlivesSessions(rig); });
  return cluster.journal.hash();
}

}  // namespace

TEST_CASE("session fuzzer: sessions keep their invariants under random events") {
  const char* runs = std::getenv("LOOM_RUNS");
  for (const uint64_t seed : Seeds(runs != nullptr ? std::stoull(runs) : 200)) FuzzSessions(seed);
}

TEST_CASE("session fuzzer: a seed reproduces its run") {
  for (const uint64_t seed : Seeds(4)) {
    CAPTURE(seed);
    CHECK(FuzzSessions(seed) == FuzzSessions(seed));
  }
}

TEST_CASE("session fuzzer: malformed output is told from incomplete output") {
  const std::string reply = "%1\r\n+a\r\n*3\r\n$1\r\nx\r\n$-1\r\n:-5\r\n";
  CHECK(CheckedReplySize(reply + "+OK\r\n") == reply.size());
  for (size_t size = 0; size < reply.size(); ++size)
    CHECK(CheckedReplySize(reply.substr(0, size)) == size_t{0});
  for (const char* bad : {"\r\n", "x\r\n", ":a\r\n", "$1\r\nxy\r\n", "*-2\r\n", "-a\nb\r\n"})
    CHECK_FALSE(CheckedReplySize(bad).has_value());
}

}  // namespace sim
