// Reads untrusted RDB data. Malformed input makes ok() false permanently, and all later reads
// return empty or 0. Every length is checked against the remaining bytes.
#pragma once

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "base/memory_budget.h"
#include "storage/types/number.h"

namespace storage::rdb {

// Supplies data that is too large to be in memory at once.
class Source {
 public:
  virtual ~Source() = default;
  // Returns at least `size` bytes, which begin with the last `unread` bytes of the previous result.
  // Returns none if there are not enough.
  virtual std::string_view Refill(size_t unread, uint64_t size) = 0;
  // Whether Refill would find enough bytes. It reads nothing.
  virtual bool Has(size_t unread, uint64_t size) = 0;
};

class Reader {
 public:
  // For a string that is held whole. A listpack may be larger than any argument of a command.
  static constexpr uint64_t kStringBytesMax = uint64_t{2000} << 20;
  static constexpr size_t kPieceBytes = 64 << 10;

  explicit Reader(std::string_view bytes) : rest_(bytes) {}
  explicit Reader(Source& source) : source_(&source) {}

  bool ok() const { return ok_; }
  std::string_view rest() const { return rest_; }  // With a Source, only the buffered part.
  void Fail() { ok_ = false, rest_ = {}; }

  bool Expect(uint64_t size);  // Fails unless that many bytes follow.
  uint64_t longest_string() const { return longest_string_; }  // Of those above kPieceBytes.

  void set_budget(base::BudgetRef budget, base::MemoryUse use) { budget_ = budget, use_ = use; }
  // Announces an allocation of about that size, which the caller writes before the next call. The
  // budget is asked in steps, and a refusal makes the reader fail. Returns ok().
  bool Reserve(uint64_t bytes) {
    bytes += kOverheadBytes;
    if (bytes > granted_bytes_) return AskBudget(bytes);
    granted_bytes_ -= bytes;
    return ok_;
  }
  bool lacks_memory() const { return lacks_memory_; }  // That is why it has failed.

  // The view is valid as long as the data. With a Source, it is valid until the next read.
  std::string_view TakeBytes(uint64_t size) {
    if (size > rest_.size() && !Refill(size)) return {};
    const std::string_view bytes(rest_.data(), size);
    rest_.remove_prefix(size);
    return bytes;
  }
  // A fixed number of bytes, little-endian.
  template <typename T>
  T Take() {
    T value{};
    const std::string_view bytes = TakeBytes(sizeof(T));
    if (!bytes.empty()) std::memcpy(&value, bytes.data(), sizeof(T));
    return value;
  }
  uint64_t TakeLength();
  std::string TakeString() { return std::string(TakeStringView()); }
  // The view is valid until the next read. Memory for one copy is reserved.
  std::string_view TakeStringView();
  // Reads a string of any size, and reserves nothing. BeginString returns the size. StringBytes
  // returns the next piece, which is empty at the end and valid until the next read. A string of up
  // to kPieceBytes is one piece.
  uint64_t BeginString();
  std::string_view StringBytes();
  void SkipString();
  double TakeTextDouble();  // Reads a score of kSortedSet.

 private:
  static constexpr size_t kOverheadBytes = 64;

  struct Length {
    uint64_t value = 0;
    bool is_encoding = false;  // `value` names a StringEncoding.
  };
  Length TakeLengthOrEncoding();
  std::string_view TakeInteger(uint64_t encoding);
  uint64_t BeginCompressed();
  std::string_view DecompressPiece();
  size_t DecompressRun(size_t at);
  [[gnu::cold]] bool AskBudget(uint64_t bytes);
  [[gnu::cold]] bool Refill(uint64_t size);

  std::string_view rest_;
  Source* source_ = nullptr;
  bool ok_ = true;
  IntegerBuffer digits_ = {};
  uint64_t longest_string_ = 0;

  // The string that is being read.
  std::string_view whole_;         // Set if it is one piece.
  uint64_t missing_bytes_ = 0;     // Otherwise, what StringBytes has yet to return.
  uint64_t compressed_bytes_ = 0;  // Unread.
  std::string window_;             // The last decompressed bytes.
  std::string joined_;

  base::BudgetRef budget_ = base::kUnlimitedMemory;
  base::MemoryUse use_ = base::MemoryUse::kUpkeep;
  base::Reservation reservation_;
  uint64_t granted_bytes_ = base::kUnreservedBytes;
  bool lacks_memory_ = false;
};

}  // namespace storage::rdb
