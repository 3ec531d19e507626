// The INFO sections about commands: calls, users, errors and latencies.
#include <fmt/core.h>

#include <cstdio>
#include <map>

#include "server/info/info_parts.h"
#include "server/shard/shard.h"

namespace server {
namespace {

std::string Line(const char* format, const std::string& name, auto... values) {
  char text[256];
  std::snprintf(text, sizeof text, format, values...);
  return name + ":" + text + "\r\n";
}

// Percent-encodes all that could end a field or a line.
std::string AsFieldName(std::string_view user) {
  std::string name;
  for (const char c : user) {
    const bool is_plain = c > ' ' && c < '\x7f' && !std::string_view(":,=%").contains(c);
    name += is_plain ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return name;
}

std::map<std::string, CommandStat> Join(const std::vector<ShardInfo>& shards) {
  std::map<std::string, CommandStat> commands;
  for (const ShardInfo& shard : shards) {
    for (const CommandStat& own : shard.command_stats) {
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

std::string CommandstatsSection(const InfoParts& parts) {
  std::string text = "# Commandstats\r\n";
  for (const auto& [name, stat] : Join(parts.shards)) {
    const uint64_t calls = stat.times.total();
    // The node may have run it on behalf of another command.
    if (calls + stat.rejected + stat.failed == 0) continue;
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

std::string UserstatsSection(const InfoParts& parts) {
  InfoSection section("Userstats");
  for (const UserUsage& each :
       parts.caller.state().counters.usages.Read(UserUsages::Since::kReset)) {
    if (parts.only_user && parts.only_user->substr(0, UserUsages::kNameBytesMax) != each.user)
      continue;
    section.Add("userstat_" + AsFieldName(each.user),
                fmt::format("calls={},usec={},net_input_bytes={},net_output_bytes={},errors={},"
                            "connections={},closed_connections={}",
                            each.total.commands, each.total.ns / 1000, each.total.input_bytes,
                            each.total.output_bytes, each.total.errors, each.connections,
                            each.closed_connections));
  }
  return section.text();
}

std::string ErrorstatsSection(const InfoParts& parts) {
  ErrorCounts sums;
  for (const ShardInfo& shard : parts.shards) {
    for (const auto& [code, count] : shard.error_counts) sums[code] += count;
  }
  InfoSection section("Errorstats");
  for (const auto& [code, count] : sums)
    section.Add("errorstat_" + code, "count=" + std::to_string(count));
  return section.text();
}

std::string LatencystatsSection(const InfoParts& parts) {
  const Settings& settings = parts.caller.settings();
  if (!settings.latency_tracking) return {};
  const std::vector<double>& percentiles = settings.latency_tracking_info_percentiles;
  std::string text = "# Latencystats\r\n";
  for (const auto& [name, stat] : Join(parts.shards)) {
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
