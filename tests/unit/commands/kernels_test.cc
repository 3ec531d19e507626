// Compares each version of the kernels with loops over single bytes and registers.
#include "server/commands/strings/kernels.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <bit>
#include <numeric>
#include <string>
#include <vector>

#include "tests/harness/seed.h"
#include "tests/harness/skip.h"
#include "tests/unit/storage/collection_test.h"

namespace server::commands {
namespace {

// Each buffer ends with its last byte, so that the address sanitizer notices a read beyond it.
std::vector<char> ArbitraryBytes(storage::Chance& chance, size_t size) {
  std::vector<char> bytes(size);
  for (char& byte : bytes) byte = static_cast<char>(chance.Below(256));
  return bytes;
}

std::string_view ViewFrom(const std::vector<char>& bytes, size_t offset) {
  return std::string_view(bytes.data(), bytes.size()).substr(offset);
}

void CheckCounting(const Kernels& kernels, storage::Chance& chance, size_t offset, size_t size) {
  std::vector<char> buffer = ArbitraryBytes(chance, offset + size);
  const std::string_view bytes = ViewFrom(buffer, offset);
  int64_t bits = 0;
  for (const char byte : bytes) bits += std::popcount(static_cast<uint8_t>(byte));
  CHECK(kernels.count_bits(bytes) == bits);

  for (const char byte : {'\0', '\xff'}) {
    std::ranges::fill(buffer, byte);
    CHECK(kernels.count_bits(bytes) == (byte == 0 ? 0 : 8 * std::ssize(bytes)));
    CHECK(kernels.count_leading(bytes, byte) == size);
    if (size == 0) continue;
    const size_t different = chance.Below(size);
    buffer[offset + different] = static_cast<char>(byte ^ 1 << chance.Below(8));
    CHECK(kernels.count_leading(bytes, byte) == different);
  }
}

void CheckCombining(const Kernels& kernels, storage::Chance& chance, size_t offset, size_t size) {
  const size_t b_offset = chance.Below(32);
  const std::vector<char> a = ArbitraryBytes(chance, offset + size);
  const std::vector<char> b = ArbitraryBytes(chance, b_offset + size);
  const auto check = [&](BitLogic logic, int (*combine)(char, char)) {
    std::vector<char> expected = a;
    for (size_t i = 0; i < size; ++i) {
      expected[offset + i] = static_cast<char>(combine(a[offset + i], b[b_offset + i]));
    }
    std::vector<char> apart(size);
    kernels.combine(logic, a.data() + offset, b.data() + b_offset, apart);
    CHECK(ViewFrom(apart, 0) == ViewFrom(expected, offset));
    std::vector<char> in_place = a;
    const std::span<char> to = std::span(in_place).subspan(offset);
    kernels.combine(logic, to.data(), b.data() + b_offset, to);
    CHECK(in_place == expected);
  };
  check(BitLogic::kAnd, [](char x, char y) { return x & y; });
  check(BitLogic::kOr, [](char x, char y) { return x | y; });
  check(BitLogic::kXor, [](char x, char y) { return x ^ y; });
  check(BitLogic::kAndNot, [](char x, char y) { return x & ~y; });
}

// The registers hold values from `lowest` to `highest`.
void CheckRegisters(const Kernels& kernels, storage::Chance& chance, size_t lowest,
                    size_t highest) {
  const size_t offset = chance.Below(32);
  std::vector<char> buffer = ArbitraryBytes(chance, offset + kHllDenseBytes);
  const std::string_view value = ViewFrom(buffer, offset);
  char* dense = buffer.data() + offset + kHllHeaderBytes;

  HllRegisters registers{};
  HllRegisters merged{};
  HllHistogram histogram{};
  for (size_t i = 0; i < kHllRegisters; ++i) {
    registers[i] = static_cast<uint8_t>(lowest + chance.Below(highest - lowest + 1));
    merged[i] = std::max(registers[i], DenseRegister(value, i));
    ++histogram[registers[i]];
  }
  CHECK(kernels.histogram(registers) == histogram);
  kernels.merge_dense(dense, registers);
  CHECK(registers == merged);

  kernels.pack_dense(merged, dense);
  for (size_t i = 0; i < kHllRegisters; ++i) registers[i] = DenseRegister(value, i);
  CHECK(registers == merged);
}

void CheckKernels(const Kernels& kernels) {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  storage::Chance chance(seed);
  std::vector<size_t> sizes(300);
  std::iota(sizes.begin(), sizes.end(), 0);
  sizes.insert(sizes.end(), {3967, 3968, 3969, 4096, 4097, 20'011});  // Beyond 8-bit counters.
  for (const size_t size : sizes) {
    for (const size_t offset : {size_t{0}, 1 + chance.Below(31)}) {
      CAPTURE(size);
      CAPTURE(offset);
      CheckCounting(kernels, chance, offset, size);
      CheckCombining(kernels, chance, offset, size);
    }
  }
  CheckRegisters(kernels, chance, 0, 0);
  CheckRegisters(kernels, chance, 0, 63);
  CheckRegisters(kernels, chance, 9, 20);
  CheckRegisters(kernels, chance, 63, 63);
}

TEST_CASE("kernels: the portable ones are right for any length and alignment") {
  CheckKernels(PortableKernels());
}

TEST_CASE("kernels: those for AVX2 are right for any length and alignment") {
  if (Avx2Kernels() == nullptr) return tests::ReportSkip("the processor lacks AVX2");
  CheckKernels(*Avx2Kernels());
}

}  // namespace
}  // namespace server::commands
