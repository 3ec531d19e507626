// GEOSEARCH and the older GEORADIUS family: members within a circle, a box or a polygon.
#include <algorithm>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/sorted_sets/geo.h"
#include "server/commands/sorted_sets/geo_area.h"
#include "server/commands/sorted_sets/store_scored.h"

namespace server::commands {
namespace {

enum class Order { kNone, kNearest, kFarthest };
enum class Center { kNone, kMember, kPoint };
enum class Shape { kNone, kCircle, kBox, kPolygon };

struct SearchQuery {
  bool is_search = false;  // GEOSEARCH and GEOSEARCHSTORE take the area as options.
  bool may_store = false;  // GEORADIUS and GEORADIUSBYMEMBER have STORE and STOREDIST.
  GeoArea area;
  double unit = 1;  // Meters.
  Center center = Center::kNone;
  Shape shape = Shape::kNone;
  bool with_distance = false;
  bool with_hash = false;
  bool with_point = false;
  bool any = false;
  int64_t count = 0;  // 0: all.
  Order order = Order::kNone;
  std::optional<std::string_view> store_to = {};
  bool store_distance = false;
};

bool Fail(Call& call, std::string_view error) {
  call.reply.Error(error);
  return false;
}

bool ParseLength(Call& call, std::string_view text, std::string_view what, double& length) {
  const std::optional<double> parsed = ParseDouble(text);
  if (!parsed) return Fail(call, "ERR need numeric " + std::string(what));
  length = *parsed;
  return true;
}

bool TakeUnit(Call& call, std::string_view text, SearchQuery& query) {
  const std::optional<double> unit = ParseUnitMeters(call, text);
  if (unit) query.unit = *unit;
  return unit.has_value();
}

bool TakeCircle(Call& call, size_t at, SearchQuery& query) {
  GeoArea& area = query.area;
  if (!ParseLength(call, call.args[at], "radius", area.radius)) return false;
  if (area.radius < 0) return Fail(call, "ERR radius cannot be negative");
  if (!TakeUnit(call, call.args[at + 1], query)) return false;
  area.radius *= query.unit;
  query.shape = Shape::kCircle;
  return true;
}

bool TakeBox(Call& call, size_t at, SearchQuery& query) {
  GeoArea& area = query.area;
  if (!ParseLength(call, call.args[at], "width", area.width)) return false;
  if (!ParseLength(call, call.args[at + 1], "height", area.height)) return false;
  if (area.width < 0 || area.height < 0) {
    return Fail(call, "ERR height or width cannot be negative");
  }
  if (!TakeUnit(call, call.args[at + 2], query)) return false;
  area.width *= query.unit;
  area.height *= query.unit;
  area.is_box = true;
  query.shape = Shape::kBox;
  return true;
}

bool TakePolygon(Call& call, size_t at, SearchQuery& query) {
  const std::optional<int64_t> count = ParseInteger(call.args[at++]);
  if (!count) return Fail(call, "ERR invalid number of vertices");
  if (*count < 3 || static_cast<size_t>(*count) > (call.args.size() - at) / 2) {
    return Fail(call, "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
  }
  std::vector<GeoPoint> vertices;
  for (; std::ssize(vertices) < *count; at += 2) {
    const std::optional<GeoPoint> point = ParsePoint(call, call.args[at], call.args[at + 1]);
    if (!point) return false;
    vertices.push_back(*point);
  }
  query.area = PolygonOf(std::move(vertices));
  query.center = Center::kPoint;
  query.shape = Shape::kPolygon;
  return true;
}

bool TakeCenter(Call& call, size_t at, SearchQuery& query) {
  const std::optional<GeoPoint> point = ParsePoint(call, call.args[at], call.args[at + 1]);
  if (point) query.area.center = *point;
  query.center = Center::kPoint;
  return point.has_value();
}

bool TakeCenterOf(Call& call, const storage::SortedSet* set, std::string_view member,
                  SearchQuery& query) {
  query.center = Center::kMember;
  if (set == nullptr) return true;  // The remaining options are still validated.
  const std::optional<double> score = set->Score(member);
  if (!score) return Fail(call, "ERR could not decode requested zset member");
  query.area.center = PointOf(*score);
  return true;
}

bool TakeCount(Call& call, std::string_view text, SearchQuery& query) {
  const std::optional<int64_t> count = ParseInteger(text);
  if (!count) return Fail(call, kNotAnInteger);
  if (*count <= 0) return Fail(call, "ERR COUNT must be > 0");
  query.count = *count;
  return true;
}

// Options of a single word.
bool TakeWord(std::string_view word, SearchQuery& query) {
  if (EqualsIgnoreCase(word, "withdist")) return query.with_distance = true;
  if (EqualsIgnoreCase(word, "withhash")) return query.with_hash = true;
  if (EqualsIgnoreCase(word, "withcoord")) return query.with_point = true;
  if (EqualsIgnoreCase(word, "any")) return query.any = true;
  if (EqualsIgnoreCase(word, "asc")) return query.order = Order::kNearest, true;
  if (EqualsIgnoreCase(word, "desc")) return query.order = Order::kFarthest, true;
  return false;
}

// Parses an area option of GEOSEARCH. Returns its argument count, or nullopt after an error reply.
std::optional<size_t> TakeArea(Call& call, const storage::SortedSet* set, size_t at,
                               SearchQuery& query) {
  const size_t left = call.args.size() - at - 1;
  const auto is = [&](std::string_view name, size_t needed) {
    return left >= needed && EqualsIgnoreCase(call.args[at], name);
  };
  const auto taken = [](bool ok, size_t count) { return ok ? std::optional(count) : std::nullopt; };
  if (query.store_to && is("storedist", 0)) return query.store_distance = true, 0;
  if (query.shape == Shape::kPolygon) return taken(Fail(call, kSyntaxError), 0);
  if (query.center == Center::kNone && query.shape == Shape::kNone && is("bypolygon", 2)) {
    if (!TakePolygon(call, at + 1, query)) return std::nullopt;
    return 1 + 2 * query.area.vertices.size();
  }
  if (query.center != Center::kPoint && is("frommember", 1)) {
    return taken(TakeCenterOf(call, set, call.args[at + 1], query), 1);
  }
  if (query.center != Center::kMember && is("fromlonlat", 2)) {
    return taken(TakeCenter(call, at + 1, query), 2);
  }
  if (query.shape != Shape::kBox && is("byradius", 2)) {
    return taken(TakeCircle(call, at + 1, query), 2);
  }
  if (query.shape != Shape::kCircle && is("bybox", 3)) {
    return taken(TakeBox(call, at + 1, query), 3);
  }
  return taken(Fail(call, kSyntaxError), 0);
}

bool TakeOptions(Call& call, const storage::SortedSet* set, size_t first, SearchQuery& query) {
  for (size_t i = first; i < call.args.size(); ++i) {
    const std::string_view word = call.args[i];
    const bool has_next = i + 1 < call.args.size();
    if (TakeWord(word, query)) continue;
    if (has_next && EqualsIgnoreCase(word, "count")) {
      if (!TakeCount(call, call.args[++i], query)) return false;
    } else if (query.may_store && has_next && EqualsIgnoreCase(word, "store")) {
      query.store_to = call.args[++i];
      query.store_distance = false;
    } else if (query.may_store && has_next && EqualsIgnoreCase(word, "storedist")) {
      query.store_to = call.args[++i];
      query.store_distance = true;
    } else if (!query.is_search) {
      return Fail(call, kSyntaxError);
    } else {
      const std::optional<size_t> taken = TakeArea(call, set, i, query);
      if (!taken) return false;
      i += *taken;
    }
  }
  return true;
}

bool IsWhole(Call& call, const SearchQuery& query) {
  if (query.store_to && (query.with_distance || query.with_hash || query.with_point)) {
    const std::string_view subject =
        query.is_search ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS";
    return Fail(call, "ERR " + std::string(subject) +
                          " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
  }
  if (query.is_search && query.center == Center::kNone) {
    return Fail(call, "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " +
                          std::string(call.args[0]));
  }
  if (query.is_search && query.shape == Shape::kNone) {
    return Fail(call, "ERR exactly one of BYRADIUS and BYBOX can be specified for " +
                          std::string(call.args[0]));
  }
  if (query.any && query.count == 0) {
    return Fail(call, "ERR the ANY argument requires COUNT argument");
  }
  return true;
}

struct GeoMatch {
  std::string member;
  double score;
  double distance;  // Meters.
};

// Returns the members in the area, in cell order. Stops at `enough` members, unless that is 0.
std::vector<GeoMatch> FindGeoMatches(const storage::SortedSet& set, const GeoArea& area,
                                     size_t enough, CommandMemory& memory) {
  std::vector<GeoMatch> matches;
  for (const GeoCell& cell : CellsOf(area)) {
    if (enough > 0 && matches.size() >= enough) break;
    const int shift = 2 * (kGeoBits - cell.bits);
    const auto first = static_cast<double>(Interleave(cell) << shift);
    const auto end = static_cast<double>((Interleave(cell) + 1) << shift);
    const size_t rank = set.CountBelow(first);
    if (rank >= set.size()) continue;
    set.ForRange(rank, set.size() - 1, /*reverse=*/false,
                 [&](std::string_view member, double score) {
                   if (score >= end) return false;
                   const std::optional<double> distance = area.DistanceTo(PointOf(score));
                   if (distance && !memory.AddTo(matches, member)) return false;
                   if (distance) matches.push_back({std::string(member), score, *distance});
                   return enough == 0 || matches.size() < enough;
                 });
  }
  return matches;
}

void SortGeoMatches(std::vector<GeoMatch>& matches, const SearchQuery& query) {
  // COUNT without ANY selects the nearest members.
  const bool nearest = query.order == Order::kNearest ||
                       (query.order == Order::kNone && query.count > 0 && !query.any);
  if (nearest) {
    std::ranges::stable_sort(
        matches, [](const GeoMatch& a, const GeoMatch& b) { return a.distance < b.distance; });
  } else if (query.order == Order::kFarthest) {
    std::ranges::stable_sort(
        matches, [](const GeoMatch& a, const GeoMatch& b) { return a.distance > b.distance; });
  }
  if (query.count > 0 && static_cast<size_t>(query.count) < matches.size()) {
    matches.resize(static_cast<size_t>(query.count));
  }
}

void ReplyGeoMatches(Call& call, const std::vector<GeoMatch>& matches, const SearchQuery& query) {
  const size_t details =
      size_t{query.with_distance} + size_t{query.with_hash} + size_t{query.with_point};
  call.reply.AllowOverflow();
  call.reply.Array(matches.size());
  for (const GeoMatch& match : matches) {
    if (details > 0) call.reply.Array(details + 1);
    call.reply.Bulk(match.member);
    if (query.with_distance) ReplyDistance(call, match.distance / query.unit);
    if (query.with_hash) call.reply.Integer(static_cast<int64_t>(match.score));
    if (query.with_point) ReplyPoint(call, PointOf(match.score));
  }
}

// Logs the result instead of the command, because sin() may differ in the last digit between
// machines.
void StoreGeoMatches(Call& call, const std::vector<GeoMatch>& matches, const SearchQuery& query) {
  const storage::HashedKey to = call.Hash(*query.store_to);
  size_t bytes = 2 * LoggedBytes(to.key);
  for (const GeoMatch& match : matches) bytes += LoggedBytes(match.member) + 2 * LoggedBytes({});
  if (bytes > call.LogBytesLeft()) return call.reply.Error(kTooMuchAtOnce);
  MemoryNeed need;
  for (const GeoMatch& match : matches) AddScoredNeed(match.member, /*logs_result=*/true, need);
  if (!CommandMemory(call).Check(need)) return;
  const bool existed = call.Find(to) != nullptr;
  if (existed) call.LogEffect({"del", to.key});
  call.reply.Integer(static_cast<int64_t>(matches.size()));
  if (matches.empty()) {
    if (!existed) return;
    call.db().Delete(to);
    return call.Notify(KeyEvent::kGeneric, "del", to.key);
  }

  std::vector<std::string> scores;
  scores.reserve(matches.size());  // `effect` holds views into it.
  std::vector<std::string_view> effect = {"zadd", to.key};
  storage::Item* item = call.db().Replace(to, storage::Type::kSortedSet);
  {
    const Change change(call, item, to);
    for (const GeoMatch& match : matches) {
      const double score = query.store_distance ? match.distance / query.unit : match.score;
      item->sorted_set().Set(match.member, score, call.thresholds());
      scores.push_back(FormatScore(score));
      effect.push_back(scores.back());
      effect.push_back(match.member);
    }
  }
  call.LogEffect(effect);
  call.Notify(KeyEvent::kSortedSet, query.is_search ? "geosearchstore" : "georadiusstore", to.key);
}

void Search(Call& call, size_t source_at, size_t options_at, SearchQuery query) {
  call.set_reads(true);  // Even if the result is stored.
  const auto found = call.FindSortedSet(call.Hash(call.args[source_at]));
  call.set_reads(false);
  if (!found.ok) return;
  if (query.center == Center::kPoint && !TakeCenter(call, 2, query)) return;
  if (query.center == Center::kMember) {
    if (!TakeCenterOf(call, found.value, call.args[2], query)) return;
  }
  // Redis does not parse the radius around a member if the key is missing.
  const bool needs_circle =
      query.center == Center::kPoint || (query.center == Center::kMember && found.value != nullptr);
  if (needs_circle && !TakeCircle(call, options_at - 2, query)) return;
  if (!TakeOptions(call, found.value, options_at, query) || !IsWhole(call, query)) return;

  CommandMemory memory(call);
  std::vector<GeoMatch> matches;
  if (found.value != nullptr) {
    const size_t enough = query.any ? static_cast<size_t>(query.count) : 0;
    matches = FindGeoMatches(*found.value, query.area, enough, memory);
    if (!memory.Check({.used = matches.size() * sizeof(GeoMatch) / 2})) return;  // For merging.
    SortGeoMatches(matches, query);
  }
  query.store_to ? StoreGeoMatches(call, matches, query) : ReplyGeoMatches(call, matches, query);
}

}  // namespace

bool FindGeoRadiusKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes) {
  // Options follow the radius and unit, which come one argument earlier in GEORADIUSBYMEMBER.
  const size_t first = EqualsIgnoreCase(args[0], "georadius") ? 6 : 5;
  indexes.push_back(1);
  for (size_t i = first; i + 1 < args.size(); ++i) {
    if (!EqualsIgnoreCase(args[i], "store") && !EqualsIgnoreCase(args[i], "storedist")) continue;
    indexes.push_back(++i);  // Only the last one is used, but all are checked.
  }
  return true;
}

void GeoRadius(Call& call) {
  Search(call, 1, 6, {.may_store = true, .area = {}, .center = Center::kPoint});
}
void GeoRadiusRo(Call& call) { Search(call, 1, 6, {.area = {}, .center = Center::kPoint}); }

void GeoRadiusByMember(Call& call) {
  Search(call, 1, 5, {.may_store = true, .area = {}, .center = Center::kMember});
}
void GeoRadiusByMemberRo(Call& call) {
  Search(call, 1, 5, {.area = {}, .center = Center::kMember});
}

void GeoSearch(Call& call) { Search(call, 1, 2, {.is_search = true, .area = {}}); }

void GeoSearchStore(Call& call) {
  Search(call, 2, 3, {.is_search = true, .area = {}, .store_to = call.args[1]});
}

}  // namespace server::commands
