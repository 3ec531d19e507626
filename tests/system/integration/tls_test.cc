// TLS for clients and between nodes, as redis-cli sees it.
#include <doctest/doctest.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "tests/harness/tls/certificates.h"
#include "tests/system/integration/client.h"
#include "tests/system/integration/ports.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::FreePorts;
using integration::ServerProcess;
using integration::TemporaryFolder;
using integration::WaitFor;

namespace {

struct ClosePipe {
  void operator()(std::FILE* pipe) const { pclose(pipe); }
};

std::string OutputOf(const std::string& command) {
  const std::unique_ptr<std::FILE, ClosePipe> pipe(popen(command.c_str(), "re"));
  std::string text;
  std::array<char, 4096> buffer;
  size_t size = 0;
  while (pipe && (size = fread(buffer.data(), 1, buffer.size(), pipe.get())) > 0) {
    text.append(buffer.data(), size);
  }
  return text;
}

// Three nodes with certificates, whose links speak TLS.
class TlsCluster {
 public:
  static constexpr uint16_t kNodes = 3;

  explicit TlsCluster(const std::vector<std::string>& more = {})
      : base_port_(FreePorts(2 * kNodes)) {
    authority.WriteCertificate(file("ca.crt"));
    authority.Issue(file("node.crt"), file("node.key"));
    authority.Issue(file("client.crt"), file("client.key"));
    std::string seeds;
    for (uint16_t i = 0; i < kNodes; ++i) {
      seeds += (i == 0 ? "" : ",") + ("127.0.0.1:" + std::to_string(port(i) + 10000));
    }
    for (uint16_t i = 0; i < kNodes; ++i) {
      std::filesystem::create_directory(file(std::to_string(i)));
      std::vector<std::string> arguments = {"--cluster-enabled",
                                            "yes",
                                            "--discovery",
                                            "static",
                                            "--seeds",
                                            seeds,
                                            "--bootstrap-expect",
                                            "3",
                                            "--tls-port",
                                            std::to_string(tls_port(i)),
                                            "--tls-cluster",
                                            "yes",
                                            "--tls-cert-file",
                                            file("node.crt"),
                                            "--tls-key-file",
                                            file("node.key"),
                                            "--tls-ca-cert-file",
                                            file("ca.crt")};
      arguments.insert(arguments.end(), more.begin(), more.end());
      nodes.push_back(std::make_unique<ServerProcess>(ServerProcess::Options{
          .port = port(i), .directory = file(std::to_string(i)), .arguments = arguments}));
    }
    for (uint16_t i = 0; i < kNodes; ++i) {
      REQUIRE(WaitFor([&] {
        // The node must also have finished loading.
        return Client(port(i)).Call({"CLUSTER", "INFO"}).find("cluster_slots_ok:16384") !=
                   std::string::npos &&
               Client(port(i)).Call({"DBSIZE"}) == "0";
      }));
    }
  }

  // Stops all nodes concurrently, and before their folder is removed.
  ~TlsCluster() {
    for (const auto& node : nodes) node->Signal(SIGTERM);
    nodes.clear();
  }

  std::string file(const std::string& name) const { return folder_.path() + "/" + name; }
  uint16_t port(uint16_t i) const { return static_cast<uint16_t>(base_port_ + i); }
  uint16_t tls_port(uint16_t i) const { return static_cast<uint16_t>(base_port_ + kNodes + i); }

  // Returns redis-cli's output. `pair` names its certificate and key, such as "client"; "" for
  // none.
  std::string Cli(uint16_t to, const std::string& pair, const std::string& command) const {
    std::string line = "timeout 10 redis-cli --tls --cacert " + file("ca.crt") + " -p " +
                       std::to_string(tls_port(to));
    if (!pair.empty()) line += " --cert " + file(pair + ".crt") + " --key " + file(pair + ".key");
    return OutputOf(line + " " + command + " 2>&1");
  }

  test_tls::Authority authority;
  std::vector<std::unique_ptr<ServerProcess>> nodes;

 private:
  const TemporaryFolder folder_;
  const uint16_t base_port_;
};

}  // namespace

