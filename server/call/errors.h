// Error replies in Redis's words: clients match on them.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace server::commands {

inline constexpr char kScriptKilled[] = "ERR Script killed by user with SCRIPT KILL...";
inline constexpr std::string_view kWrongType =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view kNoMemoryForCommand =
    "OOM The server lacks the memory for this command: do it in smaller steps, or raise "
    "maxmemory-work";
inline constexpr std::string_view kNotUpgradedError =
    "ERR This command can be used once all nodes run a version that knows it";
inline constexpr std::string_view kMalformedRequest =
    "ERR The request is malformed, or from another release";
inline constexpr std::string_view kSyntaxError = "ERR syntax error";
inline constexpr std::string_view kNoSuchKey = "ERR no such key";
inline constexpr std::string_view kIndexOutOfRange = "ERR index out of range";
inline constexpr std::string_view kNotAnInteger = "ERR value is not an integer or out of range";
inline constexpr std::string_view kNotA32BitInteger =
    "ERR value is out of range, value must between -2147483648 and 2147483647";
inline constexpr std::string_view kNoSuchDatabase = "ERR DB index is out of range";
inline constexpr std::string_view kNotAFloat = "ERR value is not a valid float";
inline constexpr std::string_view kOverflow = "ERR increment or decrement would overflow";
inline constexpr std::string_view kDecrementOverflow = "ERR decrement would overflow";
inline constexpr std::string_view kNanOrInfinity = "ERR increment would produce NaN or Infinity";
inline constexpr std::string_view kStringTooLong =
    "ERR string exceeds maximum allowed size (proto-max-bulk-len)";
inline constexpr std::string_view kOffsetOutOfRange = "ERR offset is out of range";
inline constexpr std::string_view kMustBePositive = "ERR value is out of range, must be positive";
inline constexpr std::string_view kOutOfRange = "ERR value is out of range";
inline constexpr std::string_view kInvalidCursor = "ERR invalid cursor";
inline constexpr std::string_view kSameObject = "ERR source and destination objects are the same";
inline constexpr std::string_view kHashValueNotAnInteger = "ERR hash value is not an integer";
inline constexpr std::string_view kHashValueNotAFloat = "ERR hash value is not a float";
inline constexpr std::string_view kResultingScoreNan = "ERR resulting score is not a number (NaN)";
inline constexpr std::string_view kMinOrMaxNotAFloat = "ERR min or max is not a float";
inline constexpr std::string_view kMinOrMaxNotALexRange =
    "ERR min or max not valid string range item";
inline constexpr std::string_view kTooMuchAtOnce =
    "ERR A command, script or transaction cannot write so much at once: do it in several steps";

// Copies a client's text for an error or a log. The copy is not reserved, so a huge text is cut.
inline std::string Excerpt(std::string_view text) {
  constexpr size_t kBytesMax = 8 << 10;
  return std::string(text.substr(0, kBytesMax));
}

}  // namespace server::commands
