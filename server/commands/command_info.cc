#include "server/commands/command_info.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "server/api/services.h"
#include "server/call/errors.h"
#include "server/call/family.h"
#include "server/call/key_positions.h"
#include "server/call/numbers.h"
#include "server/commands/docs/doc_replies.h"
#include "server/platform/config/glob.h"

namespace server::commands {
namespace {

struct FlagName {
  Flags flag;
  std::string_view name;
};

// In the order in which Redis prints them.
constexpr FlagName kFlagNames[] = {
    {kWrite, "write"},
    {kRead, "readonly"},
    {kGrows, "denyoom"},
    {kAdmin, "admin"},
    {kPubSub, "pubsub"},
    {kNoScript, "noscript"},
    {kBlocking, "blocking"},
    {kLoading, "loading"},
    {kStale, "stale"},
    {kSkipMonitor, "skip_monitor"},
    {kSkipSlowlog, "skip_slowlog"},
    {kAsking, "asking"},
    {kFast, "fast"},
    {kNoAuth, "no_auth"},
    {kNoMandatoryKeys, "no_mandatory_keys"},
    {kNoAsyncLoading, "no_async_loading"},
    {kNoMulti, "no_multi"},
    {kMovableKeys, "movablekeys"},
    {kAllowBusy, "allow_busy"},
};

struct GroupCategory {
  std::string_view group;
  std::string_view category;
};

// Groups whose name implies a category, in the order of categories in Redis.
constexpr GroupCategory kGroupCategories[] = {
    {"set", "set"},
    {"sorted-set", "sortedset"},
    {"list", "list"},
    {"hash", "hash"},
    {"string", "string"},
    {"bitmap", "bitmap"},
    {"hyperloglog", "hyperloglog"},
    {"geo", "geo"},
    {"stream", "stream"},
};

// "config|get" names a subcommand.
const Command* FindByFullName(const CommandNames& names, std::string_view name) {
  const size_t bar = name.find('|');
  const Command* row = names.Find(name.substr(0, bar));
  if (row == nullptr || bar == std::string_view::npos) return row;
  return FindSubcommand(*row, name.substr(bar + 1));
}

void ReplyInfo(resp::Writer& reply, const Command& row) {
  const CommandDoc& doc = DocOf(row.name);
  reply.Array(10);
  reply.Bulk(row.name);
  reply.Integer(row.arity);
  const std::vector<std::string_view> flags = FlagNames(row);
  reply.Set(flags.size());
  for (const std::string_view flag : flags) reply.Simple(flag);
  reply.Integer(row.keys.first);
  reply.Integer(row.keys.last);
  reply.Integer(row.keys.step);
  const std::vector<std::string_view> categories = CategoryNames(row);
  reply.Set(categories.size());
  for (const std::string_view category : categories) reply.Simple("@" + std::string(category));
  ReplyTips(reply, doc);
  ReplyKeySpecs(reply, doc);
  row.subcommands.empty() ? reply.Set(0) : reply.Array(row.subcommands.size());
  for (const Command& subcommand : row.subcommands) ReplyInfo(reply, subcommand);
}

void ReplyAll(resp::Writer& reply) {
  reply.Array(PublicCommands().size());
  for (const Command* row : PublicCommands()) ReplyInfo(reply, *row);
}

// Describing a row is slow, so each is described once, however often a client names it.
void ReplyForRows(resp::Writer& reply, std::span<const Command* const> rows,
                  void (*describe)(resp::Writer&, const Command&)) {
  std::map<const Command*, std::string> described;
  for (const Command* row : rows) {
    const auto [entry, is_new] = described.try_emplace(row);
    if (is_new) {
      resp::Writer writer(entry->second, reply.version());
      row != nullptr ? describe(writer, *row) : writer.Null();
    }
    reply.Raw(entry->second);
  }
}

// Returns the row of the command given to COMMAND GETKEYS, or null after an error reply.
const Command* ResolveGiven(SessionCall& call, std::span<const std::string_view> given) {
  const Command* const row = call.node.state.command_names.Resolve(given);
  if (row == nullptr) {
    call.reply.Error("ERR Invalid command specified");
  } else if ((row->flags & kPubSub) != 0 ||
             (row->keys.first == 0 && row->keys.count_at == 0 && row->keys.find == nullptr)) {
    call.reply.Error("ERR The command has no key arguments");
  } else if (!ArityFits(*row, given.size())) {
    call.reply.Error("ERR Invalid number of arguments specified for command");
  } else {
    return row;
  }
  return nullptr;
}

std::optional<std::vector<size_t>> KeysOfGiven(SessionCall& call, const Command& row,
                                               std::span<const std::string_view> given) {
  std::vector<size_t> keys;
  if (!ForEachKeyIndex(row, given, [&keys](size_t index) { keys.push_back(index); })) {
    if ((row.flags & kNoMandatoryKeys) != 0) return std::vector<size_t>();
    return call.reply.Fail("ERR Invalid arguments specified for command");
  }
  return keys;
}

// Replies with the names of the commands and subcommands that pass the filter.
template <typename Passes>
void ReplyNames(resp::Writer& reply, Passes passes) {
  std::vector<std::string_view> names;
  for (const Command* row : PublicCommands()) {
    if (passes(*row)) names.push_back(row->name);
    for (const Command& subcommand : row->subcommands) {
      if (passes(subcommand)) names.push_back(subcommand.name);
    }
  }
  reply.Array(names.size());
  for (const std::string_view name : names) reply.Bulk(name);
}

}  // namespace

std::vector<std::string_view> FlagNames(const Command& row) {
  std::vector<std::string_view> names;
  for (const FlagName& entry : kFlagNames) {
    if ((row.flags & entry.flag) != 0) names.push_back(entry.name);
  }
  return names;
}

std::vector<std::string_view> CategoryNames(const Command& row) {
  const auto has = [&row](Flags flag) { return (row.flags & flag) != 0; };
  std::vector<std::string_view> names;
  // A container touches no key itself, its subcommands do.
  const bool sorts = has(kKeyPatterns);
  const bool on_keys = has(kAsking) || (row.group == "generic" && row.subcommands.empty() &&
                                        !has(kConnection | kTransaction) && !sorts);
  if (on_keys || (has(kAllKeys) && FamilyOf(row) == nullptr)) names.push_back("keyspace");
  const bool is_container = !row.subcommands.empty();
  // It is unknown whether a script reads.
  if (has(kRead) && !has(kScripting)) names.push_back("read");
  if (has(kWrite)) names.push_back("write");
  for (const GroupCategory& entry : kGroupCategories) {
    const bool sortable =
        entry.group == "set" || entry.group == "sorted-set" || entry.group == "list";
    const bool in_group = row.group == entry.group && !is_container;
    if (in_group || (sorts && sortable)) names.push_back(entry.category);
  }
  if (const Family* family = FamilyOf(row)) names.push_back(family->category);
  if (has(kPubSub)) names.push_back("pubsub");
  if (has(kAdmin | kAdminCategory)) names.push_back("admin");
  names.push_back(has(kFast) ? "fast" : "slow");
  if (has(kBlocking)) names.push_back("blocking");
  if (has(kDangerous | kAdmin | kAdminCategory)) names.push_back("dangerous");
  if (has(kConnection)) names.push_back("connection");
  if (has(kTransaction)) names.push_back("transaction");
  if (has(kScripting) && !is_container) names.push_back("scripting");
  return names;
}

void CommandAll(SessionCall& call) { ReplyAll(call.reply); }

void CommandCount(SessionCall& call) {
  call.reply.Integer(static_cast<int64_t>(PublicCommands().size()));
}

void CommandInfo(SessionCall& call) {
  if (call.args.size() == 2) return ReplyAll(call.reply);
  std::vector<const Command*> rows;
  for (const std::string_view name : call.args.subspan(2))
    rows.push_back(FindByFullName(call.node.state.command_names, name));
  call.reply.Array(rows.size());
  ReplyForRows(call.reply, rows, ReplyInfo);
}

void CommandDocs(SessionCall& call) {
  std::vector<const Command*> rows;
  if (call.args.size() == 2) rows.assign(PublicCommands().begin(), PublicCommands().end());
  for (const std::string_view name : call.args.subspan(2)) {
    if (const Command* row = FindByFullName(call.node.state.command_names, name))
      rows.push_back(row);
  }
  call.reply.Map(rows.size());
  ReplyForRows(call.reply, rows, ReplyDocs);
}

void CommandList(SessionCall& call) {
  if (call.args.size() == 2) {
    return ReplyNames(call.reply, [](const Command&) { return true; });
  }
  if (call.args.size() != 5 || !EqualsIgnoreCase(call.args[2], "filterby")) {
    return call.reply.Error(kSyntaxError);
  }
  const std::string_view value = call.args[4];
  if (EqualsIgnoreCase(call.args[3], "module")) {
    return ReplyNames(call.reply, [value](const Command& row) {
      const Family* family = FamilyOf(row);
      return family != nullptr && family->module == value;
    });
  }
  if (EqualsIgnoreCase(call.args[3], "aclcat")) {
    return ReplyNames(call.reply, [value](const Command& row) {
      const std::vector<std::string_view> categories = CategoryNames(row);
      return std::any_of(categories.begin(), categories.end(), [value](std::string_view category) {
        return EqualsIgnoreCase(value, category);
      });
    });
  }
  if (EqualsIgnoreCase(call.args[3], "pattern")) {
    return ReplyNames(call.reply, [value](const Command& row) {
      return GlobMatch(value, row.name, GlobCase::kInsensitive);
    });
  }
  call.reply.Error(kSyntaxError);
}

void CommandGetKeys(SessionCall& call) {
  const std::span<const std::string_view> given = call.args.subspan(2);
  const Command* row = ResolveGiven(call, given);
  if (row == nullptr) return;
  const auto keys = KeysOfGiven(call, *row, given);
  if (!keys) return;
  call.reply.Array(keys->size());
  for (const size_t key : *keys) call.reply.Bulk(given[key]);
}

bool HasWord(std::span<const std::string_view> words, std::string_view wanted) {
  return std::ranges::any_of(
      words, [wanted](std::string_view word) { return EqualsIgnoreCase(word, wanted); });
}

// A row's key flags cover all uses of the command. This narrows them where the arguments allow it.
std::string_view FlagsByUse(const Command& row, std::span<const std::string_view> given, size_t key,
                            std::string_view flags) {
  constexpr std::string_view kReads = "RO access";
  constexpr std::string_view kOverwrites = "OW update";
  constexpr std::string_view kChanges = "RW access update";
  if (row.Has(kReadsIfGet)) return HasWord(given.subspan(3), "get") ? kChanges : kOverwrites;
  if (row.Has(kKeyPatterns) && row.Has(kWrite) && key > 0) return kOverwrites;
  if (row.name == "delex") return given.size() > 2 ? "RW delete" : "RM delete";
  if (row.name == "migrate") return "RW access delete";
  if (row.Has(kWritesByOption)) {
    return HasWord(given.subspan(2), "set") || HasWord(given.subspan(2), "incrby") ? kChanges
                                                                                   : kReads;
  }
  return flags;
}

void CommandGetKeysAndFlags(SessionCall& call) {
  const std::span<const std::string_view> given = call.args.subspan(2);
  const Command* row = ResolveGiven(call, given);
  if (row == nullptr) return;
  const auto keys = KeysOfGiven(call, *row, given);
  if (!keys) return;
  const std::span<const KeyDoc> specs = DocOf(row->name).key_specs();
  call.reply.Array(keys->size());
  // Keys are in the order of their specifications. Only the last specification covers several keys.
  std::string_view flags;
  for (size_t i = 0; i < keys->size(); ++i) {
    if (i < specs.size()) flags = specs[i].flags;
    call.reply.Array(2);
    call.reply.Bulk(given[(*keys)[i]]);
    ReplyDocFlags(call.reply, FlagsByUse(*row, given, i, flags));
  }
}

}  // namespace server::commands
