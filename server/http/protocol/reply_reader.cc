#include "server/http/protocol/reply_reader.h"

#include "base/parse_number.h"

namespace server::http {
namespace {

constexpr int kDepthMax = 4;
constexpr int64_t kElementsMax = 1024;
constexpr int64_t kBulkBytesMax = int64_t{1} << 30;

}  // namespace

std::optional<Reply> ReplyReader::Next() {
  if (broken_ || buffer_.empty() || buffer_.size() < needed_) return std::nullopt;
  Reply reply;
  size_t at = 0;
  needed_ = 0;
  const Outcome outcome = Read(at, 0, reply);
  if (outcome == Outcome::kBroken) broken_ = true;
  if (outcome != Outcome::kReply) {
    // Avoid reparsing a large value for every fragment.
    needed_ = at;
    return std::nullopt;
  }
  // A string that is emptied keeps its memory, and this one may have held a large value.
  if (at == buffer_.size()) {
    std::string().swap(buffer_);
  } else {
    buffer_.erase(0, at);
  }
  return reply;
}

// Advances `at` past the reply, or to its earliest possible end if it is incomplete.
ReplyReader::Outcome ReplyReader::Read(size_t& at, int depth, Reply& reply) {
  const size_t end = buffer_.find("\r\n", at);
  if (end == std::string::npos) return Outcome::kNeedMore;
  const char sigil = buffer_[at];
  const std::string_view line = std::string_view(buffer_).substr(at + 1, end - at - 1);
  at = end + 2;
  if (sigil == '+' || sigil == '-') {
    reply.kind = sigil == '+' ? Reply::Kind::kText : Reply::Kind::kError;
    reply.text = line;
    return Outcome::kReply;
  }
  const std::optional<int64_t> number = base::ParseNumber<int64_t>(line);
  if (!number) return Outcome::kBroken;
  if (sigil == ':') {
    reply.kind = Reply::Kind::kInteger;
    reply.integer = *number;
    return Outcome::kReply;
  }
  if (sigil == '$') return ReadBulk(at, *number, reply);
  if (sigil != '*' || *number > kElementsMax || depth == kDepthMax) return Outcome::kBroken;
  if (*number < 0) return Outcome::kReply;
  reply.kind = Reply::Kind::kArray;
  reply.elements.reserve(static_cast<size_t>(*number));
  for (int64_t i = 0; i < *number; ++i) {
    const Outcome outcome = Read(at, depth + 1, reply.elements.emplace_back());
    if (outcome != Outcome::kReply) return outcome;
  }
  return Outcome::kReply;
}

ReplyReader::Outcome ReplyReader::ReadBulk(size_t& at, int64_t size, Reply& reply) const {
  if (size < 0) return Outcome::kReply;
  if (size > kBulkBytesMax) return Outcome::kBroken;
  const size_t begin = at;
  at = begin + static_cast<size_t>(size) + 2;
  if (buffer_.size() < at) return Outcome::kNeedMore;
  if (std::string_view(buffer_).substr(at - 2, 2) != "\r\n") return Outcome::kBroken;
  reply.kind = Reply::Kind::kText;
  reply.text = buffer_.substr(begin, static_cast<size_t>(size));
  return Outcome::kReply;
}

}  // namespace server::http
