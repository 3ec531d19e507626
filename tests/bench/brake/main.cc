// bench_brake: takes most of one core, so that a thread which is pinned there becomes a bottleneck.
// It touches no memory, so that thread keeps its caches. It needs root, for a real-time priority.
#include <sched.h>

#include <chrono>
#include <cstdio>
#include <thread>

#include "tools/command_line.h"

int main(int argc, char** argv) {
  using std::chrono::microseconds;
  using std::chrono::steady_clock;
  size_t core = 0;
  int period_us = 0;
  int free_us = 0;
  int total_ms = 0;
  CLI::App app("Leaves a core free for only a part of each period.", "bench_brake");
  app.add_option("--core", core)->required();
  app.add_option("--period-us", period_us)->required();
  app.add_option("--free-us", free_us)->required()->check(CLI::PositiveNumber);
  app.add_option("--total-ms", total_ms)->required();
  command_line::ParseOrExit(app, argc, argv);

  cpu_set_t cores{};
  CPU_SET(core, &cores);
  const sched_param priority{1};
  if (sched_setaffinity(0, sizeof cores, &cores) != 0 ||
      sched_setscheduler(0, SCHED_FIFO, &priority) != 0) {
    std::perror("bench_brake needs root");
    return 1;
  }
  const auto end = steady_clock::now() + std::chrono::milliseconds(total_ms);
  while (steady_clock::now() < end) {
    const auto busy_end = steady_clock::now() + microseconds(period_us - free_us);
    while (steady_clock::now() < busy_end) {
    }
    std::this_thread::sleep_for(microseconds(free_us));
  }
  return 0;
}
