#include "server/platform/config/cpu_list.h"

#include <algorithm>
#include <charconv>

namespace server {
namespace {

// Takes a number off the front of `text`.
std::optional<int> TakeNumber(std::string_view& text) {
  int value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || value < 0 || value >= kCpusMax) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  return value;
}

bool TakeSign(std::string_view& text, char sign) {
  if (!text.starts_with(sign)) return false;
  text.remove_prefix(1);
  return true;
}

}  // namespace

std::optional<std::vector<int>> ParseCpuList(std::string_view text) {
  std::vector<int> cpus;
  while (!text.empty()) {
    std::string_view part = text.substr(0, text.find(','));
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    const std::optional<int> first = TakeNumber(part);
    if (!first) return std::nullopt;
    const std::optional<int> last = TakeSign(part, '-') ? TakeNumber(part) : first;
    const std::optional<int> step = TakeSign(part, ':') ? TakeNumber(part) : 1;
    if (!last || !step || *step == 0 || *last < *first || !part.empty()) return std::nullopt;
    for (int cpu = *first; cpu <= *last; cpu += *step) cpus.push_back(cpu);
  }
  return cpus;
}

}  // namespace server
