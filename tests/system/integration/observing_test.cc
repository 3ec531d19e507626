// A server's reports about the commands that it has run.
#include <doctest/doctest.h>

#include <string>

#include "tests/system/integration/client.h"
#include "tests/system/integration/http_client.h"
#include "tests/system/integration/ports.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::Http;
using integration::ServerProcess;
using integration::TemporaryFolder;

TEST_CASE("observing: commands of the server's own making are shown nowhere") {
  const TemporaryFolder folder;
  const uint16_t port = integration::FreePorts(2);
  const auto http = static_cast<uint16_t>(port + 1);
  ServerProcess server({.port = port,
                        .directory = folder.path(),
                        .arguments = {"--http-port", std::to_string(http), "--http-data", "yes",
                                      "--slowlog-log-slower-than", "0"}});
  REQUIRE(server.WaitReady());
  Client client(port);
  CHECK(client.Call({"SET", "k", "1"}) == "OK");
  CHECK(Http(http, {.method = "PUT", .target = "/v1/keys/k", .body = "v"}).status == 204);
  CHECK(Http(http, {.method = "GET", .target = "/v1/keys/k"}).body == "v");
  for (const std::vector<std::string>& command : std::vector<std::vector<std::string>>{
           {"SLOWLOG", "GET", "-1"}, {"INFO", "commandstats"}, {"LATENCY", "HISTOGRAM"}}) {
    CAPTURE(command[0]);
    const std::string shown = client.Call(command);
    const bool has_set =
        shown.find("SET, k, 1") != std::string::npos || shown.find("set") != std::string::npos;
    CHECK(has_set);
    CHECK(shown.find("http.") == std::string::npos);
    CHECK(shown.find("documents.") == std::string::npos);
  }
}
