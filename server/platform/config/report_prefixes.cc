#include "server/platform/config/report_prefixes.h"

#include <algorithm>
#include <utility>

namespace server {
namespace {

constexpr size_t kReportPrefixesMax = 32;
constexpr size_t kReportPrefixBytesMax = 64;

bool IsPlainCharacter(char c) { return c > ' ' && c <= '~' && c != '"' && c != '\'' && c != '\\'; }

std::string ParseReportPrefixes(Settings& settings, Arguments arguments) {
  std::vector<std::string> prefixes;
  for (const std::string& prefix : arguments) {
    if (prefix.size() > kReportPrefixBytesMax || !std::ranges::all_of(prefix, IsPlainCharacter))
      return "a prefix has at most 64 ASCII characters, and no spaces, quotes or backslashes";
    if (!prefix.empty() && std::ranges::count(prefixes, prefix) == 0) prefixes.push_back(prefix);
    if (prefixes.size() > kReportPrefixesMax) return "at most 32 prefixes are allowed";
  }
  settings.report_prefixes = std::move(prefixes);
  return {};
}

std::string FormatReportPrefixes(const Settings& settings) {
  std::string text;
  for (const std::string& prefix : settings.report_prefixes)
    text.append(text.empty() ? "" : " ").append(prefix);
  return text;
}

}  // namespace

SpecialKind ReportPrefixesValue() { return {ParseReportPrefixes, FormatReportPrefixes, nullptr}; }

}  // namespace server
