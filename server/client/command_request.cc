#include "server/client/command_request.h"

#include <string_view>

namespace server {

void CommandRequest::Add(const Command& command, const resp::Parser::Command& parsed,
                         uint16_t slot) {
  const size_t begin = bytes_.size();
  const bool is_raw = !parsed.raw.empty();
  items_.push_back({&command, slot, is_raw, begin, args_.size()});
  bytes_ += parsed.raw;
  for (const std::string_view arg : parsed.args) {
    if (is_raw) {
      args_.push_back({begin + static_cast<size_t>(arg.data() - parsed.raw.data()), arg.size()});
    } else {
      args_.push_back({bytes_.size(), arg.size()});
      bytes_ += arg;
    }
  }
}

void CommandRequest::Read(size_t index, resp::Parser::Command& parsed) const {
  const Item& item = items_[index];
  const bool is_last = index + 1 == items_.size();
  const size_t end = is_last ? bytes_.size() : items_[index + 1].begin;
  parsed.raw = {bytes_.data() + item.begin, item.is_raw ? end - item.begin : 0};
  parsed.args.resize((is_last ? args_.size() : items_[index + 1].first_arg) - item.first_arg);
  for (size_t i = 0; i < parsed.args.size(); ++i) {
    const Range& range = args_[item.first_arg + i];
    parsed.args[i] = {bytes_.data() + range.offset, range.size};
  }
}

void CommandRequest::Clear() {
  constexpr size_t kKeptBytesMax = 8 << 10;
  items_.clear();
  args_.clear();
  bytes_.clear();
  replies.Consume(replies.Ready().size());
  if (args_.capacity() * sizeof(Range) > kKeptBytesMax) args_.shrink_to_fit();
  if (bytes_.capacity() > kKeptBytesMax) bytes_.shrink_to_fit();
  if (replies.buffer().capacity() > kKeptBytesMax) replies.buffer().shrink_to_fit();
  options = {};
  may_have_errors = false;
}

}  // namespace server
