#include "server/platform/config/process_values.h"

#include <arpa/inet.h>
#include <strings.h>

#include <algorithm>

#include "base/parse_number.h"
#include "resp/split_args.h"
#include "server/platform/config/cpu_list.h"

namespace server {
namespace {

struct ShutdownWord {
  std::string_view name;
  bool ShutdownOptions::*option;
};
constexpr ShutdownWord kShutdownWords[] = {{"save", &ShutdownOptions::save},
                                           {"nosave", &ShutdownOptions::nosave},
                                           {"now", &ShutdownOptions::now},
                                           {"force", &ShutdownOptions::force}};

template <int64_t Settings::*kField>
std::string ParseThreads(Settings& settings, Arguments arguments) {
  if (arguments.size() != 1) return "wrong number of arguments";
  const bool is_auto = strcasecmp(arguments[0].c_str(), "auto") == 0;
  const int64_t count = base::ParseNumber<int64_t>(arguments[0]).value_or(0);
  if (!is_auto && (count < 1 || count > kThreadsMax))
    return "argument must be between 1 and " + std::to_string(kThreadsMax) + " inclusive, or auto";
  settings.*kField = is_auto ? kAutomaticThreads : count;
  return {};
}

template <int64_t Settings::*kField>
std::string FormatThreads(const Settings& settings) {
  return settings.*kField == kAutomaticThreads ? "auto" : std::to_string(settings.*kField);
}

template <ShutdownOptions Settings::*kField>
std::string ParseShutdown(Settings& settings, Arguments arguments) {
  constexpr const char* kUnknown =
      "argument(s) must be one of the following: default, save, nosave, now, force";
  ShutdownOptions options;
  if (arguments.empty()) return kUnknown;
  for (const std::string& argument : arguments) {
    const auto is_meant = [&argument](std::string_view name) {
      return strcasecmp(argument.c_str(), std::string(name).c_str()) == 0;
    };
    const auto* const word = std::ranges::find_if(kShutdownWords, is_meant, &ShutdownWord::name);
    if (word != std::end(kShutdownWords)) {
      options.*word->option = true;
    } else if (!is_meant("default")) {
      return kUnknown;
    }
  }
  if (options.save && options.nosave) {
    return "shutdown options SAVE and NOSAVE can't be used simultaneously";
  }
  settings.*kField = options;
  return {};
}

template <ShutdownOptions Settings::*kField>
std::string FormatShutdown(const Settings& settings) {
  std::string text;
  for (const ShutdownWord& word : kShutdownWords) {
    if (settings.*kField.*word.option) text.append(text.empty() ? "" : " ").append(word.name);
  }
  return text.empty() ? "default" : text;
}

template <std::string Settings::*kField>
std::string ParseCpus(Settings& settings, Arguments arguments) {
  const std::string text = arguments.empty() ? std::string() : arguments[0];
  if (arguments.size() > 1 || !ParseCpuList(text)) {
    return "processors are listed like 0,2-4 or 0-7:2";
  }
  settings.*kField = text;
  return {};
}

template <std::string Settings::*kField>
std::string FormatText(const Settings& settings) {
  return settings.*kField;
}

std::string ParseOomScoreAdjValues(Settings& settings, Arguments arguments) {
  constexpr int64_t kMax = 2000;
  if (arguments.size() != settings.oom_score_adj_values.size()) return "wrong number of arguments";
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::optional<int64_t> value = base::ParseNumber<int64_t>(arguments[i]);
    if (!value || *value < -kMax || *value > kMax) {
      return "Invalid oom-score-adj-values, elements must be between -2000 and 2000.";
    }
    settings.oom_score_adj_values[i] = *value;
  }
  return {};
}

std::string FormatOomScoreAdjValues(const Settings& settings) {
  std::string text;
  for (const int64_t value : settings.oom_score_adj_values) {
    text += (text.empty() ? "" : " ") + std::to_string(value);
  }
  return text;
}

std::string ParseSourceAddress(Settings& settings, Arguments arguments) {
  const std::string text = arguments.empty() ? std::string() : arguments[0];
  char address[sizeof(in6_addr)];
  const bool is_address = inet_pton(AF_INET, text.c_str(), address) == 1 ||
                          inet_pton(AF_INET6, text.c_str(), address) == 1;
  if (arguments.size() > 1 || (!text.empty() && !is_address))
    return "argument must be an IP address";
  settings.bind_source_addr = text;
  return {};
}

// A percentage is stored as a negative number. 0 is always valid.
template <int64_t Settings::*kField, int64_t kMegabytesMin>
std::string ParseSizeOrShare(Settings& settings, Arguments arguments) {
  if (arguments.size() > 1) return "wrong number of arguments";
  const std::string text = arguments.empty() ? std::string() : arguments[0];
  const bool is_percentage = text.ends_with('%');
  const std::optional<int64_t> value =
      is_percentage ? base::ParseNumber<int64_t>(text.substr(0, text.size() - 1))
                    : ParseMemory(text);
  if (!value || *value < 0) return "argument must be a memory or percent value";
  if (is_percentage && *value > 100) return "percentage argument must be less or equal to 100";
  if (!is_percentage && *value != 0 && *value < kMegabytesMin << 20)
    return "argument must be 0, a percentage or at least " + std::to_string(kMegabytesMin) + "mb";
  settings.*kField = is_percentage ? -*value : *value;
  return {};
}

template <int64_t Settings::*kField>
std::string FormatSizeOrShare(const Settings& settings) {
  const int64_t value = settings.*kField;
  return value < 0 ? std::to_string(-value) + "%" : std::to_string(value);
}

// server/commands checks that the command exists.
std::string ParseRenamedCommand(Settings& settings, Arguments arguments) {
  if (arguments.empty()) return {};
  if (arguments.size() != 2) return "wrong number of arguments";
  settings.renamed_commands.push_back({.name = arguments[0], .new_name = arguments[1]});
  return {};
}

std::string FormatRenamedCommands(const Settings& settings) {
  std::string text;
  for (const RenamedCommand& renamed : settings.renamed_commands) {
    if (!text.empty()) text += "\nrename-command ";
    resp::AppendQuoted(renamed.name, text);
    text += ' ';
    resp::AppendQuoted(renamed.new_name, text);
  }
  return text;
}

}  // namespace

