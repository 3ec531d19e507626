#include "server/platform/config/adapted_values.h"

#include <strings.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "base/parse_number.h"
#include "resp/split_args.h"
#include "server/platform/config/process_values.h"

namespace server {
namespace {

bool Same(const std::string& text, std::string_view word) {
  return strcasecmp(text.c_str(), std::string(word).c_str()) == 0;
}

struct Replacement {
  std::string_view setting;
  std::string_view value;
  std::string_view used;
  std::string_view why;
};
constexpr Replacement kReplacements[] = {
    // This meant standard output until Redis 2.8, and container setups still intend that.
    {"logfile", "stdout", "", "this is standard output, and no file of that name"},
};

// Redis has no such limit for these settings.
constexpr std::string_view kLimited[] = {"databases", "proto-max-bulk-len", "threads",
                                         "io-threads"};

std::string Warning(const Setting& setting, std::string_view value, std::string_view used,
                    std::string_view why) {
  std::string text = "'" + std::string(setting.name) + " " + std::string(value) + "' is taken as '";
  return text.append(used).append("': ").append(why);
}

std::string AdaptLimit(const Setting& setting, std::string& value) {
  if (std::ranges::find(kLimited, setting.name) == std::end(kLimited)) return {};
  const auto* const integer = std::get_if<IntegerKind>(&setting.kind);
  const auto* const memory = std::get_if<MemoryKind>(&setting.kind);
  int64_t max = kThreadsMax;
  if (integer != nullptr) max = integer->max;
  if (memory != nullptr) max = memory->max;
  const std::optional<int64_t> given =
      memory != nullptr ? ParseMemory(value) : base::ParseNumber<int64_t>(value);
  if (!given || *given <= max) return {};
  const std::string used = std::to_string(max);
  return Warning(setting, std::exchange(value, used), used, "more is not supported");
}

std::string AdaptFixed(const Setting& setting, const FixedKind& fixed, std::string& value) {
  if (fixed.is_required || Same(value, fixed.value)) return {};
  const bool is_switch = fixed.value == "yes" || fixed.value == "no";
  if (is_switch && !Same(value, "yes") && !Same(value, "no") && !Same(value, "local")) return {};
  const std::string given = std::exchange(value, std::string(fixed.value));
  return "'" + std::string(setting.name) + " " + given +
         "' has no effect: " + std::string(fixed.why);
}

// Removes the words that match `is_unknown`, unless none would remain.
template <typename IsUnknown>
std::string DropWords(const Setting& setting, std::vector<std::string>& values,
                      IsUnknown is_unknown, std::string_view why) {
  std::vector<std::string> kept;
  std::string dropped;
  for (const std::string& value : values) {
    std::vector<std::string_view> words;
    resp::SplitUnquoted(value, words);
    for (const std::string_view word : words) {
      if (is_unknown(word)) {
        dropped.append(dropped.empty() ? "" : " ").append(word);
      } else {
        kept.emplace_back(word);
      }
    }
  }
  if (dropped.empty() || kept.empty()) return {};
  values = std::move(kept);
  return "'" + dropped + "' in '" + std::string(setting.name) +
         "' has no effect: " + std::string(why);
}

std::string AdaptEvents(const Setting& setting, std::string& value) {
  constexpr std::string_view kNewer = "ocaSTIV";  // Added in Redis 8.
  std::string kept;
  std::ranges::copy_if(value, std::back_inserter(kept),
                       [&](char letter) { return kNewer.find(letter) == std::string::npos; });
  if (kept == value) return {};
  return Warning(setting, std::exchange(value, kept), kept,
                 "these classes of events are not published");
}

}  // namespace

std::string AdaptValues(const Setting& setting, std::vector<std::string>& values) {
  if (setting.name == "tls-protocols") {
    return DropWords(
        setting, values, [](std::string_view word) { return word == "TLSv1" || word == "TLSv1.1"; },
        "it is not safe any more");
  }
  if (values.size() != 1) return {};
  std::string& value = values[0];
  if (const auto* fixed = std::get_if<FixedKind>(&setting.kind)) {
    return AdaptFixed(setting, *fixed, value);
  }
  if (setting.name == "notify-keyspace-events") return AdaptEvents(setting, value);
  for (const Replacement& known : kReplacements) {
    if (known.setting != setting.name || !Same(value, known.value)) continue;
    const std::string given = std::exchange(value, std::string(known.used));
    return Warning(setting, given, known.used, known.why);
  }
  return AdaptLimit(setting, value);
}

bool IsModuleSetting(std::string_view name) {
  // Valkey's "json.max-path-limit", Redis's "search-timeout".
  constexpr std::string_view kModules[] = {"bf", "cf", "json", "ldap", "search", "ts"};
  return std::ranges::any_of(kModules, [&](std::string_view module) {
    const std::string_view next = name.substr(std::min(module.size(), name.size()), 1);
    return name.starts_with(module) && (next == "." || next == "-");
  });
}

}  // namespace server
