// A transaction that is decided cannot be refused, but its next leader has reserved nothing for it.
#include "server/call/peer_commands.h"
#include "server/partition/execution/partition_call.h"
#include "tests/simulation/scenarios/fleet.h"

namespace sim {
namespace {

struct LostFinishes final : NodeObserver {
  bool OnStep(const Step& step) override {
    if (!is_active || !server::commands::IsTransactionStep(*step.command.command) ||
        server::StepRequestOf(*step.command.call)->kind != server::StepRequest::Kind::kFinish)
      return true;
    partitions.insert(step.partition);
    step.command.answer(server::Outcome::Of(server::Outcome::Status::kNotExecuted));
    return false;
  }

  bool is_active = true;
  std::set<uint32_t> partitions;
};

TEST_CASE("decided work: a new leader makes room before it loads the values of a transaction") {
  constexpr int kPagesPerPartition = 100;  // A node has room for those of one partition.
  LostFinishes lost;
  Plan plan{.traits = {"forwarding", "one-redis"},
            .partitions = 3,
            .settings = {{"tiering", "yes"}, {"rdb-save", "no"}, {"election-timeout-ms", "1500"}}};
  plan.hardware.container_bytes = 96 << 20;
  plan.hardware.program_bytes = 24 << 20;
  plan.limits = {.segment_bytes = 8 << 20};
  Fleet fleet(plan);
  fleet.Form();
  Client client(fleet.cluster, /*seat=*/1);
  Words keys;
  for (uint32_t partition = 0; partition < plan.partitions; ++partition) {
    const std::string tag = "{" + fleet.KeyOf(partition) + "}";
    client.Insist({"SET", tag, std::string(250'000, '\0')});
    for (int page = 0; page < kPagesPerPartition; ++page)  // These keep the memory full.
      client.Insist({"COPY", tag, tag + "other" + std::to_string(page)});
    for (int page = 0; page < kPagesPerPartition; ++page)
      client.Insist({"COPY", tag, keys.emplace_back(tag + std::to_string(page))});
  }
  fleet.Run(5 * kSecond);

  fleet.cluster.Observe(lost);
  std::vector<Words> commands = {{"MULTI"}};
  for (const std::string& key : keys) commands.push_back({"SETRANGE", key, "0", "+"});
  commands.push_back({"EXEC"});
  std::vector<std::string> replies;
  client.link()->Send(commands, [&](const auto& received) { replies = received; });
  REQUIRE(fleet.Until([&] { return lost.partitions.size() >= 2; }));
  const uint32_t moved = *std::ranges::find_if(
      lost.partitions, [&](uint32_t each) { return fleet.Leader(each) != 1; });
  fleet.Kill({fleet.Leader(moved)});
  REQUIRE(fleet.Until([&] { return fleet.Leader(moved) != 0; }));
  lost.is_active = false;
  REQUIRE(fleet.Until([&] { return !replies.empty(); }));
  CHECK(replies.back().starts_with("*" + std::to_string(keys.size()) + "\r\n:250000\r\n"));
  for (const std::string& key : keys)
    REQUIRE(client.Insist({"GETRANGE", key, "0", "0"}).text == "+");
}

}  // namespace
}  // namespace sim
