// Writes JSON value by value, and adds commas and escapes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace server::http {

class JsonWriter {
 public:
  JsonWriter& BeginObject();
  JsonWriter& EndObject();
  JsonWriter& BeginArray();
  JsonWriter& EndArray();
  JsonWriter& Key(std::string_view name);
  JsonWriter& Text(std::string_view value);
  JsonWriter& Number(int64_t value);
  JsonWriter& Bool(bool value);

  const std::string& text() const { return text_; }

 private:
  void Separate();
  void Quote(std::string_view value);

  std::string text_;
  bool first_ = true;  // In the object or array that is open.
};

}  // namespace server::http
