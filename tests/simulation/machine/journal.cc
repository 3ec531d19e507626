#include "tests/simulation/machine/journal.h"

#include <cstdio>
#include <cstring>

namespace sim {
namespace {

std::string Line(Time at, uint64_t node, const std::string& event) {
  char begin[64];
  std::snprintf(begin, sizeof begin, "%12.6f s  ",
                static_cast<double>(at) / static_cast<double>(kSecond));
  return begin + (node == Journal::kWorld ? std::string("-") : "node " + std::to_string(node)) +
         "  " + event + "\n";
}

}  // namespace

void Journal::Mix(std::string_view bytes) {
  Mix(bytes.size());
  while (bytes.size() >= 8) {
    uint64_t word = 0;
    std::memcpy(&word, bytes.data(), 8);
    Mix(word);
    bytes.remove_prefix(8);
  }
  uint64_t rest = 0;
  std::memcpy(&rest, bytes.data(), bytes.size());
  Mix(rest);
}

void Journal::Note(uint64_t node, std::string event) {
  Mix(static_cast<uint64_t>(queue_.now()));
  Mix(node);
  Mix(event);
  if (verbose_) std::fputs(Line(queue_.now(), node, event).c_str(), stdout);
  std::deque<Entry>& kept = last_[node];
  kept.push_back({queue_.now(), std::move(event)});
  if (kept.size() > kKept) kept.pop_front();
}

std::string Journal::Text() const {
  std::string text;
  for (const auto& [node, kept] : last_) {
    for (const Entry& entry : kept) text += Line(entry.at, node, entry.event);
  }
  return text;
}

}  // namespace sim
