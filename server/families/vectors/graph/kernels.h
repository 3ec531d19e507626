// The inner loops of vector distances, for each instruction set that the processor has.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace server::vectors {

// The operands need no alignment. Floating-point results may differ between instruction sets in
// their last bits, so nothing that replicas must agree on may depend on them.
struct Kernels {
  float (*dot_float32)(const char* a, const char* b, size_t count);
  float (*squared_distance_float32)(const char* a, const char* b, size_t count);
  int32_t (*dot_int8)(const char* a, const char* b, size_t count);  // Of values in [-127, 127].
  uint32_t (*differing_bits)(const char* a, const char* b, size_t words);  // Words have 64 bits.
};

// The portable kernels come first, and the fastest last.
std::vector<Kernels> SupportedKernels();

}  // namespace server::vectors
