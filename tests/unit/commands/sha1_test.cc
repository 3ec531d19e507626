#include "server/call/sha1.h"

#include <doctest/doctest.h>

#include <cstdio>
#include <string>

namespace {

std::string HexOf(std::string_view bytes) {
  std::string text;
  for (const uint8_t byte : server::commands::Sha1(bytes)) {
    char digits[3];
    std::snprintf(digits, sizeof digits, "%02x", byte);
    text += digits;
  }
  return text;
}

TEST_CASE("sha1: gives what FIPS 180 gives, at every length around a block") {
  CHECK(HexOf("") == "da39a3ee5e6b4b0d3255bfef95601890afd80709");
  CHECK(HexOf("abc") == "a9993e364706816aba3e25717850c26c9cd0d89d");
  CHECK(HexOf("abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq") ==
        "84983e441c3bd26ebaae4aa1f95129e5e54670f1");
  CHECK(HexOf(std::string(1'000'000, 'a')) == "34aa973cd4c4daa4f61eeb2bdbad27316534016f");
  // By Python's hashlib.
  CHECK(HexOf(std::string(1, 'x')) == "11f6ad8ec52a2984abaafd7c3b516503785c2072");
  CHECK(HexOf(std::string(54, 'x')) == "31045e7bb077ff8d188a776b196b980388735dbb");
  CHECK(HexOf(std::string(55, 'x')) == "cef734ba81a024479e09eb5a75b6ddae62e6abf1");
  CHECK(HexOf(std::string(56, 'x')) == "901305367c259952f4e7af8323f480d59f81335b");
  CHECK(HexOf(std::string(57, 'x')) == "025ecbd5d70f8fb3c5457cd96bab13fda305dc59");
  CHECK(HexOf(std::string(63, 'x')) == "0ddc4e0cccd9a12850deb5abb0853a4425559fec");
  CHECK(HexOf(std::string(64, 'x')) == "bb2fa3ee7afb9f54c6dfb5d021f14b1ffe40c163");
  CHECK(HexOf(std::string(65, 'x')) == "78c741ddc482e4cdf8c474a0876347a0905b6233");
  CHECK(HexOf(std::string(119, 'x')) == "4300320394f7ee239bcdce7d3b8bcee173a0cd5c");
  CHECK(HexOf(std::string(120, 'x')) == "ceb2821639c4b6dcb10bce0e522ca2e608ce056d");
  CHECK(HexOf(std::string(128, 'x')) == "150fa3fbdc899bd0b8f95a9fb6027f564d953762");
}

}  // namespace
