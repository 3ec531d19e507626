// Cuckoo filters: the CF.* commands. See docs/data/filters.md.
#pragma once

#include "server/call/family.h"
#include "server/families/sketches/cuckoo/cuckoo_filter.h"

namespace server::cuckoo {

void Reserve(Call& call);
void Add(Call& call);
void AddNx(Call& call);
void Insert(Call& call);
void InsertNx(Call& call);
void Exists(Call& call);
void MExists(Call& call);
void Count(Call& call);
void Del(Call& call);
void Compact(Call& call);
void Info(Call& call);
void ScanDump(Call& call);
void LoadChunk(Call& call);

std::span<const commands::CommandDoc> Docs();

// clang-format off
inline constexpr Command kCommands[] = {
    {"cf.reserve", -3, kFamilyWrite | kGrows, {1, 1, 1}, Reserve, nullptr,
     "cuckoo", "8.0.0", "Creates an empty cuckoo filter"},
    {"cf.add", 3, kFamilyWrite | kGrows | kFast, {1, 1, 1}, Add, nullptr,
     "cuckoo", "8.0.0", "Adds an item to a cuckoo filter"},
    {"cf.addnx", 3, kFamilyWrite | kGrows | kFast, {1, 1, 1}, AddNx, nullptr,
     "cuckoo", "8.0.0", "Adds an item to a cuckoo filter, unless it seems present"},
    {"cf.insert", -4, kFamilyWrite | kGrows | kFast, {1, 1, 1}, Insert, nullptr,
     "cuckoo", "8.0.0", "Adds items to a cuckoo filter, with options for creating it"},
    {"cf.insertnx", -4, kFamilyWrite | kGrows | kFast, {1, 1, 1}, InsertNx, nullptr,
     "cuckoo", "8.0.0", "Like CF.INSERT, but skips items that seem present"},
    {"cf.exists", 3, kFamilyRead | kFast, {1, 1, 1}, Exists, nullptr,
     "cuckoo", "8.0.0", "Tells whether a cuckoo filter may hold an item"},
    {"cf.mexists", -3, kFamilyRead | kFast, {1, 1, 1}, MExists, nullptr,
     "cuckoo", "8.0.0", "Tells which of the items a cuckoo filter may hold"},
    {"cf.count", 3, kFamilyRead | kFast, {1, 1, 1}, Count, nullptr,
     "cuckoo", "8.0.0", "Estimates how often a cuckoo filter holds an item"},
    {"cf.del", 3, kFamilyWrite, {1, 1, 1}, Del, nullptr,
     "cuckoo", "8.0.0", "Removes one occurrence of an item from a cuckoo filter"},
    {"cf.compact", 2, kFamilyWrite, {1, 1, 1}, Compact, nullptr,
     "cuckoo", "8.0.0", "Shrinks a cuckoo filter after deletions"},
    {"cf.info", 2, kFamilyRead | kFast, {1, 1, 1}, Info, nullptr,
     "cuckoo", "8.0.0", "Describes a cuckoo filter"},
    {"cf.scandump", 3, kFamilyRead, {1, 1, 1}, ScanDump, nullptr,
     "cuckoo", "8.0.0", "Returns the next piece of a cuckoo filter for CF.LOADCHUNK"},
    {"cf.loadchunk", 4, kFamilyWrite | kGrows, {1, 1, 1}, LoadChunk, nullptr,
     "cuckoo", "8.0.0", "Stores a piece that CF.SCANDUMP returned"},
};
// clang-format on

inline constexpr const storage::FamilyType* kTypes[] = {&CuckooFilter::kType};

inline constexpr Family kFamily = {.category = "cuckoo",
                                   .module = "bf",
                                   .module_version = 80000,
                                   .types = kTypes,
                                   .commands = kCommands,
                                   .docs = Docs};

}  // namespace server::cuckoo
