#include "server/commands/docs/command_doc.h"
#include "server/families/search/family.h"

namespace server::search {
namespace {

// clang-format off
constexpr commands::CommandDoc kDocs[] = {
    {.name = "ft._list", .complexity = "O(indexes)", .arguments = "[DEFINITIONS]"},
    {.name = "ft.aggregate", .complexity = "O(keys of the index)",
     .arguments = "index query [clause...]"},
    {.name = "ft.aliasadd", .arguments = "alias index"},
    {.name = "ft.aliasdel", .arguments = "alias"},
    {.name = "ft.aliasupdate", .arguments = "alias index"},
    {.name = "ft.alter", .complexity = "O(keys), in the background",
     .arguments = "index SCHEMA ADD field..."},
    {.name = "ft.config"},
    {.name = "ft.config|get", .arguments = "option"},
    {.name = "ft.config|set", .arguments = "option value", .variant_of = "config|set"},
    {.name = "ft.create", .complexity = "O(keys), in the background",
     .arguments = "index [ON=type(HASH|JSON)] [PREFIX=prefixes(count:integer prefix...)] "
                  "[FILTER=filter] "
                  "[LANGUAGE=language] [SCORE=score:double] [TEMPORARY=seconds:integer] "
                  "[STOPWORDS=stopwords(count:integer [word...])] SCHEMA field..."},
    {.name = "ft.cursor", .complexity = "O(work of the subcommand)"},
    {.name = "ft.cursor-step", .is_system = true},
    {.name = "ft.cursor|del", .arguments = "index cursor:integer"},
    {.name = "ft.cursor|read", .complexity = "O(count)",
     .arguments = "index cursor:integer [COUNT=count:integer]"},
    {.name = "ft.deletion-step", .is_system = true},
    {.name = "ft.drop", .complexity = "O(keys of the index), and O(1) with KEEPDOCS",
     .arguments = "index [KEEPDOCS]", .variant_of = "ft.dropindex"},
    {.name = "ft.dropindex", .complexity = "O(1), and O(keys of the index) with DD",
     .arguments = "index [DD]"},
    {.name = "ft.explain", .complexity = "O(size of the query)",
     .arguments = "index query [DIALECT=dialect:integer]"},
    {.name = "ft.explaincli", .complexity = "O(size of the query)",
     .arguments = "index query [DIALECT=dialect:integer]"},
    {.name = "ft.hybrid", .complexity = "O(keys of the index)",
     .arguments = "index SEARCH=query clause..."},
    {.name = "ft.info", .complexity = "O(partitions)", .arguments = "index"},
    {.name = "ft.search", .complexity = "O(keys of the index)",
     .arguments = "index query [NOCONTENT] [VERBATIM] [WITHSCORES] [WITHSORTKEYS] "
                  "[FILTER=filter(field min max)] "
                  "[GEOFILTER=geofilter(field lon:double lat:double radius:double unit)] "
                  "[SUMMARIZE] [HIGHLIGHT] [SLOP=slop:integer] [INORDER] [SCORER=scorer] "
                  "[INKEYS=keys(count:integer name...)] [INFIELDS=fields(count:integer field...)] "
                  "[RETURN=returned(count:integer identifier...)] "
                  "[SORTBY=sort(field [order(ASC|DESC)])] "
                  "[LIMIT=limit(offset:integer count:integer)] [TIMEOUT=milliseconds:integer] "
                  "[PARAMS=params(count:integer pair(name value)...)] [DIALECT=dialect:integer]"},
    {.name = "ft.step", .is_system = true},
    {.name = "ft.sugadd", .complexity = "O(log texts)",
     .arguments = "key text score:double [INCR] [PAYLOAD=payload]"},
    {.name = "ft.sugdel", .complexity = "O(log texts)", .arguments = "key text"},
    {.name = "ft.sugget", .complexity = "O(matching texts), plus O(alphabet * prefix) with FUZZY",
     .arguments = "key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX=count:integer]"},
    {.name = "ft.suglen", .arguments = "key"},
    {.name = "ft.syndump", .complexity = "O(synonyms)", .arguments = "index"},
    {.name = "ft.synupdate", .complexity = "O(keys), in the background",
     .arguments = "index group word..."},
    {.name = "ft.tagvals", .complexity = "O(keys of the index)", .arguments = "index field"},
};
// clang-format on

}  // namespace

std::span<const commands::CommandDoc> Docs() { return kDocs; }

}  // namespace server::search
