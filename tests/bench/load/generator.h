// Keeps many connections busy from one thread, and measures how long answers take.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "tests/bench/load/workload.h"

namespace load {

struct GeneratorOptions {
  std::vector<std::string> nodes;  // "host:port"
  bool cluster = false;            // Keys go to the nodes that CLUSTER SLOTS names.
  bool tls = false;                // The server's certificate is not checked.
  uint32_t connections = 50;
  uint32_t pipeline = 1;
  uint64_t requests = 0;   // Ends after so many,
  double seconds = 0;      // or after so long,
  bool until_eof = false;  // or when its standard input, a pipe, closes.
  double rate = 0;  // Requests per second at fixed times (open loop), or 0: as fast as answered.
  // Replaces `rate` with one for each equal part of `seconds`. A request that is due while all
  // connections are busy is shed.
  std::vector<double> phases;
  WorkloadOptions workload;
};

struct Sample {
  double due_s;  // Since the start.
  double latency_s;
  uint32_t errors;
};

struct Report {
  uint64_t operations = 0;
  uint64_t errors = 0;
  uint64_t misses = 0;
  uint64_t wrong_values = 0;  // Only keyed values are checked.
  std::string first_error;
  double seconds = 0;
  std::vector<uint32_t> latencies_us;  // Sorted. Of a pipeline: of the whole of it.
  std::vector<Sample> samples;         // With `phases`, one for each pipeline.
};

// Returns early, with an error in the report, when a connection is lost.
Report Generate(const GeneratorOptions& options);

}  // namespace load
