#include "server/platform/config/sources.h"

#include <algorithm>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/ascii.h"
#include "discovery/env_seeds.h"
#include "discovery/pod_name.h"
#include "discovery/static_seeds.h"
#include "resp/split_args.h"
#include "server/platform/config/suggestion.h"

namespace server {
namespace {

constexpr std::string_view kPrefix = "LOOMCACHE_";

// LOOMCACHE_CLUSTER_PORT to cluster-port.
std::string SettingNameOf(std::string_view variable) {
  std::string name(variable.substr(kPrefix.size()));
  for (char& c : name) c = c == '_' ? '-' : base::ToLower(c);
  return name;
}

// Not a setting: see storage/disk/failpoint.h.
constexpr std::string_view kFailpoints = "LOOMCACHE_FAILPOINTS";

bool Contains(std::string_view text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

// The kubelet sets these in every pod for a Service named loomcache or loomcache-something:
// LOOMCACHE_SERVICE_HOST, _SERVICE_PORT[_NAME], _PORT, _PORT_6379_TCP[_PROTO|_PORT|_ADDR].
bool IsServiceLink(std::string_view variable, std::string_view value) {
  if (Contains(variable, "_SERVICE_HOST") || Contains(variable, "_SERVICE_PORT")) return true;
  for (const std::string_view scheme : {"tcp://", "udp://", "sctp://"}) {
    if (value.starts_with(scheme) && Contains(variable, "_PORT")) return true;
  }
  for (const std::string_view protocol : {"_TCP", "_UDP", "_SCTP"}) {
    if (Contains(variable, "_PORT_") && Contains(variable, protocol)) return true;
  }
  return false;
}

std::string QuotedText(const std::vector<std::string>& args) {
  std::string text = args[0];
  for (size_t i = 1; i < args.size(); ++i) {
    text.push_back(' ');
    resp::AppendQuoted(args[i], text);
  }
  return text;
}

bool IsRedisServer(const std::string& argument) {
  const std::filesystem::path path(argument);
  const std::string name = path.filename().string();
  std::error_code ignored;
  return (name == "redis-server" || name == "valkey-server") &&
         !std::filesystem::is_regular_file(path, ignored);
}

// "--name" or "--name value ...": Redis appends the text to the configuration file.
std::expected<Directive, ConfigError> ReadOption(const std::string& argument) {
  Directive directive{.where = "Reading the command line", .text = argument, .args = {}};
  auto words = resp::SplitArgs(std::string_view(argument).substr(2));
  if (!words || words->empty()) {
    return std::unexpected(BadDirective(directive, "Unbalanced quotes in configuration line"));
  }
  directive.args = std::move(*words);
  directive.args[0] = base::ToLower(directive.args[0]);
  return directive;
}

std::expected<std::vector<Directive>, ConfigError> ExpandIncludes(std::vector<Directive> given) {
  std::vector<Directive> expanded;
  for (Directive& directive : given) {
    if (directive.args[0] != "include") {
      expanded.push_back(std::move(directive));
      continue;
    }
    const Directives included = ReadIncluded(directive);
    if (!included) return std::unexpected(included.error());
    expanded.insert(expanded.end(), included->begin(), included->end());
  }
  return expanded;
}

std::string ValueOf(std::span<const std::string> environment, std::string_view name) {
  for (const std::string& entry : environment) {
    const bool is_it = entry.starts_with(name) && entry.substr(name.size(), 1) == "=";
    if (is_it) return entry.substr(name.size() + 1);
  }
  return {};
}

std::string NameOf(const std::string& entry) { return entry.substr(0, entry.find('=')); }

std::string AddSeeds(std::span<const std::string> environment, Settings& settings) {
  const auto seeds = discovery::SeedsFromEnvironment(environment);
  if (!seeds) return "Reading the environment: " + seeds.error().what;
  for (const discovery::Endpoint& seed : *seeds) {
    const std::string text = discovery::ToString(seed);
    const bool known = std::ranges::find(settings.seeds, text) != settings.seeds.end();
    if (!known) settings.seeds.push_back(text);
  }
  return {};
}

void FillFromPod(std::span<const std::string> environment, Settings& settings) {
  if (settings.pod_name.empty()) settings.pod_name = ValueOf(environment, "POD_NAME");
  if (settings.pod_name.empty()) {
    const std::string host = ValueOf(environment, "HOSTNAME");
    settings.pod_name = host.substr(0, host.find('.'));
  }
  if (settings.pod_namespace.empty()) {
    settings.pod_namespace = ValueOf(environment, "POD_NAMESPACE");
  }
  if (!settings.cluster_announce_hostname.empty()) return;
  settings.cluster_announce_hostname =
      discovery::HostNameOf({.name = settings.pod_name,
                             .service = settings.discovery_dns_service,
                             .namespace_name = settings.pod_namespace,
                             .domain = settings.discovery_dns_domain});
}

}  // namespace

std::expected<Environment, ConfigError> ReadEnvironment(std::span<const std::string> environment) {
  Environment read;
  for (const std::string& entry : environment) {
    if (!entry.starts_with(kPrefix)) continue;
    const size_t equals = std::min(entry.find('='), entry.size());
    const std::string variable = entry.substr(0, equals);
    const std::string value = equals < entry.size() ? entry.substr(equals + 1) : std::string();
    if (discovery::IsSeedVariable(variable)) continue;
    if (variable == kFailpoints) continue;
    // Kubernetes leaves it empty if the pod has no zone. That must not hide a configured zone.
    if (variable == "LOOMCACHE_NODE_ZONE" && value.empty()) continue;

    Directive directive{.where = "Reading the environment",
                        .text = entry,
                        .args = {SettingNameOf(variable), value}};
    const bool is_setting = FindSetting(directive.args[0]) != nullptr;
    if (IsServiceLink(variable, value)) {
      if (!is_setting) continue;
      read.warnings.push_back(
          variable +
          " is ignored: Kubernetes has set it, because there is a Service of that name. "
          "'enableServiceLinks: false' in the pod's spec avoids that");
    } else if (!is_setting) {
      // Without the value, which may be a secret.
      read.warnings.push_back(
          variable + " is ignored: there is no setting '" + directive.args[0] +
          "'. Variables that begin with LOOMCACHE_ are settings: LOOMCACHE_MAXMEMORY is maxmemory" +
          SuggestSetting(directive.args[0]));
    } else {
      if (value.empty() && directive.args[0] == "requirepass") {
        read.warnings.push_back(
            variable +
            " is empty: unless a password is set elsewhere, clients on this machine need none and "
            "others are refused, or need none either with 'protected-mode no'");
      }
      read.directives.push_back(std::move(directive));
    }
  }
  return read;
}

std::expected<CommandLine, ConfigError> ReadCommandLine(std::span<const std::string> arguments) {
  CommandLine line;
  if (!arguments.empty() && IsRedisServer(arguments[0])) arguments = arguments.subspan(1);
  // The next argument is a value, even if it looks like an option.
  bool needs_value = false;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& argument = arguments[i];
    const bool is_option = argument.size() > 2 && argument.starts_with("--") && !needs_value;
    if (i == 0 && !argument.starts_with("-")) {
      line.file = argument;
    } else if (argument == "-" && (i == 0 || i + 1 == arguments.size())) {
      line.reads_standard_input = true;
    } else if (is_option) {
      auto option = ReadOption(argument);
      if (!option) return std::unexpected(option.error());
      // A bare --save means no save points, also before another option.
      const bool is_bare = option->args.size() == 1;
      needs_value = is_bare && option->args[0] != "save";
      line.directives.push_back(std::move(*option));
    } else if (!line.directives.empty()) {
      line.directives.back().args.push_back(argument);
      needs_value = false;
    } else {
      const Directive stray{.where = "Reading the command line", .text = argument, .args = {}};
      return std::unexpected(BadDirective(stray, "Bad directive or wrong number of arguments"));
    }
  }
  for (Directive& directive : line.directives) {
    if (directive.args.size() == 1 && directive.args[0] == "save") directive.args.emplace_back();
    directive.text = QuotedText(directive.args);
  }
  auto expanded = ExpandIncludes(std::move(line.directives));
  if (!expanded) return std::unexpected(expanded.error());
  line.directives = std::move(*expanded);
  return line;
}

std::string FillFromEnvironment(std::span<const std::string> environment, Settings& settings) {
  if (!settings.cluster_enabled) return {};
  if (settings.discovery == DiscoveryKind::kDns) FillFromPod(environment, settings);
  if (settings.discovery == DiscoveryKind::kEnv) return AddSeeds(environment, settings);
  for (const std::string& entry : environment) {
    if (!entry.starts_with("LOOMCACHE_SEED_")) continue;
    return "'" + NameOf(entry) + "' is set, but counts only with 'discovery env'";
  }
  return {};
}

void PreferNodeZone(std::initializer_list<std::vector<Directive>*> sources) {
  const auto names = [](std::string_view name) {
    return [name](const Directive& each) { return base::EqualsIgnoreCase(each.args[0], name); };
  };
  const auto has_node_zone = [&](const std::vector<Directive>* source) {
    return std::ranges::any_of(*source, names("node-zone"));
  };
  if (std::ranges::none_of(sources, has_node_zone)) return;
  for (std::vector<Directive>* source : sources) std::erase_if(*source, names("availability-zone"));
}

}  // namespace server
