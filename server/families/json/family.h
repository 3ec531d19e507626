// JSON documents. See docs/data/json.md.
#pragma once

#include "server/call/family.h"
#include "server/commands/docs/help.h"
#include "server/families/json/document.h"

namespace server::json {

void ArrAppend(Call& call);
void ArrIndex(Call& call);
void ArrInsert(Call& call);
void ArrLen(Call& call);
void ArrPop(Call& call);
void ArrTrim(Call& call);
void Clear(Call& call);
void DebugMemory(Call& call);
void Del(Call& call);
void Get(Call& call);
void MGet(Call& call);
void MSet(Call& call);
void Merge(Call& call);
void NumIncrBy(Call& call);
void NumMultBy(Call& call);
void NumPowBy(Call& call);
void ObjKeys(Call& call);
void ObjLen(Call& call);
void Resp(Call& call);
void Set(Call& call);
void StrAppend(Call& call);
void StrLen(Call& call);
void Toggle(Call& call);
void TypeOf(Call& call);

std::span<const commands::CommandDoc> Docs();

// clang-format off
inline constexpr Command kDebugSubcommands[] = {
    {"json.debug|help", 2, kLoading | kStale, {}, nullptr, commands::Help,
     "json", "8.0.0", "Lists the subcommands"},
    {"json.debug|memory", -3, kFamilyRead, {2, 2, 1}, DebugMemory, nullptr,
     "json", "8.0.0", "Returns the memory that values take, in bytes"},
};

inline constexpr Command kCommands[] = {
    {"json.arrappend", -4, kFamilyWrite | kGrows, {1, 1, 1}, ArrAppend, nullptr,
     "json", "8.0.0", "Appends values to arrays"},
    {"json.arrindex", -4, kFamilyRead, {1, 1, 1}, ArrIndex, nullptr,
     "json", "8.0.0", "Finds the position of a value in arrays"},
    {"json.arrinsert", -5, kFamilyWrite | kGrows, {1, 1, 1}, ArrInsert, nullptr,
     "json", "8.0.0", "Inserts values into arrays"},
    {"json.arrlen", -2, kFamilyRead, {1, 1, 1}, ArrLen, nullptr,
     "json", "8.0.0", "Returns the lengths of arrays"},
    {"json.arrpop", -2, kFamilyWrite | kReturnsValues, {1, 1, 1}, ArrPop, nullptr,
     "json", "8.0.0", "Removes and returns an element of arrays"},
    {"json.arrtrim", 5, kFamilyWrite, {1, 1, 1}, ArrTrim, nullptr,
     "json", "8.0.0", "Keeps only a range of arrays"},
    {"json.clear", -2, kFamilyWrite, {1, 1, 1}, Clear, nullptr,
     "json", "8.0.0", "Empties containers and sets numbers to 0"},
    {"json.debug", -2, 0, {}, nullptr, nullptr,
     "json", "8.0.0", "Inspects how a document is stored", kDebugSubcommands},
    {"json.del", -2, kFamilyWrite, {1, 1, 1}, Del, nullptr,
     "json", "8.0.0", "Deletes values, or the whole key"},
    {"json.forget", -2, kFamilyWrite, {1, 1, 1}, Del, nullptr,
     "json", "8.0.0", "Another name for JSON.DEL"},
    {"json.get", -2, kFamilyRead, {1, 1, 1}, Get, nullptr,
     "json", "8.0.0", "Returns the values at paths as JSON text"},
    {"json.merge", -4, kFamilyWrite | kGrows, {1, 1, 1}, Merge, nullptr,
     "json", "8.0.0", "Applies a merge patch (RFC 7396)"},
    {"json.mget", -3, kFamilyRead | kEachKey, {1, -2, 1}, MGet, nullptr,
     "json", "8.0.0", "Returns the values at one path in several keys"},
    {"json.mset", -4, kFamilyWrite | kGrows, {1, -1, 3}, MSet, nullptr,
     "json", "8.0.0", "Stores values in several keys"},
    {"json.numincrby", 4, kFamilyWrite | kReturnsValues, {1, 1, 1}, NumIncrBy, nullptr,
     "json", "8.0.0", "Adds to numbers"},
    {"json.nummultby", 4, kFamilyWrite | kReturnsValues, {1, 1, 1}, NumMultBy, nullptr,
     "json", "8.0.0", "Multiplies numbers"},
    {"json.numpowby", 4, kFamilyWrite | kReturnsValues, {1, 1, 1}, NumPowBy, nullptr,
     "json", "8.0.0", "Raises numbers to a power"},
    {"json.objkeys", -2, kFamilyRead, {1, 1, 1}, ObjKeys, nullptr,
     "json", "8.0.0", "Returns the names in objects"},
    {"json.objlen", -2, kFamilyRead, {1, 1, 1}, ObjLen, nullptr,
     "json", "8.0.0", "Counts the members of objects"},
    {"json.resp", -2, kFamilyRead, {1, 1, 1}, Resp, nullptr,
     "json", "8.0.0", "Returns values as nested replies"},
    {"json.set", -4, kFamilyWrite | kGrows, {1, 1, 1}, Set, nullptr,
     "json", "8.0.0", "Stores a value at a path"},
    {"json.strappend", -3, kFamilyWrite | kGrows, {1, 1, 1}, StrAppend, nullptr,
     "json", "8.0.0", "Appends to strings"},
    {"json.strlen", -2, kFamilyRead, {1, 1, 1}, StrLen, nullptr,
     "json", "8.0.0", "Returns the sizes of strings"},
    {"json.toggle", -2, kFamilyWrite | kReturnsValues, {1, 1, 1}, Toggle, nullptr,
     "json", "8.0.0", "Negates booleans"},
    {"json.type", -2, kFamilyRead, {1, 1, 1}, TypeOf, nullptr,
     "json", "8.0.0", "Returns the types of values"},
};
// clang-format on

inline constexpr const storage::FamilyType* kTypes[] = {&Document::kType};

inline constexpr Family kFamily = {.category = "json",
                                   .module = "ReJSON",
                                   .module_version = 80000,
                                   .types = kTypes,
                                   .commands = kCommands,
                                   .docs = Docs};

}  // namespace server::json
