#include "server/transfer/redis/library_codes.h"

#include <doctest/doctest.h>

#include <vector>

#include "storage/rdb/payload.h"
#include "storage/rdb/writer.h"

namespace server {
namespace {

TEST_CASE("library codes: commands can be repeated, and a failure changes nothing") {
  const std::string a = "#!lua name=a\n1";
  const std::string new_a = "#!lua name=a\n2";
  const std::string b = "#!lua name=b\n";
  const auto dump = [](const std::vector<std::string>& codes) {
    std::string payload;
    for (const std::string& code : codes) storage::rdb::AppendString(payload += '\xf5', code);
    storage::rdb::SealPayload(payload);
    return payload;
  };
  LibraryCodes libraries;
  const auto twice = [&](const std::vector<std::string_view>& args) {
    return ApplyFunctionCommand(args, libraries).empty() &&
           ApplyFunctionCommand(args, libraries).empty();
  };
  CHECK(twice({"FUNCTION", "LOAD", a}));
  CHECK(twice({"function", "load", "replace", b}));
  CHECK(twice({"function", "restore", dump({new_a})}));
  CHECK_FALSE(twice({"function", "restore", dump({a, "no header"}), "flush"}));
  CHECK_FALSE(twice({"function", "restore", "junk"}));
  CHECK_FALSE(twice({"function", "delete"}));
  CHECK_FALSE(twice({"function"}));
  CHECK(libraries == LibraryCodes{{"a", new_a}, {"b", b}});
  CHECK(twice({"function", "delete", "a"}));
  CHECK(libraries == LibraryCodes{{"b", b}});
  CHECK(twice({"function", "restore", dump({a}), "FLUSH"}));
  CHECK(libraries == LibraryCodes{{"a", a}});
  CHECK(twice({"function", "flush", "async"}));
  CHECK(libraries.empty());
}

}  // namespace
}  // namespace server
