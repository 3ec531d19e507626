#include "server/platform/config/key_lists.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "discovery/home_keys.h"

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

std::string ParseKeepTogether(Settings& settings, Arguments arguments) {
  constexpr size_t kNamedMax = 32;
  KeepTogether together;
  for (const std::string& pattern : arguments) {
    const std::string word = base::ToLower(pattern);
    if (word == "auto") together.learns = true;
    if (word == "auto" || word.empty() || (word == "no" && arguments.size() == 1)) continue;
    if (word == "yes" || word == "no" || word == "on" || word == "off")
      return "give no alone, or any of auto, keys and prefixes such as bull:*";
    if (pattern.size() > discovery::kPatternBytesMax ||
        !std::ranges::all_of(pattern, IsPlainCharacter))
      return "a pattern has at most 64 ASCII characters, and no spaces, quotes or backslashes";
    if (pattern == "*" || pattern.find('*') < pattern.size() - 1 ||
        pattern.find_first_of("?[{,") != std::string::npos)
      return "a pattern is a key, or a prefix followed by *, without commas, braces or other "
             "wildcards";
    if (std::ranges::count(together.named, pattern) == 0) together.named.push_back(pattern);
    if (together.named.size() > kNamedMax) return "at most 32 patterns are allowed";
  }
  settings.keep_together = std::move(together);
  return {};
}

std::string FormatKeepTogether(const Settings& settings) {
  std::string text = settings.keep_together.learns ? "auto" : "";
  for (const std::string& pattern : settings.keep_together.named)
    text.append(text.empty() ? "" : " ").append(pattern);
  return text.empty() ? "no" : text;
}

}  // namespace

SpecialKind KeepTogetherValue() { return {ParseKeepTogether, FormatKeepTogether, nullptr}; }
SpecialKind ReportPrefixesValue() { return {ParseReportPrefixes, FormatReportPrefixes, nullptr}; }

}  // namespace server
