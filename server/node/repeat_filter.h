// Suppresses a warning that recurs with every connection attempt. The warning counts as new again
// after it has not occurred for kForgetMs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace server {

class RepeatFilter {
 public:
  // Further distinct warnings are suppressed, because a caller can use many addresses.
  static constexpr size_t kMax = 100;
  static constexpr uint64_t kForgetMs = 600'000;

  bool IsNew(const std::string& text, uint64_t now_ms) {
    std::erase_if(last_seen_ms_, [&](const auto& old) { return now_ms - old.second > kForgetMs; });
    const auto known = last_seen_ms_.find(text);
    if (known == last_seen_ms_.end() && last_seen_ms_.size() == kMax) return false;
    last_seen_ms_[text] = now_ms;
    return known == last_seen_ms_.end();
  }

 private:
  std::map<std::string, uint64_t> last_seen_ms_;
};

}  // namespace server
