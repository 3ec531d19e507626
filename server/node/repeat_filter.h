// What is wrong with other machines, for the log: it happens again with each attempt to connect,
// and is said once. After it was not heard for a while it is news again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace server {

class Complaints {
 public:
  // Different ones at a time. Of more nothing is said: anybody can knock, from many addresses.
  static constexpr size_t kMax = 100;
  static constexpr uint64_t kForgetMs = 600'000;

  bool IsNew(const std::string& text, uint64_t now_ms) {
    std::erase_if(heard_ms_, [&](const auto& old) { return now_ms - old.second > kForgetMs; });
    const auto known = heard_ms_.find(text);
    if (known == heard_ms_.end() && heard_ms_.size() == kMax) return false;
    heard_ms_[text] = now_ms;
    return known == heard_ms_.end();
  }

 private:
  std::map<std::string, uint64_t> heard_ms_;  // When last.
};

}  // namespace server
