// The commands that define, describe and drop indexes and aliases.
#include <algorithm>
#include <set>
#include <utility>

#include "base/field_codec.h"
#include "server/api/services.h"
#include "server/call/errors.h"
#include "server/commands/session/session_call.h"
#include "server/families/search/broadcast.h"
#include "server/families/search/family.h"
#include "server/families/search/queries/description.h"
#include "server/families/search/synonyms.h"
#include "server/families/search/whole_index.h"
#include "server/partition/execution/errors.h"
#include "server/platform/acl/user.h"
#include "server/platform/config/settings.h"

namespace server::search {
namespace {

constexpr size_t kDefinitionBytesMax = 256 << 10;
constexpr size_t kNamesMax = 1000;  // Of indexes and aliases together.
constexpr std::string_view kIndexExists = "Index already exists";
constexpr std::string_view kNameTooLong = "ERR The name of an index is limited to 1024 bytes";
constexpr std::string_view kDefinitionTooLong =
    "ERR The definition of an index is limited to 256 KiB";
constexpr std::string_view kForeignIndex =
    "NOPERM The prefixes of the index cover keys for which this user lacks permissions";

// Which indexes the user of a command may define or change. An edit of the catalog keeps a copy,
// because an index or alias may be replaced before the edit runs.
class IndexRights {
 public:
  explicit IndexRights(const SessionCall& call)
      : user_(call.session.login.rights), command_(&call.command), name_(call.args[1]) {}

  // Whether the user has this access to every key that the definition can cover.
  bool Allow(std::string_view definition, uint8_t access) const {
    if (user_ == nullptr) return true;
    const auto allows = [&](std::string_view prefix) {
      const std::string_view args[] = {command_->name, name_, prefix};
      const acl::KeyUse keys[] = {{.index = 2, .access = access, .is_prefix = true}};
      return user_->Check({user_->commands().IdOf(*command_), args, keys}).denied ==
             acl::Denied::kNo;
    };
    const queries::Result<SchemaPtr> schema = SchemaOf(definition);
    return schema ? std::ranges::all_of((*schema)->prefixes, allows) : allows("");
  }

  // The same for an index or alias. True if there is none of this name.
  bool Allow(const DefinitionSet& all, std::string_view name, uint8_t access) const {
    const std::optional<IndexDefinition> index = FindIndex(all, name);
    return !index || Allow(index->bytes, access);
  }

