// An operator changes a single server's users, saves or reloads its ACL file, and ends it with
// SHUTDOWN SAVE. A reload or a restart brings back the saved users. No key is lost, even without a
// log.
#include "tests/simulation/simulated_disk.h"
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

constexpr const char* kAclFile = "/data/users.acl";

bool PrepareShutdowns(Plan& plan, Random& /*random*/) {
  // The file's default user would replace the one with the password.
  if (!plan.Has("single") || plan.Has("password")) return false;
  plan.faults = {};
  return true;
}

void ExpectGranted(Stage& stage, const Words& command) {
  const Reply reply = Client(stage).Insist(command);
  if (IsError(reply)) stage.Violation(TextOf(command) + " gets " + reply.text);
}

void RestartByCommand(Stage& stage) {
  Machine& server = stage.machine(1);
  const uint64_t incarnation = server.incarnation();
  const std::string value = std::to_string(incarnation);
  ExpectGranted(stage, {"SET", "last-write", value});
  const Reply reply = Client(stage).Call({"SHUTDOWN", "SAVE"});
  stage.Await(Stage::kServesWithin, "SHUTDOWN SAVE does not end the server", [&] {
    return server.running() && server.incarnation() == incarnation ? "reply " + TextOf(reply) : "";
  });
  if (Client(stage).Insist({"GET", "last-write"}).text != value)
    stage.Violation("SHUTDOWN SAVE loses the last write");
  stage.Count("shutdowns: restarts");
}

void RunShutdowns(Stage& stage) {
  if (!stage.machine(1).disk().CreatePreallocated(kAclFile, 0))
    return stage.Violation("the ACL file cannot be created");
  stage.settings(1)["aclfile"] = kAclFile;
  RestartByCommand(stage);
  const auto users = [&] { return TextOf(Client(stage).Insist({"ACL", "LIST"})); };
  for (std::string saved = users(); stage.phase == Stage::Phase::kFaults;) {
    const std::string user = "user-" + std::to_string(stage.random.Below(4));
    const std::string word = std::to_string(stage.now());
    ExpectGranted(stage, {"ACL", "SETUSER", user, "reset", "on", ">" + word, "~" + word, "+get"});
    ExpectGranted(stage, {"AUTH", user, word});
    if (stage.random.Percent(50)) {
      ExpectGranted(stage, {"ACL", "SAVE"});
      saved = users();
    }
    stage.random.Percent(20) ? RestartByCommand(stage) : ExpectGranted(stage, {"ACL", "LOAD"});
    if (users() != saved) return stage.Violation("the users are not the saved ones: " + saved);
    stage.Count("shutdowns: lists of users compared");
    stage.Think(kSecond);
  }
}

}  // namespace

const Workload kShutdowns = {"shutdowns", 35, PrepareShutdowns, RunShutdowns,
                             "defragmentation tiering"};

}  // namespace sim
