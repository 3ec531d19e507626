// GEOADD and reads of single members; searches are in geo_search.cc.
#include "server/commands/sorted_sets/geo.h"

#include <cstdio>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/sorted_sets/sorted_sets.h"

namespace server::commands {
namespace {

std::optional<GeoPoint> PointOfMember(const storage::SortedSet* set, std::string_view member) {
  const std::optional<double> score = set != nullptr ? set->Score(member) : std::nullopt;
  if (!score) return std::nullopt;
  return PointOf(*score);
}

}  // namespace

std::optional<GeoPoint> ParsePoint(Call& call, std::string_view longitude,
                                   std::string_view latitude) {
  const std::optional<double> x = ParseDouble(longitude);
  const std::optional<double> y = x ? ParseDouble(latitude) : std::nullopt;
  if (!y) return call.reply.Fail(kNotAFloat);
  const GeoPoint point{.longitude = *x, .latitude = *y};
  if (IsOnMap(point)) return point;
  std::string error(1024, '\0');  // A double has up to 309 digits before its point.
  error.resize(static_cast<size_t>(std::snprintf(
      error.data(), error.size(), "ERR invalid longitude,latitude pair %f,%f", *x, *y)));
  return call.reply.Fail(error);
}

std::optional<double> ParseUnitMeters(Call& call, std::string_view unit) {
  if (EqualsIgnoreCase(unit, "m")) return 1;
  if (EqualsIgnoreCase(unit, "km")) return 1000;
  if (EqualsIgnoreCase(unit, "ft")) return 0.3048;
  if (EqualsIgnoreCase(unit, "mi")) return 1609.34;
  return call.reply.Fail("ERR unsupported unit provided. please use M, KM, FT, MI");
}

void ReplyPoint(Call& call, const GeoPoint& point) {
  call.reply.Array(2);
  call.reply.Double(point.longitude);
  call.reply.Double(point.latitude);
}

void ReplyDistance(Call& call, double distance) {
  char text[400];
  const int size = std::snprintf(text, sizeof(text), "%.4f", distance);
  call.reply.Bulk({text, static_cast<size_t>(size)});
}

// Runs ZADD with the coordinates encoded as scores.
void GeoAdd(Call& call) {
  bool nx = false;
  bool xx = false;
  size_t first = 2;
  for (; first < call.args.size(); ++first) {
    if (EqualsIgnoreCase(call.args[first], "nx")) {
      nx = true;
    } else if (EqualsIgnoreCase(call.args[first], "xx")) {
      xx = true;
    } else if (!EqualsIgnoreCase(call.args[first], "ch")) {
      break;
    }
  }
  if ((call.args.size() - first) % 3 != 0 || (nx && xx)) return call.reply.Error(kSyntaxError);

  std::vector<std::string_view> words(call.args.begin(),
                                      call.args.begin() + static_cast<ptrdiff_t>(first));
  std::vector<std::string> scores;
  scores.reserve(call.args.size() / 3);  // `words` holds views into it.
  for (size_t i = first; i < call.args.size(); i += 3) {
    const std::optional<GeoPoint> point = ParsePoint(call, call.args[i], call.args[i + 1]);
    if (!point) return;
    scores.emplace_back(Decimal(static_cast<int64_t>(ScoreOf(*point))).view());
    words.push_back(scores.back());
    words.push_back(call.args[i + 2]);
  }
  ZAddWords(call, words);
}

void GeoDist(Call& call) {
  if (call.args.size() > 5) return call.reply.Error(kSyntaxError);
  const std::optional<double> unit =
      call.args.size() == 5 ? ParseUnitMeters(call, call.args[4]) : std::optional(1.0);
  if (!unit) return;
  const auto found = call.FindSortedSet(call.Hash(call.args[1]));
  if (!found.ok) return;
  const std::optional<GeoPoint> a = PointOfMember(found.value, call.args[2]);
  const std::optional<GeoPoint> b = PointOfMember(found.value, call.args[3]);
  if (!a || !b) return call.reply.Null();
  ReplyDistance(call, MetersBetween(*a, *b) / *unit);
}

void GeoHash(Call& call) {
  const auto found = call.FindSortedSet(call.Hash(call.args[1]));
  if (!found.ok) return;
  call.reply.Array(call.args.size() - 2);
  for (const std::string_view member : call.args.subspan(2)) {
    const std::optional<GeoPoint> point = PointOfMember(found.value, member);
    point ? call.reply.Bulk(GeoHashText(*point)) : call.reply.Null();
  }
}

void GeoPos(Call& call) {
  const auto found = call.FindSortedSet(call.Hash(call.args[1]));
  if (!found.ok) return;
  call.reply.Array(call.args.size() - 2);
  for (const std::string_view member : call.args.subspan(2)) {
    const std::optional<GeoPoint> point = PointOfMember(found.value, member);
    point ? ReplyPoint(call, *point) : call.reply.NullArray();
  }
}

}  // namespace server::commands
