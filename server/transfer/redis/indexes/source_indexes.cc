#include "server/transfer/redis/indexes/source_indexes.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/field_codec.h"
#include "server/families/search/catalog.h"
#include "server/families/search/family.h"
#include "server/transfer/redis/load_errors.h"

namespace server {
namespace {

// Redis logs FT.CREATE as FT._CREATEIFNX or _FT._CREATEIFNX. This returns "CREATE" for all three,
// and an empty string for a command of another family.
std::string IndexActionOf(std::string_view name) {
  if (name.starts_with('_')) name.remove_prefix(1);
  if (!base::EqualsIgnoreCase(name.substr(0, 3), "ft.")) return {};
  std::string action = base::ToUpper(name.substr(name.substr(3, 1) == "_" ? 4 : 3, 32));
  for (const std::string_view suffix : {"IFNX", "IFX"}) {
    if (action.ends_with(suffix)) action.erase(action.size() - suffix.size());
  }
  return action;
}

queries::Result<queries::Schema> ParseAddedFields(std::span<const std::string> words) {
  std::vector<std::string_view> alone = {"SCHEMA"};
  alone.insert(alone.end(), words.begin(), words.end());
  return queries::ParseSchema(alone);
}

bool CreatesTemporary(std::span<const std::string> command) {
  if (command.size() < 3 || command[0] != "FT.CREATE") return false;
  const std::vector<std::string_view> words(command.begin() + 2, command.end());
  const queries::Result<queries::Schema> schema = queries::ParseSchema(words);
  return schema && schema->temporary_s != 0;
}

// Whether exactly this command has created an index.
bool HasIndex(const DefinitionSet& all, const std::vector<std::string>& command) {
  const auto found = all.all.find(search::IndexEntry(command[1]));
  return found != all.all.end() && ExportDefinitions({.all = {*found}}).front() == command;
}

}  // namespace

bool ChangesIndexes(std::string_view name) {
  const std::string action = IndexActionOf(name);
  return !action.empty() && !action.starts_with("SUG");
}

bool FlushesIndexes(const Command& command, int database) {
  return command.verb() == Verb::kFlushAll ||
         (command.verb() == Verb::kFlushDatabase && database == 0);
}

bool AreWholeFields(std::span<const std::string> words) {
  return ParseAddedFields(words).has_value();
}

void SourceIndexes::Define(std::span<const std::string> command) {
  if (for_replica_ && CreatesTemporary(command))
    return Refuse(command[1], "a replica takes no TEMPORARY index: " + QuotedExcerpt(command[1]));
  const std::string error = ImportDefinition(command, all_);
  if (error.empty()) return;
  if (command.size() < 3) return Refuse("", error);
  if (command[0] == "FT.ALIASADD") {
    all_.all.erase(search::AliasEntry(command[1]));  // It must not stay with its former index.
    Refuse(command[2], error + "; it is an alias of " + QuotedExcerpt(command[2]));
  } else if (command[0] == "FT.SYNUPDATE") {
    Refuse(command[1], "synonyms: " + error);
  } else {
    Refuse(command[1], error + "; run FT.CREATE without that part");
  }
}

void SourceIndexes::Apply(std::vector<std::string> command) {
  if (command[0] == "FLUSHALL") return Flush();
  const std::string action = command.size() > 1 ? IndexActionOf(command[0]) : "";
  if (action == "CREATE" || action == "SYNUPDATE" || action == "ALIASADD" ||
      action == "ALIASUPDATE") {
    command[0] = action == "ALIASUPDATE" ? "FT.ALIASADD" : "FT." + action;
    if (!HasIndex(all_, command)) Define(command);  // A repetition must not drop the synonyms.
  } else if (action == "ALTER") {
    Alter(command);
  } else if (action == "DROP" || action == "DROPINDEX") {
    Drop(command[1]);
  } else if (action == "ALIASDEL") {
    all_.all.erase(search::AliasEntry(command[1]));
  } else {
    Refuse(command[0], "the command " + QuotedExcerpt(command[0]) + " is not supported");
  }
}

void SourceIndexes::Alter(std::span<const std::string> command) {
  const std::optional<search::IndexDefinition> index = search::FindIndex(all_, command[1]);
  const std::string& name = index ? index->name : command[1];
  const auto refuse = [&](std::string_view why) {
    Refuse(name, "FT.ALTER of " + QuotedExcerpt(name) + " is refused with " + QuotedExcerpt(why));
  };
  if (!index) return refuse(search::NoSuchIndex(name));
  if (command.size() < 4 || !base::EqualsIgnoreCase(command[2], "schema") ||
      !base::EqualsIgnoreCase(command[3], "add"))
    return refuse("ERR FT.ALTER supports only SCHEMA ADD, without SKIPINITIALSCAN");
  const queries::Result<queries::Schema> added = ParseAddedFields(command.subspan(4));
  const queries::Result<search::SchemaPtr> old = search::SchemaOf(index->bytes);
  if (!added || !old) return refuse(added ? old.error() : added.error());
  if ((*old)->Find(added->fields.front().name) != nullptr) return;  // It has run before.

  std::vector<std::string> create = *base::DecodeFields<std::vector<std::string>>(index->bytes);
  create.insert(create.begin(), {"FT.CREATE", name});
  create.insert(create.end(), command.begin() + 4, command.end());
  if (const std::string error = search::ImportIntoCatalog(create, all_); !error.empty())
    refuse(error);
}

void SourceIndexes::Drop(const std::string& name) {
  const std::optional<search::IndexDefinition> index = search::FindIndex(all_, name);
  refusals_.erase(index ? index->name : name);
  if (!index) return;
  for (const std::string& entry : search::EntriesOf(all_, index->name)) all_.all.erase(entry);
}

void SourceIndexes::Flush() {
  for (const std::string& entry : all_.NamesWith(search::kFamily.definitions))
    all_.all.erase(entry);
  refusals_.clear();
}

void SourceIndexes::Refuse(const std::string& name, std::string why) {
  constexpr size_t kRefusalsMax = 1000;
  constexpr size_t kKeptNameBytes = 2048;
  const std::string kept = refusals_.size() < kRefusalsMax ? name.substr(0, kKeptNameBytes) : "";
  if (refusals_.size() >= kRefusalsMax) why = "further definitions are refused too";
  const auto [first, last] = refusals_.equal_range(kept);
  if (std::none_of(first, last, [&](const auto& known) { return known.second == why; }))
    refusals_.emplace(kept, std::move(why));
}

bool SourceIndexes::Mentions(const std::string& name) const {
  return refusals_.contains(name) || search::FindIndex(all_, name);
}

void SourceIndexes::AddWarnings(std::vector<std::string>& warnings) const {
  for (const auto& [name, why] : refusals_) warnings.push_back("left out of search: " + why);
}

}  // namespace server
