#include "server/http/protocol/target.h"

#include <doctest/doctest.h>

namespace {

using namespace server::http;  // NOLINT: what is tested.

TEST_CASE("http: percent-encoding names any bytes, and a broken one nothing") {
  CHECK(PercentDecode("a%20b%2Fc%2fd") == "a b/c/d");
  CHECK(PercentDecode("%00%ff") == std::string("\0\xff", 2));
  CHECK(PercentDecode("a+b") == "a+b");  // Only form encoding uses '+' for a space.
  CHECK(PercentDecode("") == "");
  for (const char* broken : {"%", "%4", "a%", "a%4", "%zz", "%4g", "%%41"}) {
    CAPTURE(broken);
    CHECK_FALSE(PercentDecode(broken));
  }
}

TEST_CASE("http: parameters are found by their whole name") {
  CHECK(FindParameter("ttl=5&px=7", "ttl") == "5");
  CHECK(FindParameter("ttl=5&px=7", "px") == "7");
  CHECK(FindParameter("attl=5&ttl=6&ttl=7", "ttl") == "6");
  CHECK(FindParameter("ttl", "ttl") == "");
  CHECK(FindParameter("&&ttl=", "ttl") == "");
  CHECK_FALSE(FindParameter("", "ttl"));
  CHECK_FALSE(FindParameter("x=ttl", "ttl"));
}

TEST_CASE("http: Basic credentials split at the first colon") {
  const auto plain = ParseBasic("Basic dXNlcjpwYXNzOndvcmQ=");  // user:pass:word
  REQUIRE(plain);
  CHECK(plain->user == "user");
  CHECK(plain->password == "pass:word");
  CHECK(ParseBasic("bAsIc   OnNlY3JldA==")->password == "secret");  // No user.
  CHECK(ParseBasic("Basic Og==")->password.empty());
  for (const char* broken :
       {"", "Basic", "Basic ", "Basic !!!!", "Bearer dXNlcjpw", "Basic dXNlcg=="}) {
    CAPTURE(broken);
    CHECK_FALSE(ParseBasic(broken));
  }
}

TEST_CASE("http: a host is plain if it is an address or localhost") {
  for (const char* plain :
       {"127.0.0.1", "127.0.0.1:8080", "[::1]:8080", "localhost", "localhost:1"}) {
    CHECK(IsPlainHost(plain));
  }
  for (const char* other :
       {"", "evil.example", "evil.example:80", "127.0.0.1.evil.example", ":80"}) {
    CHECK_FALSE(IsPlainHost(other));
  }
}

}  // namespace