 private:
  acl::UserPtr user_;  // Null: it may do everything.
  const Command* command_;
  std::string name_;
};

DefinitionChanges Put(std::string entry, std::string bytes) {
  return std::vector<DefinitionChange>{{std::move(entry), std::move(bytes)}};
}

DefinitionChanges PutNew(const DefinitionSet& present, std::string entry, std::string bytes) {
  if (present.NamesWith(kFamily.definitions).size() >= kNamesMax)
    return std::unexpected<std::string>("ERR There are 1000 indexes and aliases already");
  return Put(std::move(entry), std::move(bytes));
}

queries::Result<std::string> EncodeSchema(const std::vector<std::string>& words) {
  std::string bytes = base::EncodeFields(words);
  if (bytes.size() > kDefinitionBytesMax) return std::unexpected(std::string(kDefinitionTooLong));
  const queries::Result<SchemaPtr> schema = SchemaOf(bytes);
  if (!schema) return std::unexpected(schema.error());
  return bytes;
}

// Returns false after an error reply.
bool MayDefine(SessionCall& call) {
  const bool fits = call.args[1].size() <= kNameBytesMax;
  if (!fits) {
    call.reply.Error(kNameTooLong);
  } else if (call.session.database != 0) {
    call.reply.Error("ERR Cannot create index on db != 0");
  }
  return fits && call.session.database == 0;
}

// Such an index has older keys here, which its user does not expect to be deleted with it.
bool SkipsInitialScan(std::string_view definition) {
  const queries::Result<SchemaPtr> schema = SchemaOf(definition);
  return schema && !(*schema)->initial_scan_skips.empty();
}

bool IsTemporary(std::string_view definition) {
  const queries::Result<SchemaPtr> schema = SchemaOf(definition);
  return schema && (*schema)->temporary_s != 0;
}

// A temporary index deletes its keys in the name of no user. Returns the error, or nothing.
std::string_view RefusalOfTemporary(const SessionCall& call) {
  if (call.node.state.settings->replicaof) return kReadOnlyReplicaError;
  const acl::User* user = call.session.login.rights.get();
  if (user == nullptr) return {};
  const std::string_view args[] = {"ft.dropindex", call.args[1], "dd"};
  const acl::Attempt drop = {user->commands().IdOf(*FindCommand(args[0])), args, {}};
  if (user->AllowsWithAllKeys(drop, acl::kWrites)) return {};
  return "NOPERM TEMPORARY needs the right to run FT.DROPINDEX, and to write all keys";
}

DefinitionChanges PutAlias(const DefinitionSet& present, const std::string& alias,
                           const std::string& name, bool replaces) {
  if (present.Find(IndexEntry(name)) == nullptr)
    return std::unexpected<std::string>("Unknown index name (or name is an alias itself)");
  if (present.Find(IndexEntry(alias)) != nullptr)
    return std::unexpected<std::string>("Alias conflicts with an existing index name");
  if (present.Find(AliasEntry(alias)) == nullptr) return PutNew(present, AliasEntry(alias), name);
  return replaces ? Put(AliasEntry(alias), name)
                  : std::unexpected<std::string>("Alias already exists");
}

void SetAlias(SessionCall& call, bool replaces) {
  if (IsRepeatedBroadcast(call)) return call.reply.Ok();
  if (!MayDefine(call)) return;
  const auto edit = [alias = std::string(call.args[1]), name = std::string(call.args[2]),
                     rights = IndexRights(call),
                     replaces](const DefinitionSet& present) -> DefinitionChanges {
    if (!rights.Allow(present, name, acl::kReads) ||
        (replaces && !rights.Allow(present, alias, acl::kWrites)))
      return std::unexpected(std::string(kForeignIndex));
    return PutAlias(present, alias, name, replaces);
  };
  ChangeCatalog(call.node, edit, DeferBroadcast(call));
}

void DropNamed(SessionCall& call, bool with_keys) {
  if (IsRepeatedBroadcast(call)) return call.reply.Ok();
  if (with_keys && call.node.state.settings->replicaof)
    return call.reply.Error(kReadOnlyReplicaError);
  const std::optional<IndexDefinition> index = FindIndex(call, call.args[1]);
  if (!index) return call.reply.Error(kUnknownIndex);
  if (!IndexRights(call).Allow(index->bytes, acl::kWrites)) return call.reply.Error(kForeignIndex);
  const AliasUse alias = AliasUseOf(call, *index);
  if (!with_keys) return DropDefinition(call.node, *index, alias, DeferBroadcast(call));
  if (SkipsInitialScan(index->bytes))
    return call.reply.Error(
        "ERR An index with SKIPINITIALSCAN can be dropped only without its keys");
  DropWithKeys(call.node, *index, alias, {.forwards = true, .rights = call.session.login.rights},
               DeferBroadcast(call), call.command.name);
}

// Takes the words of FT.SYNUPDATE.
DefinitionChanges AddSynonyms(const DefinitionSet& present, std::span<const std::string> command) {
  const std::optional<IndexDefinition> index = FindIndex(present, command[1]);
  if (!index) return std::unexpected(std::string(kUnknownIndex));
  // An export sorts the words, so any of them can become the first, where it would be the option.
  const auto is_option = [](const std::string& word) {
    return base::EqualsIgnoreCase(word, "skipinitialscan");
  };
  if (std::ranges::any_of(command.subspan(3), is_option))
    return std::unexpected<std::string>("ERR SKIPINITIALSCAN is not supported");
  queries::Result<std::string> bytes = WithSynonyms(index->bytes, command[2], command.subspan(3));
  if (!bytes) return std::unexpected(bytes.error());
  if (bytes->size() > kDefinitionBytesMax) return std::unexpected(std::string(kDefinitionTooLong));
  return *bytes == index->bytes ? DefinitionChanges()
                                : Put(IndexEntry(index->name), std::move(*bytes));
}

void ExportIndex(const std::string& name, std::string_view definition, DefiningCommands& commands) {
  auto words = base::DecodeFields<std::vector<std::string_view>>(definition);
  // The commands must be ones that FT.CREATE accepts.
  if (const queries::Result<SchemaPtr> schema = SchemaOf(definition); schema && words) {
    const std::vector<size_t>& skips = (*schema)->initial_scan_skips;
    for (auto skip = skips.rbegin(); skip != skips.rend(); ++skip)
      words->erase(words->begin() + static_cast<ptrdiff_t>(*skip));
  }
  queries::Words rest = words ? queries::Words(*words) : queries::Words();
  const std::vector<SynonymGroup> groups = TakeSynonyms(rest);
  const auto add = [&commands](std::vector<std::string> head, queries::Words tail) {
    for (const std::string_view word : tail) head.emplace_back(word);
    commands.push_back(std::move(head));
  };
  add({"FT.CREATE", name}, rest);
  for (const SynonymGroup& group : groups)
    add({"FT.SYNUPDATE", name, std::string(group.name)}, group.words);
}

void WriteCommands(const DefiningCommands& commands, resp::Writer& reply) {
  reply.Array(commands.size());
  for (const std::vector<std::string>& command : commands) {
    reply.Array(command.size());
    for (const std::string& word : command) reply.Bulk(word);
  }
}

// Removes what has the command's name from `all`, and returns what takes its place.
DefinitionChanges Replace(std::span<const std::string> command, DefinitionSet& all) {
  if (command.size() >= 4 && command[0] == "FT.SYNUPDATE") return AddSynonyms(all, command);
  const bool is_index = command.size() >= 3 && command[0] == "FT.CREATE";
  const bool is_alias = command.size() == 3 && command[0] == "FT.ALIASADD";
  if (!is_index && !is_alias)
    return std::unexpected<std::string>("ERR It defines no index or alias");
  const std::string& name = command[1];
  if (name.size() > kNameBytesMax) return std::unexpected(std::string(kNameTooLong));
  if (is_alias) {
    for (const std::string& entry : EntriesOf(all, name)) all.all.erase(entry);
    return PutAlias(all, name, command[2], /*replaces=*/true);
  }
  queries::Result<std::string> bytes = EncodeSchema({command.begin() + 2, command.end()});
  if (!bytes) return std::unexpected(bytes.error());
  all.all.erase(AliasEntry(name));
  all.all.erase(IndexEntry(name));
  return PutNew(all, IndexEntry(name), std::move(*bytes));
}

}  // namespace

DefiningCommands ExportCatalog(const DefinitionSet& all, bool for_replica) {
  std::set<std::string> left_out;
  DefiningCommands commands;
  for (const std::string& entry : all.NamesWith(kIndexPrefix)) {
    if (for_replica && IsTemporary(all.Find(entry)->bytes)) {
      left_out.insert(entry);
      continue;
    }
    ExportIndex(entry.substr(kIndexPrefix.size()), all.Find(entry)->bytes, commands);
  }
  for (const std::string& entry : all.NamesWith(kAliasPrefix)) {
    const std::string& index = all.Find(entry)->bytes;
    if (!left_out.contains(IndexEntry(index)))
      commands.push_back({"FT.ALIASADD", entry.substr(kAliasPrefix.size()), index});
  }
  return commands;
}

std::string ImportIntoCatalog(std::span<const std::string> command, DefinitionSet& all) {
  const DefinitionChanges changes = Replace(command, all);
  if (!changes) return changes.error();
  for (const DefinitionChange& change : *changes)
    all.all[change.name].bytes = change.bytes.value_or("");
  return {};
}

void Create(SessionCall& call) {
  if (IsRepeatedBroadcast(call)) return call.reply.Ok();
  if (!MayDefine(call)) return;
  // LangGraph repeats its FT.CREATE before each write.
  if (FindIndex(call, call.args[1])) return call.reply.Error(kIndexExists);
  queries::Result<std::string> bytes = EncodeSchema({call.args.begin() + 2, call.args.end()});
  if (!bytes) return call.reply.Error(bytes.error());
  if (!SchemaOf(*bytes).value()->synonyms.empty())
    return call.reply.Error("ERR Unknown argument `SYNONYMS`: use FT.SYNUPDATE");
  if (SkipsInitialScan(*bytes))
    return call.reply.Error("ERR SKIPINITIALSCAN is not supported: existing keys are indexed too");
  if (IsTemporary(*bytes) && !RefusalOfTemporary(call).empty())
    return call.reply.Error(RefusalOfTemporary(call));
  if (!IndexRights(call).Allow(*bytes, acl::kReads)) return call.reply.Error(kForeignIndex);
  const auto edit = [name = std::string(call.args[1]),
                     bytes = std::move(*bytes)](const DefinitionSet& present) -> DefinitionChanges {
    if (FindIndex(present, name)) return std::unexpected(std::string(kIndexExists));
    return PutNew(present, IndexEntry(name), bytes);
  };
  ChangeCatalog(call.node, edit, DeferBroadcast(call));
}

void Alter(SessionCall& call) {
  if (IsRepeatedBroadcast(call)) return call.reply.Ok();
  if (!MayDefine(call)) return;
  if (!base::EqualsIgnoreCase(call.args[2], "schema") ||
      !base::EqualsIgnoreCase(call.args[3], "add"))
    return call.reply.Error("ERR FT.ALTER supports only SCHEMA ADD");
  const auto edit = [name = std::string(call.args[1]), rights = IndexRights(call),
                     added = std::vector<std::string>(call.args.begin() + 4, call.args.end())](
                        const DefinitionSet& present) -> DefinitionChanges {
    const std::optional<IndexDefinition> index = FindIndex(present, name);
    auto words = base::DecodeFields<std::vector<std::string>>(index ? index->bytes : "");
    if (!index || !words) return std::unexpected(std::string(kUnknownIndex));
    if (!rights.Allow(index->bytes, acl::kWrites))
      return std::unexpected(std::string(kForeignIndex));
    // The new words must be fields by themselves, or they would be options of the last old field.
    const queries::Result<SchemaPtr> old = SchemaOf(index->bytes);
    std::vector<std::string> alone = {"ON", old && (*old)->on_json ? "JSON" : "HASH", "SCHEMA"};
    alone.insert(alone.end(), added.begin(), added.end());
    if (const auto valid = EncodeSchema(alone); !valid) return std::unexpected(valid.error());
    words->insert(words->end(), added.begin(), added.end());
    queries::Result<std::string> bytes = EncodeSchema(*words);
    if (!bytes) return std::unexpected(bytes.error());
    return Put(IndexEntry(index->name), std::move(*bytes));
  };
  ChangeCatalog(call.node, edit, DeferBroadcast(call));
}

void DropIndex(SessionCall& call) {
  const bool with_keys = call.args.size() == 3 && base::EqualsIgnoreCase(call.args[2], "dd");
  // redis-py sends an empty word instead of DD.
  const bool is_plain = call.args.size() == 2 || (call.args.size() == 3 && call.args[2].empty());
  if (!with_keys && !is_plain) return call.reply.Error(commands::kSyntaxError);
  DropNamed(call, with_keys);
}

void Drop(SessionCall& call) {
  const std::string_view option = call.args.size() == 3 ? call.args[2] : "";
  if (call.args.size() > 3 || !(option.empty() || base::EqualsIgnoreCase(option, "keepdocs")))
    return call.reply.Error(commands::kSyntaxError);
  DropNamed(call, /*with_keys=*/option.empty());
}

void UpdateSynonyms(SessionCall& call) {
  if (!FindIndex(call, call.args[1])) return call.reply.Error(kUnknownIndex);
  size_t size = 0;
  for (const std::string_view word : call.args) size += word.size() + 1;
  if (size > kDefinitionBytesMax) return call.reply.Error(kDefinitionTooLong);
  const auto edit = [command = std::vector<std::string>(call.args.begin(), call.args.end()),
                     rights =
                         IndexRights(call)](const DefinitionSet& present) -> DefinitionChanges {
    if (!rights.Allow(present, command[1], acl::kWrites))
      return std::unexpected(std::string(kForeignIndex));
    return AddSynonyms(present, command);
  };
  ChangeCatalog(call.node, edit, call.session.Defer());
}

void DumpSynonyms(SessionCall& call) {
  const std::optional<IndexDefinition> index = FindIndex(call, call.args[1]);
  if (!index) return call.reply.Error(kUnknownIndex);
  const queries::Result<SchemaPtr> schema = SchemaOf(index->bytes);
  if (!schema) return call.reply.Error(schema.error());
  call.reply.Map((*schema)->synonym_groups.size());
  for (const auto& [word, groups] : (*schema)->synonym_groups) {
    call.reply.Bulk(word);
    call.reply.Array(groups.size());
    for (const std::string& group : groups) call.reply.Bulk(group);
  }
}

void List(SessionCall& call) {
  const DefinitionsPtr all = call.session.database == 0 ? call.node.state.counters.definitions.Get()
                                                        : std::make_shared<const DefinitionSet>();
  if (call.args.size() == 2 && base::EqualsIgnoreCase(call.args[1], "definitions"))
    return WriteCommands(ExportCatalog(*all, /*for_replica=*/false), call.reply);
  if (call.args.size() != 1) return call.reply.Error(commands::kSyntaxError);
  const std::vector<std::string> entries = all->NamesWith(kIndexPrefix);
  call.reply.Set(entries.size());
  for (const std::string& entry : entries) call.reply.Bulk(entry.substr(kIndexPrefix.size()));
}

void Info(SessionCall& call) {
  const std::optional<IndexDefinition> index = FindIndex(call, call.args[1]);
  // Some libraries look for one of these texts, and some for the other.
  if (!index) return call.reply.Error("Unknown index name: no such index");
  const queries::Result<SchemaPtr> schema = SchemaOf(index->bytes);
  if (!schema) return call.reply.Error(schema.error());
  const auto describe = [name = index->name, schema = *schema, version = call.reply.version(),
                         cursors = call.node.state.counters.cursors.CountOf(index->name)](
                            const IndexStatus& status, uint64_t count) {
    queries::IndexFigures figures{};
    figures.documents = count;
    figures.memory_bytes = status.memory_bytes;
    figures.failures = status.failures;
    figures.pending = status.unscanned;
    figures.unlinked = status.unlinked;
    figures.cursors = cursors;
    figures.share_indexed =
        1 - static_cast<double>(status.unscanned) /
                static_cast<double>(std::max({status.keys, status.unscanned, uint64_t{1}}));
    figures.is_stopped = status.last_failure == kIndexStopped;
    figures.last_failure = status.last_failure;
    figures.last_failed_key = status.last_failed_key;
    std::string out;
    resp::Writer reply(out, version);
    queries::DescribeIndex(name, *schema, figures, reply);
    return out;
  };
  Gather(call, DescriptionOf(*index, describe));
}

void AliasAdd(SessionCall& call) { SetAlias(call, /*replaces=*/false); }
void AliasUpdate(SessionCall& call) { SetAlias(call, /*replaces=*/true); }

void AliasDel(SessionCall& call) {
  if (IsRepeatedBroadcast(call)) return call.reply.Ok();
  if (!MayDefine(call)) return;
  const auto edit = [alias = std::string(call.args[1]), rights = IndexRights(call)](
                        const DefinitionSet& present) -> DefinitionChanges {
    const std::string entry = AliasEntry(alias);
    if (present.Find(entry) == nullptr) return std::unexpected<std::string>("Alias does not exist");
    if (!rights.Allow(present, alias, acl::kWrites))
      return std::unexpected(std::string(kForeignIndex));
    return std::vector<DefinitionChange>{{entry, std::nullopt}};
  };
  ChangeCatalog(call.node, edit, DeferBroadcast(call));
}

}  // namespace server::search
