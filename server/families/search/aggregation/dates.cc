#include "server/families/search/aggregation/dates.h"

#include <cmath>
#include <ctime>

namespace server::aggregation {
namespace {

constexpr time_t kDaySeconds = 86'400;
constexpr size_t kDateBytesMax = 1024;

struct Moment {
  time_t seconds = 0;
  std::tm date = {};
};

std::optional<Moment> MomentOf(const Value& value) {
  constexpr double kSecondsMax = 0x1p53;
  const double seconds = std::floor(value.ToNumber().value_or(NAN));
  if (std::isnan(seconds) || std::abs(seconds) > kSecondsMax) return std::nullopt;
  Moment moment{.seconds = static_cast<time_t>(seconds)};
  if (gmtime_r(&moment.seconds, &moment.date) == nullptr) return std::nullopt;
  return moment;
}

template <int std::tm::*Part, int Offset = 0>
Value PartOfDate(std::span<Value> a) {
  const std::optional<Moment> moment = MomentOf(a[0]);
  return moment ? Value::Number(moment->date.*Part + Offset) : Value();
}

template <time_t Period>
Value StartOfPeriod(std::span<Value> a) {
  const std::optional<Moment> moment = MomentOf(a[0]);
  if (!moment) return {};
  const time_t elapsed = (moment->seconds % Period + Period) % Period;
  return Value::Number(static_cast<double>(moment->seconds - elapsed));
}

Value StartOfMonth(std::span<Value> a) {
  std::optional<Moment> moment = MomentOf(a[0]);
  if (!moment) return {};
  moment->date.tm_sec = moment->date.tm_min = moment->date.tm_hour = 0;
  moment->date.tm_mday = 1;
  return Value::Number(static_cast<double>(timegm(&moment->date)));
}

Value FormatTime(std::span<Value> a) {
  const std::optional<Moment> moment = MomentOf(a[0]);
  const std::string_view given = a.size() > 1 ? std::string_view(a[1].text) : "%FT%TZ";
  if (!moment || given.size() > kDateBytesMax) return {};
  std::string format;
  for (size_t i = 0; i < given.size();) {
    const std::string_view part = given.substr(i, given[i] == '%' ? 2 : 1);
    // For %s, strftime would take the date as local time.
    format += part == "%s" ? std::to_string(moment->seconds) : std::string(part);
    i += part.size();
  }
  char text[kDateBytesMax + 1];
  const size_t size = std::strftime(text, sizeof text, format.c_str(), &moment->date);
  return size != 0 ? Value::Text({text, size}) : Value();
}

Value ParseTime(std::span<Value> a) {
  std::tm date = {};
  date.tm_year = 70;
  date.tm_mday = 1;
  if (a[1].text.size() > kDateBytesMax ||
      strptime(a[0].text.c_str(), a[1].text.c_str(), &date) == nullptr)
    return {};
  const time_t zone_s = date.tm_gmtoff;  // timegm clears it.
  return Value::Number(static_cast<double>(timegm(&date) - zone_s));
}

constexpr Function kDateFunctions[] = {
    {"timefmt", "vt", 1, 2, FormatTime},
    {"parsetime", "t", 2, 2, ParseTime},
    {"minute", "v", 1, 1, StartOfPeriod<60>},
    {"hour", "v", 1, 1, StartOfPeriod<3600>},
    {"day", "v", 1, 1, StartOfPeriod<kDaySeconds>},
    {"month", "v", 1, 1, StartOfMonth},
    {"dayofweek", "v", 1, 1, PartOfDate<&std::tm::tm_wday>},
    {"dayofmonth", "v", 1, 1, PartOfDate<&std::tm::tm_mday>},
    {"dayofyear", "v", 1, 1, PartOfDate<&std::tm::tm_yday>},
    {"monthofyear", "v", 1, 1, PartOfDate<&std::tm::tm_mon>},
    {"year", "v", 1, 1, PartOfDate<&std::tm::tm_year, 1900>},
};

}  // namespace

std::span<const Function> DateFunctions() { return kDateFunctions; }

}  // namespace server::aggregation
