// Runs the whole-cluster simulator over seeds: see tests/drivers/simulate.
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cinttypes>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <random>
#include <string>

#include "server/platform/logging/logging.h"
#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/simulator/options.h"
#include "tests/simulation/simulator/report.h"

namespace {

using simulator::Options;
using simulator::Totals;
using Clock = std::chrono::steady_clock;

constexpr size_t kFailedMax = 64;

// What the workers share.
struct Board {
  std::atomic<uint64_t> next;
  std::atomic<uint64_t> failed;
  uint64_t failed_seeds[kFailedMax];
  struct Worker {
    uint64_t seed;  // Under way; 0: none.
    Totals totals;
  } workers[simulator::kJobsMax];
};

int Usage(const std::string& what) {
  std::fprintf(stderr, "simulator: %s\n%s", what.c_str(), simulator::kUsage);
  return 2;
}

// A signal handler has no other way to what it shall print: an assertion of the product failed.
const sim::SimCluster* running_cluster = nullptr;
uint64_t running_seed = 0;

void OnAbort(int signal) {
  std::signal(signal, SIG_DFL);
  if (running_cluster != nullptr) std::printf("%s\n", running_cluster->Describe().c_str());
  std::printf("VIOLATION, seed %" PRIu64 ", an assertion failed\n", running_seed);
  std::fflush(stdout);
  std::raise(signal);
}

sim::RunResult RunOne(uint64_t seed, const Options& options) {
  const auto run = [&](bool verbose) {
    sim::SimCluster cluster(sim::Draw(seed, options.limits));
    cluster.set_verbose(verbose);
    running_seed = seed;
    running_cluster = &cluster;
    sim::RunResult result = cluster.Run();
    running_cluster = nullptr;
    return result;
  };
  sim::RunResult result = run(options.verbose);
  if (options.twice && run(false).hash != result.hash) {
    result.violation = "the seed does not reproduce its run";
  }
  return result;
}

void Work(const Options& options, Board& board, Board::Worker& own, Clock::time_point until) {
  std::signal(SIGABRT, OnAbort);
  std::signal(SIGSEGV, OnAbort);
  while (Clock::now() < until) {
    const uint64_t number = board.next.fetch_add(1);
    if (number >= options.seeds_max) return;
    own.seed = options.first + number;
    const sim::RunResult result = RunOne(own.seed, options);
    own.totals.Add(result);
    if (!result.violation.empty()) {
      simulator::Print(result);
      std::fflush(stdout);
      board.failed_seeds[board.failed.fetch_add(1) % kFailedMax] = own.seed;
    }
    own.seed = 0;
  }
}

pid_t StartWorker(const Options& options, Board& board, size_t job, Clock::time_point until) {
  std::fflush(stdout);
  const pid_t child = fork();
  if (child != 0) return child;
  Work(options, board, board.workers[job], until);
  std::fflush(stdout);
  _exit(0);
}

int RunMany(const Options& options) {
  void* memory =
      mmap(nullptr, sizeof(Board), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return Usage("no memory to share");
  Board& board = *new (memory) Board();
  const auto began = Clock::now();
  const auto until = began + std::chrono::microseconds(static_cast<int64_t>(options.seconds * 1e6));
  std::printf("seeds from %" PRIu64 "\n", options.first);
  std::vector<pid_t> workers;
  for (size_t job = 0; job < options.jobs; ++job) {
    workers.push_back(StartWorker(options, board, job, until));
  }
  for (size_t running = workers.size(); running > 0;) {
    int status = 0;
    const pid_t ended = wait(&status);
    const auto found = std::find(workers.begin(), workers.end(), ended);
    if (found == workers.end()) break;
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0) {
      --running;
      continue;
    }
    // An assertion or worse; its seed is known, and the others go on.
    const auto job = static_cast<size_t>(found - workers.begin());
    board.failed_seeds[board.failed.fetch_add(1) % kFailedMax] = board.workers[job].seed;
    if (board.failed.load() >= kFailedMax) break;
    *found = StartWorker(options, board, job, until);
  }
  Totals totals;
  for (size_t job = 0; job < options.jobs; ++job) totals += board.workers[job].totals;
  const std::chrono::duration<double> took = Clock::now() - began;
  rusage used{};
  getrusage(RUSAGE_CHILDREN, &used);
  const double cpu_seconds =
      static_cast<double>(used.ru_utime.tv_sec + used.ru_stime.tv_sec) +
      static_cast<double>(used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1e6;
  simulator::Print(totals, took.count(), cpu_seconds);
  const uint64_t failed = board.failed.load();
  std::printf("violations           %" PRIu64 "\n", failed);
  for (uint64_t i = 0; i < std::min<uint64_t>(failed, kFailedMax); ++i) {
    std::printf("  seed %" PRIu64 "\n", board.failed_seeds[i]);
  }
  if (failed == 0 && totals.runs == 0) {
    std::fprintf(stderr, "simulator: no seed was run to its end\n");
    return 2;
  }
  // Faults may keep a few seeds from moving any slot.
  constexpr uint64_t kSeedsWithoutMovesMax = 5;
  if (failed == 0 && totals.moves.runs > kSeedsWithoutMovesMax && totals.moves.decided == 0) {
    std::fprintf(stderr, "simulator: no slot has moved\n");
    return 2;
  }
  return failed == 0 ? 0 : 1;
}

}  // namespace

int main(int count, char** words) {
  server::logging::SetLevel(server::logging::Level::kOff);  // What nodes do stands in the journal.
  std::string error;
  auto parsed =
      simulator::ParseOptions({words + 1, words + count}, std::getenv("LOOM_SEED"), error);
  if (!parsed) return Usage(error);
  if (parsed->help) {
    std::printf("%s", simulator::kUsage);
    return 0;
  }
  Options options = *parsed;
  if (options.seed) {
    options.first = *options.seed;
    options.seeds_max = 1;
    options.seconds = 1e9;
    options.jobs = 1;
  } else if (options.first == 0) {
    options.first = std::random_device()() * uint64_t{1'000'000} + 1;
  }
  return RunMany(options);
}
