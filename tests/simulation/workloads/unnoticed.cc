// Planned operations go unnoticed. The client of a node that is not stopping gets no error, no
// closed connection and no long wait. Each of its writes runs once, and its watches hold.
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

constexpr uint64_t kUnnoticedDocuments = 8;

class DemandingClient {
 public:
  DemandingClient(Stage& stage, Seat seat, bool searches)
      : stage_(stage), node_(stage.machine(seat)), client_(stage, seat), searches_(searches) {
    client_.timeout = kWaitMax;
  }

  // Returns when the node stops, or the run is calm.
  void Run() {
    const std::string prefix = "unnoticed:" + std::to_string(stage_.random.Next()) + ":";
    std::map<std::string, uint64_t> counters;
    while (IsServed() && !stage_.calm()) {
      const std::string key = prefix + std::to_string(stage_.random.Below(4));
      const bool watches = stage_.plan.forwards() && stage_.random.Percent(60);
      if (watches) Expect({{"WATCH", key}}, "OK");
      stage_.Think(300 * kMillisecond);
      const std::string next = std::to_string(counters[key] + 1);
      if (watches ? Expect({{"MULTI"}, {"INCR", key}, {"EXEC"}}, "[" + next + "]")
                  : Expect({{"INCR", key}}, next))
        ++counters[key];
      if (searches_ && stage_.random.Percent(30)) {
        Expect({{"FT.SEARCH", "unnoticed", "word", "LIMIT", "0", "0"}},
               "[" + std::to_string(kUnnoticedDocuments) + "]");
      }
    }
  }

 private:
  static constexpr Time kWaitMax = 3 * kSecond;

  bool IsServed() const { return !node_.stopping() && node_.incarnation() == incarnation_; }

  // Checks the last reply, and returns whether the commands have run.
  bool Expect(const std::vector<Words>& commands, const std::string& expected) {
    if (!IsServed()) return false;
    if (link_ && !link_->usable()) Complain("the connection is closed");
    if (client_.link() != nullptr) link_ = client_.link()->shared_from_this();
    const Time began = stage_.now();
    const std::string reply = TextOf(client_.Pipeline(commands).back());
    if (!IsServed() || (reply.starts_with("-MOVED") && !stage_.plan.forwards())) return false;
    if (reply != expected) {
      const Words& keyed = commands[commands.size() / 2];
      Complain(commands.back()[0] + " gets " + reply + " instead of " + expected +
               ", in partition " + std::to_string(stage_.PartitionOf(keyed[1])));
    }
    stage_.Count("unnoticed: " + commands.back()[0]);
    stage_.Peak("unnoticed: ms of waiting",
                static_cast<uint64_t>((stage_.now() - began) / kMillisecond));
    return true;
  }

  void Complain(const std::string& what) {
    stage_.Violation("a client notices a planned operation: " + what, node_.seat());
  }

  Stage& stage_;
  const Machine& node_;
  const uint64_t incarnation_ = node_.incarnation();
  Client client_;
  std::shared_ptr<ClientLink> link_;  // Client would replace a closed one.
  const bool searches_;
};

bool PrepareUnnoticed(Plan& plan, Random& /*random*/) {
  return plan.Has("planned") && plan.keeps_data;
}

void RunUnnoticed(Stage& stage) {
  // Under a tiny limit, the indexes of a few partitions would evict the documents.
  const bool searches = stage.plan.forwards() && stage.random.Percent(40) &&
                        !stage.plan.settings.contains("maxmemory");
  if (searches) {
    Client client(stage);
    client.Insist(
        {"FT.CREATE", "unnoticed", "PREFIX", "1", "unnoticed:text:", "SCHEMA", "text", "TEXT"});
    for (uint64_t number = 0; number < kUnnoticedDocuments; ++number)
      client.Insist({"HSET", "unnoticed:text:" + std::to_string(number), "text", "word"});
  }
  // It connects only to a node that is ready.
  const auto visit_nodes = [&] {
    for (; !stage.calm(); stage.Sleep(100 * kMillisecond)) {
      if (stage.WhatDiffers(/*under_load=*/true).empty())
        DemandingClient(stage, stage.AnySeat(), searches).Run();
    }
  };
  stage.Together({4, visit_nodes});
}

}  // namespace

const Workload kUnnoticed = {"unnoticed", 80, PrepareUnnoticed, RunUnnoticed};

}  // namespace sim
