#include "tools/backup/subcommands.h"

#include <algorithm>
#include <cctype>

namespace backup {
namespace {

constexpr administration::Option kNameOption = {"name", "NAME",
                                                "The first part of dated names; default loomcache"};
constexpr administration::Option kRcloneOption = {"rclone", "PROGRAM", "The path of rclone"};
constexpr administration::Option kNoUsersOption = {"no-users", "", "Leave out the users"};
constexpr administration::Option kNoSettingsOption = {"no-settings", "", "Leave out the settings"};

constexpr administration::Option kBackupOptions[] = {
    {"into", "FOLDER", "Instead of FILE: a file with a dated name in this folder or remote"},
    {"keep", "N", "With --into: afterwards delete all but the newest N backups"},
    {"continuous", "", "With --into: keep running, and store every write"},
    {"keep-for", "PERIOD", "With --continuous: how far back a restore can go; default 7d"},
    {"interval", "SECONDS", "With --continuous: how often it stores the writes; default 10"},
    {"new-base", "", "With --continuous: begin with a new full copy"},
    {"redis-indexes", "", "Also write the search indexes for a Redis that has search"},
    {"valkey", "", "Write a file that Valkey loads, with the deadlines of hash fields"},
    kNameOption,
    kRcloneOption,
    kNoUsersOption,
    kNoSettingsOption};

constexpr administration::Option kRestoreOptions[] = {
    {"latest", "FOLDER", "Instead of FILE: the newest backup in this folder or remote"},
    {"until", "TIME", "With --latest: this moment of a continuous backup, in UTC"},
    {"output", "FILE", "With --latest: only write the moment as an RDB file; needs no server"},
    {"overwrite", "", "First delete all keys, functions and indexes of the target"},
    {"match", "PATTERN", "Only replace the keys that match, and keep all other data"},
    {"check", "", "Only check the file; needs no server"},
    {"no-memory-check", "", "Load the keys even if they seem too large for the target's memory"},
    {"no-indexes", "", "Leave out the search indexes"},
    kNameOption,
    kRcloneOption,
    kNoUsersOption,
    kNoSettingsOption};

constexpr administration::Subcommand kRows[] = {
    {"backup", "[FILE]", 0, 1, "Write one RDB file of one moment of the whole cluster",
     "FILE may be - for standard output, or REMOTE:PATH for rclone.", kBackupOptions, Backup},
    {"restore", "[FILE]", 0, 1, "Load a backup or an RDB file of Redis, and verify the result",
     "FILE may be - for standard input, or REMOTE:PATH for rclone.\n"
     "After an interruption, run the same command again.",
     kRestoreOptions, Restore},
};

bool IsSeriesName(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](unsigned char letter) {
    return std::isalnum(letter) != 0 || letter == '-' || letter == '_' || letter == '.';
  });
}

}  // namespace

std::span<const administration::Subcommand> Subcommands() { return kRows; }

Result<Location> LocationOf(const administration::Arguments& arguments,
                            const std::string& folder_option) {
  constexpr auto kUsage = administration::Failure::Kind::kUsage;
  const std::string rclone = arguments.Text("rclone").value_or("rclone");
  const std::string folder = arguments.Text(folder_option).value_or("");
  if (folder.empty() == arguments.operands.empty())
    return Fail("name either a file, or a folder with --" + folder_option, kUsage);
  if (!folder.empty()) {
    const std::string series = arguments.Text("name").value_or("loomcache");
    if (!IsSeriesName(series)) return Fail("--name takes letters, digits, -, _ and .", kUsage);
    return Location{Archive(folder, rclone), "", series};
  }
  for (const std::string option : {"name", "keep", "until", "output"}) {
    if (arguments.Has(option)) return Fail("--" + option + " needs --" + folder_option, kUsage);
  }
  const std::string& path = arguments.operands[0];
  const auto [parent, name] = SplitPath(path);
  if (name.empty() || IsLocalFolder(path))
    return Fail("'" + path + "' is not a file; name a folder with --" + folder_option, kUsage);
  return Location{Archive(parent, rclone), name, ""};
}

}  // namespace backup
