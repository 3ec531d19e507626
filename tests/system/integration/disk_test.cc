// Runs servers on a real file system of a few megabytes, which the tests fill and empty. Without
// permission to mount one, they report a skip.
#include <doctest/doctest.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/server_process.h"
#include "tests/system/integration/tiny_disk.h"

using integration::Client;
using integration::ServerProcess;
using integration::TemporaryFolder;
using integration::TinyDisk;
using integration::WaitFor;

namespace {

// The next segment is created when the current one is half full. If that fails, writes are refused.
// Writes admitted earlier wait for space, so the server needs time to notice.
const std::vector<std::string> kArguments = {"--appendonly",       "yes", "--appendfsync", "always",
                                             "--wal-segment-size", "4mb", "--save",        ""};

std::string Value(int i) { return std::to_string(i) + std::string(4000, 'v'); }

// Writes until the server refuses, and returns that reply. Counts successes in `acknowledged`.
std::string WriteUntilRefused(Client& client, int& acknowledged) {
  constexpr int kMore = 10000;  // Far more than the disk can hold.
  for (const int end = acknowledged + kMore; acknowledged < end; ++acknowledged) {
    const std::string answer =
        client.Call({"SET", "key" + std::to_string(acknowledged), Value(acknowledged)});
    if (answer != "OK") return answer;
  }
  return "never refused";
}

void CheckAll(Client& client, int acknowledged) {
  for (int i = 0; i < acknowledged; ++i) client.Append({"GET", "key" + std::to_string(i)});
  for (int i = 0; i < acknowledged; ++i) REQUIRE(client.Receive() == Value(i));
}

ServerProcess::Options OptionsFor(const TinyDisk& disk) {
  return {.port = 0, .directory = disk.data(), .arguments = kArguments};
}

void Restart(ServerProcess& server) {
  server.Kill();
  server.Start();
  REQUIRE(server.WaitReady());
}

bool IsRefusal(const std::string& answer) { return answer.find("MISCONF") != std::string::npos; }

}  // namespace

TEST_CASE("disk: on a full one reads go on and writes are refused, until there is space") {
  TinyDisk disk("40m");
  if (!disk.mounted()) return;
  std::filesystem::create_directory(disk.data());
  ServerProcess server(OptionsFor(disk));
  REQUIRE(server.WaitReady());
  Client client(server.port());
  int acknowledged = 0;
  for (int round = 0; round < 3; ++round) {
    CAPTURE(round);
    disk.Fill();
    const std::string refusal = WriteUntilRefused(client, acknowledged);
    CAPTURE(refusal);
    REQUIRE(IsRefusal(refusal));
    CheckAll(client, acknowledged);
    CHECK(IsRefusal(client.Call({"INCR", "counter"})));
    CHECK(server.IsRunning());
    disk.Empty();
    REQUIRE(WaitFor([&] { return client.Call({"SET", "again", "and again"}) == "OK"; }));
    CHECK(client.Call({"INCR", "counter"}) == std::to_string(round + 1));
  }
  Restart(server);
  Client later(server.port());
  REQUIRE(WaitFor([&] { return later.Call({"GET", "counter"}) == "3"; }));
  CheckAll(later, acknowledged);
}

