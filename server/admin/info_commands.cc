// INFO commandstats and latencystats, of all shards together, as Redis writes them.
#include <cstdio>
#include <map>

#include "server/call/internal_command.h"
#include "server/node/node.h"

namespace server {
namespace {

std::string Line(const char* format, const std::string& name, auto... values) {
  char text[256];
  std::snprintf(text, sizeof text, format, values...);
  return name + ":" + text + "\r\n";
}

std::map<std::string, CommandStat> Join(const std::vector<std::vector<CommandStat>>& of_shards) {
  std::map<std::string, CommandStat> commands;
  for (const auto& of_shard : of_shards) {
    for (const CommandStat& own : of_shard) {
      if (IsInternal(*own.command)) continue;
      CommandStat& sum = commands[std::string(own.command->name)];
      sum.rejected += own.rejected;
      sum.failed += own.failed;
      sum.times.Add(own.times);
    }
  }
  return commands;
}

}  // namespace

std::string Node::CommandStats(const ShardCommands& of_shards) {
  std::string text = "# Commandstats\r\n";
  for (const auto& [name, stat] : Join(of_shards)) {
    const uint64_t calls = stat.times.total();
    const auto usec = static_cast<double>(stat.times.sum_ns()) / 1000;
    text += Line("calls=%llu,usec=%llu,usec_per_call=%.2f,rejected_calls=%llu,failed_calls=%llu",
                 "cmdstat_" + name, static_cast<unsigned long long>(calls),
                 static_cast<unsigned long long>(usec),
                 calls == 0 ? 0.0 : usec / static_cast<double>(calls),
                 static_cast<unsigned long long>(stat.rejected),
                 static_cast<unsigned long long>(stat.failed));
  }
  return text;
}

std::string Node::LatencyStats(const ShardCommands& of_shards,
                               const std::vector<double>& percentiles) {
  std::string text = "# Latencystats\r\n";
  for (const auto& [name, stat] : Join(of_shards)) {
    if (stat.times.total() == 0) continue;
    text += "latency_percentiles_usec_" + name + ":";
    for (size_t i = 0; i < percentiles.size(); ++i) {
      char part[64];
      std::snprintf(part, sizeof part, "%sp%.6g=%.3f", i == 0 ? "" : ",", percentiles[i],
                    static_cast<double>(stat.times.QuantileNs(percentiles[i] / 100)) / 1000);
      text += part;
    }
    text += "\r\n";
  }
  return text;
}

}  // namespace server