TEST_CASE("tls: clients are led from node to node on ports that speak as they do") {
  TlsCluster cluster(integration::Steady({}));
  for (const char* key : {"a", "b", "c", "d", "e", "f"}) {
    CHECK(cluster.Cli(0, "client", std::string("-c SET ") + key + " value") == "OK\n");
    CHECK(cluster.Cli(1, "client", std::string("-c GET ") + key) == "value\n");
  }
  const std::string shown = cluster.Cli(0, "client", "CLUSTER NODES");
  for (uint16_t i = 0; i < TlsCluster::kNodes; ++i) {
    CHECK(shown.find(":" + std::to_string(cluster.tls_port(i)) + "@") != std::string::npos);
  }
  const std::string plain = Client(cluster.port(0)).Call({"CLUSTER", "NODES"});
  CHECK(plain.find(":" + std::to_string(cluster.port(1)) + "@") != std::string::npos);
  CHECK(plain.find(":" + std::to_string(cluster.tls_port(1)) + "@") == std::string::npos);
  // The value spans many TLS records.
  CHECK(cluster.Cli(0, "client", "-c SETRANGE large 500000 end") == "500003\n");
  CHECK(cluster.Cli(2, "client", "-c GET large").size() == 500'004);
}

TEST_CASE("tls: who shows no certificate, or somebody else's, or speaks in plain is not served") {
  TlsCluster cluster;
  test_tls::Authority stranger;
  stranger.Issue(cluster.file("stranger.crt"), cluster.file("stranger.key"));
  CHECK(cluster.Cli(0, "", "PING").find("PONG") == std::string::npos);
  CHECK(cluster.Cli(0, "stranger", "PING").find("PONG") == std::string::npos);
  CHECK(Client(cluster.tls_port(0)).Call({"PING"}) == "(closed)");
  CHECK(cluster.Cli(0, "client", "PING") == "PONG\n");
  Client client(cluster.port(0));
  CHECK(client.Call({"CONFIG", "SET", "tls-auth-clients", "no"}) == "OK");
  CHECK(cluster.Cli(0, "", "PING") == "PONG\n");
}

TEST_CASE("tls: why nodes do not hear each other stands in their logs") {
  const TemporaryFolder folder;
  const auto file = [&](const std::string& name) { return folder.path() + "/" + name; };
  const test_tls::Authority ours;
  const test_tls::Authority theirs;
  ours.WriteCertificate(file("ours.ca"));
  theirs.WriteCertificate(file("theirs.ca"));
  ours.Issue(file("ours.crt"), file("ours.key"));
  theirs.Issue(file("theirs.crt"), file("theirs.key"));
  const uint16_t port = FreePorts(3);
  const auto bus = [&](int i) { return "127.0.0.1:" + std::to_string(port + i + 10000); };
  std::vector<std::unique_ptr<ServerProcess>> nodes;
  for (const std::string whose : {"ours", "theirs", ""}) {
    const auto i = static_cast<uint16_t>(nodes.size());
    std::vector<std::string> arguments = {
        "--cluster-enabled", "yes",
        "--discovery",       "static",
        "--seeds",           bus(0) + "," + bus(1) + "," + bus(2)};
    if (!whose.empty()) {
      arguments.insert(
          arguments.end(),
          {"--tls-cluster", "yes", "--tls-cert-file", file(whose + ".crt"), "--tls-key-file",
           file(whose + ".key"), "--tls-ca-cert-file", file(whose + ".ca")});
    }
    std::filesystem::create_directory(file(std::to_string(i)));
    nodes.push_back(std::make_unique<ServerProcess>(
        ServerProcess::Options{.port = static_cast<uint16_t>(port + i),
                               .directory = file(std::to_string(i)),
                               .arguments = arguments}));
  }
  const auto times = [&](int i, const std::string& what) {
    std::stringstream log;
    log << std::ifstream(file(std::to_string(i) + "/server-" + std::to_string(port + i) + ".log"))
               .rdbuf();
    int count = 0;
    for (std::string line; std::getline(log, line);) {
      count += line.find(what) != std::string::npos ? 1 : 0;
    }
    return count;
  };
  const std::string foreign = ": its certificate is refused here";
  CHECK(WaitFor([&] { return times(0, "no link to " + bus(1) + foreign) == 1; }));
  CHECK(WaitFor([&] { return times(1, "no link to " + bus(0) + foreign) == 1; }));
  CHECK(WaitFor([&] { return times(0, "no link from 127.0.0.1: it does not speak TLS") == 1; }));
  CHECK(WaitFor([&] { return times(2, "no link from 127.0.0.1: it speaks TLS, and this") == 1; }));
  // Clients are accepted after a second. By then each node has dialled many times.
  for (int i = 0; i < 3; ++i) {
    CHECK(WaitFor([&] { return times(i, "accept connections, but in no cluster yet") == 1; }));
  }
  CHECK(times(0, "no link to " + bus(1) + foreign) == 1);
  CHECK(times(0, "no link from 127.0.0.1: it does not speak TLS") == 1);
}

TEST_CASE("tls: certificates are exchanged while the server runs, and bad ones are not taken") {
  TlsCluster cluster;
  Client client(cluster.port(0));
  CHECK(client.Call({"CONFIG", "SET", "tls-cert-file", "/nonexistent"})
            .starts_with("-ERR CONFIG SET failed (possibly related to argument 'tls-cert-file') - "
                         "Unable to update "
                         "TLS configuration."));
  CHECK(cluster.Cli(0, "client", "PING") == "PONG\n");
  // Switch to another authority. Its certificates are accepted once the files are replaced.
  test_tls::Authority next;
  next.Issue(cluster.file("next.crt"), cluster.file("next.key"));
  CHECK(cluster.Cli(0, "next", "PING").find("PONG") == std::string::npos);
  next.WriteCertificate(cluster.file("both.crt"));
  std::filesystem::rename(cluster.file("both.crt"), cluster.file("ca.crt"));
  std::filesystem::rename(cluster.file("next.crt"), cluster.file("node.crt"));
  std::filesystem::rename(cluster.file("next.key"), cluster.file("node.key"));
  CHECK(WaitFor([&] { return cluster.Cli(0, "node", "PING") == "PONG\n"; },
                integration::kPatientLimit, integration::kLongPause));
  CHECK(cluster.Cli(0, "client", "PING").find("PONG") == std::string::npos);
  // Once all nodes have the new files, they accept a restarted node.
  for (uint16_t i = 1; i < TlsCluster::kNodes; ++i) {
    CHECK(WaitFor([&] { return cluster.Cli(i, "node", "PING") == "PONG\n"; },
                  integration::kPatientLimit, integration::kLongPause));
  }
  cluster.nodes[2]->Kill();
  cluster.nodes[2]->Start();
  CHECK(WaitFor([&] { return cluster.Cli(2, "node", "-c SET key value") == "OK\n"; },
                integration::kPatientLimit, integration::kLongPause));
}

TEST_CASE("tls: the HTTP port speaks TLS where it is told to") {
  const TemporaryFolder folder;
  const auto file = [&](const char* name) { return folder.path() + "/" + name; };
  const test_tls::Authority authority;
  authority.WriteCertificate(file("ca.crt"));
  authority.Issue(file("node.crt"), file("node.key"));
  const uint16_t port = FreePorts(2);
  const std::string http_port = std::to_string(port + 1);
  ServerProcess server({.port = port,
                        .directory = folder.path(),
                        .arguments = {"--http-port", http_port, "--http-tls", "yes", "--http-data",
                                      "yes", "--tls-auth-clients", "no", "--tls-cert-file",
                                      file("node.crt"), "--tls-key-file", file("node.key")}});
  REQUIRE(server.WaitReady());
  const std::string program =
      "import ssl, http.client\n"
      "context = ssl.create_default_context(cafile='" +
      file("ca.crt") +
      "')\n"
      "context.check_hostname = False\n"
      "c = http.client.HTTPSConnection('127.0.0.1', " +
      http_port +
      ", context=context, timeout=10)\n"
      "c.request('GET', '/livez'); r = c.getresponse(); r.read(); print(r.status)\n"
      "big = b'x' * 3000000\n"
      "c.request('PUT', '/v1/keys/k', body=big); r = c.getresponse(); r.read(); print(r.status)\n"
      "c.request('GET', '/v1/keys/k'); r = c.getresponse(); print(r.read() == big)\n";
  CHECK(OutputOf("python3 -c \"" + program + "\" 2>&1") == "200\n201\nTrue\n");
  CHECK(Client(static_cast<uint16_t>(port + 1)).Call({"PING"}) == "(closed)");
}
