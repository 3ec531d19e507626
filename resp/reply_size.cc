#include "resp/reply_size.h"

#include <cassert>
#include <charconv>
#include <cstdint>

namespace resp {
namespace {

bool IsBulk(char sigil) { return sigil == '$' || sigil == '=' || sigil == '!'; }
bool IsMap(char sigil) { return sigil == '%' || sigil == '|'; }
bool IsAggregate(char sigil) {
  return sigil == '*' || sigil == '~' || sigil == '>' || IsMap(sigil);
}

}  // namespace

size_t ReplySize(std::string_view replies) {
  size_t at = 0;
  for (uint64_t missing = 1; missing > 0; --missing) {
    const size_t line_end = replies.find("\r\n", at);
    assert(line_end != std::string_view::npos);
    const char sigil = replies[at];
    int64_t count = 0;  // -1 for null.
    if (IsBulk(sigil) || IsAggregate(sigil)) {
      std::from_chars(replies.data() + at + 1, replies.data() + line_end, count);
    }
    at = line_end + 2;
    if (count < 0) continue;
    if (IsBulk(sigil)) at += static_cast<size_t>(count) + 2;
    if (IsAggregate(sigil)) missing += static_cast<uint64_t>(count) * (IsMap(sigil) ? 2 : 1);
    // An attribute precedes the reply that it describes.
    if (sigil == '|') ++missing;
  }
  assert(at <= replies.size());
  return at;
}

}  // namespace resp
