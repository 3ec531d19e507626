#include "server/call/access.h"

#include <algorithm>
#include <map>

#include "server/call/internal_command.h"
#include "server/call/key_positions.h"
#include "server/commands/command_categories.h"
#include "server/commands/docs/command_doc.h"
#include "server/commands/session/session.h"

namespace server {
namespace {

using acl::CommandEntry;
using acl::Denied;

constexpr uint8_t kReadsAndWrites = acl::kReads | acl::kWrites;

uint32_t CategoriesOf(const Command& row) {
  uint32_t bits = 0;
  for (const std::string_view name : commands::CategoryNames(row)) {
    bits |= acl::Catalogue::CategoryBit(name).value_or(0);
  }
  return bits;
}

acl::Channels ChannelsOf(std::string_view name) {
  if (name == "publish" || name == "spublish") return acl::Channels::kFirst;
  if (name == "subscribe" || name == "ssubscribe") return acl::Channels::kAll;
  return name == "psubscribe" ? acl::Channels::kPatterns : acl::Channels::kNone;
}

// One for each key specification, from the flags that COMMAND INFO shows of it.
std::vector<uint8_t> KeyAccessOf(const Command& row) {
  std::vector<uint8_t> access;
  for (const commands::KeyDoc& key : commands::DocOf(row.name).key_specs()) {
    const auto has = [&](std::string_view flag) {
      return key.flags.find(flag) != std::string::npos;
    };
    const bool writes = has("insert") || has("update") || has("delete");
    access.push_back(
        static_cast<uint8_t>((has("access") ? acl::kReads : 0) | (writes ? acl::kWrites : 0)));
  }
  if (access.empty()) access = {(row.flags & kWrite) != 0 ? kReadsAndWrites : acl::kReads};
  return access;
}

CommandEntry EntryOf(const Command& row) {
  return {.name = std::string(row.name),
          .categories = CategoriesOf(row),
          .for_anybody = (row.flags & kNoAuth) != 0,
          .channels = ChannelsOf(row.name),
          .key_access = KeyAccessOf(row),
          .rows = {&row}};
}

// Rules do not name internal commands: those of HTTP are what their counterpart is, and the others
// are for users who may do everything.
std::string_view CounterpartOf(std::string_view name) {
  if (name == "http.get") return "get";
  if (name == "http.put") return "set";
  return name == "http.delete" ? "del" : "";
}

// Some read only where an option asks for it, and their specification covers both.
uint8_t AccessOf(const CommandEntry& entry, const Command& command,
                 std::span<const std::string_view> args, size_t key) {
  const uint8_t access = entry.key_access[std::min(key, entry.key_access.size() - 1)];
  const size_t options_at = command.name == "set" ? 3 : 2;
  const auto has = [options = args.subspan(std::min(options_at, args.size()))](auto option) {
    return std::ranges::any_of(
        options, [option](auto arg) { return commands::EqualsIgnoreCase(arg, option); });
  };
  if (command.name == "set") return has("get") ? kReadsAndWrites : acl::kWrites;
  if (command.name == "bitfield") {
    return has("set") || has("incrby") ? kReadsAndWrites : acl::kReads;
  }
  return access;
}

std::vector<acl::KeyUse> KeysOf(const acl::Catalogue& catalogue, const Command& command,
                                std::span<const std::string_view> args) {
  // The name of a sharded channel tells the slot, and is no key ("not_key").
  if ((command.flags & kPubSub) != 0) return {};
  std::vector<acl::KeyUse> keys;
  const CommandEntry& entry = catalogue[catalogue.IdOf(command)];
  const bool sound = ForEachKeyIndex(command, args, [&](size_t index) {
    keys.push_back({index, AccessOf(entry, command, args, keys.size())});
  });
  if (!sound) keys.clear();  // The handler will refuse it.
  // The second one is where the content type is kept: part of the value.
  if (IsInternal(command) && keys.size() > 1) keys.resize(1);
  return keys;
}

}  // namespace

acl::CataloguePtr MakeCatalogue() {
  std::vector<CommandEntry> entries;
  std::map<std::string_view, const Command*> counterparts;
  for (const Command* row : AllCommands()) {
    if (!CounterpartOf(row->name).empty()) counterparts[CounterpartOf(row->name)] = row;
  }
  for (const Command* row : AllCommands()) {
    if (!CounterpartOf(row->name).empty()) continue;
    const auto container = static_cast<acl::CommandId>(entries.size());
    entries.push_back(EntryOf(*row));
    if (IsInternal(*row)) entries.back().categories = 0;
    if (const auto found = counterparts.find(row->name); found != counterparts.end()) {
      entries.back().rows.push_back(found->second);
    }
    for (const Command& subcommand : row->subcommands) {
      entries.push_back(EntryOf(subcommand));
      entries.back().container = container;
    }
  }
  return std::make_shared<const acl::Catalogue>(std::move(entries));
}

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

std::string_view GrantedName(const Command& command) {
  const std::string_view counterpart = CounterpartOf(command.name);
  return counterpart.empty() ? command.name : counterpart;
}

std::string AccessError(const acl::Verdict& verdict, const Command& command) {
  const std::string begin = "NOPERM this user has no permissions to ";
  if (verdict.denied == Denied::kKey) {
    return begin + "access one of the keys used as arguments";
  }
  if (verdict.denied == Denied::kChannel) {
    return begin + "access one of the channels used as arguments";
  }
  return begin + "run the '" + std::string(GrantedName(command)) + "' command";
}

std::string_view ScriptAccessError(const acl::Verdict& verdict) {
  if (verdict.denied == Denied::kKey) {
    return "ERR The user executing the script can't access at least one of the keys mentioned in "
           "the command arguments";
  }
  if (verdict.denied == Denied::kChannel) {
    return "ERR The user executing the script can't publish to the channel mentioned in the "
           "command";
  }
  return "ERR The user executing the script can't run this command or subcommand";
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
                       std::span<const std::string_view> args) {
  const std::string begin = "This user has no permissions to ";
  if (verdict.denied == Denied::kCommand) {
    return begin + "run the '" + std::string(command.name) + "' command";
  }
  const std::string_view what = verdict.denied == Denied::kKey ? "key" : "channel";
  return begin + "access the '" + std::string(args[verdict.index]) + "' " + std::string(what);
}

void SetUser(Session& session, const acl::Users& users, const acl::UserPtr& user) {
  session.user = user->name();
  session.rights = user->allows_all() ? nullptr : user;
  if (!NeedsPassword(users)) session.authenticated = true;
  session.restricted = session.paused || !session.authenticated || session.rights != nullptr;
}

}  // namespace server
