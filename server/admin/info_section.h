// A section of INFO's text: its title, and lines "name:value".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>

namespace server {

std::string HumanBytes(uint64_t bytes);  // "1.38M"

class InfoSection {
 public:
  explicit InfoSection(std::string_view title) : text_("# " + std::string(title) + "\r\n") {}

  template <typename T>
  void Add(std::string_view name, const T& value) {
    text_ += name;
    text_ += ':';
    if constexpr (std::is_convertible_v<T, std::string_view>) {
      text_ += std::string_view(value);
    } else {
      text_ += std::to_string(value);
    }
    text_ += "\r\n";
  }
  void AddBytes(const std::string& name, uint64_t bytes) {  // Adds a "_human" field too.
    Add(name, bytes);
    Add(name + "_human", HumanBytes(bytes));
  }
  void AddLines(std::string_view lines) { text_ += lines; }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

}  // namespace server
