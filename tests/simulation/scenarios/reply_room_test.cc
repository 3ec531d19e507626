// Workers take jobs through a follower that has memory for few of them. Each job reaches a worker
// or stays in its queue, and no node exceeds its container.
#include <deque>

#include "tests/simulation/scenarios/fleet.h"
#include "tests/simulation/workloads/raw_connection.h"

namespace sim {
namespace {

constexpr uint64_t kTightContainerBytes = 64 << 20;
constexpr uint64_t kTightLimitBytes = 60 << 20;
constexpr size_t kLargeJobBytes = 400'000;
constexpr size_t kQueuedJobs = 24;
const Words kPopScript = {"EVAL", "return redis.call('LPOP', KEYS[1])", "1", "{q}"};

class TightQueue {
 public:
  explicit TightQueue(bool is_one_redis = true, uint32_t partitions = 1)
      : fleet(PlanOf(is_one_redis, partitions)) {
    fleet.Form();
    leader = fleet.Leader(fleet.cluster.PartitionOf("{q}"));
    follower = leader % 3 + 1;
  }

  // The first job is small. Each begins with its number.
  static std::string Job(size_t number) {
    std::string job = std::to_string(number) + ":";
    if (number > 0) job.resize(kLargeJobBytes);
    return job;
  }
  void Push() {
    Client client(fleet.cluster, leader);
    for (size_t number = 0; number < kQueuedJobs; ++number)
      client.Insist({"RPUSH", "{q}", Job(number)});
    fleet.Run(kSecond);
  }
  // The follower's program takes all other memory below the limit.
  void LeaveFollower(uint64_t free_bytes) {
    NodeMachine& node = fleet.node(follower);
    node.hardware.program_bytes += kTightLimitBytes - free_bytes - node.used_bytes();
    fleet.Run(kSecond);
  }
  void RelieveFollower() {
    fleet.node(follower).hardware.program_bytes = Machine::Hardware().program_bytes;
    fleet.Run(kSecond);
  }
  size_t Number(const Words& command) {
    return std::stoull(Client(fleet.cluster, follower).Insist(command).text);
  }

  Fleet fleet;
  Seat leader = 0;
  Seat follower = 0;

