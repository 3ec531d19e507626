// Lets a test case report that it cannot run on this machine.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <string_view>

namespace tests {

inline constexpr std::string_view kSkippedPrefix = "skipped: ";

// The caller then returns. Unless a test fails, the program exits with ctest's SKIP_RETURN_CODE.
inline void ReportSkip(std::string_view reason) {
  const std::string message = std::string(kSkippedPrefix).append(reason);
  MESSAGE(message);
}

}  // namespace tests
