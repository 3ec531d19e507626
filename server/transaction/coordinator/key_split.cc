#include "server/transaction/coordinator/key_split.h"

#include <algorithm>
#include <charconv>

#include "discovery/slots.h"
#include "server/transaction/coordinator/merge_replies.h"

namespace server {
namespace {

// Takes one value, a string or null, off the front of `elements`.
std::string_view TakeValue(std::string_view& elements) {
  const size_t head = elements.find("\r\n") + 2;
  size_t size = head;
  int64_t length = -1;
  std::from_chars(elements.data() + 1, elements.data() + head, length);
  if (elements[0] == '$' && length >= 0) size += static_cast<size_t>(length) + 2;
  const std::string_view value = elements.substr(0, size);
  elements.remove_prefix(size);
  return value;
}

}  // namespace

std::vector<KeyPart> SplitKeys(const Command& command, std::span<const std::string_view> args,
                               const discovery::PartitionMap& map) {
  const auto step = static_cast<size_t>(command.keys.step);
  std::vector<KeyPart> parts;
  const auto shared = args.last(static_cast<size_t>(-1 - command.keys.last));
  const size_t keys_end = args.size() - shared.size();
  if ((keys_end - 1) % step != 0) {
    parts.push_back({.partition = 0, .args = {args.begin(), args.end()}, .positions = {}});
    return parts;
  }
  for (size_t i = 1; i < keys_end; i += step) {
    const uint32_t partition = map.OwnerOf(args[i]);
    auto part = std::ranges::find(parts, partition, &KeyPart::partition);
    if (part == parts.end()) {
      parts.push_back({.partition = partition, .args = {args[0]}, .positions = {}});
      part = parts.end() - 1;
    }
    part->args.insert(part->args.end(), args.begin() + static_cast<ptrdiff_t>(i),
                      args.begin() + static_cast<ptrdiff_t>(i + step));
    part->positions.push_back((i - 1) / step);
  }
  for (KeyPart& part : parts) part.args.insert(part.args.end(), shared.begin(), shared.end());
  return parts;
}

std::string JoinReplies(const Command& command, std::span<const std::vector<size_t>> positions,
                        std::span<const std::string> replies) {
  const bool all_values =
      std::ranges::all_of(replies, [](const std::string& reply) { return reply.starts_with('*'); });
  if (!all_values) return MergeReplies(command, replies);
  // Values stand where their keys stood.
  size_t count = 0;
  size_t bytes = 0;
  for (const std::vector<size_t>& part : positions) count += part.size();
  std::vector<std::string_view> values(count);
  for (size_t i = 0; i < replies.size(); ++i) {
    std::string_view elements = replies[i];
    elements.remove_prefix(elements.find("\r\n") + 2);
    bytes += elements.size();
    for (const size_t position : positions[i]) values[position] = TakeValue(elements);
  }
  std::string joined = "*" + std::to_string(count) + "\r\n";
  joined.reserve(joined.size() + bytes);
  for (const std::string_view value : values) joined += value;
  return joined;
}

}  // namespace server
