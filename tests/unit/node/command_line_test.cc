#include "server/node/command_line.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

using Words = std::vector<std::string>;

TEST_CASE("command line: shows no secret, in whatever way it was given") {
  CHECK(server::WithoutSecrets({"--port", "1", "--requirepass", "secret", "--bind", "a"}) ==
        Words{"--port", "1", "--requirepass", "***", "--bind", "a"});
  CHECK(server::WithoutSecrets({"file", "--REQUIREPASS secret", "--port 1"}) ==
        Words{"file", "--REQUIREPASS ***", "--port 1"});
  CHECK(server::WithoutSecrets({"--tls-key-file-pass", "", "--requirepass", "ab"}) ==
        Words{"--tls-key-file-pass", "", "--requirepass", "**"});
  CHECK(server::WithoutSecrets({"--cluster-secret", "secret"}) == Words{"--cluster-secret", "***"});
  CHECK(server::WithoutSecrets({"--requirepass", "--secret", "--port", "1"}) ==
        Words{"--requirepass", "***", "--port", "1"});
  CHECK(server::WithoutSecrets({"--user", "alice", ">secret", "--save", "--user alice >secret"}) ==
        Words{"--user", "***", "***", "--save", "--user ***"});
}
