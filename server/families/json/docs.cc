#include "server/commands/docs/command_doc.h"
#include "server/families/json/family.h"

namespace server::json {
namespace {

using commands::OneKey;

// clang-format off
constexpr commands::CommandDoc kDocs[] = {
    {.name = "json.arrappend", .complexity = "O(matches * size of the values)",
     .arguments = "key path value...", .keys = {OneKey(1, "RW access update")}},
    {.name = "json.arrindex", .complexity = "O(size of the arrays)",
     .arguments = "key path value [range(start:integer [stop:integer])]",
     .keys = {OneKey(1, "RO access")}},
    {.name = "json.arrinsert", .complexity = "O(matches * size of the values)",
     .arguments = "key path index:integer value...", .keys = {OneKey(1, "RW access update")}},
    {.name = "json.arrlen", .complexity = "O(matches)",
     .arguments = "key [path]", .keys = {OneKey(1, "RO access")}},
    {.name = "json.arrpop", .complexity = "O(size of the elements)",
     .arguments = "key [where(path [index:integer])]", .keys = {OneKey(1, "RW access delete")}},
    {.name = "json.arrtrim", .complexity = "O(size of the removed elements)",
     .arguments = "key path start:integer stop:integer", .keys = {OneKey(1, "RW access delete")}},
    {.name = "json.clear", .complexity = "O(size of the values)",
     .arguments = "key [path]", .keys = {OneKey(1, "RW delete")}},
    {.name = "json.debug", .complexity = "O(work of the subcommand)"},
    {.name = "json.debug|help"},
    {.name = "json.debug|memory", .complexity = "O(size of the values)", .arguments = "key [path]",
     .keys = {OneKey(2, "RO")}, .tips = "nondeterministic_output"},
    {.name = "json.del", .complexity = "O(size of the values)",
     .arguments = "key [path]", .keys = {OneKey(1, "RW delete")}},
    {.name = "json.forget", .complexity = "O(size of the values)",
     .arguments = "key [path]", .keys = {OneKey(1, "RW delete")}},
    {.name = "json.get", .complexity = "O(size of the values)",
     .arguments = "key [INDENT=indent] [NEWLINE=newline] [SPACE=space] [path...]",
     .keys = {OneKey(1, "RO access")}},
    {.name = "json.merge", .complexity = "O(matches * size of the patch)",
     .arguments = "key path value", .keys = {OneKey(1, "RW update")}},
    {.name = "json.mget", .complexity = "O(size of the values)",
     .arguments = "key... path", .keys = {{.flags = "RO access", .index = 1, .last = -2}}},
    {.name = "json.mset", .complexity = "O(size of the values)",
     .arguments = "triplet(key path value)...",
     .keys = {{.flags = "RW update", .index = 1, .last = -1, .step = 3}}},
    {.name = "json.numincrby", .complexity = "O(matches)",
     .arguments = "key path value:double", .keys = {OneKey(1, "RW access update")}},
    {.name = "json.nummultby", .complexity = "O(matches)",
     .arguments = "key path value:double", .keys = {OneKey(1, "RW access update")}},
    {.name = "json.numpowby", .complexity = "O(matches)",
     .arguments = "key path value:double", .keys = {OneKey(1, "RW access update")}},
    {.name = "json.objkeys", .complexity = "O(members)",
     .arguments = "key [path]", .keys = {OneKey(1, "RO access")}},
    {.name = "json.objlen", .complexity = "O(matches)",
     .arguments = "key [path]", .keys = {OneKey(1, "RO access")}},
    {.name = "json.resp", .complexity = "O(size of the values)",
     .arguments = "key [path]", .keys = {OneKey(1, "RO access")}},
    {.name = "json.set", .complexity = "O(size of the old and new values)",
     .arguments = "key path value [condition(NX|XX)]", .keys = {OneKey(1, "RW update")}},
    {.name = "json.strappend", .complexity = "O(size of the strings)",
     .arguments = "key [path] value", .keys = {OneKey(1, "RW access update")}},
    {.name = "json.strlen", .complexity = "O(matches)",
     .arguments = "key [path]", .keys = {OneKey(1, "RO access")}},
    {.name = "json.toggle", .complexity = "O(matches)",
     .arguments = "key [path]", .keys = {OneKey(1, "RW access update")}},
    {.name = "json.type", .complexity = "O(matches)",
     .arguments = "key [path]", .keys = {OneKey(1, "RO access")}},
};
// clang-format on

}  // namespace

std::span<const commands::CommandDoc> Docs() { return kDocs; }

}  // namespace server::json
