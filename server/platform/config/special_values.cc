#include "server/platform/config/special_values.h"

#include <strings.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstddef>

#include "base/parse_number.h"
#include "base/text.h"

namespace server {
namespace {

constexpr size_t kBindAddressesMax = 16;

std::optional<int64_t> ParseNatural(std::string_view text, int radix = 10) {
  const std::optional<int64_t> value = base::ParseNumber<int64_t>(text, radix);
  return value && *value >= 0 ? value : std::nullopt;
}

std::string Join(std::span<const std::string> words, char separator) {
  std::string joined;
  for (const std::string& word : words) {
    if (!joined.empty()) joined.push_back(separator);
    joined += word;
  }
  return joined;
}

template <Addresses Settings::*kField>
std::string ParseBind(Settings& settings, Arguments arguments) {
  if (arguments.size() > kBindAddressesMax) return "Too many bind addresses specified.";
  (settings.*kField).assign(arguments.begin(), arguments.end());
  return {};
}

template <Addresses Settings::*kField>
std::string FormatBind(const Settings& settings) {
  return Join(settings.*kField, ' ');
}

// Redis's modules, and Valkey's.
std::string ParseModule(Settings& /*settings*/, Arguments arguments) {
  constexpr std::string_view kBuiltIn[] = {"rejson.so",          "librejson.so", "redisbloom.so",
                                           "redisearch.so",      "vset.so",      "libjson.so",
                                           "libvalkey_bloom.so", "libsearch.so"};
  if (arguments.empty()) return {};
  const std::string_view file = std::string_view(arguments[0]).substr(arguments[0].rfind('/') + 1);
  if (std::ranges::count(kBuiltIn, file) == 0) {
    return "not supported: there are no modules to load. JSON, search, the probabilistic types and "
           "vector sets are built in. Time series are missing";
  }
  return arguments.size() == 1 ? ""
                               : "not supported: this module is built in, and takes no arguments";
}

std::string ParseSave(Settings& settings, Arguments arguments) {
  if (arguments.size() % 2 != 0) return "Invalid save parameters";
  if (arguments.empty()) settings.save.clear();  // save "" cancels earlier lines.
  for (size_t i = 0; i < arguments.size(); i += 2) {
    const std::optional<int64_t> seconds = ParseNatural(arguments[i]);
    const std::optional<int64_t> changes = ParseNatural(arguments[i + 1]);
    if (!seconds || *seconds < 1 || !changes) return "Invalid save parameters";
    settings.save.push_back({.seconds = *seconds, .changes = *changes});
  }
  return {};
}

std::string FormatSave(const Settings& settings) {
  std::string text;
  for (const SavePoint& point : settings.save) {
    if (!text.empty()) text.push_back(' ');
    text += std::to_string(point.seconds) + ' ' + std::to_string(point.changes);
  }
  return text;
}

std::optional<ClientClass> ParseClientClass(const std::string& name) {
  const auto is = [&](const char* known) { return strcasecmp(name.c_str(), known) == 0; };
  if (is("normal")) return kNormalClient;
  if (is("slave") || is("replica")) return kReplicaClient;
  if (is("pubsub")) return kPubSubClient;
  return std::nullopt;
}

std::string ParseOutputBufferLimits(Settings& settings, Arguments arguments) {
  if (arguments.empty() || arguments.size() % 4 != 0) {
    return "Wrong number of arguments in buffer limit configuration.";
  }
  for (size_t i = 0; i < arguments.size(); i += 4) {
    const std::optional<ClientClass> client_class = ParseClientClass(arguments[i]);
    if (!client_class) return "Invalid client class specified in buffer limit configuration.";
    const std::optional<int64_t> hard = ParseMemory(arguments[i + 1]);
    const std::optional<int64_t> soft = ParseMemory(arguments[i + 2]);
    const std::optional<int64_t> seconds = ParseNatural(arguments[i + 3]);
    if (!hard || !soft || !seconds) {
      return "Error in hard, soft or soft_seconds setting in buffer limit configuration.";
    }
    settings.client_output_buffer_limit[*client_class] = {
        .hard_bytes = *hard, .soft_bytes = *soft, .soft_seconds = *seconds};
  }
  return {};
}

std::string FormatOutputBufferLimits(const Settings& settings) {
  static constexpr std::string_view kNames[kClientClasses] = {"normal", "slave", "pubsub"};
  std::string text;
  for (size_t i = 0; i < kClientClasses; ++i) {
    const OutputBufferLimit& limit = settings.client_output_buffer_limit[i];
    if (i > 0) text.push_back(' ');
    text.append(kNames[i]).push_back(' ');
    text += std::to_string(limit.hard_bytes) + ' ' + std::to_string(limit.soft_bytes) + ' ' +
            std::to_string(limit.soft_seconds);
  }
  return text;
}

bool IsHostAndPort(std::string_view seed) {
  const size_t colon = seed.rfind(':');
  if (colon == std::string::npos || colon == 0) return false;
  const std::string_view host = seed.substr(0, colon);
  // An IPv6 address without brackets makes the port ambiguous.
  const bool is_bracketed = host.size() > 2 && host.front() == '[' && host.back() == ']';
  if (host.find(':') != std::string::npos && !is_bracketed) return false;
  const std::optional<int64_t> port = ParseNatural(seed.substr(colon + 1));
  return port && *port > 0 && *port <= 65535;
}

// A list that may come in several arguments, or with commas.
std::string ParseEndpoints(Arguments arguments, std::string_view what,
                           std::vector<std::string>& endpoints) {
  endpoints.clear();
  for (const std::string& argument : arguments) {
    std::string_view rest = argument;
    while (!rest.empty()) {
      const std::string endpoint(base::TakePart(rest, ','));
      if (endpoint.empty()) continue;
      if (!IsHostAndPort(endpoint)) {
        return std::string(what) + " '" + endpoint + "' is not host:port";
      }
      endpoints.push_back(endpoint);
    }
  }
  return {};
}

std::string ParseSeeds(Settings& settings, Arguments arguments) {
  return ParseEndpoints(arguments, "seed", settings.seeds);
}

std::string ParseJoin(Settings& settings, Arguments arguments) {
  return ParseEndpoints(arguments, "member", settings.cluster_join);
}

std::string FormatJoin(const Settings& settings) { return Join(settings.cluster_join, ','); }

// With `auto`, Settings::partitions is the number with which a cluster forms.
std::string ParsePartitions(Settings& settings, Arguments arguments) {
  constexpr int64_t kFirstPartitions = 16;
  if (arguments.size() != 1) return "wrong number of arguments";
  const bool is_auto = strcasecmp(arguments[0].c_str(), "auto") == 0;
  const std::optional<int64_t> count = is_auto ? kFirstPartitions : ParseNatural(arguments[0]);
  if (!count || *count < 1 || *count > 4096)
    return "argument must be between 1 and 4096 inclusive, or auto";
  settings.partitions = *count;
  settings.partitions_auto = is_auto;
  return {};
}

std::string FormatPartitions(const Settings& settings) {
  return settings.partitions_auto ? "auto" : std::to_string(settings.partitions);
}

std::string ParseDnsServers(Settings& settings, Arguments arguments) {
  return ParseEndpoints(arguments, "DNS server", settings.discovery_dns_servers);
}

std::string FormatSeeds(const Settings& settings) { return Join(settings.seeds, ','); }
std::string FormatDnsServers(const Settings& settings) {
  return Join(settings.discovery_dns_servers, ',');
}

std::string ParseUnixSocketPerm(Settings& settings, Arguments arguments) {
  if (arguments.size() != 1) return "wrong number of arguments";
  const std::optional<int64_t> bits = ParseNatural(arguments[0], 8);
  if (!bits) return "argument couldn't be parsed as an octal number";
  if (*bits > 0777) return "argument must be between 0 and 777 inclusive";
  settings.unixsocketperm = *bits;
  return {};
}

std::string FormatUnixSocketPerm(const Settings& settings) {
  char digits[24];
  const auto end = std::to_chars(digits, digits + sizeof(digits), settings.unixsocketperm, 8).ptr;
  return std::string(digits, end);
}

std::string ParsePercentiles(Settings& settings, Arguments arguments) {
  std::vector<double> percentiles;
  for (const std::string& argument : arguments) {
    if (argument.empty()) continue;
    double value = 0;
    const char* const end = argument.data() + argument.size();
    const auto [parsed, error] = std::from_chars(argument.data(), end, value);
    if (error != std::errc() || parsed != end) {
      return "Invalid latency-tracking-info-percentiles parameters";
    }
    if (!(value >= 0 && value <= 100)) {
      return "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]";
    }
    percentiles.push_back(value);
  }
  settings.latency_tracking_info_percentiles = std::move(percentiles);
  return {};
}

std::string FormatPercentiles(const Settings& settings) {
  std::string text;
  for (const double percentile : settings.latency_tracking_info_percentiles) {
    char number[32];
    const auto end = std::to_chars(number, number + sizeof(number), percentile).ptr;
    text.append(text.empty() ? "" : " ").append(number, end);
  }
  return text;
}

// One user per line. server/platform/acl interprets the rules.
std::string ParseUser(Settings& settings, Arguments arguments) {
  if (arguments.empty()) settings.users.clear();
  if (arguments.empty()) return {};
  for (const std::vector<std::string>& user : settings.users) {
    if (user.front() != arguments[0]) continue;
    return "Duplicate user found. A user can only be defined once in config files";
  }
  settings.users.emplace_back(arguments.begin(), arguments.end());
  return {};
}

std::string FormatUsers(const Settings& settings) {
  std::string text;
  for (const std::vector<std::string>& user : settings.users) {
    text += (text.empty() ? "" : "\nuser ") + Join(user, ' ');
  }
  return text;
}

// CONFIG SET passes several protocols as one argument.
std::string ParseTlsProtocols(Settings& settings, Arguments arguments) {
  std::string protocols;
  for (const std::string& argument : arguments) {
    size_t begin = 0;
    while (begin <= argument.size()) {
      const size_t end = std::min(argument.find(' ', begin), argument.size());
      const std::string name = argument.substr(begin, end - begin);
      begin = end + 1;
      if (name.empty()) continue;
      if (name != "TLSv1.2" && name != "TLSv1.3") {
        return "tls-protocols: '" + name + "' is not one of TLSv1.2, TLSv1.3";
      }
      protocols += (protocols.empty() ? "" : " ") + name;
    }
  }
  settings.tls_protocols = protocols;
  return {};
}

std::string FormatTlsProtocols(const Settings& settings) { return settings.tls_protocols; }

std::string ParseReplicaOf(Settings& settings, Arguments arguments) {
  if (!arguments.empty() && arguments.size() != 2) return "wrong number of arguments";
  if (arguments.empty() || (strcasecmp(arguments[0].c_str(), "no") == 0 &&
                            strcasecmp(arguments[1].c_str(), "one") == 0)) {
    settings.replicaof.reset();
    return {};
  }
  const auto master = ParseMasterAddress(arguments[0], arguments[1]);
  if (!master) return master.error();
  settings.replicaof = *master;
  return {};
}

std::string FormatReplicaOf(const Settings& settings) {
  const auto& master = settings.replicaof;
  return master ? master->host + " " + std::to_string(master->port) : "";
}

}  // namespace

bool IsHostName(std::string_view text) {
  return !text.empty() && text.size() < 256 && std::ranges::all_of(text, [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view(".-_:%").find(c) != std::string_view::npos;
  });
}

std::expected<MasterAddress, std::string> ParseMasterAddress(std::string_view host,
                                                             std::string_view port) {
  const auto number = base::ParseNumber<uint16_t>(port);
  if (!number) return std::unexpected(std::string("Invalid master port"));
  if (!IsHostName(host)) return std::unexpected(std::string("Invalid master host"));
  return MasterAddress{std::string(host), *number};
}

template <Addresses Settings::*kField>
SpecialKind BindValue() {
  return {ParseBind<kField>, FormatBind<kField>, nullptr};
}
template SpecialKind BindValue<&Settings::bind>();
template SpecialKind BindValue<&Settings::http_bind>();
SpecialKind SaveValue() {
  return {ParseSave, FormatSave, [](Settings& settings) { settings.save.clear(); }};
}
SpecialKind OutputBufferLimitValue() {
  return {ParseOutputBufferLimits, FormatOutputBufferLimits, nullptr};
}
SpecialKind SeedsValue() { return {ParseSeeds, FormatSeeds, nullptr}; }
SpecialKind JoinValue() { return {ParseJoin, FormatJoin, nullptr}; }
SpecialKind SecretsValue() {
  const auto parse = [](Settings& settings, Arguments arguments) -> std::string {
    constexpr size_t kSecretBytesMin = 16;
    std::vector<std::string> secrets;
    for (const std::string& argument : arguments) {
      for (const std::string_view part : base::Split(argument, ',')) {
        if (!base::Trim(part).empty()) secrets.emplace_back(base::Trim(part));
      }
    }
    const auto is_unfit = [](const std::string& secret) {
      return secret.size() < kSecretBytesMin ||
             secret.find_first_of(" \t\r\n\"'\\") != std::string::npos;
    };
    if (secrets.size() > 2 || std::ranges::any_of(secrets, is_unfit))
      return "give one or two secrets of at least 16 bytes, without spaces, quotes or backslashes";
    settings.cluster_secrets = std::move(secrets);
    return {};
  };
  const auto format = [](const Settings& settings) {
    std::string text;
    for (const std::string& secret : settings.cluster_secrets)
      text.append(text.empty() ? "" : ",").append(secret);
    return text;
  };
  return {parse, format, nullptr, "secret[,secret]"};
}

SpecialKind PartitionsValue() { return {ParsePartitions, FormatPartitions, nullptr}; }
SpecialKind DnsServersValue() { return {ParseDnsServers, FormatDnsServers, nullptr}; }
SpecialKind ProxiesValue() {
  const auto parse = [](Settings& settings, Arguments arguments) -> std::string {
    constexpr size_t kNetworksMax = 256;
    std::vector<Network> networks;
    for (const std::string& argument : arguments) {
      for (const std::string_view part : base::Split(argument, ',')) {
        if (base::Trim(part).empty()) continue;
        const std::optional<Network> network = Network::Parse(base::Trim(part));
        if (!network || networks.size() == kNetworksMax)
          return "give up to 256 addresses or networks, such as 10.0.0.5 or 10.1.0.0/16";
        networks.push_back(*network);
      }
    }
    settings.proxy_protocol_from = std::move(networks);
    return {};
  };
  const auto format = [](const Settings& settings) {
    std::vector<std::string> texts;
    for (const Network& network : settings.proxy_protocol_from) texts.push_back(network.text());
    return Join(texts, ' ');
  };
  return {parse, format, nullptr};
}
SpecialKind UsersValue() {
  return {ParseUser, FormatUsers, [](Settings& settings) { settings.users.clear(); }};
}
SpecialKind ModulesValue() {
  return {ParseModule, [](const Settings&) { return std::string(); }, nullptr};
}

SpecialKind TlsProtocolsValue() { return {ParseTlsProtocols, FormatTlsProtocols, nullptr}; }
SpecialKind PercentilesValue() { return {ParsePercentiles, FormatPercentiles, nullptr}; }
SpecialKind ReplicaOfValue() { return {ParseReplicaOf, FormatReplicaOf, nullptr}; }
SpecialKind UnixSocketPermValue() { return {ParseUnixSocketPerm, FormatUnixSocketPerm, nullptr}; }

}  // namespace server
