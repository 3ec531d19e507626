#include "server/commands/streams/stream_ids.h"

#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <string>
#include <vector>

#include "server/call/numbers.h"

namespace server::commands {
namespace {

using storage::StreamId;

constexpr size_t kIdTextMax = 127;  // Redis, t_stream.c: the buffer in which it parses.

// Follows string2ull in Redis's util.c: non-canonical numbers go to the more lenient strtoull.
std::optional<uint64_t> ParsePart(std::string_view text) {
  if (const std::optional<int64_t> number = ParseInteger(text)) {
    if (*number < 0) return std::nullopt;
    return static_cast<uint64_t>(*number);
  }
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const uint64_t number = std::strtoull(terminated.c_str(), &end, 10);
  if (errno != 0 || terminated.c_str()[0] == '\0' || *end != '\0') return std::nullopt;
  return number;
}

std::optional<StreamId> ParseBound(std::string_view text, uint64_t missing_seq) {
  if (text == "-") return storage::kStreamIdMin;
  if (text == "+") return storage::kStreamIdMax;
  return ParseStreamId(text, missing_seq);
}

bool IsExclusive(std::string_view text) { return text.size() > 1 && text[0] == '('; }

}  // namespace

std::optional<StreamId> ParseStreamId(std::string_view text, uint64_t missing_seq) {
  if (text.size() > kIdTextMax) return std::nullopt;
  const size_t dash = text.find('-');
  const std::optional<uint64_t> ms = ParsePart(text.substr(0, dash));
  if (!ms) return std::nullopt;
  if (dash == std::string_view::npos) return StreamId{*ms, missing_seq};
  const std::optional<uint64_t> seq = ParsePart(text.substr(dash + 1));
  if (!seq) return std::nullopt;
  return StreamId{*ms, *seq};
}

std::optional<uint64_t> ParseTimeOfStreamId(std::string_view text) {
  if (text.size() > kIdTextMax || !text.ends_with("-*")) return std::nullopt;
  const std::string_view ms = text.substr(0, text.size() - 2);
  return ms.find('-') == std::string_view::npos ? ParsePart(ms) : std::nullopt;
}

std::optional<StreamId> ParseRangeStart(Call& call, std::string_view text) {
  if (!IsExclusive(text)) {
    const std::optional<StreamId> id = ParseBound(text, 0);
    return id ? id : call.reply.Fail(kInvalidStreamId);
  }
  const std::optional<StreamId> id = ParseStreamId(text.substr(1), 0);
  if (!id) return call.reply.Fail(kInvalidStreamId);
  const std::optional<StreamId> next = id->Next();
  return next ? next : call.reply.Fail("ERR invalid start ID for the interval");
}

std::optional<StreamId> ParseRangeEnd(Call& call, std::string_view text) {
  if (!IsExclusive(text)) {
    const std::optional<StreamId> id = ParseBound(text, UINT64_MAX);
    return id ? id : call.reply.Fail(kInvalidStreamId);
  }
  const std::optional<StreamId> id = ParseStreamId(text.substr(1), UINT64_MAX);
  if (!id) return call.reply.Fail(kInvalidStreamId);
  const std::optional<StreamId> previous = id->Previous();
  return previous ? previous : call.reply.Fail("ERR invalid end ID for the interval");
}

std::optional<std::vector<StreamId>> ParseStreamIds(Call& call,
                                                    std::span<const std::string_view> texts) {
  std::vector<StreamId> ids;
  ids.reserve(texts.size());
  for (const std::string_view text : texts) {
    const std::optional<StreamId> id = ParseStreamId(text);
    if (!id) return call.reply.Fail(kInvalidStreamId);
    ids.push_back(*id);
  }
  return ids;
}

StreamIdText::StreamIdText(StreamId id) {
  char* end = std::to_chars(text_, text_ + sizeof text_, id.ms).ptr;
  *end++ = '-';
  end = std::to_chars(end, text_ + sizeof text_, id.seq).ptr;
  size_ = static_cast<uint8_t>(end - text_);
}

}  // namespace server::commands
