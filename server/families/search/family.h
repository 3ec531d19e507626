// Search: the FT.* commands. See docs/data/search.md and docs/internals/search.md.
#pragma once

#include "server/call/family.h"
#include "server/families/search/suggestions/commands.h"
#include "server/families/search/suggestions/dictionary.h"

namespace server::search {

void Create(SessionCall& call);
void Alter(SessionCall& call);
void DropIndex(SessionCall& call);
void Drop(SessionCall& call);
void UpdateSynonyms(SessionCall& call);
void DumpSynonyms(SessionCall& call);
void TagValues(SessionCall& call);
void List(SessionCall& call);
void Info(SessionCall& call);
void AliasAdd(SessionCall& call);
void AliasUpdate(SessionCall& call);
void AliasDel(SessionCall& call);
void Search(SessionCall& call);
void Aggregate(SessionCall& call);
void Hybrid(SessionCall& call);
void ExplainAsText(SessionCall& call);
void ExplainAsLines(SessionCall& call);
void GetOption(SessionCall& call);
void SetOption(SessionCall& call);
void CursorRead(SessionCall& call);
void CursorDel(SessionCall& call);
void RunCursorStep(SessionCall& call);  // Takes a CursorRequest.

// Each takes a StepRequest.
void RunStep(Call& call);
void RunDeletionStep(Call& call);

std::span<const commands::CommandDoc> Docs();
DefiningCommands ExportCatalog(const DefinitionSet& all, bool for_replica);
std::string ImportIntoCatalog(std::span<const std::string> command, DefinitionSet& all);
bool KeepUp(const Upkeep& upkeep);

// These take several event loop iterations, for which a script cannot wait.
inline constexpr Flags kQueries = kFamilyRead | kNeedsLoop | kNoScript;
inline constexpr Flags kDefines = kWrite | kNoMulti | kNoScript;

// clang-format off
inline constexpr Command kCursorCommands[] = {
    {"ft.cursor|del", 4, kQueries, {}, nullptr, CursorDel,
     "search", "8.0.0", "Closes a cursor of FT.AGGREGATE"},
    {"ft.cursor|read", -4, kQueries | Verb::kQuery, {}, nullptr, CursorRead,
     "search", "8.0.0", "Returns the next rows of FT.AGGREGATE"},
};

inline constexpr Command kOptionCommands[] = {
    {"ft.config|get", 3, kNoScript, {}, nullptr, GetOption,
     "search", "8.0.0", "Returns the default dialect"},
    {"ft.config|set", 4, kAdmin | kNoMulti | kNoScript | Verb::kAdminister, {}, nullptr, SetOption,
     "search", "8.0.0", "Changes the default dialect"},
};

inline constexpr Command kCommands[] = {
    {"ft.create", -3, kDefines, {}, nullptr, Create,
     "search", "8.0.0", "Defines an index over hashes or JSON documents"},
    {"ft.alter", -6, kDefines, {}, nullptr, Alter,
     "search", "8.0.0", "Adds fields to an index"},
    {"ft.dropindex", -2, kDefines | kAllKeys | kDangerous | Verb::kAdminister,
     {}, nullptr, DropIndex,
     "search", "8.0.0", "Deletes an index, and with DD its keys"},
    {"ft.drop", -2, kDefines | kAllKeys | kDangerous | Verb::kAdminister, {}, nullptr, Drop,
     "search", "8.0.0", "Deletes an index, and without KEEPDOCS its keys"},
    {"ft.synupdate", -4, kDefines, {}, nullptr, UpdateSynonyms,
     "search", "8.0.0", "Adds words to a group of synonyms"},
    {"ft.syndump", 2, kFamilyRead | kNoScript, {}, nullptr, DumpSynonyms,
     "search", "8.0.0", "Lists the synonyms of an index, each with its groups"},
    {"ft.tagvals", 3, kQueries | Verb::kQuery, {}, nullptr, TagValues,
     "search", "8.0.0", "Lists the distinct tags of a field"},
    {"ft._list", -1, kFamilyRead | kNoScript, {}, nullptr, List,
     "search", "8.0.0", "Lists the indexes, or the commands that define them"},
    {"ft.info", 2, kQueries, {}, nullptr, Info,
     "search", "8.0.0", "Describes an index and its progress"},
    {"ft.aliasadd", 3, kDefines, {}, nullptr, AliasAdd,
     "search", "8.0.0", "Gives an index another name"},
    {"ft.aliasupdate", 3, kDefines, {}, nullptr, AliasUpdate,
     "search", "8.0.0", "Adds an alias, or moves it to another index"},
    {"ft.aliasdel", 2, kDefines, {}, nullptr, AliasDel,
     "search", "8.0.0", "Deletes an alias"},
    {"ft.search", -3, kQueries | Verb::kQuery, {}, nullptr, Search,
     "search", "8.0.0", "Finds the keys that match a query"},
    {"ft.aggregate", -3, kQueries | Verb::kQuery, {}, nullptr, Aggregate,
     "search", "8.0.0", "Groups, computes and sorts the results of a query"},
    {"ft.hybrid", -7, kQueries | Verb::kQuery, {}, nullptr, Hybrid,
     "search", "8.4.0", "Fuses the rankings of a text search and a vector search"},
    {"ft.explain", -3, kFamilyRead | kNoScript, {}, nullptr, ExplainAsText,
     "search", "8.0.0", "Shows how a query is parsed"},
    {"ft.explaincli", -3, kFamilyRead | kNoScript, {}, nullptr, ExplainAsLines,
     "search", "8.0.0", "Shows how a query is parsed, line by line"},
    {"ft.config", -2, 0, {}, nullptr, nullptr,
     "search", "8.0.0", "Reads or changes the default dialect", kOptionCommands},
    {"ft.cursor", -2, 0, {}, nullptr, nullptr,
     "search", "8.0.0", "Pages through the rows of FT.AGGREGATE", kCursorCommands},

    {"ft.sugadd", -4, kFamilyWrite | kGrows, {1, 1, 1}, suggestions::Add, nullptr,
     "search", "8.0.0", "Adds a text to a dictionary of suggestions"},
    {"ft.sugget", -3, kFamilyRead, {1, 1, 1}, suggestions::Get, nullptr,
     "search", "8.0.0", "Returns the best suggestions for a prefix"},
    {"ft.sugdel", 3, kFamilyWrite, {1, 1, 1}, suggestions::Delete, nullptr,
     "search", "8.0.0", "Deletes a text from a dictionary of suggestions"},
    {"ft.suglen", 2, kFamilyRead | kFast, {1, 1, 1}, suggestions::Length, nullptr,
     "search", "8.0.0", "Counts the texts in a dictionary of suggestions"},

    {"ft.step", 2, kFamilyRead | kAllKeys | kInternal | Verb::kQueryStep, {}, RunStep, nullptr,
     "search", "", "Internal: one step of a query in one partition"},
    {"ft.cursor-step", 2, kInternal | kRelayed, {}, nullptr, RunCursorStep,
     "search", "", "Internal: serves a cursor of this node to another one"},
    {"ft.deletion-step", 2, kWrite | kAllKeys | kInternal, {}, RunDeletionStep, nullptr,
     "search", "", "Internal: deletes some keys of an index in one partition"},
};
// clang-format on

inline constexpr const storage::FamilyType* kTypes[] = {&suggestions::Dictionary::kType};

inline constexpr Family kFamily = {.category = "search",
                                   .module = "search",
                                   .module_version = 21000,
                                   .types = kTypes,
                                   .commands = kCommands,
                                   .docs = Docs,
                                   .definitions = "search/",
                                   .export_definitions = ExportCatalog,
                                   .import_definition = ImportIntoCatalog,
                                   .upkeep = KeepUp};

}  // namespace server::search
