#include "tools/backup/setup.h"

#include <algorithm>

#include "server/platform/config/config.h"
#include "server/platform/config/machine_settings.h"
#include "tools/copier/indexes.h"

namespace backup {
namespace {

// These depend on the number of copies, or on the network.
constexpr std::string_view kSettingsOfSite[] = {"min-replicas-to-write", "min-replicas-max-lag",
                                                "proxy-protocol-from"};

client::Words WordsOf(std::string_view line) {
  client::Words words;
  while (!line.empty()) {
    const size_t end = std::min(line.find(' '), line.size());
    if (end > 0) words.emplace_back(line.substr(0, end));
    line.remove_prefix(std::min(end + 1, line.size()));
  }
  return words;
}

bool Lists(const client::Reply& list, const std::string& text) {
  return std::ranges::count(list.elements, text, &client::Reply::text) > 0;
}

bool AllHave(const std::vector<client::Reply>& nodes, std::string_view name,
             std::string_view value) {
  return !nodes.empty() && std::ranges::all_of(nodes, [&](const client::Reply& settings) {
    return !settings.Get(name).is_null() && settings.Get(name).text == value;
  });
}

bool AllEvict(const std::vector<client::Reply>& nodes) {
  return !nodes.empty() && std::ranges::none_of(nodes, [](const client::Reply& settings) {
    return settings.Get("maxmemory-policy").text == "noeviction";
  });
}

bool NeedsNoPassword(std::string_view line) {
  const client::Words words = WordsOf(line);
  return std::ranges::count(words, "nopass") > 0 && std::ranges::count(words, "on") > 0;
}

client::Status ReadUsers(client::Connection& node, Fields& fields) {
  const auto users = node.Call({"ACL", "LIST"});
  if (!users) return std::unexpected(users.error());
  for (const client::Reply& line : users->elements) fields.emplace_back(kUserField, line.text);
  return {};
}

client::Status ReadSettings(client::Connection& node, Fields& fields, Defaults wanted) {
  // CONFIG GET would need a right that also shows passwords.
  const auto setup = node.Call({"OVERVIEW", "SETUP"});
  if (!setup) return std::unexpected(setup.error());
  const client::Reply& values = setup->Get("settings");
  const auto defaults = server::Config::Load({});
  if (!defaults) return client::Fail(client::Code::kInvalid, "the default settings are invalid");
  for (const server::Setting& setting : server::AllSettings()) {
    const client::Reply& value = values.Get(setting.name);
    if (setting.when != server::When::kShared || value.is_null()) continue;
    const bool is_default = value.text == server::FormatValue(setting, defaults->settings());
    if (is_default && wanted == Defaults::kLeftOut) continue;
    fields.emplace_back(kSettingField, std::string(setting.name) + " " + value.text);
  }
  return {};
}

}  // namespace

client::Status ReadSetup(client::Connection& node, const administration::Arguments& arguments,
                         Fields& fields, Defaults defaults) {
  client::Status status;
  if (!arguments.Has("no-users")) status = ReadUsers(node, fields);
  return status && !arguments.Has("no-settings") ? ReadSettings(node, fields, defaults) : status;
}

client::Result<server::StampedDefinitions> ReadDefinitions(
    client::Connection& node, const administration::Arguments& arguments, Defaults defaults) {
  server::StampedDefinitions definitions;
  if (const auto read = ReadSetup(node, arguments, definitions.fields, defaults); !read)
    return std::unexpected(read.error());
  const auto libraries = node.Call({"FUNCTION", "LIST", "WITHCODE"});
  if (!libraries) return std::unexpected(libraries.error());
  for (const client::Reply& library : libraries->elements)
    definitions.libraries.push_back(library.Get("library_code").text);
  const auto indexes = node.Call({"FT._LIST", "DEFINITIONS"});
  if (!indexes) return std::unexpected(indexes.error());
  definitions.indexes = copier::CommandsIn(*indexes);
  return definitions;
}

SetupPlan PlanUsers(const Fields& fields, const TargetUsers& target) {
  std::string_view default_user;
  for (const client::Reply& line : target.lists.front().elements) {
    if (line.text.starts_with("user default ")) default_user = line.text;
  }
  SetupPlan plan;
  for (const auto& [field, line] : fields) {
    if (field != kUserField) continue;
    const client::Words words = WordsOf(line);
    if (words.size() < 2) continue;
    const std::string& name = words[1];
    const auto has_user = [&wanted = line](const client::Reply& list) {
      return Lists(list, wanted);
    };
    if (std::ranges::all_of(target.lists, has_user)) {
      if (name != "default") ++plan.equal;
    } else if (name == target.own) {
      plan.notes.push_back("The user " + name + " was not changed, because it runs this restore.");
    } else if (name == "default" && NeedsNoPassword(line) && !NeedsNoPassword(default_user)) {
      plan.notes.emplace_back("The user default was not changed: it would need no password.");
    } else if (Lists(target.configured, name)) {
      plan.notes.push_back("The user " + name +
                           " was not changed, because the target's configuration defines it.");
    } else {
      plan.notes.push_back("The user " + name + " has the passwords and rights of the backup now.");
      client::Words command = {"ACL", "SETUSER", name, "reset"};
      command.insert(command.end(), words.begin() + 2, words.end());
      plan.commands.push_back(std::move(command));
    }
  }
  return plan;
}

bool LimitsSizes(const client::Words& set) {
  return set[2] == "proto-max-bulk-len" || set[2].ends_with("-buffer-limit");
}

std::vector<std::string> UserNamesIn(const Fields& fields) {
  std::vector<std::string> names;
  for (const auto& [field, line] : fields) {
    if (const client::Words words = WordsOf(line); field == kUserField && words.size() >= 2)
      names.push_back(words[1]);
  }
  return names;
}

// The file may come from anywhere, so only shared settings are accepted. They name no files.
SetupPlan PlanSettings(const Fields& fields, const std::vector<client::Reply>& present,
                       bool is_standby) {
  SetupPlan plan;
  for (const auto& [field, line] : fields) {
    const size_t space = line.find(' ');
    if (field != kSettingField || space == std::string::npos) continue;
    const server::Setting* setting = server::FindSetting(line.substr(0, space));
    if (setting == nullptr || setting->when != server::When::kShared) {
      plan.notes.push_back("Not set, because it is no shared setting of this version: " + line);
    } else if (server::IsClusterSetting(*setting) || server::DescribesMachine(setting->name) ||
               std::ranges::count(kSettingsOfSite, setting->name) > 0) {
      plan.notes.push_back("Not set, because it describes the old machines: " + line +
                           (line.ends_with(' ') ? "\"\"" : ""));
    } else if (AllHave(present, setting->name, line.substr(space + 1))) {
      ++plan.equal;
    } else if (setting->name == "maxmemory-policy" && !is_standby && !AllEvict(present)) {
      plan.notes.push_back("Not set, because the target would begin to drop keys: " + line);
    } else {
      plan.notes.push_back("Set: " + line);
      plan.commands.push_back({"CONFIG", "SET", line.substr(0, space), line.substr(space + 1)});
    }
  }
  return plan;
}

}  // namespace backup
