// bench_client: a load generator for what redis-benchmark cannot do: commands in pairs (SET +
// WAIT), keys over a whole cluster, requests at fixed times. Prints one line of JSON.
//
// With --phases, a line for each pipeline comes first: its due time, its latency and its errors.
#include <cstdio>
#include <fstream>
#include <string>
#include <vector>

#include "base/json.h"
#include "tests/bench/load/generator.h"
#include "tools/command_line.h"

namespace {

double Percentile(const std::vector<uint32_t>& sorted, double percent) {
  if (sorted.empty()) return 0;
  const size_t at = static_cast<size_t>(static_cast<double>(sorted.size()) * percent / 100);
  return sorted[at < sorted.size() ? at : sorted.size() - 1] / 1000.0;
}

load::GeneratorOptions Parse(int argc, char** argv) {
  load::GeneratorOptions options;
  load::WorkloadOptions& workload = options.workload;
  std::string values;
  std::string text_path;
  CLI::App app("tests/bench/load/generator.h and workload.h explain the options.", "bench_client");
  app.add_option("--nodes", options.nodes)->delimiter(',')->required();
  app.add_option("--pipeline", options.pipeline)->check(CLI::PositiveNumber);
  app.add_option("--phases", options.phases)->delimiter(',');
  app.add_option("--cluster", options.cluster);
  app.add_option("--tls", options.tls);
  app.add_option("--connections", options.connections);
  app.add_option("--requests", options.requests);
  app.add_option("--seconds", options.seconds);
  app.add_option("--until-eof", options.until_eof);
  app.add_option("--rate", options.rate);
  app.add_option("--operation", workload.operation);
  app.add_option("--commands", workload.commands);
  app.add_option("--keys", workload.keys);
  app.add_option("--partitions", workload.partitions);
  app.add_option("--key-bytes", workload.key_bytes);
  app.add_option("--value-bytes", workload.value_bytes);
  app.add_option("--sequential", workload.sequential);
  app.add_option("--follow-up", workload.follow_up);
  app.add_option("--follow-up-apart", workload.follow_up_apart);
  app.add_option("--zipf", workload.zipf);
  app.add_option("--hottest", workload.hottest);
  app.add_option("--write-percent", workload.write_percent);
  app.add_option("--memcached", workload.memcached);
  app.add_option("--http", workload.http);
  app.add_option("--seed", workload.seed);
  app.add_option("--ttl", workload.ttl_s);
  app.add_option("--values", values)->check(CLI::IsMember({"keyed", "random"}));
  app.add_option("--text", text_path)->check(CLI::ExistingFile);
  command_line::ParseOrExit(app, argc, argv);
  if (values == "keyed") workload.values = load::Values::kKeyed;
  if (values == "random") workload.values = load::Values::kRandom;
  if (!text_path.empty()) {
    workload.values = load::Values::kText;
    std::getline(std::ifstream(text_path), workload.text, '\0');
  }
  return options;
}

}  // namespace

int main(int argc, char** argv) {
  const load::GeneratorOptions options = Parse(argc, argv);
  const bool ends = options.requests > 0 || options.seconds > 0 || options.until_eof;
  if (!ends || !load::IsValid(options.workload)) {
    std::fputs("The options conflict, or lack --requests, --seconds or --until-eof.\n", stderr);
    return 2;
  }
  const load::Report report = load::Generate(options);
  for (const load::Sample& sample : report.samples)
    std::printf("%.6f %.6f %u\n", sample.due_s, sample.latency_s, sample.errors);
  const double rps =
      report.seconds > 0 ? static_cast<double>(report.operations) / report.seconds : 0;
  const base::Json summary = {{"operations", report.operations},
                              {"seconds", report.seconds},
                              {"rps", rps},
                              {"p50", Percentile(report.latencies_us, 50)},
                              {"p99", Percentile(report.latencies_us, 99)},
                              {"p999", Percentile(report.latencies_us, 99.9)},
                              {"max", Percentile(report.latencies_us, 100)},
                              {"errors", report.errors},
                              {"misses", report.misses},
                              {"wrong_values", report.wrong_values},
                              {"first_error", report.first_error}};
  std::puts(base::ToText(summary).c_str());
  return 0;
}
