// Planned operations go unnoticed. The client of a node that is not stopping gets no error, no
// closed connection and no long wait. Each of its writes runs once, and its watches hold.
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

constexpr uint64_t kUnnoticedDocuments = 8;

std::string UnnoticedDocument(uint64_t number) {
  return "unnoticed:text:" + std::to_string(number);
}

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
    const std::vector<Reply> replies = client_.Pipeline(commands);
    std::string reply = TextOf(replies.back());
    if (reply.starts_with("-EXECABORT")) reply += " after " + TextOf(replies[1]);
    if (!IsServed() || (reply.starts_with("-MOVED") && !stage_.plan.forwards())) return false;
    if (reply != expected) {
      const Words& keyed = commands[commands.size() / 2];
      if (IsDueToMemory(keyed, reply)) return false;
      Complain(commands.back()[0] + " gets " + reply + " instead of " + expected +
               ", in partition " + std::to_string(stage_.PartitionOf(keyed[1])));
    }
    stage_.Count("unnoticed: " + commands.back()[0]);
    stage_.Peak("unnoticed: ms of waiting",
                static_cast<uint64_t>((stage_.now() - began) / kMillisecond));
    return true;
  }

  bool IsDueToMemory(const Words& command, const std::string& reply) const {
    const Evictions& evictions = stage_.evictions;
    if (!evictions.are_justified) return false;
    if (reply.starts_with('-')) return reply.find("OOM") != std::string::npos;
    if (command[0] != "FT.SEARCH") return evictions.MayInclude(command[1]);
    uint64_t kept = 0;
    for (uint64_t number = 0; number < kUnnoticedDocuments; ++number)
      kept += evictions.MayInclude(UnnoticedDocument(number)) ? 0U : 1U;
    const uint64_t found = std::stoull(reply.substr(1));
    return found >= kept && found < kUnnoticedDocuments;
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
  const bool searches = stage.plan.forwards() && stage.random.Percent(40);
  if (searches) {
    Client client(stage);
    client.Insist(
        {"FT.CREATE", "unnoticed", "PREFIX", "1", "unnoticed:text:", "SCHEMA", "text", "TEXT"});
    for (uint64_t number = 0; number < kUnnoticedDocuments; ++number)
      client.Insist({"HSET", UnnoticedDocument(number), "text", "word"});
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