 private:
  static Plan PlanOf(bool is_one_redis, uint32_t partitions) {
    Plan plan{.traits = {"forwarding"}, .partitions = partitions};
    if (is_one_redis) plan.traits.insert("one-redis");
    plan.hardware.container_bytes = kTightContainerBytes;
    plan.limits.segment_bytes = 8 << 20;
    plan.settings = {{"rdb-save", "no"},
                     {"maxmemory-policy", "noeviction"},
                     {"maxmemory-process", std::to_string(kTightLimitBytes)}};
    return plan;
  }
};

// What is left of a reply without its arrays: a job's number, or the start of another text.
std::string JobNumberIn(const Reply& reply) {
  if (!reply.elements.empty()) return JobNumberIn(reply.elements.back());
  const size_t colon = reply.text.find(':');
  const bool is_job = !IsError(reply) && colon != std::string::npos &&
                      reply.text == TightQueue::Job(std::stoull(reply.text));
  return reply.text.substr(0, is_job ? colon : 60);
}

// Each pop is followed by a read, which must see it and no later one.
void CheckPipelineOfPops(TightQueue& queue, const std::vector<Words>& pop) {
  std::vector<Words> commands;
  for (size_t number = 0; number < kQueuedJobs; ++number) {
    commands.insert(commands.end(), pop.begin(), pop.end());
    commands.push_back({"LLEN", "{q}"});
  }
  const std::vector<Reply> replies = Client(queue.fleet.cluster, queue.follower).Pipeline(commands);
  for (size_t number = 0; number < kQueuedJobs; ++number) {
    const size_t end = (number + 1) * (pop.size() + 1);
    REQUIRE(JobNumberIn(replies[end - 2]) == std::to_string(number));
    REQUIRE(replies[end - 1].text == std::to_string(kQueuedJobs - 1 - number));
  }
}

TEST_CASE("reply room: a pipeline of pops gets every job through a full follower, in order") {
  const std::vector<Words> pops[] = {{{"LPOP", "{q}"}},
                                     {{"BLPOP", "{q}", "0"}},
                                     {kPopScript},
                                     {{"MULTI"}, {"LPOP", "{q}"}, {"EXEC"}}};
  for (const bool is_one_redis : {true, false}) {
    TightQueue queue(is_one_redis, /*partitions=*/is_one_redis ? 1 : 2);
    for (const std::vector<Words>& pop : pops) {
      CAPTURE(is_one_redis);
      CAPTURE(pop[0][0]);
      queue.Push();
      queue.LeaveFollower(2 << 20);
      CheckPipelineOfPops(queue, pop);
      queue.RelieveFollower();
    }
  }
}

TEST_CASE("reply room: a write whose reply cannot fit into the follower changes nothing") {
  TightQueue queue;
  queue.Push();
  queue.LeaveFollower(2 << 20);
  Client client(queue.fleet.cluster, queue.follower);
  client.timeout = 60 * kSecond;
  const std::vector<Words> takes[] = {
      {{"LPOP", "{q}", "100"}},
      {{"BLMPOP", "0", "1", "{q}", "LEFT", "COUNT", "100"}},
      {{"EVAL", "return redis.call('LPOP', KEYS[1], 100)", "1", "{q}"}},
      {{"MULTI"}, {"LRANGE", "{q}", "0", "-1"}, {"DEL", "{q}"}, {"EXEC"}}};
  for (const std::vector<Words>& take : takes) {
    CAPTURE(take[0][0]);
    CHECK(JobNumberIn(client.Pipeline(take).back()).find("OOM") != std::string::npos);
    REQUIRE(queue.Number({"LLEN", "{q}"}) == kQueuedJobs);
  }
}

TEST_CASE("reply room: blocked workers get large jobs in the order in which they came") {
  TightQueue queue;
  std::vector<std::function<void()>> bodies;
  for (size_t number = 0; number < kQueuedJobs; ++number) {
    bodies.emplace_back([&queue, number] {
      queue.fleet.Run(static_cast<Time>(number + 1) * 10 * kMillisecond);
      const Reply reply = Client(queue.fleet.cluster, queue.follower).Call({"BLPOP", "{q}", "0"});
      CHECK(JobNumberIn(reply) == std::to_string(number));
    });
  }
  bodies.emplace_back([&queue] {
    queue.fleet.Run(kSecond);
    queue.Push();
  });
  queue.fleet.cluster.Together(bodies);
}

TEST_CASE("reply room: a new pop does not overtake a blocked worker whose node is being asked") {
  TightQueue queue;
  for (const Words& pop : {Words{"LPOP", "{q}"}, Words{"BLPOP", "{q}", "0.1"}, kPopScript}) {
    CAPTURE(pop[0]);
    const auto work = [&queue] {
      const Reply reply = Client(queue.fleet.cluster, queue.follower).Call({"BLPOP", "{q}", "5"});
      CHECK(JobNumberIn(reply) == "1");
    };
    const auto push_and_pop = [&queue, &pop] {
      queue.fleet.Run(kSecond);
      Client client(queue.fleet.cluster, queue.leader);
      const std::vector<Reply> replies =
          client.Pipeline({{"RPUSH", "{q}", TightQueue::Job(1), TightQueue::Job(2)}, pop});
      CHECK(JobNumberIn(replies[1]) == "2");
    };
    queue.fleet.cluster.Together({work, push_and_pop});
  }
}

// No undo takes back an option of cjson, which begins at 1000. It stands for a producer that pushes
// during each question.
TEST_CASE("reply room: a reply that grows with each run still commits") {
  TightQueue queue;
  Client client(queue.fleet.cluster, queue.follower);
  const std::string script =
      "local runs = cjson.encode_max_depth() - 999 cjson.encode_max_depth(1000 + runs) "
      "redis.call('INCR', KEYS[1]) return string.rep('x', 100000 + runs)";
  CHECK(client.Call({"EVAL", script, "1", "{q}"}).text.size() == 100'003);
  CHECK(queue.Number({"GET", "{q}"}) == 1);
}

TEST_CASE("reply room: a client that waits for room holds up no transaction on its keys") {
  TightQueue queue(/*is_one_redis=*/false, /*partitions=*/2);
  const std::string elsewhere = queue.fleet.KeyOf(1 - queue.fleet.cluster.PartitionOf("{q}"));
  queue.Push();
  queue.LeaveFollower(2 << 20);
  RawConnection waiter(queue.fleet.cluster, queue.follower);
  waiter.Write(ToResp({"EVAL", "return redis.call('LPOP', KEYS[1], 100)", "1", "{q}"}));
  queue.fleet.Run(100 * kMillisecond);
  REQUIRE(waiter.TakeOutput().empty());
  SUBCASE("its node lives") {}
  SUBCASE("its node dies") { queue.fleet.Kill({queue.follower}); }
  REQUIRE(
      queue.fleet.Until([&] { return queue.fleet.Leader(0) != 0 && queue.fleet.Leader(1) != 0; }));
  Client other(queue.fleet.cluster, queue.leader);
  other.timeout = 3 * kSecond;
  const std::vector<Reply> replies =
      other.Pipeline({{"MULTI"}, {"RPUSH", "{q}", "job"}, {"SET", elsewhere, "1"}, {"EXEC"}});
  REQUIRE(replies.back().elements.size() == 2);
  CHECK(replies.back().elements[0].text == std::to_string(kQueuedJobs + 1));
}

// The value stays, so the follower frees nothing as the replies pile up.
TEST_CASE("reply room: a crowd that reads late stalls no other client, and loses no reply") {
  constexpr size_t kClients = 40;
  constexpr size_t kCalls = 4;
  TightQueue queue;
  Client(queue.fleet.cluster, queue.leader).Insist({"SET", "{q}job", TightQueue::Job(1)});
  queue.LeaveFollower(8 << 20);
  std::deque<RawConnection> crowd;
  for (size_t number = 0; number < kClients; ++number) {
    RawConnection& client = crowd.emplace_back(queue.fleet.cluster, queue.follower);
    client.SetWindow(0);
    const std::string name = "{q}" + std::to_string(number);
    for (size_t call = 0; call < kCalls; ++call) {
      client.Write(ToResp({"EVAL",
                           "local n = redis.call('INCR', KEYS[2]) "
                           "return n .. redis.call('GET', KEYS[1]):rep(3)",
                           "2", "{q}job", name}));
    }
  }
  queue.fleet.Run(2 * kSecond);
  Client other(queue.fleet.cluster, queue.follower);
  other.timeout = kSecond;
  CHECK(other.Call({"LPOP", "{q}"}).kind != Reply::Kind::kError);
  for (RawConnection& client : crowd) client.SetWindow(RawConnection::kUnlimited);
  queue.fleet.Run(10 * kSecond);
  for (size_t number = 0; number < kClients; ++number) {
    const std::string output = crowd[number].TakeOutput();
    CHECK(output.size() / (3 * kLargeJobBytes) == kCalls);
    CHECK(queue.Number({"GET", "{q}" + std::to_string(number)}) == kCalls);
  }
}

TEST_CASE("reply room: a pop that waits for room runs once after a failover") {
  TightQueue queue;
  queue.Push();
  queue.LeaveFollower(2 << 20);
  const auto take_all = [&queue] {
    const Reply reply = Client(queue.fleet.cluster, queue.follower).Call({"LPOP", "{q}", "20"});
    REQUIRE(reply.elements.size() == 20);
    CHECK(JobNumberIn(reply) == "19");
  };
  const auto fail_over = [&queue] {
    queue.fleet.Run(kSecond);
    queue.fleet.Kill({queue.leader});
    queue.RelieveFollower();
  };
  queue.fleet.cluster.Together({take_all, fail_over});
  CHECK(queue.Number({"LLEN", "{q}"}) == kQueuedJobs - 20);
}

}  // namespace
}  // namespace sim
