// A HyperLogLog as Redis keeps it in a string, byte for byte, so that values can be moved over:
//
//   "HYLL" | encoding u8: 0 dense, 1 sparse | 3 unused | cardinality u64, little-endian; its top
//   bit says that it is out of date | registers
//
//   dense: 16384 registers of 6 bits, the first in the lowest bits
//   sparse: runs of equal registers
//     00llllll           l + 1 registers hold 0
//     01llllll llllllll  the same, for more of them
//     1vvvvvll           l + 1 registers hold v + 1
//
// These strings come from clients and are untrusted. The code does no I/O.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace server::commands {

inline constexpr size_t kHllRegisters = 16384;
inline constexpr size_t kHllHeaderBytes = 16;
inline constexpr size_t kHllEncodingAt = 4;
inline constexpr size_t kHllCardinalityAt = 8;
inline constexpr size_t kHllDenseBytes = kHllHeaderBytes + kHllRegisters * 6 / 8;

using HllRegisters = std::array<uint8_t, kHllRegisters>;

// The effect of one element: its register is raised to at least `count`.
struct HllMark {
  size_t index;
  uint8_t count;
};
HllMark HllMarkOf(std::string_view element);

// Checks the header. The runs of a sparse value may still be malformed.
bool IsHll(std::string_view value);
bool IsDenseHll(std::string_view value);  // Requires IsHll(value).

// Returns nullopt if the cached cardinality is stale.
std::optional<uint64_t> CachedCardinality(std::string_view value);
std::string EncodeCardinality(uint64_t cardinality);

uint8_t DenseRegister(std::string_view value, size_t index);
size_t DenseOffset(size_t index);
// Returns the two bytes at DenseOffset(index) with that register set to `count`. The second byte is
// omitted if it lies beyond the end.
std::string DenseBytesWith(std::string_view value, const HllMark& mark);

// Raises each register to the one in `value`. Returns false if the value is malformed.
bool MergeHll(std::string_view value, HllRegisters& registers);

uint64_t EstimateCardinality(const HllRegisters& registers);

// Calls visit(count, length) for each run of a sparse value; false if it is malformed.
template <typename Visit>
bool ForEachSparseRun(std::string_view value, Visit&& visit) {
  size_t covered = 0;
  for (size_t at = kHllHeaderBytes; at < value.size(); ++at) {
    const auto byte = static_cast<uint8_t>(value[at]);
    size_t length = 0;
    uint8_t count = 0;
    if ((byte & 0x80) != 0) {
      length = (byte & 3u) + 1;
      count = static_cast<uint8_t>(((byte >> 2) & 31) + 1);
    } else if ((byte & 0x40) != 0) {
      if (++at == value.size()) return false;
      length = ((byte & 63u) << 8 | static_cast<uint8_t>(value[at])) + 1;
    } else {
      length = byte + size_t{1};
    }
    covered += length;
    if (covered > kHllRegisters) return false;
    visit(count, length);
  }
  return covered == kHllRegisters;
}

// A value that is being changed.
class HllValue {
 public:
  // Creates an empty value.
  explicit HllValue(size_t sparse_bytes_max);
  HllValue(std::string_view value, size_t sparse_bytes_max);

  // Raises one register. Empty if the value is malformed, false if it changes nothing.
  std::optional<bool> Raise(const HllMark& mark);
  bool MakeDense();  // False if the value is malformed.
  // Replaces all registers, and keeps the cached cardinality.
  void SetDense(const HllRegisters& registers);
  void ForgetCardinality();

  const std::string& bytes() const { return bytes_; }
  // True if the size limit made the value dense. Other nodes may have a different limit.
  bool outgrew_limit() const { return outgrew_limit_; }

 private:
  std::optional<bool> RaiseSparse(const HllMark& mark);
  std::optional<bool> RaiseDense(const HllMark& mark);
  void JoinRuns(size_t from);

  std::string bytes_;
  size_t sparse_bytes_max_;
  bool outgrew_limit_ = false;
};

}  // namespace server::commands
