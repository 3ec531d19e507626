#include "server/http/console/reply_cutter.h"

#include <algorithm>

#include "base/parse_number.h"

namespace server::console {

ReplyCutter::State ReplyCutter::Feed(std::string_view bytes) {
  while (!bytes.empty() && (values_left_ > 0 || to_skip_ > 0)) {
    if (to_skip_ > 0) {
      TakeString(bytes);
    } else {
      const size_t size = std::min(bytes.find('\n'), bytes.size() - 1) + 1;
      line_ += bytes.substr(0, size);
      bytes.remove_prefix(size);
      if (line_.ends_with("\r\n") && !OnLine()) return State::kBroken;
    }
    if (out_.size() + line_.size() > kTotalBytesMax) return State::kTooLarge;
  }
  return values_left_ > 0 || to_skip_ > 0 ? State::kNeedMore : State::kDone;
}

bool ReplyCutter::OnLine() {
  const std::string line = std::exchange(line_, {});
  const char type = line[0];
  --values_left_;
  const bool is_string = type == '$' || type == '=';
  if (!is_string && type != '*' && type != '~' && type != '%') {
    out_ += line;
    return std::string_view("+-:,(#_").find(type) != std::string_view::npos;
  }
  const auto size = base::ParseNumber<int64_t>(std::string_view(line).substr(1, line.size() - 3));
  if (!size) return false;
  const auto count = static_cast<uint64_t>(std::max<int64_t>(*size, 0));  // -1 is RESP2's null.
  if (!is_string || *size < 0) {
    values_left_ += type == '%' ? 2 * count : count;
    out_ += line;
    return true;
  }
  to_copy_ = std::min<uint64_t>(count, kStringBytesMax);
  to_skip_ = count - to_copy_ + 2;
  if (to_copy_ < count) out_ += "/" + std::to_string(count) + "\r\n";
  out_ += type + std::to_string(to_copy_) + "\r\n";
  return true;
}

void ReplyCutter::TakeString(std::string_view& bytes) {
  const size_t copied = std::min<uint64_t>(to_copy_, bytes.size());
  const size_t skipped = std::min<uint64_t>(to_skip_, bytes.size() - copied);
  out_ += bytes.substr(0, copied);
  bytes.remove_prefix(copied + skipped);
  to_copy_ -= copied;
  to_skip_ -= skipped;
  if (to_skip_ == 0) out_ += "\r\n";
}

}  // namespace server::console
