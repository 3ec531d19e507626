// Operators and their monitoring send reports, saves and harmless changes to any node. Each must be
// answered, if only with an error. After the faults, each node must be able to save again.
#include <iterator>
#include <sstream>

#include "tests/simulation/workloads/operator_tools.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

// The commands of one row share a connection.
constexpr const char* kObserverRows[] = {
    "INFO everything",
    "INFO keyspace; DBSIZE; ROLE; LASTSAVE",
    "OVERVIEW STATUS; OVERVIEW HISTORY; OVERVIEW EVENTS",
    "OVERVIEW SLOWLOG; OVERVIEW CLIENTS; OVERVIEW SETUP",
    "CLUSTER INFO; CLUSTER NODES; CLUSTER SLOTS; CLUSTER SHARDS; CLUSTER MYID",
    "CLUSTER STATUS; CLUSTER MEMBERS; CLUSTER HEALTH; CLUSTER LINKS; CLUSTER REBALANCE STATUS",
    "CLUSTER COUNTKEYSINSLOT 5; CLUSTER GETKEYSINSLOT 5 10; CLUSTER SLOT-STATS SLOTSRANGE 0 9",
    "CLUSTER VERIFY",
    "CLIENT SETNAME observer; CLIENT INFO; CLIENT LIST",
    "CLIENT KILL ADDR 10.0.0.0:1; CLIENT UNBLOCK 999999999",
    "CLIENT PAUSE 5 WRITE; SET observed 1",
    "MONITOR",
    "PUBSUB CHANNELS; PUBSUB NUMSUB observed; PUBSUB NUMPAT; PUBSUB SHARDCHANNELS",
    "MEMORY STATS; MEMORY DOCTOR; MEMORY MALLOC-STATS; MEMORY PURGE; MEMORY USAGE observed",
    "SLOWLOG GET; SLOWLOG RESET; LATENCY LATEST; LATENCY HISTOGRAM set; LATENCY RESET",
    "CACHE.REPORT MISSES; CACHE.REPORT HOT; CACHE.REPORT LARGE; CACHE.REPORT PREFIXES",
    "CACHE.REPORT SPANNING",
    "HOTKEYS START METRICS 1 NET; GET observed; HOTKEYS STOP; HOTKEYS GET; HOTKEYS RESET",
    "DEBUG DIGEST; FUNCTION STATS",
    "SAVE",
    "BGSAVE; INFO persistence",
    "BGSAVE; BGSAVE CANCEL",
    "BGREWRITEAOF",
    "SET observed 1; WAIT 1 500; WAIT 9 100",
    "SET observed 1; WAITAOF 1 1 500; WAITAOF 0 9 100",
    "CONFIG SET slowlog-log-slower-than 0 latency-monitor-threshold 1; CONFIG SHARED",
    "CONFIG SET verify-interval 10 report-prefixes observed",
    "CONFIG UNSET slowlog-log-slower-than verify-interval",
    "CONFIG SETLOCAL maxmemory-samples 8; CONFIG GET slowlog-*; CONFIG REWRITE",
    "ACL SETUSER observer on >word +ping; AUTH observer word; GET observed",
    "ACL LIST; ACL LOG; ACL LOG RESET; ACL DELUSER observer; ACL SAVE",
};
constexpr const char* kObserverPages[] = {"/metrics", "/livez", "/readyz", "/health"};

void CheckObserved(Stage& stage, Seat seat, const std::string& command, const Reply& reply) {
  const auto has = [&](const char* part) { return reply.text.find(part) != std::string::npos; };
  stage.Count(IsError(reply) ? "observers: errors" : "observers: replies");
  if (IsError(reply)) stage.machine(seat).Note(command + ": " + reply.text);
  const bool is_malformed = IsError(reply) && (has("syntax error") || has("wrong number"));
  const bool differs =
      command == "CLUSTER VERIFY" && has(" mismatches=") &&
      !reply.text.substr(reply.text.rfind(" mismatches=")).starts_with(" mismatches=0");
  if (is_malformed || differs) stage.Violation(command + " gets " + reply.text, seat);
}

void SendObserverRow(Stage& stage, Seat seat, const std::string& row) {
  Client client(stage, seat);
  std::istringstream lines(row);
  for (std::string line; std::getline(lines >> std::ws, line, ';') && client.link() != nullptr;) {
    std::istringstream words(line);
    const auto replies = std::make_shared<std::optional<Words>>();
    if (line == "MONITOR") client.link()->on_push = [](const std::string&) {};
    client.link()->Send({Words(std::istream_iterator<std::string>(words), {})},
                        [replies](const Words& received) { *replies = received; });
    if (!AwaitAnswer(stage, seat, line, [&] { return replies->has_value(); }) ||
        (*replies)->empty())
      return;
    CheckObserved(stage, seat, line, RespValuesOf(**replies)[0]);
  }
  stage.Think(200 * kMillisecond);
}

void ObserveUntilCalm(Stage& stage) {
  for (; !stage.calm(); stage.Think(kSecond)) {
    const Seat seat = stage.AnySeat();
    if (stage.random.Percent(85)) {
      SendObserverRow(stage, seat, kObserverRows[stage.random.Below(std::size(kObserverRows))]);
      continue;
    }
    const char* const path = kObserverPages[stage.random.Below(std::size(kObserverPages))];
    if (FetchPage(stage, seat, path).starts_with("HTTP/1.1 200")) stage.Count("observers: pages");
  }
}

void RunObservers(Stage& stage) {
  const auto observe = [&stage] { ObserveUntilCalm(stage); };
  stage.Together({observe, observe});
  for (Seat seat = 1; seat <= stage.plan.nodes; ++seat) {
    stage.Await(Stage::kSettlesWithin, "node " + std::to_string(seat) + " cannot save", [&] {
      const Reply reply = Client(stage, seat).Call({"SAVE"});
      const bool has_failed = IsError(reply) && !reply.text.ends_with("this node has no replica");
      return has_failed && AnswersAsMember(stage, seat) ? reply.text : "";
    });
  }
}

bool PrepareObservers(Plan& plan, Random& /*random*/) {
  plan.settings["enable-debug-command"] = "yes";
  return true;
}

}  // namespace

const Workload kObservers = {"observers", 20, PrepareObservers, RunObservers};

}  // namespace sim
