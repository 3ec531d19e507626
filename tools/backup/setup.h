// The users and settings in a backup, as AUX fields that Redis skips:
//
//   loomcache-user     a line of ACL LIST: "user <name> <rules>"
//   loomcache-setting  "<name> <value>", for each shared setting that differs from its default
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/transfer/changes/segment.h"
#include "tools/administration/frame/arguments.h"
#include "tools/backup/rdb_relay.h"
#include "tools/client/connection.h"

namespace backup {

inline constexpr std::string_view kUserField = "loomcache-user";
inline constexpr std::string_view kSettingField = "loomcache-setting";

enum class Defaults { kLeftOut, kIncluded };  // Settings that have their default value.

// Appends those that the command line does not leave out.
client::Status ReadSetup(client::Connection& node, const administration::Arguments& arguments,
                         Fields& fields, Defaults defaults = Defaults::kLeftOut);
inline constexpr std::string_view kSetupRights =
    "+acl|list +overview, or use --no-users and --no-settings";

// The same with the functions and indexes, and without a stamp.
client::Result<server::StampedDefinitions> ReadDefinitions(
    client::Connection& node, const administration::Arguments& arguments,
    Defaults defaults = Defaults::kLeftOut);
inline constexpr std::string_view kDefinitionRights =
    "+function|list +ft._list +acl|list +overview, or use --no-users and --no-settings";

std::vector<std::string> UserNamesIn(const Fields& fields);

// What a restore sends, and what it tells its user about the rest.
struct SetupPlan {
  std::vector<client::Words> commands;
  std::vector<std::string> notes;
  size_t equal = 0;  // The target has these already.
};

// A cluster stores what a command sets, and then ignores its configuration. So the plans leave out
// what the target has already, and the users that a cluster's configuration defines.
struct TargetUsers {
  std::string own;                   // It runs the restore.
  std::vector<client::Reply> lists;  // ACL LIST of each master.
  client::Reply configured;          // Names, from OVERVIEW SETUP.
};
SetupPlan PlanUsers(const Fields& fields, const TargetUsers& target);
// `present` has the settings of each master. It is empty if they cannot be read. A standby takes
// any maxmemory-policy, because it evicts only once it stands in for its source.
SetupPlan PlanSettings(const Fields& fields, const std::vector<client::Reply>& present,
                       bool is_standby = false);
// Whether this command of such a plan could make the target refuse a large value.
bool LimitsSizes(const client::Words& set);

}  // namespace backup
