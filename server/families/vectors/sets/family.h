// Redis's vector sets: VADD, VSIM and the rest. See docs/data/vector-sets.md.
#pragma once

#include "server/call/family.h"
#include "server/families/vectors/sets/vector_set.h"

namespace server::vector_sets {

void VAdd(Call& call);
void VSim(Call& call);
void VRem(Call& call);
void VCard(Call& call);
void VDim(Call& call);
void VEmb(Call& call);
void VGetAttr(Call& call);
void VSetAttr(Call& call);
void VInfo(Call& call);
void VLinks(Call& call);
void VRandMember(Call& call);
void VIsMember(Call& call);
void VRange(Call& call);

std::span<const commands::CommandDoc> Docs();

// clang-format off
inline constexpr Command kCommands[] = {
    {"vadd", -5, kFamilyWrite | kGrows, {1, 1, 1}, VAdd, nullptr,
     "vectorset", "8.0.0", "Adds an element to a vector set, or replaces its vector"},
    {"vsim", -4, kFamilyRead, {1, 1, 1}, VSim, nullptr,
     "vectorset", "8.0.0", "Finds the elements most similar to a vector or an element"},
    {"vrem", 3, kFamilyWrite, {1, 1, 1}, VRem, nullptr,
     "vectorset", "8.0.0", "Takes an element out of a vector set"},
    {"vcard", 2, kFamilyRead | kFast, {1, 1, 1}, VCard, nullptr,
     "vectorset", "8.0.0", "Counts the elements of a vector set"},
    {"vdim", 2, kFamilyRead | kFast, {1, 1, 1}, VDim, nullptr,
     "vectorset", "8.0.0", "Returns the dimension of a set's stored vectors"},
    {"vemb", -3, kFamilyRead | kFast, {1, 1, 1}, VEmb, nullptr,
     "vectorset", "8.0.0", "Returns an element's vector as it is stored"},
    {"vgetattr", 3, kFamilyRead | kFast, {1, 1, 1}, VGetAttr, nullptr,
     "vectorset", "8.0.0", "Returns an element's attributes"},
    {"vsetattr", 4, kFamilyWrite | kGrows | kFast, {1, 1, 1}, VSetAttr, nullptr,
     "vectorset", "8.0.0", "Replaces or removes an element's attributes"},
    {"vinfo", 2, kFamilyRead | kFast, {1, 1, 1}, VInfo, nullptr,
     "vectorset", "8.0.0", "Describes a vector set"},
    {"vlinks", -3, kFamilyRead | kFast, {1, 1, 1}, VLinks, nullptr,
     "vectorset", "8.0.0", "Lists an element's neighbors in each layer of the graph"},
    {"vrandmember", -2, kFamilyRead, {1, 1, 1}, VRandMember, nullptr,
     "vectorset", "8.0.0", "Picks random elements of a vector set"},
    {"vismember", 3, kFamilyRead, {1, 1, 1}, VIsMember, nullptr,
     "vectorset", "8.0.0", "Tells whether a vector set has an element"},
    {"vrange", -4, kFamilyRead, {1, 1, 1}, VRange, nullptr,
     "vectorset", "8.0.0", "Lists the elements whose names lie in a range"},
};
// clang-format on

inline constexpr const storage::FamilyType* kTypes[] = {&VectorSet::kType};

inline constexpr Family kFamily = {.category = "vectorset",
                                   .module = "vectorset",
                                   .module_version = 1,
                                   .types = kTypes,
                                   .commands = kCommands,
                                   .docs = Docs};

}  // namespace server::vector_sets