TEST_CASE("disk: with the defaults, a little data can be overwritten for ever on a small one") {
  TinyDisk disk("100m");
  if (!disk.mounted()) return;
  std::filesystem::create_directory(disk.data());
  ServerProcess server({.port = 0, .directory = disk.data(), .arguments = {}});
  REQUIRE(server.WaitReady());
  Client client(server.port());
  const auto value_of = [](int i) { return std::to_string(i) + std::string(100'000, 'v'); };
  constexpr int kWrites = 2000;
  for (int i = 1; i <= kWrites; ++i) REQUIRE(client.Call({"SET", "key", value_of(i)}) == "OK");
  CHECK(client.Call({"SAVE"}) == "OK");
  Restart(server);
  Client later(server.port());
  REQUIRE(WaitFor([&] { return later.Call({"GET", "key"}) == value_of(kWrites); }));
}

TEST_CASE("btrfs: a full disk refuses writes instead of keeping clients waiting") {
  TinyDisk disk(TinyDisk::Btrfs{"96m"});
  if (!disk.mounted()) return;
  std::filesystem::create_directory(disk.data());
  ServerProcess server(OptionsFor(disk));
  REQUIRE(server.WaitReady());
  Client client(server.port(), /*limit=*/std::chrono::seconds(10));
  int acknowledged = 0;
  REQUIRE(client.Call({"SET", "key0", Value(0)}) == "OK");
  disk.Fill();
  const std::string refusal = WriteUntilRefused(client, acknowledged);
  CAPTURE(refusal);
  REQUIRE(IsRefusal(refusal));
  CheckAll(client, acknowledged);
  disk.Empty();
  REQUIRE(WaitFor([&] { return client.Call({"SET", "again", "and again"}) == "OK"; }));
  Restart(server);
  Client later(server.port());
  REQUIRE(WaitFor([&] { return later.Call({"GET", "key0"}) == Value(0); }));
  CheckAll(later, acknowledged);
}

// Pipelines more writes than fit into the rest of the segment.
TEST_CASE("disk: what was admitted before a full one was noticed is answered within seconds") {
  TinyDisk disk("40m");
  if (!disk.mounted()) return;
  std::filesystem::create_directory(disk.data());
  ServerProcess server(OptionsFor(disk));
  REQUIRE(server.WaitReady());
  Client client(server.port(), /*limit=*/std::chrono::seconds(10));
  REQUIRE(client.Call({"SET", "before", "full"}) == "OK");
  disk.Fill();
  constexpr int kWrites = 4000;  // 16 MB
  // With many keys, one would often share the HazardTable bucket of "before".
  for (int i = 0; i < kWrites; ++i) client.Append({"SET", "key", Value(i)});
  int uncertain = 0;
  int refused = 0;
  for (int i = 0; i < kWrites; ++i) {
    const std::string answer = client.Receive();
    CAPTURE(answer);
    if (answer.starts_with("-UNCERTAIN")) ++uncertain;
    if (IsRefusal(answer)) ++refused;
    REQUIRE((answer == "OK" || answer.starts_with("-UNCERTAIN") || IsRefusal(answer)));
  }
  CHECK(uncertain + refused > 0);
  CHECK(client.Call({"GET", "before"}) == "full");
  disk.Empty();
  REQUIRE(WaitFor([&] { return client.Call({"SET", "again", "and again"}) == "OK"; }));
}

TEST_CASE("disk: a server starts on a full one, serves reads, and writes once there is space") {
  TinyDisk disk("40m");
  if (!disk.mounted()) return;
  std::filesystem::create_directory(disk.data());
  ServerProcess server(OptionsFor(disk));
  REQUIRE(server.WaitReady());
  int acknowledged = 0;
  {
    Client client(server.port());
    disk.Fill();
    const std::string refusal = WriteUntilRefused(client, acknowledged);
    CAPTURE(refusal);
    REQUIRE(IsRefusal(refusal));
  }
  for (int restart = 0; restart < 4; ++restart) {
    CAPTURE(restart);
    server.Kill();
    disk.Fill();
    server.Start();
    REQUIRE(server.WaitReady());
    Client client(server.port());
    REQUIRE(WaitFor([&] { return client.Call({"GET", "key0"}) == Value(0); }));
    CheckAll(client, acknowledged);
  }
  disk.Empty();
  Client client(server.port());
  REQUIRE(WaitFor([&] { return client.Call({"SET", "again", "and again"}) == "OK"; }));
  CheckAll(client, acknowledged);
}

TEST_CASE("disk: a checkpoint that finds no space is reported, and the next one is made") {
  TinyDisk disk("48m");
  if (!disk.mounted()) return;
  std::filesystem::create_directory(disk.data());
  ServerProcess server(OptionsFor(disk));
  REQUIRE(server.WaitReady());
  Client client(server.port());
  int acknowledged = 0;
  for (; acknowledged < 1500; ++acknowledged) {
    const std::string key = "key" + std::to_string(acknowledged);
    REQUIRE(client.Call({"SET", key, Value(acknowledged)}) == "OK");
  }
  disk.Fill();
  const auto status = [&](const std::string& wanted) {
    return client.Call({"INFO", "persistence"}).find("rdb_last_bgsave_status:" + wanted) !=
           std::string::npos;
  };
  REQUIRE(WaitFor([&] {
    (void)client.Call({"BGSAVE"});
    return status("err");
  }));
  CheckAll(client, acknowledged);
  disk.Empty();
  REQUIRE(WaitFor([&] {
    (void)client.Call({"BGSAVE"});
    return status("ok");
  }));
  CHECK(server.IsRunning());
  Restart(server);
  Client later(server.port());
  REQUIRE(WaitFor([&] { return later.Call({"GET", "key0"}) == Value(0); }));
  CheckAll(later, acknowledged);
}
