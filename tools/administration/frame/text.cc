#include "tools/administration/frame/text.h"

#include <cstdio>

#include "base/edit_distance.h"

namespace administration {

std::string Printable(std::string_view text) {
  std::string printable;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x20 && byte < 0x7f) {
      printable += c;
      continue;
    }
    char escape[8];
    std::snprintf(escape, sizeof escape, "\\x%02x", byte);
    printable += escape;
  }
  return printable;
}

std::string Bytes(uint64_t bytes) {
  if (bytes < 1024) return std::to_string(bytes) + " B";
  constexpr const char* kUnits[] = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
  size_t unit = 0;
  for (; bytes >= 1 << 20; bytes >>= 10) ++unit;
  const double value = static_cast<double>(bytes) / 1024;
  char text[32];
  std::snprintf(text, sizeof text, "%.1f %s", value, kUnits[unit]);
  return text;
}

std::string Count(uint64_t count) {
  std::string text = std::to_string(count);
  for (size_t end = text.size(); end > 3; end -= 3) text.insert(end - 3, ",");
  return text;
}

std::string Duration(uint64_t duration_ms) {
  const uint64_t seconds = duration_ms / 1000;
  const auto part = [](uint64_t count, const char* unit) { return std::to_string(count) + unit; };
  if (seconds < 60) return part(seconds, "s");
  if (seconds < 3600) return part(seconds / 60, "m ") + part(seconds % 60, "s");
  if (seconds < 86400) return part(seconds / 3600, "h ") + part(seconds / 60 % 60, "m");
  return part(seconds / 86400, "d ") + part(seconds / 3600 % 24, "h");
}

std::string Join(std::span<const std::string> words, std::string_view separator) {
  std::string text;
  for (const std::string& word : words) text.append(text.empty() ? "" : separator).append(word);
  return text;
}

std::string Suggestion(std::string_view typed, std::span<const std::string> words) {
  size_t least = 3;
  std::string suggestion;
  for (const std::string& word : words) {
    const size_t distance = base::EditDistance(typed, word);
    if (distance >= least || distance >= word.size() - 1) continue;
    least = distance;
    suggestion = " Did you mean " + word + "?";
  }
  return suggestion;
}

}  // namespace administration
