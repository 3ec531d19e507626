// A restarted node needs seconds to build its search index. It leads only afterwards, so no search
// waits for it.
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

bool PrepareReindexing(Plan& plan, Random& /*random*/) {
  if (!plan.Has("planned") || !plan.forwards() || plan.Has("growth") || plan.nodes != plan.replicas)
    return false;
  AllowForBulk(plan);
  return true;
}

// Each text has a slow word (machine/stemmer_calls.cc). Its other words keep the steps short.
void StoreSlowTexts(Client& client) {
  std::string text;
  for (int word = 0; word < 40; ++word) text += std::to_string(word) + " ";
  text += "slowword";
  client.Insist({"FT.CREATE", "slow", "PREFIX", "1", "slow:", "SCHEMA", "text", "TEXT"});
  client.Insist({"EVAL",
                 "for i = 1, 600 do redis.call('HSET', KEYS[1] .. i, 'text', ARGV[1] .. i) end",
                 "1", "slow:{texts}", text});
}

void RunReindexing(Stage& stage) {
  constexpr Time kWaitMax = kSecond;
  const Words search = {"FT.SEARCH", "slow", "slowword1", "NOCONTENT", "VERBATIM"};
  Client client(stage);
  StoreSlowTexts(client);
  client.Insist(search);
  for (stage.Sleep(2 * kSecond); !stage.calm(); stage.Think(300 * kMillisecond)) {
    if (client.link() == nullptr || !stage.WhatDiffers(/*under_load=*/true).empty()) continue;
    const Time began = stage.now();
    const Reply reply = client.Call(search);
    if (IsError(reply)) continue;  // Its node stops.
    const auto ms = static_cast<uint64_t>((stage.now() - began) / kMillisecond);
    if (TextOf(reply) != "[1 slow:{texts}1]" || stage.now() - began > kWaitMax)
      stage.Violation("a search gets " + TextOf(reply) + " after " + std::to_string(ms) + " ms");
    stage.Count("reindexing: searches");
    stage.Peak("reindexing: ms of waiting", ms);
  }
}

}  // namespace

const Workload kReindexing = {"reindexing", 30, PrepareReindexing, RunReindexing,
                              "defragmentation tiering"};

}  // namespace sim
