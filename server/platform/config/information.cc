#include "server/platform/config/information.h"

#include <cstdint>

#include "server/platform/config/suggestion.h"
#include "server/platform/config/version.h"

namespace server {
namespace {

constexpr std::string_view kUsage =
    R"(Usage: loomcache [FILE] [--setting value ...] [-]
       loomcache --check-config [FILE] [--setting value ...]
       loomcache --help [settings | SETTING]
       loomcache --version

A cache that speaks the Redis protocol and replicates with Raft.

  FILE             configuration in the syntax of redis.conf; - reads standard input
  --check-config   check the configuration and the files that it names, and exit
  --import PATH    start with the data of Redis's RDB file, append-only file or manifest
  -h, --help       show this text, list all settings, or describe one
  -v, --version    show the version

Every setting can also be given as an environment variable: LOOMCACHE_MAXMEMORY for maxmemory.
The command line overrides the environment, and the environment overrides the file.

Examples:
  loomcache --port 7000 --dir data --maxmemory 1gb
  loomcache /etc/loomcache/loomcache.conf --loglevel debug
  loomcache --port 7001 --dir node-1 --cluster-enabled yes \
            --seeds 127.0.0.1:17001,127.0.0.1:17002,127.0.0.1:17003
)";

std::string DescribeRange(int64_t min, int64_t max) {
  return std::to_string(min) + (max == INT64_MAX ? " or more" : " to " + std::to_string(max));
}

// One setting per line, name first. Shell completion parses this.
std::string ListSettings() {
  std::string list;
  for (const SettingTopic& topic : SettingTopics()) {
    for (const Setting& setting : topic.settings) {
      std::string line(setting.name);
      line.resize(std::max<size_t>(line.size() + 1, 34), ' ');
      list.append(line).append(setting.help).append("\n");
    }
  }
  return list;
}

std::expected<std::string, std::string> ExplainSetting(std::string_view name) {
  if (name.starts_with("--")) name.remove_prefix(2);
  if (name == "include") return "include\n  Reads another configuration file at this point.\n";
  const Setting* const setting = FindSetting(name);
  if (setting == nullptr) {
    return std::unexpected("No such setting; --help settings lists them" + SuggestSetting(name) +
                           "\n");
  }
  std::string text = std::string(setting->name) + "\n  " + DescribeSetting(*setting) + "\n";
  const auto add = [&text](std::string_view label, std::string_view value) {
    if (!value.empty()) text.append("  ").append(label).append(": ").append(value).append("\n");
  };
  add("Values", DescribeValues(*setting));
  add("Default", setting->default_text);
  add("Also called", setting->alias);
  add("CONFIG SET", DescribeWhen(*setting));
  return text;
}

}  // namespace

std::optional<std::expected<std::string, std::string>> Information(
    std::span<const std::string> arguments) {
  if (arguments.empty()) return std::nullopt;
  if (arguments[0] == "--version" || arguments[0] == "-v") {
    return "LoomCache server v=" + std::string(kVersion) + " bits=64\n";
  }
  if (arguments[0] != "--help" && arguments[0] != "-h") return std::nullopt;
  // Wrappers append their own options. For example, tools/run adds --dir.
  if (arguments.size() == 1 || (arguments.size() > 2 && arguments[1].starts_with("--")))
    return std::string(kUsage);
  if (arguments[1] == "settings") return ListSettings();
  return ExplainSetting(arguments[1]);
}

std::string DescribeSetting(const Setting& setting) {
  if (const auto* ignored = std::get_if<IgnoredKind>(&setting.kind)) {
    return "No effect: " + std::string(ignored->why) + ".";
  }
  if (const auto* refused = std::get_if<RefusedKind>(&setting.kind)) {
    return "Refused: " + std::string(refused->why) + ".";
  }
  if (const auto* fixed = std::get_if<FixedKind>(&setting.kind)) {
    const std::string value =
        fixed->value.empty() ? "empty" : "`" + std::string(fixed->value) + "`";
    return (fixed->is_required ? "Refused unless " : "Always ") + value + ": " +
           std::string(fixed->why) + ".";
  }
  return std::string(setting.help);
}

std::string_view DescribeWhen(const Setting& setting) {
  if (setting.when == When::kShared) return "yes, shared";
  if (setting.name == "requirepass") return "yes, all nodes";
  return setting.when == When::kAnyTime ? "yes, per node" : "no";
}

std::string DescribeValues(const Setting& setting) {
  if (std::holds_alternative<BoolKind>(setting.kind)) return "yes, no";
  if (const auto* integer = std::get_if<IntegerKind>(&setting.kind)) {
    return DescribeRange(integer->min, integer->max);
  }
  if (const auto* memory = std::get_if<MemoryKind>(&setting.kind)) {
    return DescribeRange(memory->min, memory->max) + " bytes";
  }
  if (const auto* special = std::get_if<SpecialKind>(&setting.kind))
    return std::string(special->values);
  std::string names;
  if (const auto* choice = std::get_if<EnumKind>(&setting.kind)) {
    for (const std::string_view name : choice->names)
      names.append(names.empty() ? "" : ", ").append(name);
  }
  return names;
}

}  // namespace server
