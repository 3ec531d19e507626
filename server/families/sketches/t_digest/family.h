// TDIGEST.*: the quantiles of a stream. See docs/data/sketches.md.
#pragma once

#include "server/call/family.h"
#include "server/families/sketches/t_digest/sketch.h"

namespace server::t_digest {

void Create(Call& call);
void Reset(Call& call);
void Add(Call& call);
void Merge(Call& call);
void Min(Call& call);
void Max(Call& call);
void Quantile(Call& call);
void Cdf(Call& call);
void Rank(Call& call);
void RevRank(Call& call);
void ByRank(Call& call);
void ByRevRank(Call& call);
void TrimmedMean(Call& call);
void Info(Call& call);

// clang-format off
inline constexpr Command kCommands[] = {
    {"tdigest.create", -2, kFamilyWrite | kGrows, {1, 1, 1}, Create, nullptr,
     "tdigest", "8.0.0", "Creates a sketch of a distribution"},
    {"tdigest.reset", 2, kFamilyWrite | kFast, {1, 1, 1}, Reset, nullptr,
     "tdigest", "8.0.0", "Removes all observations from a t-digest"},
    {"tdigest.add", -3, kFamilyWrite | kGrows, {1, 1, 1}, Add, nullptr,
     "tdigest", "8.0.0", "Adds observations to a t-digest"},
    {"tdigest.merge", -4, kFamilyWrite | kGrows | kMovableKeys, {1, 1, 1, 2}, Merge, nullptr,
     "tdigest", "8.0.0", "Adds the observations of several t-digests to another"},
    {"tdigest.min", 2, kFamilyRead | kFast, {1, 1, 1}, Min, nullptr,
     "tdigest", "8.0.0", "Returns the smallest observation"},
    {"tdigest.max", 2, kFamilyRead | kFast, {1, 1, 1}, Max, nullptr,
     "tdigest", "8.0.0", "Returns the largest observation"},
    {"tdigest.quantile", -3, kFamilyRead, {1, 1, 1}, Quantile, nullptr,
     "tdigest", "8.0.0", "Estimates the values at quantiles"},
    {"tdigest.cdf", -3, kFamilyRead, {1, 1, 1}, Cdf, nullptr,
     "tdigest", "8.0.0", "Estimates the fractions of observations below values"},
    {"tdigest.rank", -3, kFamilyRead, {1, 1, 1}, Rank, nullptr,
     "tdigest", "8.0.0", "Estimates the numbers of observations below values"},
    {"tdigest.revrank", -3, kFamilyRead, {1, 1, 1}, RevRank, nullptr,
     "tdigest", "8.0.0", "Estimates the numbers of observations above values"},
    {"tdigest.byrank", -3, kFamilyRead, {1, 1, 1}, ByRank, nullptr,
     "tdigest", "8.0.0", "Estimates the values at ranks, counted from the smallest"},
    {"tdigest.byrevrank", -3, kFamilyRead, {1, 1, 1}, ByRevRank, nullptr,
     "tdigest", "8.0.0", "Estimates the values at ranks, counted from the largest"},
    {"tdigest.trimmed_mean", 4, kFamilyRead, {1, 1, 1}, TrimmedMean, nullptr,
     "tdigest", "8.0.0", "Estimates the mean of the observations between two quantiles"},
    {"tdigest.info", 2, kFamilyRead | kFast, {1, 1, 1}, Info, nullptr,
     "tdigest", "8.0.0", "Returns the parameters and size of a t-digest"},
};
// clang-format on

inline constexpr const storage::FamilyType* kTypes[] = {&Sketch::kType};

std::span<const commands::CommandDoc> Docs();

inline constexpr Family kFamily = {.category = "tdigest",
                                   .module = "bf",
                                   .module_version = 80000,
                                   .types = kTypes,
                                   .commands = kCommands,
                                   .docs = Docs};

}  // namespace server::t_digest
