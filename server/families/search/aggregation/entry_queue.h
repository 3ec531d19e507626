// The strings that a cursor has yet to deliver, numbered from 0. They are packed into blocks, so
// that millions take little memory, and little time to free.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace server::aggregation {

class EntryQueue {
 public:
  void Append(std::string_view entry);
  // Returns up to `count` entries, and fewer if they are large. `first` must not have been dropped.
  std::vector<std::string_view> Read(uint64_t first, uint64_t count) const;
  void DropBefore(uint64_t first);

  uint64_t begin() const { return begin_; }
  uint64_t end() const { return end_; }
  size_t bytes() const { return bytes_; }

 private:
  std::map<uint64_t, std::string> blocks_;  // By the number of their first entry.
  uint64_t begin_ = 0;
  uint64_t end_ = 0;
  size_t bytes_ = 0;
};

}  // namespace server::aggregation
