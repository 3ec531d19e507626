// Reads untrusted RDB data. Malformed input makes ok() false permanently, and all later reads
// return empty or 0. Every length is checked against the remaining bytes.
#pragma once

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace storage::rdb {

class Reader {
 public:
  // No string is longer than a client could send (proto-max-bulk-len).
  static constexpr uint64_t kStringBytesMax = uint64_t{512} << 20;

  explicit Reader(std::string_view bytes) : rest_(bytes) {}

  bool ok() const { return ok_; }
  std::string_view rest() const { return rest_; }
  void Fail() { ok_ = false, rest_ = {}; }

  // The view is valid as long as the data.
  std::string_view TakeBytes(uint64_t size);
  // A fixed number of bytes, little-endian.
  template <typename T>
  T Take() {
    T value{};
    const std::string_view bytes = TakeBytes(sizeof(T));
    if (!bytes.empty()) std::memcpy(&value, bytes.data(), sizeof(T));
    return value;
  }
  uint64_t TakeLength();
  std::string TakeString();
  double TakeTextDouble();  // Reads a score of kSortedSet.

 private:
  struct Length {
    uint64_t value = 0;
    bool is_encoding = false;  // `value` names a StringEncoding.
  };
  Length TakeLengthOrEncoding();
  std::string TakeCompressed();

  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace storage::rdb
