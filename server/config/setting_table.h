// The settings as data: what each is called, what it may be, what it is unless set, and where in
// Settings it is kept. Names, ranges, defaults and error texts are those of Redis 7.0 where Redis
// has the setting.
//
// Servers are started with files that were written for Redis or Valkey, of any version. So a
// setting of theirs that could change nothing here is Ignored: accepted, remembered, and named in a
// warning if it asks for something. One of which this server has a single choice is Fixed to that:
// the start goes on with a warning (adapted_values.h), CONFIG SET refuses. Settings are Refused, or
// Fixed for the start as well, where ignoring them would lose data or weaken security.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "server/config/settings.h"

namespace server {

using Arguments = std::span<const std::string>;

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
// Values that take several arguments, or have a syntax of their own. `parse` returns what is wrong.
struct SpecialKind {
  std::string (*parse)(Settings&, Arguments);
  std::string (*format)(const Settings&);
  void (*clear)(Settings&);  // Before the first line of a source; null: the lines just replace.
};
struct FixedKind {
  std::string_view value;
  std::string_view why;      // Completes: only '<value>' is accepted: ...
  bool is_required = false;  // Also at the start.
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
  kAtStartHere,  // In Redis it may: so the value that it has already is taken.
  kAnyTime,
};

struct Setting {
  std::string_view name;
  When when;
  std::string_view default_text;
  SettingKind kind;
  std::string_view help = {};   // For --help and docs/configuration.md.
  std::string_view alias = {};  // Another name of the same setting.
  bool only_in_files = false;   // CONFIG does not know it, as that of Redis 7.0 does not.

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

// Those of AllSettings that are Redis's or Valkey's alone (foreign_settings.cc).
std::span<const Setting> ForeignSettings();

// By name or alias, in any case; null when there is none.
const Setting* FindSetting(std::string_view name);

// Writes the arguments' value into `settings`; returns what is wrong with them, or an empty string
// (then nothing else can be wrong with this one setting). Nothing is changed on error.
std::string SetFromArguments(const Setting& setting, Arguments arguments, Settings& settings);

// As CONFIG GET shows it.
std::string FormatValue(const Setting& setting, const Settings& settings);

// As a line of a configuration file, without the line end.
std::string FormatLine(const Setting& setting, const Settings& settings);

// For values: "100", "1k" (1000), "1kb" or Kubernetes's "1Ki" (1024), likewise for m, g and t, in
// any case.
inline constexpr std::string_view kNotMemory = "argument must be a memory value";
std::optional<int64_t> ParseMemory(std::string_view text);

// Whether CONFIG SET reaches all nodes with cluster-standalone. These settings decide how commands
// run, which happens on the leader whichever node the client has reached.
bool IsSharedSetting(std::string_view name);

}  // namespace server
