// FT.EXPLAIN and FT.CONFIG, which show and choose how queries are parsed.
#include "base/ascii.h"
#include "server/api/services.h"
#include "server/commands/session/session_call.h"
#include "server/families/search/catalog.h"
#include "server/families/search/family.h"
#include "server/families/search/options.h"
#include "server/families/search/queries/explanation.h"
#include "server/families/search/query_commands.h"
#include "server/platform/config/glob.h"

namespace server::search {
namespace {

queries::Result<std::vector<std::string>> ExplanationOf(const SessionCall& call) {
  const std::optional<IndexDefinition> index = FindIndex(call, call.args[1]);
  if (!index) return std::unexpected(NoSuchIndex(call.args[1]));
  const queries::Words args = call.args.subspan(2);
  const auto parsed = ReserveToParse(call.node.state.memory, args, *index);
  if (!parsed) return std::unexpected(parsed.error());
  const queries::Result<SchemaPtr> schema = SchemaOf(index->bytes);
  if (!schema) return std::unexpected(schema.error());
  const auto options = ParseSearch(**schema, args, {.dialect = DefaultDialect(call)});
  if (!options) return std::unexpected(options.error());
  return queries::Explain(**schema, options->query);
}

}  // namespace

void ExplainAsText(SessionCall& call) {
  const auto lines = ExplanationOf(call);
  if (!lines) return call.reply.Error(lines.error());
  std::string text;
  for (const std::string& line : *lines) text.append(line).append("\n");
  call.reply.Bulk(text);
}

void ExplainAsLines(SessionCall& call) {
  const auto lines = ExplanationOf(call);
  if (!lines) return call.reply.Error(lines.error());
  call.reply.Array(lines->size() + 1);
  for (const std::string& line : *lines) call.reply.Bulk(line);
  call.reply.Bulk("");
}

void GetOption(SessionCall& call) {
  const size_t count = GlobMatch(call.args[2], "default_dialect", GlobCase::kInsensitive) ? 1 : 0;
  if (call.reply.version() == 2) {
    call.reply.Array(count);
    if (count != 0) call.reply.Array(2);
  } else {
    call.reply.Map(count);
  }
  if (count == 0) return;
  call.reply.Bulk("DEFAULT_DIALECT");
  call.reply.Bulk(std::to_string(DefaultDialect(call)));
}

// Cluster clients send it to one node, and their queries to any.
void SetOption(SessionCall& call) {
  if (!base::EqualsIgnoreCase(call.args[2], "default_dialect"))
    return call.reply.Error("ERR Invalid option: FT.CONFIG has only DEFAULT_DIALECT");
  call.node.config.ConfigSet({{"search-default-dialect", std::string(call.args[3])}},
                             /*whole_cluster=*/call.node.state.clustered(), call.session.Defer());
}

}  // namespace server::search
