#include "storage/rdb/crc64.h"

#include <isa-l/crc64.h>

namespace storage::rdb {
namespace {

// Polynomials have the coefficient of x^0 in the highest bit.
constexpr uint64_t kPolynomial = 0x95ac9329ac4bc9b5u;  // 0xad93d23594c935a9, reversed.
constexpr uint64_t kPolynomialOne = uint64_t{1} << 63;

// Modulo kPolynomial.
uint64_t MultiplyPolynomials(uint64_t a, uint64_t b) {
  uint64_t product = 0;
  for (; a != 0; a <<= 1) {
    if ((a & kPolynomialOne) != 0) product ^= b;
    b = (b & 1) != 0 ? b >> 1 ^ kPolynomial : b >> 1;
  }
  return product;
}

}  // namespace

// ISA-L inverts the checksum before and after, and Redis does not.
uint64_t Crc64(std::string_view bytes, uint64_t crc) {
  return ~crc64_jones_refl(~crc, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
}

// Each zero bit multiplies the checksum by x.
uint64_t Crc64OfZeros(uint64_t count, uint64_t crc) {
  for (uint64_t square = kPolynomialOne >> 8; count != 0; count >>= 1) {
    if ((count & 1) != 0) crc = MultiplyPolynomials(crc, square);
    square = MultiplyPolynomials(square, square);
  }
  return crc;
}

}  // namespace storage::rdb
