// Copies of consecutive commands in one buffer, which is reused. Adding a command normally
// allocates nothing.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "resp/parser.h"
#include "server/call/command.h"

namespace server {

class CommandList {
 public:
  struct Item {
    const Command* command = nullptr;
    uint16_t slot = 0;
    int database = 0;
    size_t begin = 0;      // Offset of its bytes.
    size_t first_arg = 0;  // Index of its first argument.
  };

  // `item` needs its first three fields.
  void Add(const Item& item, const resp::Parser::Command& parsed);
  void Clear();  // Keeps small buffers.

  size_t size() const { return items_.size(); }
  size_t bytes() const { return bytes_.size(); }
  const std::vector<Item>& items() const { return items_; }
  const Item& operator[](size_t index) const { return items_[index]; }
  void set_slot(size_t index, uint16_t slot) { items_[index].slot = slot; }

  // The views are valid until the next Add or Clear.
  void Read(size_t index, resp::Parser::Command& parsed) const;
  std::string_view Raw(size_t index) const;  // As a RESP array.
  size_t CountArgs(size_t index) const;
  std::string_view Arg(size_t index, size_t arg) const {
    const Range& range = args_[items_[index].first_arg + arg];
    return {bytes_.data() + range.offset, range.size};
  }

 private:
  struct Range {
    size_t offset;
    size_t size;
  };

  std::vector<Item> items_;
  std::vector<Range> args_;
  std::string bytes_;
};

// Empties a buffer for reuse, and frees it if it is large.
template <typename Buffer>
void ClearForReuse(Buffer& buffer) {
  constexpr size_t kKeptBytesMax = 16 << 10;
  buffer.clear();
  if (buffer.capacity() * sizeof buffer[0] > kKeptBytesMax) buffer.shrink_to_fit();
}

}  // namespace server
