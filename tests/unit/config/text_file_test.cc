#include "server/platform/config/text_file.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

#include "server/platform/config/config.h"

namespace {

using namespace std::string_view_literals;
using server::DecodeText;

constexpr std::string_view kHasZeros =
    "has bytes of value 0, like UTF-32 or UTF-16 without a byte-order mark: save it as UTF-8";

std::string Utf16(std::string_view ascii, bool big_endian) {
  std::string wide;
  for (const char c : ascii) {
    if (big_endian) wide.push_back('\0');
    wide.push_back(c);
    if (!big_endian) wide.push_back('\0');
  }
  return wide;
}

TEST_CASE("text file: every encoding and line end gives the same lines") {
  const std::string text = "# cache\nrequirepass secret\n";
  CHECK(DecodeText(text).value() == text);
  CHECK(DecodeText("\xef\xbb\xbf" + text).value() == text);
  for (const bool big_endian : {false, true}) {
    const std::string mark = big_endian ? "\xfe\xff" : "\xff\xfe";
    CHECK(DecodeText(mark + Utf16(text, big_endian)).value() == text);
    CHECK(DecodeText(Utf16(text, big_endian)).error() == kHasZeros);
  }
  CHECK(DecodeText("# cache\rrequirepass secret\r").value() == text);
  CHECK(DecodeText("a\r\nb\r\r\nc\r").value() == "a\r\nb\n\r\nc\n");
  CHECK(DecodeText("").value().empty());
  CHECK(DecodeText("\r").value() == "\n");
}

TEST_CASE("text file: characters beyond ASCII survive, also bytes that are not UTF-8") {
  CHECK(DecodeText("\xff\xfe\xe4\0\xac\x20\x3d\xd8\x00\xde"sv).value() ==
        "\xc3\xa4\xe2\x82\xac\xf0\x9f\x98\x80");
  CHECK(DecodeText("requirepass M\xfcller").value() == "requirepass M\xfcller");
}

TEST_CASE("text file: what is no text is refused") {
  CHECK(DecodeText("port 1\n\0\0"sv).error() == kHasZeros);
  CHECK(DecodeText("\xff\xfe\x61"sv).error() == "is damaged UTF-16: save it as UTF-8");
  CHECK(DecodeText("\xff\xfe\x3d\xd8"sv).error() == "is damaged UTF-16: save it as UTF-8");
  CHECK(DecodeText("\xff\xfe\0\0a\0\0\0"sv).error() == kHasZeros);
  CHECK(server::ReadTextFile("/").error() == "Is a directory");
  CHECK(server::ReadTextFile("/nonexistent/x").error() == "No such file or directory");
  CHECK(server::ReadTextFile("/dev/null").value().empty());
}

}  // namespace