template <int64_t Settings::*kField>
SpecialKind ThreadsValue() {
  return {ParseThreads<kField>, FormatThreads<kField>, nullptr, "1 to 128, auto"};
}
template SpecialKind ThreadsValue<&Settings::threads>();
template SpecialKind ThreadsValue<&Settings::io_threads>();

template <ShutdownOptions Settings::*kField>
SpecialKind ShutdownValue() {
  return {ParseShutdown<kField>, FormatShutdown<kField>, nullptr};
}
template SpecialKind ShutdownValue<&Settings::shutdown_on_sigint>();
template SpecialKind ShutdownValue<&Settings::shutdown_on_sigterm>();

template <std::string Settings::*kField>
SpecialKind CpuListValue() {
  return {ParseCpus<kField>, FormatText<kField>, nullptr};
}
template SpecialKind CpuListValue<&Settings::server_cpulist>();
template SpecialKind CpuListValue<&Settings::bio_cpulist>();
template SpecialKind CpuListValue<&Settings::bgsave_cpulist>();

// "yes" and "relative" are the same, and read back as "yes".
EnumKind OomScoreAdjValue() {
  static constexpr std::string_view kNames[] = {"no", "yes", "relative", "absolute"};
  return {kNames,
          [](const Settings& settings) {
            return settings.oom_score_adj == OomScoreAdj::kAbsolute
                       ? 3
                       : static_cast<int>(settings.oom_score_adj);
          },
          [](Settings& settings, int value) {
            settings.oom_score_adj = value == 0   ? OomScoreAdj::kNo
                                     : value == 3 ? OomScoreAdj::kAbsolute
                                                  : OomScoreAdj::kRelative;
          }};
}

SpecialKind OomScoreAdjValuesValue() {
  return {ParseOomScoreAdjValues, FormatOomScoreAdjValues, nullptr};
}
SpecialKind SourceAddressValue() {
  return {ParseSourceAddress, FormatText<&Settings::bind_source_addr>, nullptr};
}
SpecialKind MaxmemoryClientsValue() {
  return {ParseSizeOrShare<&Settings::maxmemory_clients, 0>,
          FormatSizeOrShare<&Settings::maxmemory_clients>, nullptr};
}
SpecialKind MaxmemoryProcessValue() {
  // The empty process takes about half of the smallest limit.
  return {ParseSizeOrShare<&Settings::maxmemory_process, 48>,
          FormatSizeOrShare<&Settings::maxmemory_process>, nullptr};
}
SpecialKind MaxmemoryWorkValue() {
  return {ParseSizeOrShare<&Settings::maxmemory_work, 8>,
          FormatSizeOrShare<&Settings::maxmemory_work>, nullptr};
}
SpecialKind RenamedCommandsValue() {
  // Renames accumulate over all sources, so the command line cannot re-enable a disabled command.
  return {ParseRenamedCommand, FormatRenamedCommands, nullptr};
}

}  // namespace server
