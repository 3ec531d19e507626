// TOPK.*: the most frequent items of a stream. See docs/data/sketches.md.
#pragma once

#include "server/call/family.h"
#include "server/families/sketches/top_k/sketch.h"

namespace server::top_k {

void Reserve(Call& call);
void Add(Call& call);
void IncrBy(Call& call);
void Query(Call& call);
void Count(Call& call);
void List(Call& call);
void Info(Call& call);

// clang-format off
inline constexpr Command kCommands[] = {
    {"topk.reserve", -3, kFamilyWrite | kGrows, {1, 1, 1}, Reserve, nullptr,
     "topk", "8.0.0", "Creates a sketch of the k most frequent items"},
    {"topk.add", -3, kFamilyWrite | kGrows | kReturnsValues, {1, 1, 1}, Add, nullptr,
     "topk", "8.0.0", "Counts items, and returns those that they expel from the list"},
    {"topk.incrby", -4, kFamilyWrite | kGrows | kReturnsValues, {1, 1, 1}, IncrBy, nullptr,
     "topk", "8.0.0", "Like TOPK.ADD, with a number of occurrences for each item"},
    {"topk.query", -3, kFamilyRead, {1, 1, 1}, Query, nullptr,
     "topk", "8.0.0", "Returns whether items are among the most frequent"},
    {"topk.count", -3, kFamilyRead, {1, 1, 1}, Count, nullptr,
     "topk", "8.0.0", "Estimates how often items have occurred"},
    {"topk.list", -2, kFamilyRead, {1, 1, 1}, List, nullptr,
     "topk", "8.0.0", "Returns the most frequent items"},
    {"topk.info", 2, kFamilyRead | kFast, {1, 1, 1}, Info, nullptr,
     "topk", "8.0.0", "Returns the parameters of a top-k sketch"},
};
// clang-format on

inline constexpr const storage::FamilyType* kTypes[] = {&Sketch::kType};

std::span<const commands::CommandDoc> Docs();

inline constexpr Family kFamily = {.category = "topk",
                                   .module = "bf",
                                   .module_version = 80000,
                                   .types = kTypes,
                                   .commands = kCommands,
                                   .docs = Docs};

}  // namespace server::top_k
