// The limits of an aggregation, and the account that enforces them.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "server/families/search/queries/query_memory.h"

namespace server::aggregation {

using queries::Result;

inline constexpr size_t kMaxClauses = 64;
inline constexpr size_t kMaxProperties = 256;  // Of a row, without those of LOAD *.
inline constexpr size_t kMaxNameBytes = 1024;  // Also of a path.
inline constexpr size_t kMaxExpressionBytes = 32 << 10;
inline constexpr size_t kMaxExpressionDepth = 64;
inline constexpr size_t kMaxStringBytes = 1 << 20;  // That a function returns.
inline constexpr size_t kMaxSampleSize = 1000;
inline constexpr size_t kMaxHeldRows = 100'000;  // Groups count as rows.
// A cursor may hold so many more. GROUPBY of lists can make thousands of groups from one hit.
inline constexpr size_t kCursorRowsPerHit = 16;
inline constexpr size_t kMaxHeldBytes = 128 << 20;

// A step is one operation of an expression, or the handling of kBytesPerStep bytes.
inline constexpr size_t kBytesPerStep = 32;
inline constexpr size_t kMaxStepsPerHit = 200'000;
inline constexpr size_t kMaxStepsToFinish = 8'000'000;

inline std::unexpected<std::string> Failure(std::string_view text) {
  return std::unexpected("ERR " + std::string(text));
}

inline std::unexpected<std::string> Beyond(size_t limit, std::string_view unit) {
  return Failure("the aggregation exceeds the limit of " + std::to_string(limit) + " " +
                 std::string(unit));
}

// Makes a client's word fit into an error reply.
inline std::string Quoted(std::string_view word) {
  std::string quoted = "`";
  for (const char c : word.substr(0, 64)) quoted += static_cast<unsigned char>(c) < ' ' ? ' ' : c;
  return quoted + "`";
}

class Budget {
 public:
  void set_memory(queries::QueryMemory& memory) { memory_ = &memory; }
  // Then only the memory of the process limits the bytes that it holds.
  void LiftByteLimit() { bytes_max_ = SIZE_MAX; }
  void AllowMoreRows(size_t rows) { rows_max_ += rows; }
  void Clear() {
    rows_ = bytes_ = steps_ = 0;
    rows_max_ = kMaxHeldRows;
  }

  void AllowSteps(size_t steps) {
    steps_ = 0;
    steps_max_ = steps;
  }
  void Spend(size_t steps, size_t bytes) { steps_ += steps + bytes / kBytesPerStep; }
  size_t steps() const { return steps_; }

  void Hold(size_t rows, size_t bytes) {
    rows_ += rows;
    bytes_ += bytes;
    if (memory_ != nullptr) (void)memory_->Hold(queries::QueryMemory::kRows, bytes_);  // See Check.
  }
  void Release(size_t rows, size_t bytes) {
    rows_ -= rows;
    bytes_ -= bytes;
  }

  bool exceeded() const {
    return rows_ > rows_max_ || bytes_ > bytes_max_ || steps_ > steps_max_ || lacks_memory();
  }
  Result<void> Check() const {
    if (!exceeded()) return {};
    if (rows_ > rows_max_ && rows_max_ != kMaxHeldRows)
      return Beyond(kCursorRowsPerHit, "groups for each match");
    if (rows_ > rows_max_)
      return Beyond(kMaxHeldRows, "rows in memory; use LIMIT, MAX or WITHCURSOR");
    if (bytes_ > bytes_max_) return Beyond(kMaxHeldBytes, "bytes in memory");
    if (lacks_memory()) return queries::NoMemory();
    return Beyond(steps_max_, "steps of work");
  }

 private:
  bool lacks_memory() const { return memory_ != nullptr && memory_->refused(); }

  queries::QueryMemory* memory_ = nullptr;
  size_t rows_ = 0;
  size_t bytes_ = 0;
  size_t steps_ = 0;
  size_t rows_max_ = kMaxHeldRows;
  size_t bytes_max_ = kMaxHeldBytes;
  size_t steps_max_ = 0;
};

}  // namespace server::aggregation
