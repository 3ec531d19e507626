#include "server/node/master_labels.h"

#include <doctest/doctest.h>

namespace server {
namespace {

struct LabelledPods {
  using Result = MasterLabels::Result;

  LabelledPods() {
    topology.formed = true;
    topology.self = topology.partitions.emplace_back().leader = 1;
    for (const std::string name : {"a", "b", "c"}) {
      ClusterNode& node = topology.nodes.emplace_back();
      node.name = name;
      node.hostname = name + ".headless";
    }
  }
  // Returns the changes of the next two seconds, such as "+a-b".
  std::string Run(Result result = Result::kReady) {
    now_ms += 2000;
    std::string changes;
    while (const auto change = labels.Next(topology, now_ms)) {
      changes += (change->is_selected ? "+" : "-") + change->pod;
      labels.OnDone(*change, result, now_ms);
    }
    return changes;
  }

  Topology topology;
  MasterLabels labels{"a"};
  uint64_t now_ms = 0;
};

TEST_CASE_FIXTURE(LabelledPods, "master labels: others lose theirs only to a ready master") {
  CHECK(Run(Result::kFailed) == "+a");
  CHECK(Run() == "+a-b-c");
  CHECK(Run() == "+a");
  topology.nodes[1].connected = true;
  CHECK(Run() == "+a-b");
  CHECK(Run(Result::kUnready) == "+a+b+c");
}

TEST_CASE_FIXTURE(LabelledPods, "master labels: a follower takes one only without a master") {
  topology.partitions[0].leader = 2;
  CHECK(Run() == "");
  topology.partitions[0].leader = raft::kNobody;
  CHECK(Run() == "");
  CHECK(Run() == "+a");
}

}  // namespace
}  // namespace server
