// Encodes coordinates as sorted set scores. A score interleaves 26 bits each of latitude and
// longitude, so nearby points mostly have nearby scores. Results match Redis to the last digit.
// Pure.
#pragma once

#include <cstdint>
#include <string>

namespace server::commands {

inline constexpr int kGeoBits = 26;  // Per coordinate.

struct GeoPoint {
  double longitude = 0;
  double latitude = 0;
};

struct GeoRange {
  double min;
  double max;
};
// Latitudes that a square map of the earth shows (EPSG:900913).
inline constexpr GeoRange kLongitudes = {-180, 180};
inline constexpr GeoRange kLatitudes = {-85.05112878, 85.05112878};

bool IsOnMap(const GeoPoint& point);

// A square of the map when each side is cut into 2^bits parts.
struct GeoCell {
  uint32_t x = 0;
  uint32_t y = 0;
  int bits = 0;
  bool operator==(const GeoCell&) const = default;
};
GeoCell CellOf(const GeoPoint& point, int bits);
GeoRange LongitudesOf(const GeoCell& cell);
GeoRange LatitudesOf(const GeoCell& cell);
uint64_t Interleave(const GeoCell& cell);

double ScoreOf(const GeoPoint& point);
GeoPoint PointOf(double score);  // The middle of the smallest cell.

double Radians(double degrees);
double Degrees(double radians);
inline constexpr double kEarthRadiusMeters = 6372797.560856;
double MetersBetween(const GeoPoint& a, const GeoPoint& b);

// The standard geohash (https://en.wikipedia.org/wiki/Geohash), with eleven characters.
std::string GeoHashText(const GeoPoint& point);

}  // namespace server::commands
