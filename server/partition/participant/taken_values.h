// Estimates the replies of writes that return stored values, such as pops. A write cannot be tried
// out, and nobody may refuse it after its transaction's decision.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string_view>
#include <unordered_map>

#include "server/call/command.h"
#include "storage/keyspace/item.h"

namespace server {

class TakenValues {
 public:
  // The bytes that the write returns of `item`, one of its keys, after the writes of earlier calls.
  size_t Add(const Command& write, std::span<const std::string_view> args,
             const storage::ItemHead& item);
  // What Add has left out for one long element, or 0.
  size_t long_element_bytes() const { return long_element_bytes_; }

 private:
  // The elements that earlier pops have taken from the front and from the back.
  std::unordered_map<const storage::ItemHead*, std::array<size_t, 2>> popped_;
  size_t long_element_bytes_ = 0;
};

}  // namespace server
