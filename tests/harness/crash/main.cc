// crash_client: the load and the checks behind tests/run crash-test and the failover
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
#include <cinttypes>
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

#include "tests/harness/crash/round.h"
#include "tests/simulation/linearizability/checker.h"
#include "tests/simulation/linearizability/history_text.h"
#include "tools/command_line.h"

namespace {

using crash::Round;
using std::chrono::milliseconds;

// Keys, errors and reports are plain text; only quotes and line feeds need care.
std::string Quoted(const std::string& text) {
  std::string quoted = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') quoted += '\\';
    if (c == '\n') {
      quoted += "\\n";
    } else {
      quoted += static_cast<unsigned char>(c) < 0x20 ? ' ' : c;
    }
  }
  return quoted + "\"";
}

double Seconds(std::chrono::steady_clock::duration duration) {
  return std::chrono::duration<double>(duration).count();
}

void PrintGap(const crash::Gap& gap) {
  std::printf("{\"since\": %.6f, \"seconds\": %.6f}", Seconds(gap.since.time_since_epoch()),
              Seconds(gap.length));
}

void PrintLatencies(std::vector<uint32_t> us) {
  std::sort(us.begin(), us.end());
  const auto at = [&](size_t per_mille) {
    return us.empty() ? 0U : us[std::min(us.size() - 1, us.size() * per_mille / 1000)];
  };
  std::printf("\"latency_us\": {\"p50\": %u, \"p99\": %u, \"p999\": %u, \"max\": %u}, ", at(500),
              at(990), at(999), at(1000));
}

// [[since, seconds, node, error], ...] for each command that was not acknowledged.
void PrintFailures(const crash::Tally& tally) {
  std::fputs("\"failures\": [", stdout);
  for (size_t i = 0; i < tally.failures.size(); ++i) {
    const char* separator = i == 0 ? "[" : ", [";
    for (const crash::Attempt& attempt : tally.failures[i]) {
      std::printf("%s[%.6f, %.6f, %s, %s]", separator, Seconds(attempt.invoked.time_since_epoch()),
                  Seconds(attempt.returned - attempt.invoked), Quoted(attempt.node).c_str(),
                  Quoted(attempt.error).c_str());
      separator = ", ";
    }
    std::fputs("]", stdout);
  }
  std::fputs("], ", stdout);
}

void PrintTransactions(const crash::TransactionLoad::Counts& counts) {
  std::printf("\"transactions\": {\"done\": %" PRIu64 ", \"across\": %" PRIu64
              ", \"not_executed\": %" PRIu64 ", \"unknown\": %" PRIu64 ", \"on_chains\": %" PRIu64
              "}, ",
              counts.done, counts.across, counts.not_executed, counts.unknown, counts.on_chains);
}

void PrintLoad(const Round& round) {
  const crash::Tally& tally = round.tally();
  std::printf(
      "{\"acknowledged\": %llu, \"unknown\": %llu, \"refused\": %llu, \"stale_reads\": %llu, "
      "\"refusal\": %s, ",
      static_cast<unsigned long long>(tally.acknowledged),
      static_cast<unsigned long long>(tally.unknown),
      static_cast<unsigned long long>(tally.refused),
      static_cast<unsigned long long>(tally.stale_reads), Quoted(tally.refusal).c_str());
  PrintLatencies(tally.latencies_us);
  PrintFailures(tally);
  PrintTransactions(round.transactions().counts());
  std::fputs("\"gaps\": [", stdout);
  const crash::Service& service = round.service();
  for (size_t p = 0; p < service.partitions(); ++p) {
    std::fputs(p == 0 ? "" : ", ", stdout);
    PrintGap(service.Longest(p));
  }
  std::printf("], \"pauses\": [");
  for (size_t p = 0; p < service.partitions(); ++p) {
    std::fputs(p == 0 ? "[" : ", [", stdout);
    const std::vector<crash::Gap> pauses = service.Pauses(p);
    for (size_t i = 0; i < pauses.size(); ++i) {
      std::fputs(i == 0 ? "" : ", ", stdout);
      PrintGap(pauses[i]);
    }
    std::fputs("]", stdout);
  }
  std::printf("]}\n");
}

void PrintVerdict(const crash::Verdict& verdict, uint64_t unreadable) {
  std::printf(
      "{\"lost\": %llu, \"applied_twice\": %llu, \"refused_yet_applied\": %llu, \"torn\": %llu, "
      "\"not_linearizable\": %llu, \"undecided\": %llu, \"anomalies\": %llu, "
      "\"unreadable\": %llu, \"samples\": [",
      static_cast<unsigned long long>(verdict.lost),
      static_cast<unsigned long long>(verdict.applied_twice),
      static_cast<unsigned long long>(verdict.refused_yet_applied),
      static_cast<unsigned long long>(verdict.torn),
      static_cast<unsigned long long>(verdict.not_linearizable),
      static_cast<unsigned long long>(verdict.undecided),
      static_cast<unsigned long long>(verdict.anomalies),
      static_cast<unsigned long long>(unreadable));
  const char* separator = "";
  for (const std::string& sample : verdict.samples) {
    std::printf("%s%s", separator, Quoted(sample).c_str());
    separator = ", ";
  }
  std::printf("]}\n");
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
