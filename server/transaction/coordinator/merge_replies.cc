#include "server/transaction/coordinator/merge_replies.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/parse_number.h"
#include "server/partition/execution/errors.h"

namespace server {
namespace {

// The first line of a reply without its sigil and CRLF.
std::string_view HeadOf(std::string_view reply) {
  const size_t end = reply.find("\r\n");
  return end == std::string_view::npos ? std::string_view() : reply.substr(1, end - 1);
}

}  // namespace

Outcome MergeFailures(const Command& command, std::span<const Outcome> failures, size_t parts) {
  if (command.Has(kWrite) && failures.size() < parts)
    return Outcome::Of(Outcome::Status::kUnknown, kPartlyExecutedError);
  const auto unknown = std::ranges::find(failures, Outcome::Status::kUnknown, &Outcome::status);
  return unknown != failures.end() ? *unknown : failures.front();
}

std::string MergeReplies(const Command& command, std::span<const std::string> replies) {
  std::vector<Outcome> failures;
  for (const std::string& reply : replies) {
    if (resp::IsError(reply)) failures.push_back(Outcome::Replied(reply));
  }
  if (!failures.empty()) return MergeFailures(command, failures, replies.size()).reply;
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
    if (value == nullptr || resp::IsNull(*value)) value = &reply;
  }
  if (kind == ':') return ":" + std::to_string(sum) + "\r\n";
  if (kind == '*' || kind == '~') return kind + std::to_string(elements) + "\r\n" + joined;
  return *value;
}

}  // namespace server
