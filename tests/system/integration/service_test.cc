// The server as a system service: daemonized, or under systemd.
#include <doctest/doctest.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string>

#include "tests/system/integration/client.h"
#include "tests/system/integration/cluster.h"
#include "tests/system/integration/http_client.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::ServerProcess;
using integration::TemporaryFolder;
using integration::WaitFor;

namespace {

// Stands in for systemd's socket, which child processes find through NOTIFY_SOCKET.
class Listener {
 public:
  explicit Listener(const std::string& path) : fd_(socket(AF_UNIX, SOCK_DGRAM, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    REQUIRE(path.size() < sizeof address.sun_path);
    std::memcpy(address.sun_path, path.data(), path.size());
    REQUIRE(bind(fd_, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0);
    setenv("NOTIFY_SOCKET", path.c_str(), 1);
  }
  ~Listener() {
    unsetenv("NOTIFY_SOCKET");
    close(fd_);
  }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  bool HasHeard() const {
    char text[1];
    return recv(fd_, text, sizeof text, MSG_DONTWAIT | MSG_PEEK) > 0;
  }

  // Skips the reports of a slow start.
  std::string Next() const {
    std::string message = NextOfAll();
    while (message.starts_with("STATUS=")) message = NextOfAll();
    return message;
  }

  std::string NextOfAll() const {
    char text[300];
    ssize_t size = 0;
    const bool came = WaitFor([&] {
      size = recv(fd_, text, sizeof text, MSG_DONTWAIT);
      return size > 0;
    });
    return came ? std::string(text, static_cast<size_t>(size)) : "(nothing)";
  }

 private:
  int fd_;
};

pid_t PidIn(const std::string& file) {
  pid_t pid = 0;
  std::ifstream(file) >> pid;
  return pid;
}

}  // namespace

TEST_CASE("service: systemd hears that the server is ready, and that it stops") {
  const TemporaryFolder folder;
  const Listener systemd(folder.path() + "/notify");
  // These are the distribution's settings. A supervised server must not fork.
  ServerProcess server({.port = 0,
                        .directory = folder.path(),
                        .arguments = {"--supervised", "systemd", "--daemonize", "yes"}});
  CHECK(systemd.Next() == "READY=1\nSTATUS=Ready to accept connections");
  CHECK(server.WaitReady());
  CHECK(server.Terminate());
  CHECK(systemd.Next() == "STOPPING=1");
}

TEST_CASE("service: systemd waits for a node of a cluster until it is ready, and hears why") {
  using integration::Cluster;
  Cluster cluster({"--partitions", "4", "--supervised", "auto"}, {}, /*http=*/true);
  REQUIRE(cluster.WaitOk());
  const std::vector<uint16_t> ports = cluster.ports();
  for (const uint16_t port : ports) cluster.node(port).Kill();
  const TemporaryFolder folder;
  {
    const Listener systemd(folder.path() + "/notify");
    cluster.node(ports[0]).Start();
    unsetenv("NOTIFY_SOCKET");
    REQUIRE(cluster.node(ports[0]).WaitReady());
    const std::string status = systemd.NextOfAll();
    CHECK(status.starts_with("STATUS=Not ready: "));
    CHECK(status.ends_with("\nEXTEND_TIMEOUT_USEC=30000000"));

    cluster.node(ports[1]).Start();
    CHECK(systemd.Next().starts_with("READY=1"));
    CHECK(Client(ports[0]).Call({"CLUSTER", "INFO"}).find("state:ok") != std::string::npos);
  }
}

// A rollout stops the next node as soon as this one is ready.
TEST_CASE("service: a node without a log is not ready before it has its data again") {
  using integration::Cluster;
  Cluster cluster(
      {"--partitions", "32", "--appendonly", "no", "--save", "", "--cluster-view", "forwarding"},
      {},
      /*http=*/true);
  REQUIRE(cluster.WaitOk());
  for (int i = 0; i < 64; ++i) REQUIRE(cluster.Call({"SET", std::to_string(i), "v"}) == "OK");
  const uint16_t port = cluster.ports()[0];
  cluster.node(port).Kill();
  cluster.node(port).Start();
  std::string verdict;
  const auto is_ready = [&] {
    verdict = integration::HttpGet(Cluster::HttpPortOf(port), "/readyz").body;
    return verdict.starts_with("ok");
  };
  // On a busy machine, the checkpoint of each partition takes a second on either side.
  REQUIRE_MESSAGE(WaitFor(is_ready, std::chrono::seconds(180)), verdict);
  CHECK(verdict.find("all 32 partitions here are caught up") != std::string::npos);
  const std::string metrics = integration::HttpGet(Cluster::HttpPortOf(port), "/metrics").body;
  CHECK(metrics.find("keys{db=\"0\"} 64\n") != std::string::npos);
}

TEST_CASE("service: systemd does not hear of a shutdown that is refused") {
  const TemporaryFolder folder;
  const Listener systemd(folder.path() + "/notify");
  ::setenv("LOOMCACHE_FAILPOINTS", "checkpoint.before_finish=fail@1", 1);
  ServerProcess server(
      {.port = 0,
       .directory = folder.path(),
       .arguments = {"--supervised", "systemd", "--appendonly", "no", "--save", "3600 1"}});
  ::unsetenv("LOOMCACHE_FAILPOINTS");
  CHECK(systemd.Next().starts_with("READY=1"));
  REQUIRE(server.WaitReady());
  CHECK(Client(server.port()).Call({"SHUTDOWN"}).starts_with("-ERR"));
  CHECK(Client(server.port()).Call({"PING"}) == "PONG");
  CHECK(!systemd.HasHeard());
  CHECK(server.Terminate());
  CHECK(systemd.Next() == "STOPPING=1");
}

TEST_CASE("service: with daemonize it goes to the background, and its pid file says where") {
  const TemporaryFolder folder;
  const std::string pid_file = folder.path() + "/pid";
  prctl(PR_SET_CHILD_SUBREAPER, 1);  // Its exit code comes to this process.
  ServerProcess started({.port = 0,
                         .directory = folder.path(),
                         .arguments = {"--daemonize", "yes", "--pidfile", pid_file}});
  CHECK(WaitFor([&] { return !started.IsRunning(); }));
  REQUIRE(WaitFor([&] { return PidIn(pid_file) != 0; }));
  const pid_t server = PidIn(pid_file);
  CHECK(WaitFor([&] { return Client(started.port()).Call({"PING"}) == "PONG"; }));
  kill(server, SIGTERM);
  CHECK(WaitFor([&] { return PidIn(pid_file) == 0; }));  // It is removed last.
  int status = -1;
  const bool ended = WaitFor([&] { return waitpid(server, &status, WNOHANG) == server; });
  CHECK(ended);
  CHECK(status == 0);
  if (!ended) kill(server, SIGKILL);
}
