// A store that refuses its producers can still be worked off, through any node.
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

// The commands of one step, which the client sends together.
using QueueStep = std::function<std::vector<Words>(const std::string& id)>;

struct JobQueue {
  std::string name;
  QueueStep add;
  QueueStep take;  // It needs memory, and frees none.
  QueueStep finish;
};

std::vector<JobQueue> JobQueuesOf(const std::string& job) {
  const auto eval = [](const std::string& source, const std::string& id, const std::string& more) {
    return std::vector<Words>{{"EVAL", source, "3", "{q}wait", "{q}active", "{q}" + id, id, more}};
  };
  const auto multi = [](std::vector<Words> commands) {
    commands.insert(commands.begin(), {"MULTI"});
    commands.push_back({"EXEC"});
    return commands;
  };
  return {{"scripts",
           [=](const std::string& id) {
             return eval(
                 "redis.call('hset', KEYS[3], 'data', ARGV[2]) "
                 "return redis.call('lpush', KEYS[1], ARGV[1])",
                 id, job);
           },
           [=](const std::string& id) {
             return eval(
                 "redis.call('rpoplpush', KEYS[1], KEYS[2]) "
                 "return redis.call('hset', KEYS[3], 'lock', ARGV[2])",
                 id, "worker");
           },
           [=](const std::string& id) {
             return eval(
                 "redis.call('lrem', KEYS[2], -1, ARGV[1]) "
                 "return redis.call('del', KEYS[3])",
                 id, "");
           }},
          {"transactions",
           [=](const std::string& id) {
             return multi({{"HSET", "{q}" + id, "data", job}, {"LPUSH", "{q}wait", id}});
           },
           [=](const std::string& id) {
             return multi({{"HSET", "{q}" + id, "lock", "worker"},
                           {"LMOVE", "{q}wait", "{q}active", "RIGHT", "LEFT"}});
           },
           [=](const std::string& id) {
             return multi({{"LREM", "{q}active", "-1", id}, {"DEL", "{q}" + id}});
           }},
          {"commands",
           [=](const std::string& id) {
             return std::vector<Words>{{"LPUSH", "{q}wait", id + job}};
           },
           [=](const std::string& id) {
             return std::vector<Words>{{"SET", "{q}" + id, "worker"},
                                       {"RPOPLPUSH", "{q}wait", "{q}active"}};
           },
           [=](const std::string& id) {
             return std::vector<Words>{{"DEL", "{q}active", "{q}" + id}};
           }}};
}

// Returns the first error, or an empty string.
std::string RunQueueStep(Client& client, const QueueStep& step, int id) {
  for (const Reply& reply : client.Pipeline(step(std::to_string(id)))) {
    if (IsError(reply)) return reply.text;
    for (const Reply& element : reply.elements) REQUIRE_FALSE(IsError(element));
  }
  return "";
}

Plan FullStorePlan(uint32_t partitions) {
  return {.traits = {"forwarding", "one-redis"},
          .partitions = partitions,
          .settings = {{"maxmemory", "600000"}}};
}

TEST_CASE("full store: workers go on beside a producer that is refused, also after a failover") {
  for (const uint32_t partitions : {1U, 3U}) {
    for (const JobQueue& queue : JobQueuesOf(std::string(2000, 'j'))) {
      CAPTURE(partitions);
      CAPTURE(queue.name);
      Fleet fleet(FullStorePlan(partitions));
      fleet.Form();
      const uint32_t partition = fleet.cluster.PartitionOf("q");
      const Seat leader = fleet.Leader(partition);
      Client client(fleet.cluster, leader % 3 + 1);
      int added = 0;
      int finished = 0;
      const auto fill = [&] {
        std::string error;
        while ((error = RunQueueStep(client, queue.add, added)).empty()) REQUIRE(++added < 2000);
        REQUIRE(error.find("OOM command not allowed") != std::string::npos);
      };
      const auto work = [&] {
        REQUIRE(RunQueueStep(client, queue.take, finished) == "");
        REQUIRE(RunQueueStep(client, queue.finish, finished++) == "");
      };
      for (int job = 0; job < 60; ++job) {
        fill();
        if (job == 30) {
          fleet.Kill({leader});
          REQUIRE(fleet.Until([&] { return fleet.Leader(partition) != 0; }));
          client.Insist({"DEL", "{q}"});
          fill();
        }
        work();
      }
      CHECK(added - finished > 100);
      while (finished < added) work();
      CHECK(client.Call({"EXISTS", "{q}wait", "{q}active"}).text == "0");
    }
  }
}

TEST_CASE("full store: a transaction with scripts is refused as a whole") {
  Fleet fleet(FullStorePlan(/*partitions=*/1));
  fleet.Form();
  Client client(fleet.cluster);
  const Words add = {"EVAL", "return redis.call('rpush', KEYS[1], ARGV[1])", "1", "jobs",
                     std::string(2000, 'j')};
  int added = 0;
  for (;; ++added) {
    REQUIRE(added < 1000);
    const Reply reply = client.Pipeline({{"MULTI"}, add, add, add, {"EXEC"}}).back();
    if (IsError(reply)) break;
    REQUIRE(std::ranges::none_of(reply.elements, IsError));
  }
  CHECK(client.Call({"LLEN", "jobs"}).text == std::to_string(3 * added));
  CHECK(client.Call({"RPOPLPUSH", "jobs", "active"}).text == add.back());
}

