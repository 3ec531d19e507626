// Finds output that another client of the shard holds already, so that a crowd that reads one page
// needs one copy. It compares bytes, so it does not matter which command or node has made them.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

namespace server {

// The end of a text. Clients differ in how much of it their sockets have taken.
struct TextRest {
  std::shared_ptr<const std::string> text;
  size_t begin = 0;

  std::string_view bytes() const { return std::string_view(*text).substr(begin); }
};

class SharedTexts {
 public:
  // The result has the bytes of `text` from `begin` on. Only results keep a text alive, and they
  // must not outlive this object.
  TextRest Share(std::string text, size_t begin = 0);
  size_t bytes() const { return bytes_; }  // Of the texts that are alive.

 private:
  TextRest Keep(std::string text, size_t begin);

  size_t bytes_ = 0;
  std::unordered_map<size_t, std::weak_ptr<const std::string>> by_ending_;
  size_t swept_count_ = 0;
};

}  // namespace server
