// Geospatial commands. Locations are members of a sorted set.
#pragma once

#include <optional>
#include <string_view>

#include "server/call/command.h"
#include "server/commands/sorted_sets/geo_hash.h"

namespace server::commands {

void GeoAdd(Call& call);
void GeoDist(Call& call);
void GeoHash(Call& call);
void GeoPos(Call& call);
void GeoRadius(Call& call);
void GeoRadiusRo(Call& call);
void GeoRadiusByMember(Call& call);
void GeoRadiusByMemberRo(Call& call);
void GeoSearch(Call& call);
void GeoSearchStore(Call& call);

// The keys are the first argument and the arguments after STORE and STOREDIST.
bool FindGeoRadiusKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes);

// Arguments that several commands take. Empty after an error reply.
std::optional<GeoPoint> ParsePoint(Call& call, std::string_view longitude,
                                   std::string_view latitude);
std::optional<double> ParseUnitMeters(Call& call, std::string_view unit);
void ReplyPoint(Call& call, const GeoPoint& point);
void ReplyDistance(Call& call, double distance);

// clang-format off
inline constexpr Command kGeoCommands[] = {
    {"geoadd", -5, kWrite | kGrows, {1, 1, 1}, GeoAdd, nullptr,
     "geo", "3.2.0", "Stores members with their coordinates in a sorted set"},
    {"geodist", -4, kRead, {1, 1, 1}, GeoDist, nullptr,
     "geo", "3.2.0", "Measures the distance between two members"},
    {"geohash", -2, kRead, {1, 1, 1}, GeoHash, nullptr,
     "geo", "3.2.0", "Encodes the positions of members as geohashes"},
    {"geopos", -2, kRead, {1, 1, 1}, GeoPos, nullptr,
     "geo", "3.2.0", "Reads the coordinates of members"},
    {"georadius", -6,
     kWrite | kReturnsValues | kGrows | kMovableKeys, {1, 1, 1, 0, FindGeoRadiusKeys},
     GeoRadius, nullptr, "geo", "3.2.0", "Finds the members around a point, and can store them"},
    {"georadius_ro", -6, kRead, {1, 1, 1}, GeoRadiusRo, nullptr,
     "geo", "3.2.10", "Finds the members around a point"},
    {"georadiusbymember", -5,
     kWrite | kReturnsValues | kGrows | kMovableKeys, {1, 1, 1, 0, FindGeoRadiusKeys},
     GeoRadiusByMember, nullptr, "geo", "3.2.0",
     "Finds the members around a member, and can store them"},
    {"georadiusbymember_ro", -5, kRead, {1, 1, 1}, GeoRadiusByMemberRo, nullptr,
     "geo", "3.2.10", "Finds the members around a member"},
    {"geosearch", -7, kRead, {1, 1, 1}, GeoSearch, nullptr,
     "geo", "6.2.0", "Finds the members within a circle, a box or a polygon"},
    {"geosearchstore", -8, kWrite | kGrows, {1, 2, 1}, GeoSearchStore, nullptr,
     "geo", "6.2.0", "Stores the result of GEOSEARCH"},
};
// clang-format on

}  // namespace server::commands
