#include "server/call/access.h"

#include <algorithm>

#include "server/call/errors.h"
#include "server/call/key_positions.h"

namespace server {
namespace {

using acl::CommandEntry;
using acl::Denied;

using acl::kReadsAndWrites;

// SET and BITFIELD read or write depending on their options. Their key specifications cover both.
uint8_t AccessOf(const CommandEntry& entry, const Command& command,
                 std::span<const std::string_view> args, size_t key) {
  const uint8_t access = entry.key_access[std::min(key, entry.key_access.size() - 1)];
  const size_t options_at = command.Has(kReadsIfGet) ? 3 : 2;
  const auto has = [options = args.subspan(std::min(options_at, args.size()))](auto option) {
    return std::ranges::any_of(
        options, [option](auto arg) { return commands::EqualsIgnoreCase(arg, option); });
  };
  if (command.Has(kReadsIfGet)) return has("get") ? kReadsAndWrites : acl::kWrites;
  if (command.Has(kWritesByOption)) {
    return has("set") || has("incrby") ? kReadsAndWrites : acl::kReads;
  }
  return access;
}

std::vector<acl::KeyUse> KeysOf(const acl::Catalogue& catalogue, const Command& command,
                                std::span<const std::string_view> args) {
  // A sharded channel determines the slot, but is not a key ("not_key").
  if ((command.flags & kPubSub) != 0) return {};
  std::vector<acl::KeyUse> keys;
  const CommandEntry& entry = catalogue[catalogue.IdOf(command)];
  const bool sound = ForEachKeyIndex(command, args, [&](size_t index) {
    keys.push_back({index, AccessOf(entry, command, args, keys.size())});
  });
  if (!sound) keys.clear();  // The handler will refuse it.
  // An HTTP command's second key stores the content type, which counts as part of the value. The
  // node derives its name from the first key.
  if (IsInternal(command) && keys.size() > 1) keys.resize(1);
  return keys;
}

std::string Explain(const acl::Verdict& verdict, const Command& command, const acl::User& user) {
  if (verdict.denied == Denied::kKey) return "No permissions to access a key";
  if (verdict.denied == Denied::kChannel) return "No permissions to access a channel";
  return "User " + user.name() + " has no permissions to run the '" +
         std::string(GrantedName(command)) + "' command";
}

}  // namespace

acl::Verdict CheckAccess(const acl::User& user, const Command& command,
                         std::span<const std::string_view> args) {
  const acl::Catalogue& catalogue = user.commands();
  std::vector<acl::KeyUse> keys;
  if (!user.all_keys()) keys = KeysOf(catalogue, command, args);
  return user.Check({.command = catalogue.IdOf(command), .args = args, .keys = keys});
}

bool MayReadAllKeys(const acl::User& user, const Command& command,
                    std::span<const std::string_view> args) {
  const acl::Catalogue& catalogue = user.commands();
  const std::vector<acl::KeyUse> keys = KeysOf(catalogue, command, args);
  return user.AllowsWithAllKeys({.command = catalogue.IdOf(command), .args = args, .keys = keys},
                                acl::kReads);
}

bool MayRunOnSomeKey(const acl::User& user, const Command& command) {
  const std::string_view args[] = {command.name};
  return user.Check({.command = user.commands().IdOf(command), .args = args, .keys = {}}).denied ==
         acl::Denied::kNo;
}

std::string_view GrantedName(const Command& command) {
  return command.granted_as.empty() ? command.name : command.granted_as;
}

std::string AccessError(const acl::Verdict& verdict, const Command& command,
                        const acl::User& user) {
  return "NOPERM " + Explain(verdict, command, user);
}

std::string ScriptAccessError(const acl::Verdict& verdict, const Command& command,
                              const acl::User& user) {
  return "ERR ACL failure in script: " + Explain(verdict, command, user);
}

acl::Denial DenialOf(const acl::Verdict& verdict, const Command& command,
                     std::span<const std::string_view> args, const std::string& user) {
  const bool of_command = verdict.denied == Denied::kCommand;
  return {.reason = verdict.denied,
          .context = "lua",
          .object = std::string(of_command ? command.name : args[verdict.index]),
          .user = user};
}

std::string DryRunText(const acl::Verdict& verdict, const Command& command,
                       std::span<const std::string_view> args, const acl::User& user) {
  if (verdict.denied == Denied::kCommand) return Explain(verdict, command, user);
  const std::string begin = "User " + user.name() + " has no permissions to ";
  const std::string_view what = verdict.denied == Denied::kKey ? "key" : "channel";
  return begin + "access the '" + commands::Excerpt(args[verdict.index]) + "' " + std::string(what);
}

}  // namespace server
