// Count-min sketches: the CMS.* commands. See docs/data/filters.md.
#pragma once

#include "server/call/family.h"
#include "server/families/sketches/count_min/count_min_sketch.h"

namespace server::count_min {

void InitByDim(Call& call);
void InitByProb(Call& call);
void IncrBy(Call& call);
void Query(Call& call);
void Merge(Call& call);
void Info(Call& call);

std::span<const commands::CommandDoc> Docs();

// clang-format off
inline constexpr Command kCommands[] = {
    {"cms.initbydim", 4, kFamilyWrite | kGrows, {1, 1, 1}, InitByDim, nullptr,
     "cms", "8.0.0", "Creates a count-min sketch of a given width and depth"},
    {"cms.initbyprob", 4, kFamilyWrite | kGrows, {1, 1, 1}, InitByProb, nullptr,
     "cms", "8.0.0", "Creates a count-min sketch for a given error bound"},
    {"cms.incrby", -4, kFamilyWrite | kGrows | kFast, {1, 1, 1}, IncrBy, nullptr,
     "cms", "8.0.0", "Increases the counts of items in a count-min sketch"},
    {"cms.query", -3, kFamilyRead | kFast, {1, 1, 1}, Query, nullptr,
     "cms", "8.0.0", "Estimates the counts of items in a count-min sketch"},
    {"cms.merge", -4, kFamilyWrite | kGrows | kMovableKeys, {1, 1, 1, 2}, Merge, nullptr,
     "cms", "8.0.0", "Replaces a count-min sketch with a weighted sum of sketches"},
    {"cms.info", 2, kFamilyRead | kFast, {1, 1, 1}, Info, nullptr,
     "cms", "8.0.0", "Describes a count-min sketch"},
};
// clang-format on

inline constexpr const storage::FamilyType* kTypes[] = {&CountMinSketch::kType};

inline constexpr Family kFamily = {.category = "cms",
                                   .module = "bf",
                                   .module_version = 80000,
                                   .types = kTypes,
                                   .commands = kCommands,
                                   .docs = Docs};

}  // namespace server::count_min
