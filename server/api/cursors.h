// The results that a node keeps until clients have read them page by page. Any thread may use it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace server {

class Cursors {
 public:
  static constexpr size_t kCountMax = 1024;
  static constexpr size_t kBytesMax = 256 << 20;

  struct Cursor {
    std::string source;  // What it was read from.
    std::string user;
    std::shared_ptr<void> result;
    size_t bytes = 0;
    uint64_t end_ms = 0;  // Monotonic.
  };

  // Returns false at a limit.
  [[nodiscard]] bool Put(uint64_t id, Cursor cursor);
  // Removes and returns the cursor, if this user has opened it on this source.
  std::optional<Cursor> Take(uint64_t id, std::string_view source, std::string_view user);
  size_t CountOf(std::string_view source) const;
  void DropIdle(uint64_t monotonic_ms);

 private:
  mutable std::mutex mutex_;
  std::map<uint64_t, Cursor> all_;
  size_t bytes_ = 0;
};

}  // namespace server
