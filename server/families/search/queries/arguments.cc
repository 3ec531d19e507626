#include "server/families/search/queries/arguments.h"

#include <charconv>
#include <cmath>

#include "base/parse_number.h"
#include "resp/double_text.h"

namespace server::queries {
namespace {

constexpr size_t kQuotedBytesMax = 64;

std::string BadArgument(std::string_view name, std::string_view text, const std::string& expected) {
  return "ERR Bad arguments for " + std::string(name) + ": " + Quoted(text) + " is not " + expected;
}

}  // namespace

std::optional<double> ParseReal(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  double value = 0;
  const char* const end = text.data() + text.size();
  const auto [parsed, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || parsed != end || std::isnan(value)) return std::nullopt;
  return value;
}

Result<uint64_t> ParseCount(std::string_view name, std::string_view text, uint64_t min,
                            uint64_t max) {
  const std::optional<uint64_t> count = base::ParseNumber<uint64_t>(text);
  if (count && *count >= min && *count <= max) return *count;
  return std::unexpected(BadArgument(
      name, text, "an integer from " + std::to_string(min) + " to " + std::to_string(max)));
}

Result<double> ParseAmount(std::string_view name, std::string_view text, double min, double max) {
  const std::optional<double> amount = ParseReal(text);
  if (amount && *amount >= min && *amount <= max) return *amount;
  return std::unexpected(BadArgument(name, text,
                                     "a number from " + std::string(resp::DoubleText(min).view()) +
                                         " to " + std::string(resp::DoubleText(max).view())));
}

std::string Quoted(std::string_view text) {
  std::string quoted = "`";
  quoted += text.substr(0, kQuotedBytesMax);
  return quoted + (text.size() > kQuotedBytesMax ? "...`" : "`");
}

std::string NotSupported(std::string_view what) {
  return "ERR " + std::string(what) + " is not supported";
}

std::string TooMany(std::string_view what, uint64_t limit) {
  return "ERR Too many " + std::string(what) + ": the limit is " + std::to_string(limit);
}

}  // namespace server::queries
