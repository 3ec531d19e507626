// The inner loops of bitmaps and HyperLogLogs, in a portable version and one for AVX2.
//
// Both give the same results for any length and alignment, so replicas may use different ones. The
// build needs no flag for AVX2, because the version is chosen at run time.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "server/commands/strings/hll_value.h"

namespace server::commands {

enum class BitLogic { kAnd, kOr, kXor, kAndNot };  // kAndNot is a & ~b.

using HllHistogram = std::array<int, 64>;  // How many registers hold each value.

struct Kernels {
  int64_t (*count_bits)(std::string_view bytes);
  // Returns how many bytes at the beginning equal `byte`.
  size_t (*count_leading)(std::string_view bytes, char byte);
  // Combines to.size() bytes of `a` and `b`. Each of them is `to` itself, or does not overlap it.
  void (*combine)(BitLogic logic, const char* a, const char* b, std::span<char> to);

  // `dense` is the part of a dense HyperLogLog that follows its header. Registers are below 64.
  void (*merge_dense)(const char* dense, HllRegisters& registers);
  void (*pack_dense)(const HllRegisters& registers, char* dense);
  HllHistogram (*histogram)(const HllRegisters& registers);
};

const Kernels& PortableKernels();
// Returns null if the processor lacks AVX2.
const Kernels* Avx2Kernels();

inline const Kernels& FastestKernels() {
  const Kernels* avx2 = Avx2Kernels();
  return avx2 != nullptr ? *avx2 : PortableKernels();
}

}  // namespace server::commands
