// A section of INFO's text: its title, and lines "name:value".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>

namespace server {

std::string HumanBytes(uint64_t bytes);  // "1.38M", as redis-cli users read it.
std::string TwoPlaces(double value);     // "1.38"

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
  void AddBytes(const std::string& name, uint64_t bytes) {  // Also for people.
    Add(name, bytes);
    Add(name + "_human", HumanBytes(bytes));
  }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

}  // namespace server
