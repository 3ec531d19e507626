// crash_client: the load and the checks behind tests/run campaign and the failover
// benchmarks.
//
// Reads commands from standard input and answers each with one line of JSON:
//   start                     begins a round of load
//   stop                      ends it; reports what was acknowledged and the pauses by partition
//   load MILLISECONDS         both, with this time between them
//   verify LIMIT_MS           checks the last round; a key must be readable within the limit
//   verify-all LIMIT_MS       checks all rounds that were not forgotten
//   history FILE              writes the last round's history in the format of
//                             tests/simulation/linearizability/history_text.h
//   forget                    forgets all rounds
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <memory>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "base/json.h"
#include "tests/harness/crash/round.h"
#include "tests/simulation/linearizability/checker.h"
#include "tests/simulation/linearizability/history_text.h"
#include "tools/command_line.h"

namespace {

using base::Json;
using crash::Round;
using std::chrono::milliseconds;

double Seconds(std::chrono::steady_clock::duration duration) {
  return std::chrono::duration<double>(duration).count();
}

Json JsonOf(const crash::Gap& gap) {
  return {{"since", Seconds(gap.since.time_since_epoch())}, {"seconds", Seconds(gap.length)}};
}

Json Latencies(std::vector<uint32_t> us) {
  std::sort(us.begin(), us.end());
  const auto at = [&](size_t per_mille) {
    return us.empty() ? 0U : us[std::min(us.size() - 1, us.size() * per_mille / 1000)];
  };
  return {{"p50", at(500)}, {"p99", at(990)}, {"p999", at(999)}, {"max", at(1000)}};
}

// [[since, seconds, node, error], ...] for each command that was not acknowledged.
Json Failures(const crash::Tally& tally) {
  Json failures = Json::array();
  for (const auto& attempts : tally.failures) {
    Json& list = failures.emplace_back(Json::array());
    for (const crash::Attempt& attempt : attempts) {
      list.push_back({Seconds(attempt.invoked.time_since_epoch()),
                      Seconds(attempt.returned - attempt.invoked), attempt.node, attempt.error});
    }
  }
  return failures;
}

void PrintLoad(const Round& round) {
  const crash::Service& service = round.service();
  Json gaps = Json::array();
  Json pauses = Json::array();
  for (size_t p = 0; p < service.partitions(); ++p) {
    gaps.push_back(JsonOf(service.Longest(p)));
    Json& list = pauses.emplace_back(Json::array());
    for (const crash::Gap& pause : service.Pauses(p)) list.push_back(JsonOf(pause));
  }
  const crash::Tally& tally = round.tally();
  const crash::TransactionLoad::Counts& counts = round.transactions().counts();
  const Json transactions = {{"done", counts.done},
                             {"across", counts.across},
                             {"not_executed", counts.not_executed},
                             {"unknown", counts.unknown},
                             {"on_chains", counts.on_chains}};
  const Json load = {{"acknowledged", tally.acknowledged},
                     {"unknown", tally.unknown},
                     {"refused", tally.refused},
                     {"stale_reads", tally.stale_reads},
                     {"refusal", tally.refusal},
                     {"latency_us", Latencies(tally.latencies_us)},
                     {"failures", Failures(tally)},
                     {"transactions", transactions},
                     {"gaps", gaps},
                     {"pauses", pauses}};
  std::puts(base::ToText(load).c_str());
}

void PrintVerdict(const crash::Verdict& verdict, uint64_t unreadable) {
  const Json json = {{"lost", verdict.lost},
                     {"applied_twice", verdict.applied_twice},
                     {"refused_yet_applied", verdict.refused_yet_applied},
                     {"torn", verdict.torn},
                     {"not_linearizable", verdict.not_linearizable},
                     {"undecided", verdict.undecided},
                     {"anomalies", verdict.anomalies},
                     {"unreadable", unreadable},
                     {"samples", verdict.samples}};
  std::puts(base::ToText(json).c_str());
}

crash::LoadOptions ParseArguments(int argc, char** argv) {
  crash::LoadOptions options;
  CLI::App app("tests/harness/crash/round.h explains the options.", "crash_client");
  app.add_option("--nodes", options.nodes)->delimiter(',')->required();
  app.add_option("--partitions", options.partitions)->check(CLI::PositiveNumber);
  app.add_option("--pipeline-order", options.checks_order);
  app.add_option("--patient", options.patient);
  app.add_option("--impatient", options.impatient);
  app.add_option("--watchers", options.watchers);
  app.add_option("--transactors", options.transactors);
  app.add_option("--attempts", options.attempts);
  app.add_option("--patient-ms", options.patient_ms);
  app.add_option("--probe-ms", options.probe_ms);
  app.add_option("--pace-ms", options.pace_ms);
  app.add_option("--seed", options.seed);
  command_line::ParseOrExit(app, argc, argv);
  return options;
}

class Session {
 public:
  explicit Session(const crash::LoadOptions& options) : options_(options) {}

  // Runs one command. Returns false if it is unknown or invalid in the current state.
  bool Obey(const std::string& action, const std::string& argument) {
    if (action == "start" || action == "load") {
      rounds_.push_back(std::make_unique<Round>(started_++, options_));
      rounds_.back()->Start();
      if (action == "start") return Say("{}");
      std::this_thread::sleep_for(milliseconds(std::strtoll(argument.c_str(), nullptr, 10)));
    }
    if (action == "forget") {
      rounds_.clear();
      return Say("{}");
    }
    if (rounds_.empty()) return false;
    if (action == "load" || action == "stop") {
      rounds_.back()->Stop();
      PrintLoad(*rounds_.back());
      return true;
    }
    if (action == "verify" || action == "verify-all") {
      Verify(action == "verify" ? rounds_.size() - 1 : 0,
             milliseconds(std::strtoll(argument.c_str(), nullptr, 10)));
      return true;
    }
    if (action == "history") {
      std::ofstream file(argument, std::ios::binary);
      file << linearizability::ToText(rounds_.back()->History());
      return Say(file.flush() ? "{}" : "{\"error\": \"cannot be written\"}");
    }
    return false;
  }

 private:
  static bool Say(const char* text) {
    std::puts(text);
    return true;
  }

  static crash::Verdict CheckHistory(const linearizability::History& history) {
    crash::Verdict verdict;
    for (const linearizability::Problem& problem : linearizability::Check(history).problems) {
      const bool is_violation = problem.answer == linearizability::Answer::kViolation;
      ++(is_violation ? verdict.not_linearizable : verdict.undecided);
      verdict.Note(problem.object + ": " + problem.report);
    }
    return verdict;
  }

  void Verify(size_t first, milliseconds limit) {
    crash::Verdict verdict;
    uint64_t unreadable = 0;
    for (size_t i = first; i < rounds_.size(); ++i) {
      verdict.Add(rounds_[i]->Verify(limit, unreadable));
      verdict.Add(CheckHistory(rounds_[i]->History()));
    }
    PrintVerdict(verdict, unreadable);
  }

  const crash::LoadOptions options_;
  std::vector<std::unique_ptr<Round>> rounds_;
  uint32_t started_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  const crash::LoadOptions options = ParseArguments(argc, argv);
  std::signal(SIGPIPE, SIG_IGN);  // Nodes are expected to disappear.
  Session session(options);
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    std::string action, argument;
    words >> action >> argument;
    if (!session.Obey(action, argument)) std::printf("{\"error\": \"unknown command\"}\n");
    std::fflush(stdout);
  }
  return 0;
}
