#include "server/commands/sorted_sets/geo_hash.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <string_view>

namespace server::commands {
namespace {

// Puts a zero before each bit.
constexpr uint64_t Spread(uint64_t bits) {
  bits = (bits | bits << 16) & 0x0000ffff0000ffffu;
  bits = (bits | bits << 8) & 0x00ff00ff00ff00ffu;
  bits = (bits | bits << 4) & 0x0f0f0f0f0f0f0f0fu;
  bits = (bits | bits << 2) & 0x3333333333333333u;
  return (bits | bits << 1) & 0x5555555555555555u;
}

// The inverse of Spread.
constexpr uint32_t Gather(uint64_t bits) {
  bits &= 0x5555555555555555u;
  bits = (bits | bits >> 1) & 0x3333333333333333u;
  bits = (bits | bits >> 2) & 0x0f0f0f0f0f0f0f0fu;
  bits = (bits | bits >> 4) & 0x00ff00ff00ff00ffu;
  bits = (bits | bits >> 8) & 0x0000ffff0000ffffu;
  return static_cast<uint32_t>(bits | bits >> 16);
}
static_assert(Gather(Spread(0xdeadbeef)) == 0xdeadbeef);

uint32_t PartOf(double value, const GeoRange& range, int bits) {
  const double offset = (value - range.min) / (range.max - range.min);
  return static_cast<uint32_t>(offset * static_cast<double>(uint64_t{1} << bits));
}

GeoRange RangeOf(uint32_t part, const GeoRange& range, int bits) {
  const auto parts = static_cast<double>(uint64_t{1} << bits);
  const auto from = static_cast<double>(part);
  const double size = range.max - range.min;
  return {range.min + from / parts * size, range.min + (from + 1) / parts * size};
}

double MiddleOf(const GeoRange& range, const GeoRange& limits) {
  return std::clamp((range.min + range.max) / 2, limits.min, limits.max);
}

// A sorted set may hold scores that are not geohashes. They must decode to the same point as in
// Redis, which converts as x86 does.
uint64_t BitsOf(double score) {
  if (score < -0x1p63) return uint64_t{1} << 63;
  if (score < 0x1p63) return static_cast<uint64_t>(static_cast<int64_t>(score));
  return score < 0x1p64 ? static_cast<uint64_t>(score) : 0;
}

}  // namespace

bool IsOnMap(const GeoPoint& point) {
  return point.longitude >= kLongitudes.min && point.longitude <= kLongitudes.max &&
         point.latitude >= kLatitudes.min && point.latitude <= kLatitudes.max;
}

GeoCell CellOf(const GeoPoint& point, int bits) {
  return {.x = PartOf(point.longitude, kLongitudes, bits),
          .y = PartOf(point.latitude, kLatitudes, bits),
          .bits = bits};
}

GeoRange LongitudesOf(const GeoCell& cell) { return RangeOf(cell.x, kLongitudes, cell.bits); }
GeoRange LatitudesOf(const GeoCell& cell) { return RangeOf(cell.y, kLatitudes, cell.bits); }

uint64_t Interleave(const GeoCell& cell) { return Spread(cell.y) | Spread(cell.x) << 1; }

double ScoreOf(const GeoPoint& point) {
  return static_cast<double>(Interleave(CellOf(point, kGeoBits)));
}

GeoPoint PointOf(double score) {
  const uint64_t bits = BitsOf(score);
  const GeoCell cell{.x = Gather(bits >> 1), .y = Gather(bits), .bits = kGeoBits};
  return {.longitude = MiddleOf(LongitudesOf(cell), kLongitudes),
          .latitude = MiddleOf(LatitudesOf(cell), kLatitudes)};
}

double Radians(double degrees) { return degrees * (std::numbers::pi / 180); }
double Degrees(double radians) { return radians / (std::numbers::pi / 180); }

// By the haversine formula.
double MetersBetween(const GeoPoint& a, const GeoPoint& b) {
  const double a_latitude = Radians(a.latitude);
  const double b_latitude = Radians(b.latitude);
  const double u = std::sin((b_latitude - a_latitude) / 2);
  const double v = std::sin((Radians(b.longitude) - Radians(a.longitude)) / 2);
  const double part = u * u + std::cos(a_latitude) * std::cos(b_latitude) * v * v;
  return 2 * kEarthRadiusMeters * std::asin(std::sqrt(part));
}

std::string GeoHashText(const GeoPoint& point) {
  constexpr std::string_view kLetters = "0123456789bcdefghjkmnpqrstuvwxyz";
  constexpr GeoRange kAllLatitudes = {-90, 90};
  const GeoCell cell{.x = PartOf(point.longitude, kLongitudes, kGeoBits),
                     .y = PartOf(point.latitude, kAllLatitudes, kGeoBits),
                     .bits = kGeoBits};
  const uint64_t bits = Interleave(cell);
  std::string text;
  for (int shift = 2 * kGeoBits - 5; shift >= 0; shift -= 5) text += kLetters[bits >> shift & 31];
  return text + '0';  // An eleventh letter needs 55 bits, and there are 52.
}

}  // namespace server::commands
