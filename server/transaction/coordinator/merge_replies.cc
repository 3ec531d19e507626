#include "server/transaction/coordinator/merge_replies.h"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "base/parse_number.h"
#include "server/call/errors.h"
#include "server/call/replies.h"
#include "server/partition/execution/errors.h"

namespace server {
namespace {

// The first line of a reply without its sigil and CRLF.
std::string_view HeadOf(std::string_view reply) {
  const size_t end = reply.find("\r\n");
  return end == std::string_view::npos ? std::string_view() : reply.substr(1, end - 1);
}

bool IsError(const std::string& reply) { return reply.starts_with('-'); }

std::string MergeErrors(const Command& command, std::span<const std::string> replies) {
  const bool all = std::ranges::all_of(replies, IsError);
  if ((command.flags & kWrite) == 0 || all) {
    const auto uncertain = std::ranges::find_if(
        replies, [](const std::string& reply) { return reply.starts_with("-UNCERTAIN"); });
    return uncertain != replies.end() ? *uncertain : *std::ranges::find_if(replies, IsError);
  }
  return commands::ErrorReply(kPartlyExecutedError);
}

}  // namespace

std::string MergeReplies(const Command& command, std::span<const std::string> replies) {
  if (std::ranges::any_of(replies, IsError)) return MergeErrors(command, replies);
  int64_t sum = 0;
  size_t elements = 0;
  std::string joined;
  const std::string* value = nullptr;
  char kind = 0;
  for (const std::string& reply : replies) {
    kind = kind == 0 ? reply[0] : kind;
    if (reply[0] == ':') {
      sum += base::ParseNumber<int64_t>(HeadOf(reply)).value_or(0);
    } else if (reply[0] == '*' || reply[0] == '~') {
      const std::string_view head = HeadOf(reply);
      elements += base::ParseNumber<size_t>(head).value_or(0);
      joined += std::string_view(reply).substr(head.size() + 3);
    }
    const auto is_null = [](const std::string& of) {
      return of.starts_with("$-1") || of.starts_with("_");
    };
    if (value == nullptr || is_null(*value)) value = &reply;
  }
  if (kind == ':') return ":" + std::to_string(sum) + "\r\n";
  if (kind == '*' || kind == '~') return kind + std::to_string(elements) + "\r\n" + joined;
  return *value;
}

}  // namespace server
