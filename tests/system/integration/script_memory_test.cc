// Scripts and transactions that need more memory than the server's process may have.
#include <doctest/doctest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <string>

#include "tests/system/integration/client.h"
#include "tests/system/integration/living_cluster.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::kPatientLimit;
using integration::LivingCluster;
using integration::ServerProcess;
using integration::Steady;
using integration::TemporaryFolder;

namespace {

// The servers that start meanwhile inherit a `ulimit -v` that is too high to matter.
class FiniteAddressSpace {
 public:
  FiniteAddressSpace() {
    getrlimit(RLIMIT_AS, &before_);
    const rlimit finite{std::min(before_.rlim_cur, rlim_t{1} << 40), before_.rlim_max};
    setrlimit(RLIMIT_AS, &finite);
  }
  ~FiniteAddressSpace() { setrlimit(RLIMIT_AS, &before_); }

 private:
  rlimit before_{};
};

// Lowers that limit to `bytes` more than the process has now.
void LimitAddressSpace(const ServerProcess& server, uint64_t bytes) {
  uint64_t pages = 0;
  std::ifstream("/proc/" + std::to_string(server.pid()) + "/statm") >> pages;
  bytes += pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  const rlimit limit{.rlim_cur = bytes, .rlim_max = bytes};
  REQUIRE(prlimit(server.pid(), RLIMIT_AS, &limit, nullptr) == 0);
}

std::string WithMegabyte(const std::string& code) {
  return "local s = string.rep('x', 1e6) " + code;
}

// Sanitizers keep freed memory, and abort when an allocation fails.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr bool kSanitizerAllocates = true;
#else
constexpr bool kSanitizerAllocates = false;
#endif

}  // namespace

TEST_CASE("scripts: one that would exhaust the memory fails, and the server goes on" *
          doctest::skip(kSanitizerAllocates)) {
  const FiniteAddressSpace finite;
  const TemporaryFolder folder;
  ServerProcess server(
      {.port = 0, .directory = folder.path(), .arguments = {"--appendonly", "yes", "--save", ""}});
  REQUIRE(server.WaitReady());
  LimitAddressSpace(server, 300 << 20);
  Client client(server.port(), kPatientLimit);
  const auto eval = [&](const std::string& code) {
    return client.Call({"EVAL", WithMegabyte(code), "0"}).substr(0, 200);
  };
  const std::string shared = "local t = {s} for i = 1, 9 do t = {t, t} end ";

  CHECK(eval("while true do redis.call('set', 'key', s) end").starts_with("-OOM "));
  CHECK(eval(shared + "redis.call('set', 'key', s) return t").starts_with("-OOM "));
  CHECK(client.Call({"EXISTS", "key"}) == "0");
  for (const std::string& code :
       {shared + "return cmsgpack.pack(t)",
        std::string("local t = {} for i = 1, 100 do t[i] = s end return cjson.encode(t)"),
        std::string("local t = {} for i = 1, 900 do t[i] = s .. i end")}) {
    CAPTURE(code);
    CHECK(eval(code).starts_with("-OOM "));
  }
  CHECK(eval("local t = {} for i = 1, 900 do t[i] = s end redis.log(0, unpack(t))") == "(nil)");

  // A transaction whose replies do not fit changes nothing.
  REQUIRE(client.Call({"MSET", "key", std::string(1'000'000, 'x'), "count", "1"}) == "OK");
  client.Append({"MULTI"});
  for (int i = 0; i < 500; ++i) client.Append({"GET", "key"});
  client.Append({"INCR", "count"});
  for (int i = 0; i < 502; ++i) client.Receive();
  CHECK(client.Call({"EXEC"}).starts_with("-EXECABORT Transaction discarded because of: OOM "));

  // The first is refused when it would run, and the second while it is queued.
  for (const int megabytes : {100, 400}) {
    const std::string value(1 << 20, 'x');
    REQUIRE(client.Call({"MULTI"}) == "OK");
    for (int i = 0; i < megabytes; ++i) client.Call({"SET", "count", value});
    CHECK(client.Call({"EXEC"}) ==
          (megabytes == 100
               ? "-EXECABORT Transaction discarded because of: OOM the server lacks "
                 "the memory for so large a transaction: split it, or raise maxmemory-work"
               : "-EXECABORT Transaction discarded because of previous errors."));
  }
  CHECK(client.Call({"GET", "count"}) == "1");

  CHECK(eval("for i = 1, 20 do redis.call('set', 'key', s) end return 'fits'") == "fits");
}

TEST_CASE("scripts: one across partitions ends as soon as it has written too much" *
          doctest::skip(kSanitizerAllocates)) {
  const FiniteAddressSpace finite;
  LivingCluster cluster({.arguments = Steady({"--cluster-view", "forwarding"})});
  Client client(cluster.node(0).port(), kPatientLimit);
  const auto eval = [&](const std::string& code) {
    return client.Call({"EVAL", WithMegabyte(code), "4", "a", "b", "c", "d"});
  };
  const std::string writes = "while true do redis.call('set', KEYS[1], s) end";
  const std::string publishes = "while true do redis.call('publish', 'channel', s) end";
  LimitAddressSpace(cluster.node(0), 800 << 20);
  CHECK(eval(writes).starts_with("-OOM "));
  CHECK(eval(publishes).starts_with("-OOM "));
  CHECK(client.Call({"EXISTS", "a"}) == "0");
}
