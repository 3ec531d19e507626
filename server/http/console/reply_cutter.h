// Collects a known number of RESP3 replies for the browser, in bounded memory. The input may be
// split at any byte.
//
// The replies are copied as they are, except for strings longer than kStringBytesMax. Such a string
// is cut to that size, and a line with its true size goes before it:
//   /<true size>\r\n$<kStringBytesMax>\r\n<bytes>\r\n
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace server::console {

class ReplyCutter {
 public:
  static constexpr size_t kStringBytesMax = 128 << 10;
  static constexpr size_t kTotalBytesMax = 8 << 20;

  enum class State { kNeedMore, kDone, kTooLarge, kBroken };

  explicit ReplyCutter(size_t replies) : values_left_(replies) {}

  State Feed(std::string_view bytes);  // Call it only while it returns kNeedMore.
  std::string TakeReplies() { return std::move(out_); }

 private:
  bool OnLine();  // Returns false if the line is malformed.
  void TakeString(std::string_view& bytes);

  uint64_t values_left_;  // Includes the elements of the aggregates that have begun.
  uint64_t to_copy_ = 0;  // Bytes of the current string.
  uint64_t to_skip_ = 0;  // Bytes behind those, including the CR LF.
  std::string line_;
  std::string out_;
};

}  // namespace server::console
