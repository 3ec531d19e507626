#include <doctest/doctest.h>

#include <memory>
#include <string>

#include "server/scripting/function_set.h"
#include "server/scripting/shebang.h"

namespace server::scripting {
namespace {

FunctionLibraryPtr MakeLibrary(const std::string& name, const std::string& function) {
  return std::make_shared<const FunctionLibrary>(
      FunctionLibrary{name, "#!lua name=" + name + "\n", {{function, {}, 0}}});
}

}  // namespace

TEST_CASE("scripting: the first line tells flags, and what is wrong with it") {
  CHECK(ReadShebang("return 1")->flags == kWithoutShebang);
  CHECK(ReadShebang("#!lua flags=no-writes,allow-oom\nreturn 1")->flags == (kNoWrites | kAllowOom));
  CHECK(ReadShebang("#!lua flags=foo\n").error() == "Unexpected flag in script shebang: foo");
  CHECK(ReadShebang("#!lua").error() == "Invalid script shebang");
}

TEST_CASE("scripting: libraries come in all together or not at all") {
  FunctionSet functions;
  CHECK(functions.Add({MakeLibrary("a", "f"), MakeLibrary("b", "g")}, false).empty());
  CHECK(functions.Add({MakeLibrary("c", "h"), MakeLibrary("d", "F")}, false) ==
        "ERR Function F already exists");
  CHECK(functions.libraries.size() == 2);
  CHECK(functions.Add({MakeLibrary("a", "f")}, false) == "ERR Library a already exists");
  CHECK(functions.Add({MakeLibrary("a", "f")}, true).empty());
}

TEST_CASE("scripting: a payload of functions comes back, and a damaged one does not") {
  FunctionSet functions;
  REQUIRE(functions.Add({MakeLibrary("a", "f")}, false).empty());
  std::string payload = EncodeFunctions(functions);
  CHECK(DecodeFunctions(payload, base::kUnlimitedMemory)->front() == "#!lua name=a\n");
  payload[2] = static_cast<char>(payload[2] + 1);
  CHECK_FALSE(DecodeFunctions(payload, base::kUnlimitedMemory));
}

}  // namespace server::scripting
