#include "tests/simulation/linearizability/call.h"

#include <algorithm>

namespace linearizability {
namespace {

constexpr size_t kShown = 12;

std::string Cut(const std::string& text) {
  constexpr size_t kWord = 160;
  if (text.size() <= kWord) return text;
  return text.substr(0, kWord / 2) + "..(" + std::to_string(text.size()) + " bytes).." +
         text.substr(text.size() - kWord / 2);
}

// Formats the latest calls in order of invocation.
std::string Lines(const char* title, std::vector<const Call*> calls) {
  if (calls.empty()) return "";
  std::sort(calls.begin(), calls.end(),
            [](const Call* a, const Call* b) { return a->invoked < b->invoked; });
  const size_t skipped = calls.size() > kShown ? calls.size() - kShown : 0;
  std::string text = std::string("  ") + title + ":\n";
  if (skipped) text += "    (" + std::to_string(skipped) + " earlier ones not shown)\n";
  for (size_t i = skipped; i < calls.size(); ++i) text += "    " + ToString(*calls[i]) + "\n";
  return text;
}

}  // namespace

std::string ToString(const Call& call) {
  std::string text = "#" + std::to_string(call.index) + " client " + std::to_string(call.client) +
                     " [" + std::to_string(call.invoked) + ", ";
  text += call.is_known() ? std::to_string(call.returned) : "?";
  text += "]";
  for (const std::string& word : call.command) text += " " + Cut(word);
  return text + (call.is_known() ? " -> " + Cut(call.reply) : " -> unknown");
}

std::string Surroundings(const Calls& calls, size_t culprit) {
  const Call& center = calls[culprit];
  std::vector<const Call*> before;
  std::vector<const Call*> beside;
  std::vector<const Call*> open;
  for (const Call& call : calls) {
    if (&call == &center || call.invoked > center.returned) continue;
    if (!call.is_known()) {
      open.push_back(&call);
    } else if (call.returned < center.invoked) {
      before.push_back(&call);
    } else {
      beside.push_back(&call);
    }
  }
  return Lines("returned before it was called", before) + Lines("overlap it", beside) +
         Lines("of unknown outcome", open);
}

}  // namespace linearizability
