#include "discovery/env_seeds.h"

#include <map>
#include <optional>

#include "base/parse_number.h"
#include "discovery/static_seeds.h"

namespace discovery {
namespace {

constexpr std::string_view kOurs = "LOOMCACHE_";
constexpr std::string_view kSeedPrefix = "SEED_";
constexpr std::string_view kHostSuffix = "_SERVICE_HOST";
constexpr std::string_view kPortSuffix = "_SERVICE_PORT_BUS";

enum class Kind { kSeed, kHost, kPort };
struct Variable {
  Kind kind;
  unsigned number;
};

std::optional<Variable> ParseName(std::string_view name) {
  if (!name.starts_with(kOurs)) return std::nullopt;
  std::string_view rest = name.substr(kOurs.size());
  Kind kind = Kind::kSeed;
  if (rest.starts_with(kSeedPrefix)) {
    rest.remove_prefix(kSeedPrefix.size());
  } else if (rest.ends_with(kHostSuffix)) {
    rest.remove_suffix(kHostSuffix.size());
    kind = Kind::kHost;
  } else if (rest.ends_with(kPortSuffix)) {
    rest.remove_suffix(kPortSuffix.size());
    kind = Kind::kPort;
  } else {
    return std::nullopt;
  }
  const std::optional<unsigned> number = base::ParseNumber<unsigned>(rest);
  if (!number) return std::nullopt;
  return Variable{kind, *number};
}

// Formats for ParseEndpoint. The kubelet gives IPv6 addresses without brackets.
std::string HostAndPort(const std::string& host, const std::string& port) {
  const bool bare_v6 = host.find(':') != std::string::npos && !host.starts_with('[');
  return (bare_v6 ? "[" + host + "]" : host) + ":" + port;
}

}  // namespace

bool IsSeedVariable(std::string_view name) { return ParseName(name).has_value(); }

std::expected<std::vector<Endpoint>, Error> SeedsFromEnvironment(
    std::span<const std::string> environment) {
  std::map<unsigned, std::string> seeds, hosts, ports;
  for (const std::string& entry : environment) {
    const size_t equals = entry.find('=');
    if (equals == std::string::npos) continue;
    const std::optional<Variable> variable = ParseName(std::string_view(entry).substr(0, equals));
    if (!variable) continue;
    auto& values = variable->kind == Kind::kSeed   ? seeds
                   : variable->kind == Kind::kHost ? hosts
                                                   : ports;
    values[variable->number] = entry.substr(equals + 1);
  }
  std::string list;
  for (const auto& [number, seed] : seeds) list += (list.empty() ? "" : ",") + seed;
  for (const auto& [number, host] : hosts) {
    const auto port = ports.find(number);
    if (port == ports.end()) continue;
    list += (list.empty() ? "" : ",") + HostAndPort(host, port->second);
  }
  return ParseSeeds(list);
}

}  // namespace discovery
