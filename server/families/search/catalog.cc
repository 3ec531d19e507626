#include "server/families/search/catalog.h"

#include <utility>

#include "base/field_codec.h"
#include "server/api/services.h"
#include "server/commands/session/session_call.h"
#include "server/families/search/indexes/key_filter.h"
#include "server/platform/config/settings.h"

namespace server::search {

std::optional<IndexDefinition> FindIndex(const DefinitionSet& all, std::string_view name) {
  if (const Definition* alias = all.Find(AliasEntry(name))) name = alias->bytes;
  const Definition* found = all.Find(IndexEntry(name));
  if (found == nullptr) return std::nullopt;
  return IndexDefinition{std::string(name), found->revision, found->bytes};
}

std::optional<IndexDefinition> FindIndex(const SessionCall& call, std::string_view name) {
  if (call.session.database != 0) return std::nullopt;
  return FindIndex(*call.node.state.counters.definitions.Get(), name);
}

AliasUse AliasUseOf(const SessionCall& call, const IndexDefinition& index) {
  if (call.args[1] == index.name) return {};
  return {std::string(call.args[1]), call.node.state.counters.definitions.Get()->revision};
}

uint32_t DefaultDialect(const SessionCall& call) {
  return static_cast<uint32_t>(call.node.settings().search_default_dialect);
}

std::vector<std::string> EntriesOf(const DefinitionSet& all, std::string_view name) {
  std::vector<std::string> entries = all.NamesWith(kAliasPrefix);
  std::erase_if(entries, [&](const std::string& entry) { return all.Find(entry)->bytes != name; });
  entries.push_back(IndexEntry(name));
  return entries;
}

std::string NoSuchIndex(std::string_view name) {
  return "ERR " + std::string(name.substr(0, 128)) + ": no such index";
}

queries::Result<SchemaPtr> SchemaOf(std::string_view bytes) {
  const auto words = base::DecodeFields<std::vector<std::string>>(bytes);
  if (!words) return std::unexpected<std::string>("ERR The definition of the index is malformed");
  queries::Result<queries::Schema> schema =
      queries::ParseSchema(std::vector<std::string_view>(words->begin(), words->end()));
  if (!schema) return std::unexpected(schema.error());
  if (const auto filter = indexes::KeyFilter::Compile(*schema); !filter)
    return std::unexpected(filter.error());
  return std::make_shared<const queries::Schema>(std::move(*schema));
}

}  // namespace server::search
