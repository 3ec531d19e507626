// The commands that define, describe and drop indexes and aliases.
#include <algorithm>
#include <utility>

#include "server/call/errors.h"
#include "server/commands/api/services.h"
#include "server/commands/session/session_call.h"
#include "server/families/queries/description.h"
#include "server/families/search/family.h"
#include "server/families/search/whole_index.h"
#include "server/partition/errors.h"
#include "server/partition/field_codec.h"

namespace server::search {
namespace {

constexpr size_t kNameBytesMax = 1024;
constexpr size_t kDefinitionBytesMax = 256 << 10;
constexpr size_t kNamesMax = 1000;  // Of indexes and aliases together.
constexpr std::string_view kIndexExists = "Index already exists";

DefinitionChanges Put(std::string entry, std::string bytes) {
  return std::vector<DefinitionChange>{{std::move(entry), std::move(bytes)}};
}

DefinitionChanges PutNew(const DefinitionSet& present, std::string entry, std::string bytes) {
  if (present.NamesWith(kFamily.definitions).size() >= kNamesMax)
    return tl::unexpected<std::string>("ERR There are 1000 indexes and aliases already");
  return Put(std::move(entry), std::move(bytes));
}

queries::Result<std::string> EncodeSchema(const std::vector<std::string>& words) {
  std::string bytes = EncodeFields(words);
  if (bytes.size() > kDefinitionBytesMax)
    return tl::unexpected<std::string>("ERR The definition of an index is limited to 256 KiB");
  const queries::Result<SchemaPtr> schema = SchemaOf(bytes);
  if (!schema) return tl::unexpected(schema.error());
  // Each replica builds its index from the keys, also after a restart.
  if ((*schema)->skips_initial_scan)
    return tl::unexpected<std::string>("ERR SKIPINITIALSCAN is not supported");
  return bytes;
}

// Returns false after an error reply.
bool MayDefine(SessionCall& call) {
  const bool fits = call.args[1].size() <= kNameBytesMax;
  if (!fits) {
    call.reply.Error("ERR The name of an index is limited to 1024 bytes");
  } else if (call.session.database != 0) {
    call.reply.Error("ERR Cannot create index on db != 0");
  }
  return fits && call.session.database == 0;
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

void SetAlias(SessionCall& call, bool replaces) {
  if (!MayDefine(call)) return;
  const auto edit = [alias = std::string(call.args[1]), name = std::string(call.args[2]),
                     replaces](const DefinitionSet& present) -> DefinitionChanges {
    if (present.Find(IndexEntry(name)) == nullptr)
      return tl::unexpected<std::string>("Unknown index name (or name is an alias itself)");
    if (present.Find(IndexEntry(alias)) != nullptr)
      return tl::unexpected<std::string>("Alias conflicts with an existing index name");
    if (present.Find(AliasEntry(alias)) == nullptr) return PutNew(present, AliasEntry(alias), name);
    return replaces ? Put(AliasEntry(alias), name)
                    : tl::unexpected<std::string>("Alias already exists");
  };
  ChangeCatalog(call.node, edit, call.session.Defer());
}

}  // namespace

void Create(SessionCall& call) {
  if (!MayDefine(call)) return;
  // LangGraph repeats its FT.CREATE before each write.
  if (FindIndex(call, call.args[1])) return call.reply.Error(kIndexExists);
  queries::Result<std::string> bytes = EncodeSchema({call.args.begin() + 2, call.args.end()});
  if (!bytes) return call.reply.Error(bytes.error());
  if (SchemaOf(*bytes).value()->temporary_s != 0 && !RefusalOfTemporary(call).empty())
    return call.reply.Error(RefusalOfTemporary(call));
  const auto edit = [name = std::string(call.args[1]),
                     bytes = std::move(*bytes)](const DefinitionSet& present) -> DefinitionChanges {
    if (FindIndex(present, name)) return tl::unexpected(std::string(kIndexExists));
    return PutNew(present, IndexEntry(name), bytes);
  };
  ChangeCatalog(call.node, edit, call.session.Defer());
}

void Alter(SessionCall& call) {
  if (!MayDefine(call)) return;
  if (!base::EqualsIgnoreCase(call.args[2], "schema") ||
      !base::EqualsIgnoreCase(call.args[3], "add"))
    return call.reply.Error("ERR FT.ALTER supports only SCHEMA ADD");
  const auto edit = [name = std::string(call.args[1]),
                     added = std::vector<std::string>(call.args.begin() + 4, call.args.end())](
                        const DefinitionSet& present) -> DefinitionChanges {
    const std::optional<IndexDefinition> index = FindIndex(present, name);
    auto words = DecodeFields<std::vector<std::string>>(index ? index->bytes : "");
    if (!index || !words) return tl::unexpected(std::string(kUnknownIndex));
    // The new words must be fields by themselves, or they would be options of the last old field.
    const queries::Result<SchemaPtr> old = SchemaOf(index->bytes);
    std::vector<std::string> alone = {"ON", old && (*old)->on_json ? "JSON" : "HASH", "SCHEMA"};
    alone.insert(alone.end(), added.begin(), added.end());
    if (const auto valid = EncodeSchema(alone); !valid) return tl::unexpected(valid.error());
    words->insert(words->end(), added.begin(), added.end());
    queries::Result<std::string> bytes = EncodeSchema(*words);
    if (!bytes) return tl::unexpected(bytes.error());
    return Put(IndexEntry(index->name), std::move(*bytes));
  };
  ChangeCatalog(call.node, edit, call.session.Defer());
}

void DropIndex(SessionCall& call) {
  const bool with_keys = call.args.size() == 3 && base::EqualsIgnoreCase(call.args[2], "dd");
  // redis-py sends an empty word instead of DD.
  const bool is_plain = call.args.size() == 2 || (call.args.size() == 3 && call.args[2].empty());
  if (!with_keys && !is_plain) return call.reply.Error(commands::kSyntaxError);
  if (with_keys && call.node.state.settings->replicaof)
    return call.reply.Error(kReadOnlyReplicaError);
  const std::optional<IndexDefinition> index = FindIndex(call, call.args[1]);
  if (!index) return call.reply.Error(kUnknownIndex);
  const AliasUse alias = AliasUseOf(call, *index);
  if (!with_keys) return DropDefinition(call.node, *index, alias, call.session.Defer());
  DropWithKeys(call.node, *index, alias, {.forwards = true, .rights = call.session.login.rights},
               call.session.Defer());
}

void List(SessionCall& call) {
  std::vector<std::string> entries;
  if (call.session.database == 0)
    entries = call.node.state.counters.definitions.Get()->NamesWith(kIndexPrefix);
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
  if (!MayDefine(call)) return;
  const auto edit =
      [entry = AliasEntry(call.args[1])](const DefinitionSet& present) -> DefinitionChanges {
    if (present.Find(entry) == nullptr) return tl::unexpected<std::string>("Alias does not exist");
    return std::vector<DefinitionChange>{{entry, std::nullopt}};
  };
  ChangeCatalog(call.node, edit, call.session.Defer());
}

}  // namespace server::search
