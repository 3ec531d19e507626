// The regular expressions of `=~`.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace re2 {
class RE2;
}

namespace server::json {

// What \w, \d, \s and their negations know: all of Unicode in Redis, and only ASCII in RE2.
enum class Alphabet : uint8_t { kAscii, kUnicode };

// Spells out these classes for Unicode. The pattern must be valid.
std::string WidenClasses(std::string_view pattern);

// Both return null if the pattern is invalid or too large. The second is for the result of
// WidenClasses, which may be a thousand times dearer to compile.
std::shared_ptr<const re2::RE2> CompilePattern(std::string_view pattern);
std::shared_ptr<const re2::RE2> CompileWidePattern(std::string_view pattern);

}  // namespace server::json
