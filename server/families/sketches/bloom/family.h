// Bloom filters: the BF.* commands. See docs/data/filters.md.
#pragma once

#include "server/call/family.h"
#include "server/families/sketches/bloom/bloom_filter.h"

namespace server::bloom {

void Reserve(Call& call);
void Add(Call& call);
void MAdd(Call& call);
void Insert(Call& call);
void Exists(Call& call);
void MExists(Call& call);
void Card(Call& call);
void Info(Call& call);
void ScanDump(Call& call);
void LoadChunk(Call& call);

std::span<const commands::CommandDoc> Docs();

// clang-format off
inline constexpr Command kCommands[] = {
    {"bf.reserve", -4, kFamilyWrite | kGrows, {1, 1, 1}, Reserve, nullptr,
     "bloom", "8.0.0", "Creates an empty Bloom filter"},
    {"bf.add", 3, kFamilyWrite | kGrows | kFast, {1, 1, 1}, Add, nullptr,
     "bloom", "8.0.0", "Adds an item to a Bloom filter"},
    {"bf.madd", -3, kFamilyWrite | kGrows | kFast, {1, 1, 1}, MAdd, nullptr,
     "bloom", "8.0.0", "Adds items to a Bloom filter"},
    {"bf.insert", -4, kFamilyWrite | kGrows | kFast, {1, 1, 1}, Insert, nullptr,
     "bloom", "8.0.0", "Adds items to a Bloom filter, with options for creating it"},
    {"bf.exists", 3, kFamilyRead | kFast, {1, 1, 1}, Exists, nullptr,
     "bloom", "8.0.0", "Tells whether a Bloom filter may hold an item"},
    {"bf.mexists", -3, kFamilyRead | kFast, {1, 1, 1}, MExists, nullptr,
     "bloom", "8.0.0", "Tells which of the items a Bloom filter may hold"},
    {"bf.card", 2, kFamilyRead | kFast, {1, 1, 1}, Card, nullptr,
     "bloom", "8.0.0", "Returns how many items a Bloom filter took as new"},
    {"bf.info", -2, kFamilyRead | kFast, {1, 1, 1}, Info, nullptr,
     "bloom", "8.0.0", "Describes a Bloom filter"},
    {"bf.scandump", 3, kFamilyRead, {1, 1, 1}, ScanDump, nullptr,
     "bloom", "8.0.0", "Returns the next piece of a Bloom filter for BF.LOADCHUNK"},
    {"bf.loadchunk", 4, kFamilyWrite | kGrows, {1, 1, 1}, LoadChunk, nullptr,
     "bloom", "8.0.0", "Stores a piece that BF.SCANDUMP returned"},
};
// clang-format on

inline constexpr const storage::FamilyType* kTypes[] = {&BloomFilter::kType};

inline constexpr Family kFamily = {.category = "bloom",
                                   .module = "bf",
                                   .module_version = 80000,
                                   .types = kTypes,
                                   .commands = kCommands,
                                   .docs = Docs};

}  // namespace server::bloom
