// Runs seeds, each in a process of its own: see tests/run simulate.
#include <fmt/core.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <random>

#include "tests/simulation/cluster/run.h"
#include "tests/simulation/simulator/options.h"

namespace {

using simulator::Options;

constexpr size_t kFailedMax = 64;
constexpr rlim_t kCpuSecondsMax = 300;  // For one seed, in any build.

// A signal handler has no other way to the run.
const sim::SimCluster* running_cluster = nullptr;

void PrintViolation(const sim::SimCluster& cluster, const std::string& what) {
  fmt::print("{}{}\nVIOLATION, seed {}, {}\n", cluster.journal.Text(), TextOf(cluster.plan),
             cluster.plan.seed, what);
  std::fflush(stdout);
}

void OnFatalSignal(int signal) {
  PrintViolation(*running_cluster,
                 signal == SIGXCPU ? "it does not end" : "an assertion failed, or worse");
  _exit(1);
}

// Writes the tally to `results`, as lines of "s|p number name".
[[noreturn]] void RunSeed(const sim::Plan& plan, const Options& options, std::FILE* results) {
  const rlimit cpu = {kCpuSecondsMax, RLIM_INFINITY};
  setrlimit(RLIMIT_CPU, &cpu);
  sim::SimCluster cluster(plan);
  running_cluster = &cluster;
  for (const int signal : {SIGABRT, SIGSEGV, SIGXCPU}) std::signal(signal, OnFatalSignal);
  cluster.journal.set_verbose(options.verbose);
  Run(cluster);
  if (!cluster.violation().empty()) {
    PrintViolation(cluster, cluster.violation());
    std::exit(1);
  }
  // The second run has other addresses, on which no decision may depend.
  if (options.twice) {
    sim::SimCluster again(plan);
    running_cluster = &again;
    again.journal.set_verbose(options.verbose);
    Run(again);
    running_cluster = &cluster;
    if (again.journal.hash() != cluster.journal.hash()) {
      PrintViolation(again, "the seed does not reproduce its run");
      std::exit(1);
    }
  }
  if (options.seed) fmt::print("{}\ntrace {:016x}\n", TextOf(plan), cluster.journal.hash());
  for (const auto& [name, sum] : cluster.tally.sums) fmt::print(results, "s {} {}\n", sum, name);
  for (const auto& [name, peak] : cluster.tally.peaks) fmt::print(results, "p {} {}\n", peak, name);
  std::exit(0);
}

sim::Tally ReadTally(std::FILE* results) {
  sim::Tally tally;
  if (std::fseek(results, 0, SEEK_SET) != 0) return tally;
  for (char line[256]; std::fgets(line, sizeof line, results) != nullptr;) {
    char* rest = nullptr;
    const uint64_t number = std::strtoull(line + 2, &rest, 10);
    const std::string name(rest + 1, std::strcspn(rest + 1, "\n"));
    (line[0] == 's' ? tally.sums : tally.peaks)[name] = number;
  }
  return tally;
}

void PrintTally(const sim::Tally& tally) {
  std::map<std::string, std::string> lines;
  for (const auto* numbers : {&tally.sums, &tally.peaks}) {
    for (const auto& [name, number] : *numbers) {
      if (number == 0) continue;
      const size_t colon = name.find(": ");
      std::string& line = lines[name.substr(0, colon)];
      line +=
          fmt::format("{}{}{} {}", line.empty() ? "" : ", ",
                      numbers == &tally.peaks ? "at most " : "", number, name.substr(colon + 2));
    }
  }
  for (const auto& [title, line] : lines) fmt::print("{:<14} {}\n", title, line);
}

int Refuse(const std::string& why) {
  fmt::print(stderr, "simulator: {}\n", why);
  return 2;
}

int RunSeeds(const Options& options) {
  using Clock = std::chrono::steady_clock;
  const auto until = Clock::now() + std::chrono::duration<double>(options.seconds);
  std::map<pid_t, std::pair<uint64_t, std::FILE*>> running;
  std::vector<uint64_t> failed;
  sim::Tally total;
  uint64_t begun = 0;
  const auto wants_more = [&] {
    return begun == 0 ||
           (begun < options.seeds_max && Clock::now() < until && failed.size() < kFailedMax);
  };
  fmt::print("seeds from {}\n", options.first);
  while (true) {
    while (running.size() < options.jobs && wants_more()) {
      const std::optional<sim::Plan> plan = Draw(options.first + begun++, options.limits);
      if (!plan) return Refuse("no run fits these options");
      std::fflush(stdout);
      std::FILE* const results = std::tmpfile();
      const pid_t child = results == nullptr ? -1 : fork();
      if (child < 0) return Refuse("cannot start a process");
      if (child == 0) RunSeed(*plan, options, results);
      running[child] = {plan->seed, results};
    }
    if (running.empty()) break;
    int status = 0;
    const auto ended = running.extract(wait(&status));
    if (ended.empty()) continue;
    const auto [seed, results] = ended.mapped();
    if (status != 0) failed.push_back(seed);
    total += ReadTally(results);
    std::fclose(results);
  }

  rusage used{};
  getrusage(RUSAGE_CHILDREN, &used);
  PrintTally(total);
  fmt::print("seeds          {} in {} s of a core\nviolations     {}\n", begun,
             used.ru_utime.tv_sec + used.ru_stime.tv_sec, failed.size());
  for (const uint64_t seed : failed) fmt::print("  seed {}\n", seed);
  // Faults may keep a few seeds from moving any slot.
  if (total.sums["runs with: moves"] > 10 && total.sums["moves: decided"] == 0)
    return Refuse("no slot has moved");
  return failed.empty() ? 0 : 1;
}

}  // namespace

int main(int count, char** words) {
  std::string error;
  auto options =
      simulator::ParseOptions({words + 1, words + count}, std::getenv("LOOM_SEED"), error);
  if (!options) return Refuse(error + "\nSee --help.");
  if (!options->help.empty()) {
    fmt::print("{}", options->help);
    return 0;
  }
  if (options->seed) {
    options->first = *options->seed;
    options->seeds_max = 1;
  } else if (options->first == 0) {
    options->first = std::random_device()() * uint64_t{1'000'000} + 1;
  }
  return RunSeeds(*options);
}
