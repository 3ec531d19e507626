#include "server/families/json/pattern.h"

#include <re2/re2.h>

#include <cstddef>

namespace server::json {
namespace {

constexpr int64_t kMaxPatternMemory = 1 << 20;
constexpr int64_t kMaxWidePatternMemory = 4 << 20;
constexpr size_t kMaxPatternBytes = 4096;

// Returns what stands for a class between brackets, or nothing if the token is no such class.
std::string_view WideMembersOf(std::string_view token) {
  if (token == R"(\d)") return R"(\p{Nd})";
  if (token == R"(\D)") return R"(\P{Nd})";
  if (token == R"(\w)") return R"(\pL\pM\p{Nd}\p{Nl}\p{Pc})";
  if (token == R"(\W)") return R"(\pC\pS\pZ\p{No}\p{Pd}\p{Pe}\p{Pf}\p{Pi}\p{Po}\p{Ps})";
  if (token == R"(\s)") return R"(\s\x85\pZ)";
  if (token != R"(\S)") return {};
  return R"(\x00-\x08\x0B\x0E-\x1F!-\x84\x86-\x9F\xA1-\x{167F}\x{1681}-\x{1FFF}\x{200B}-\x{2027})"
         R"(\x{202A}-\x{202E}\x{2030}-\x{205E}\x{2060}-\x{2FFF}\x{3001}-\x{10FFFF})";
}

// Unlike the members of \W, it includes the characters that are newer than RE2's tables.
std::string WideNonWord() { return std::string("[^").append(WideMembersOf(R"(\w)")).append("]"); }

// Takes a byte, an escape, or all from `open` to `close`.
std::string_view TakePatternToken(std::string_view& rest, std::string_view open,
                                  std::string_view close) {
  size_t size = rest.starts_with('\\') ? 2 : 1;
  if (rest.starts_with(open)) {
    const size_t end = rest.find(close, open.size());
    if (end != std::string_view::npos) size = end + close.size();
    if (end == std::string_view::npos && rest.starts_with('\\')) size = rest.size();
  }
  const std::string_view token = rest.substr(0, size);
  rest.remove_prefix(token.size());
  return token;
}

// `rest` begins after the opening bracket.
std::string TakeWidenedBrackets(std::string_view& rest) {
  const bool is_negated = rest.starts_with('^');
  if (is_negated) rest.remove_prefix(1);
  std::string wide = is_negated ? "[^" : "[";
  bool has_non_word = false;
  for (bool is_first = true; !rest.empty(); is_first = false) {
    const std::string_view token = TakePatternToken(rest, "[:", ":]");
    const std::string_view members = WideMembersOf(token);
    wide += members.empty() ? token : members;
    if (token == R"(\W)") has_non_word = true;
    if (token == "]" && !is_first) break;
  }
  return has_non_word && !is_negated ? "(?:" + wide + "|" + WideNonWord() + ")" : wide;
}

std::shared_ptr<const re2::RE2> CompileWithin(std::string_view pattern, int64_t memory_bytes) {
  re2::RE2::Options options;
  options.set_log_errors(false);
  options.set_max_mem(memory_bytes);
  auto compiled = std::make_shared<const re2::RE2>(std::string(pattern), options);
  return compiled->ok() ? compiled : nullptr;
}

}  // namespace

std::string WidenClasses(std::string_view pattern) {
  std::string wide;
  while (!pattern.empty()) {
    const std::string_view token = TakePatternToken(pattern, R"(\Q)", R"(\E)");
    if (token == "[") {
      wide += TakeWidenedBrackets(pattern);
    } else if (token == R"(\W)") {
      wide += WideNonWord();
    } else if (const std::string_view members = WideMembersOf(token); !members.empty()) {
      wide.append("[").append(members).append("]");
    } else {
      wide += token;
    }
  }
  return wide;
}

std::shared_ptr<const re2::RE2> CompilePattern(std::string_view pattern) {
  return pattern.size() <= kMaxPatternBytes ? CompileWithin(pattern, kMaxPatternMemory) : nullptr;
}

std::shared_ptr<const re2::RE2> CompileWidePattern(std::string_view pattern) {
  return CompileWithin(pattern, kMaxWidePatternMemory);
}

}  // namespace server::json
