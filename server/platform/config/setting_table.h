// The settings as data: name, valid values, default, and field in Settings. Names, ranges, defaults
// and error texts are those of Redis where Redis has the setting.
//
// The server accepts files written for any version of Redis or Valkey. A setting that cannot affect
// it is Ignored: the value is stored, with a warning unless it is the default. A setting with one
// supported value is Fixed: other values cause a warning at startup (adapted_values.h) and an error
// in CONFIG SET. A setting is Refused, or Fixed at startup too, if ignoring it would lose data or
// weaken security.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "server/platform/config/settings.h"

namespace server {

using Arguments = std::span<const std::string>;
using SettingValues = std::map<std::string, std::string, std::less<>>;  // By name.

struct BoolKind {
  bool Settings::*field;
};
struct IntegerKind {
  int64_t Settings::*field;
  int64_t min;
  int64_t max;
};
struct MemoryKind {  // Bytes, written with or without a unit.
  int64_t Settings::*field;
  int64_t min;
  int64_t max;
};
struct TextKind {
  std::string Settings::*field;
};
struct EnumKind {
  std::span<const std::string_view> names;  // In the order of the enumerators.
  int (*get)(const Settings&);
  void (*set)(Settings&, int);
};
// Values with several arguments or their own syntax. `parse` returns the error, if any.
struct SpecialKind {
  std::string (*parse)(Settings&, Arguments);
  std::string (*format)(const Settings&);
  void (*clear)(Settings&);      // Called before a source's first line. Null: each line replaces.
  std::string_view values = {};  // For --help and the manual.
};
struct FixedKind {
  std::string_view value;
  std::string_view why;      // Completes: only '<value>' is accepted: ...
  bool is_required = false;  // Other values also prevent startup.
};
struct IgnoredKind {
  enum class Shape { kText, kBool, kInteger, kMemory };
  Shape shape = Shape::kText;
  std::string_view why = {};  // Completes: '<name>' has no effect: ...
};
struct RefusedKind {
  std::string_view why;
};

using SettingKind = std::variant<BoolKind, IntegerKind, MemoryKind, TextKind, EnumKind, SpecialKind,
                                 FixedKind, IgnoredKind, RefusedKind>;

enum class When {  // May CONFIG SET change it?
  kAtStart,
  kAtStartHere,  // Redis allows changes, so CONFIG SET accepts the current value.
  kAnyTime,      // On one node: the setting is about its machine.
  // At any time, and for the whole cluster if the client's port forwards. The value is stored in
  // the control group, so it must not be a secret.
  kShared,
};

struct Setting {
  std::string_view name;
  When when;
  std::string_view default_text;
  SettingKind kind;
  std::string_view help = {};   // For --help and docs/reference/configuration.md.
  std::string_view alias = {};  // Another name of the same setting.
  bool only_in_files = false;   // CONFIG GET * of Redis and Valkey lacks it too.

  bool is_refused() const { return std::holds_alternative<RefusedKind>(kind); }
  bool takes_many() const { return std::holds_alternative<SpecialKind>(kind); }
};

std::span<const Setting> AllSettings();

struct SettingTopic {
  std::string_view title;
  std::vector<Setting> settings;
};

// This server's own settings, in the order of the manual.
std::span<const SettingTopic> SettingTopics();

// The part of AllSettings that only Redis or Valkey implements (foreign_settings.cc).
std::span<const Setting> ForeignSettings();

// The default under `profile cache`, if that has one. docs/cache/cache.md gives the reasons.
std::optional<std::string_view> CacheDefaultOf(const Setting& setting);

// Finds a name or alias, ignoring case. Returns null if it is unknown.
const Setting* FindSetting(std::string_view name);

// Fully validates one setting and stores it in `settings`. Returns the error, or an empty string.
// An error changes nothing.
std::string SetFromArguments(const Setting& setting, Arguments arguments, Settings& settings);

// Formats for CONFIG GET.
std::string FormatValue(const Setting& setting, const Settings& settings);

// The same, but reading the text always gives the same value.
std::string FormatExactly(const Setting& setting, const Settings& settings);

// Formats a line of a configuration file, without the line break.
std::string FormatLine(const Setting& setting, const Settings& settings);

// Memory values are "100", "1k" (1000), "1kb" or Kubernetes's "1Ki" (1024), and likewise for m, g
// and t. Units are case-insensitive.
inline constexpr std::string_view kNotMemory = "argument must be a memory value";
std::optional<int64_t> ParseMemory(std::string_view text);

// Whether a single server never reads the setting.
bool IsClusterSetting(const Setting& setting);

// Whether `name` is a setting with When::kShared.
bool IsSharedSetting(std::string_view name);

inline bool IsStoredByCluster(const Setting& setting) {
  return setting.when == When::kShared || setting.name == "requirepass";
}

}  // namespace server