TEST_CASE("full store: transactions across partitions leave room for other writes") {
  Plan plan = FullStorePlan(3);
  plan.traits.erase("one-redis");
  Fleet fleet(plan);
  fleet.Form();
  Client client(fleet.cluster);
  const std::string page(2000, 'p');
  const auto key = [&](uint32_t partition, int number) {
    return "{" + fleet.KeyOf(partition) + "}" + std::to_string(number);
  };
  int added = 0;
  while (!IsError(client.Call({"MSET", key(0, added), page, key(1, added), page})))
    REQUIRE(++added < 1000);
  CHECK(added > 100);
  CHECK(client.Call({"RPUSH", key(0, -1), "job"}).text == "1");
  CHECK(client.Call({"DEL", key(0, 0), key(1, 0)}).text == "2");
}

TEST_CASE("full store: a worker gets its lock while the application's SET is refused") {
  Fleet fleet(FullStorePlan(1));
  fleet.Form();
  Client client(fleet.cluster);
  int added = 0;
  for (const size_t size : {2000U, 1U}) {
    while (!IsError(client.Call({"SET", std::to_string(added), std::string(size, 's')})))
      REQUIRE(++added < 2000);
  }
  CHECK(client.Call({"SET", "lock", std::string(32, 't'), "PX", "300000", "nx"}).text == "OK");
}

TEST_CASE("full store: a producer's work across partitions leaves room for that of a worker") {
  Fleet fleet(FullStorePlan(3));
  fleet.Form();
  Client client(fleet.cluster);
  const std::string page(2000, 'p');
  const auto key = [&](uint32_t partition, int number) {
    return "{" + fleet.KeyOf(partition) + "}" + std::to_string(number);
  };
  const auto push = [&](int number) {
    return client.Pipeline({{"SET", key(0, number), page}, {"SET", key(1, number), page}})[1];
  };
  int added = 0;
  for (int round = 0; round < 5; ++round) {  // The first refusal may come from an outdated plan.
    while (!IsError(push(added))) REQUIRE(++added < 1000);
    fleet.Run(kSecond);
  }
  const std::string take = "redis.call('SET', KEYS[1], 1) return redis.call('RPUSH', KEYS[2], 1)";
  CHECK(client.Call({"EVAL", take, "2", key(0, -1), key(1, -1)}).text == "1");
  CHECK(client.Pipeline({{"INCR", key(0, -2)}, {"INCR", key(1, -2)}})[1].text == "1");
  CHECK(IsError(push(added)));

  // The pipelines of one node's clients run together.
  Client producer(fleet.cluster, /*seat=*/1);
  Client worker(fleet.cluster, /*seat=*/1);
  for (int round = 0; round < 100; ++round) {
    bool is_answered = false;
    ++added;
    producer.link()->Send({{"SET", key(0, added), page}, {"SET", key(1, added), page}},
                          [&](const auto&) { is_answered = true; });
    for (const Reply& reply : worker.Pipeline({{"INCR", key(0, -2)}, {"INCR", key(1, -2)}}))
      REQUIRE(reply.text == std::to_string(round + 2));
    REQUIRE(fleet.Until([&] { return is_answered; }));
  }
}

TEST_CASE("full store: a consumer group that does not acknowledge stops no other work") {
  Plan plan{.traits = {"forwarding", "one-redis"}, .partitions = 1};
  plan.hardware.container_bytes = 64 << 20;
  plan.hardware.program_bytes = 24 << 20;
  plan.limits = {.segment_bytes = 8 << 20};
  Fleet fleet(plan);
  fleet.Form();
  Client client(fleet.cluster);
  client.Insist(
      {"EVAL", "for i = 1, 40000 do redis.call('xadd', KEYS[1], i, 'f', '') end", "1", "s"});
  for (const char* group : {"faulty", "healthy"})
    client.Insist({"XGROUP", "CREATE", "s", group, "0"});
  int pages = 0;
  while (!IsError(client.Call({"SETRANGE", std::to_string(pages), "30000", "x"})))
    REQUIRE(++pages < 4000);
  const auto read = [&](const char* group) {
    return client.Call({"XREADGROUP", "GROUP", group, "c", "COUNT", "100", "STREAMS", "s", ">"});
  };
  int rounds = 0;
  while (!IsError(read("faulty"))) REQUIRE(++rounds < 400);
  for (int round = 0; round < rounds * 2 && round < 400; ++round) {
    REQUIRE_FALSE(IsError(read("healthy")));
    Words acknowledge = {"XACK", "s", "healthy"};
    for (int id = 1; id <= 100; ++id) acknowledge.push_back(std::to_string(round * 100 + id));
    REQUIRE(client.Call(acknowledge).text == "100");
  }
  CHECK(client.Call({"RPUSH", "jobs", "job"}).text == "1");
}

}  // namespace
}  // namespace sim
