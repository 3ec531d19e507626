// The HTTP port of real processes.
#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <cmath>
#include <csignal>
#include <cstdlib>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "tests/system/integration/client.h"
#include "tests/system/integration/cluster.h"
#include "tests/system/integration/http_client.h"
#include "tests/system/integration/ports.h"
#include "tests/system/integration/server_process.h"

using integration::Client;
using integration::Cluster;
using integration::FreePorts;
using integration::Http;
using integration::HttpGet;
using integration::HttpReply;
using integration::kPatientLimit;
using integration::RawClient;
using integration::ServerProcess;
using integration::Steady;
using integration::TemporaryFolder;
using integration::WaitFor;

namespace {

// A single server with an HTTP port.
struct Served {
  TemporaryFolder folder;
  uint16_t port = FreePorts(2);
  uint16_t http = static_cast<uint16_t>(port + 1);
  ServerProcess server;

  explicit Served(std::vector<std::string> arguments = {})
      : server(
            {.port = port, .directory = folder.path(), .arguments = With(std::move(arguments))}) {
    REQUIRE(server.WaitReady());
  }
  std::vector<std::string> With(std::vector<std::string> arguments) const {
    arguments.insert(arguments.end(), {"--http-port", std::to_string(http)});
    return arguments;
  }
};

class Stopwatch {
 public:
  double seconds() const { return std::chrono::duration<double>(Clock::now() - began_).count(); }

 private:
  using Clock = std::chrono::steady_clock;
  Clock::time_point began_ = Clock::now();
};

// Whether `left` is what remains of a TTL of `given` seconds that was set after `since` began.
bool Remains(const std::string& left, int given, const Stopwatch& since) {
  return std::stoi(left) <= given && std::stoi(left) >= given - std::lround(since.seconds() + 0.01);
}

bool Says(const HttpReply& reply, const std::string& part) {
  return reply.body.find(part) != std::string::npos;
}

}  // namespace

TEST_CASE("http: a server of its own is alive and ready, and says so in words and in JSON") {
  const Served served({"--threads", "3"});
  CHECK(HttpGet(served.http, "/livez").status == 200);
  const HttpReply ready = HttpGet(served.http, "/readyz");
  CHECK(ready.status == 200);
  CHECK(ready.body.starts_with("ok\n"));
  const HttpReply health = HttpGet(served.http, "/health");
  CHECK(health.status == 200);
  CHECK(health.headers.at("content-type") == "application/json");
  CHECK(Says(health, R"("status":"ready")"));
  CHECK(HttpGet(served.http, "/nothing").status == 404);
  CHECK(Http(served.http, {.method = "DELETE", .target = "/livez"}).status == 405);
  const HttpReply head = Http(served.http, {.method = "HEAD", .target = "/readyz"});
  CHECK(head.status == 200);
  CHECK(head.body.empty());
  CHECK(head.headers.at("content-length") == std::to_string(ready.body.size()));
}

TEST_CASE("http: requests in a row on one connection are answered in a row, up to a broken one") {
  const Served served;
  RawClient client(served.http);
  const std::string get = "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n";
  REQUIRE(client.Send(get + get + "GET /livez HTTP/1.1\r\nHost: x\nX: y\r\n\r\n" + get));
  const std::string answers = client.ReadToEnd();
  CHECK(client.closed());
  size_t ok = 0;
  for (size_t at = answers.find("200 OK"); at != std::string::npos;
       at = answers.find("200 OK", at + 1)) {
    ++ok;
  }
  CHECK(ok == 2);
  CHECK(answers.find("HTTP/1.1 400 Bad Request") != std::string::npos);
  CHECK(HttpGet(served.http, "/livez").status == 200);
}

TEST_CASE("http: clients that hold their connections do not keep a probe out") {
  const Served served;
  std::vector<std::unique_ptr<RawClient>> idle;
  for (int i = 0; i < 600; ++i) idle.push_back(std::make_unique<RawClient>(served.http));
  CHECK(HttpGet(served.http, "/livez").status == 200);
}

TEST_CASE(
    "http: neither do clients that send a request bit by bit, nor those that read no answer") {
  const Served served;
  std::vector<std::unique_ptr<RawClient>> slow;
  for (int i = 0; i < 600; ++i) {
    slow.push_back(std::make_unique<RawClient>(served.http));
    slow.back()->Send(i % 2 == 0 ? "GET /" : "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n");
    if (i % 100 == 99) CHECK(HttpGet(served.http, "/livez").status == 200);
  }
}

TEST_CASE("http: however many ask at a time, each is told the truth") {
  const Served served({"--threads", "2"});
  const std::string get = "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n";
  std::vector<std::unique_ptr<RawClient>> clients;
  for (int i = 0; i < 100; ++i) {
    clients.push_back(std::make_unique<RawClient>(served.http));
    REQUIRE(clients.back()->Send(get + get + get + get));
    clients.back()->FinishSending();
  }
  for (const auto& client : clients) {
    const std::string answers = client->ReadToEnd();
    CHECK(answers.find("503") == std::string::npos);
    CHECK(answers.find("200 OK") != std::string::npos);
  }
}

TEST_CASE("http: who may only ask is not listened to any further when a body begins") {
  const Served served({"--http-data", "yes"});
  for (const std::string path : {"/livez", "/metrics"}) {
    for (const std::string framing : {"Content-Length: 60000000", "Transfer-Encoding: chunked"}) {
      RawClient client(served.http);
      REQUIRE(client.Send("GET " + path + " HTTP/1.1\r\nHost: x\r\n" + framing + "\r\n\r\n"));
      CHECK(integration::ParseHttpReply(client.ReadToEnd()).status == 413);
      CHECK(client.closed());
    }
  }
}

// HTTP has its own thread. A client may be assigned to any shard.
TEST_CASE("http: a loop that does not turn is named, and the others are asked all the same") {
  const Served served({"--threads", "4"});
  HttpReply livez;
  // On a slow machine the probe may come before the sleep, or its timeout after it.
  for (int seconds = 3; seconds <= 48 && livez.status != 503; seconds *= 2) {
    RawClient sleeper(served.port);
    REQUIRE(sleeper.Send("DEBUG SLEEP " + std::to_string(seconds) + "\r\n"));
    WaitFor([&] { return (livez = HttpGet(served.http, "/livez")).status != 200; },
            std::chrono::seconds(seconds));
    CHECK(sleeper.Read(5) == "+OK\r\n");
  }
  CHECK(livez.status == 503);
  CHECK(livez.body.starts_with("loops that do not answer: "));
  CHECK(WaitFor([&] { return HttpGet(served.http, "/livez").status == 200; }));
}

TEST_CASE("http: a node that loads is alive, and not ready before it has loaded") {
  HttpReply early;
  // On a slow machine the load may end before the probe. The next attempt loads for longer.
  for (int load_ms = 3000; load_ms <= 24'000 && early.status != 503; load_ms *= 2) {
    const TemporaryFolder folder;
    const uint16_t port = FreePorts(2);
    const auto http = static_cast<uint16_t>(port + 1);
    const std::string failpoint = "checkpoint.load=sleep:" + std::to_string(load_ms);
    ::setenv("LOOMCACHE_FAILPOINTS", failpoint.c_str(), 1);
    const ServerProcess server({.port = port,
                                .directory = folder.path(),
                                .arguments = {"--http-port", std::to_string(http)}});
    ::unsetenv("LOOMCACHE_FAILPOINTS");
    REQUIRE(WaitFor([&] { return HttpGet(http, "/livez").status == 200; }));
    early = HttpGet(http, "/readyz");
    CHECK(HttpGet(http, "/metrics").status == 200);
    REQUIRE(WaitFor([&] { return HttpGet(http, "/readyz").status == 200; }, kPatientLimit));
    CHECK(Client(port).Call({"PING"}) == "PONG");
  }
  CHECK(early.status == 503);
  CHECK(Says(early, "[-] loaded: 1 of 1 partitions here are being loaded: 0"));
}

TEST_CASE(
    "http: nodes of a cluster are ready once it serves, and not while their partitions have no "
    "leader") {
  Cluster cluster({"--partitions", "4"}, {}, /*http=*/true);
  const auto readyz = [](uint16_t port) { return HttpGet(Cluster::HttpPortOf(port), "/readyz"); };
  for (const uint16_t port : cluster.ports()) {
    REQUIRE(WaitFor([&] { return readyz(port).status == 200; }, std::chrono::seconds(60)));
    CHECK(WaitFor([&] {
      return Says(readyz(port), "[+] member: a member of its cluster; 3 of 3 nodes are here");
    }));
  }

  const uint16_t left = cluster.ports()[2];
  cluster.node(cluster.ports()[0]).Kill();
  cluster.node(cluster.ports()[1]).Kill();
  REQUIRE(WaitFor(
      [&] {
        const HttpReply reply = readyz(left);
        return reply.status == 503 && Says(reply, "[-] leaders: ");
      },
      kPatientLimit));
  CHECK(HttpGet(Cluster::HttpPortOf(left), "/livez").status == 200);
  CHECK(Says(HttpGet(Cluster::HttpPortOf(left), "/health"), R"("status":"unready")"));

  cluster.node(cluster.ports()[0]).Start();
  CHECK(WaitFor([&] { return readyz(left).status == 200; }, kPatientLimit));
}

TEST_CASE("http: a node that is asked to stop is alive and unready until it is gone") {
  Cluster cluster(Steady({"--partitions", "4"}), {}, /*http=*/true);
  const uint16_t port = cluster.ports()[1];
  const uint16_t http = Cluster::HttpPortOf(port);
  REQUIRE(
      WaitFor([&] { return HttpGet(http, "/readyz").status == 200; }, std::chrono::seconds(60)));
  CHECK(Says(HttpGet(http, "/metrics"), "\nloomcache_peer_phi{peer="));
  CHECK(WaitFor([&] {
    return Says(HttpGet(http, "/metrics"), "\nloomcache_rebalance_partitions_moving 0");
  }));
  HttpReply last;
  // A slow test may ask only when the port has closed. It then tries again.
  for (int attempt = 0; attempt < 10 && last.status == 0; ++attempt) {
    if (attempt > 0) {
      REQUIRE(WaitFor([&] { return !cluster.node(port).IsRunning(); }, kPatientLimit));
      cluster.node(port).Start();
      REQUIRE(WaitFor([&] { return HttpGet(http, "/readyz").status == 200; }, kPatientLimit));
    }
    cluster.node(port).Signal(SIGTERM);
    REQUIRE(WaitFor([&] { return (last = HttpGet(http, "/readyz")).status != 200; }));
  }
  CHECK(last.status == 503);
  CHECK(Says(last, "[-] running: the node is shutting down"));
}

namespace {

HttpReply Put(uint16_t http, const std::string& key, const std::string& value,
              std::vector<std::string> headers = {}) {
  return Http(
      http,
      {.method = "PUT", .target = "/v1/keys/" + key, .headers = std::move(headers), .body = value});
}

HttpReply GetKey(uint16_t http, const std::string& key, std::vector<std::string> headers = {}) {
  return Http(http, {.target = "/v1/keys/" + key, .headers = std::move(headers)});
}

int StatusOf(uint16_t http, const std::string& method, const std::string& key,
             std::vector<std::string> headers = {}) {
  return Http(http, {.method = method, .target = "/v1/keys/" + key, .headers = std::move(headers)})
      .status;
}

const std::vector<std::string> kData = {"--http-data", "yes"};

}  // namespace

TEST_CASE("http: values are put, read and deleted, and are the same to Redis clients") {
  const Served served(kData);
  const std::string value("a\0\xff\r\n", 5);
  CHECK(Put(served.http, "one%00two", value, {"Content-Type: image/png"}).status == 201);
  CHECK(Put(served.http, "one%00two", value, {"Content-Type: image/png"}).status == 204);
  const HttpReply got = GetKey(served.http, "one%00two");
  CHECK(got.status == 200);
  CHECK(got.body == value);
  CHECK(got.headers.at("content-type") == "image/png");
  CHECK_FALSE(got.headers.contains("x-ttl"));
  const HttpReply head = Http(served.http, {.method = "HEAD", .target = "/v1/keys/one%00two"});
  CHECK(head.status == 200);
  CHECK(head.headers.at("content-length") == "5");
  CHECK(head.headers.at("etag") == got.headers.at("etag"));
  Client client(served.port);
  CHECK(client.Call({"GET", std::string("one\0two", 7)}) == value);

  const Stopwatch since;
  CHECK(client.Call({"SET", "theirs", "v", "EX", "100"}) == "OK");
  const HttpReply theirs = GetKey(served.http, "theirs");
  CHECK(theirs.body == "v");
  CHECK(theirs.headers.at("content-type") == "application/octet-stream");
  CHECK(Remains(theirs.headers.at("x-ttl"), 100, since));
  CHECK(client.Call({"RPUSH", "list", "x"}) == "1");
  CHECK(GetKey(served.http, "list").status == 409);

  CHECK(StatusOf(served.http, "DELETE", "one%00two") == 204);
  CHECK(StatusOf(served.http, "DELETE", "one%00two") == 404);
  CHECK(GetKey(served.http, "one%00two").status == 404);
  CHECK(client.Call({"DBSIZE"}) == "2");
  CHECK(StatusOf(served.http, "POST", "k") == 405);
  CHECK(GetKey(served.http, "").status == 400);
}

TEST_CASE("http: who listens to keyspace events hears of values that are put and deleted") {
  std::vector<std::string> settings = kData;
  settings.insert(settings.end(), {"--notify-keyspace-events", "KA"});
  const Served served(settings);
  Client listener(served.port);
  CHECK(listener.Call({"PSUBSCRIBE", "*"}) == "[psubscribe, *, 1]");
  CHECK(Put(served.http, "k", "v").status == 201);
  CHECK(Put(served.http, "k?ttl=100", "w", {"Content-Type: text/plain"}).status == 204);
  CHECK(StatusOf(served.http, "DELETE", "k") == 204);
  const std::string type = "http-type/{k}";  // Kept as a key of its own.
  const std::pair<std::string, std::string> events[] = {
      {"k", "set"},     {"k", "set"},  {"k", "expire"}, {type, "set"},
      {type, "expire"}, {type, "del"}, {"k", "del"}};
  for (const auto& [key, event] : events) {
    CHECK(listener.Receive() == "[pmessage, *, __keyspace@0__:" + key + ", " + event + "]");
  }
}

TEST_CASE("http: a time to live is given in seconds, and over when it is over") {
  const Served served(kData);
  Client client(served.port);
  Stopwatch since;
  CHECK(Put(served.http, "k?ttl=100", "v").status == 201);
  CHECK(Remains(client.Call({"TTL", "k"}), 100, since));
  CHECK(Remains(GetKey(served.http, "k").headers.at("x-ttl"), 100, since));
  since = {};
  CHECK(Put(served.http, "k", "v", {"X-TTL: 50"}).status == 204);
  CHECK(Remains(client.Call({"TTL", "k"}), 50, since));
  CHECK(Put(served.http, "k", "v").status == 204);
  CHECK(client.Call({"TTL", "k"}) == "-1");
  CHECK(Put(served.http, "k?ttl=0", "v").status == 400);
  CHECK(Put(served.http, "short?ttl=1", "v", {"Content-Type: text/plain"}).status == 201);
  CHECK(WaitFor([&] { return GetKey(served.http, "short").status == 404; }));
  CHECK(WaitFor([&] { return client.Call({"DBSIZE"}) == "1"; }));  // The content type goes too.
}

TEST_CASE("http: conditions decide whether a value is written or sent") {
  const Served served(kData);
  CHECK(Put(served.http, "k", "1", {"If-Match: *"}).status == 412);
  const HttpReply made = Put(served.http, "k", "1", {"If-None-Match: *"});
  CHECK(made.status == 201);
  const std::string one = made.headers.at("etag");
  CHECK(Put(served.http, "k", "2", {"If-None-Match: *"}).status == 412);
  CHECK(Put(served.http, "k", "2", {"If-Match: \"0000\""}).status == 412);
  CHECK(GetKey(served.http, "k").body == "1");
  CHECK(GetKey(served.http, "k", {"If-None-Match: " + one}).status == 304);
  CHECK(Put(served.http, "k", "2", {"If-Match: " + one}).status == 204);
  CHECK(GetKey(served.http, "k", {"If-None-Match: " + one}).body == "2");
  CHECK(StatusOf(served.http, "DELETE", "k", {"If-Match: " + one}) == 412);
  CHECK(StatusOf(served.http, "DELETE", "k", {"If-Match: *"}) == 204);
  // A precondition does not change the status of a request that fails anyway.
  for (const char* method : {"GET", "HEAD", "DELETE"}) {
    for (const std::string& condition :
         {std::string("If-Match: *"), "If-Match: " + one, std::string("If-None-Match: *")}) {
      CAPTURE(method);
      CAPTURE(condition);
      CHECK(StatusOf(served.http, method, "k", {condition}) == 404);
    }
  }
}

TEST_CASE("http: a compressed value comes back as what it is") {
  const Served served(kData);
  CHECK(Put(served.http, "k", "packed", {"Content-Type: text/css", "Content-Encoding: gzip"})
            .status == 201);
  const HttpReply got = GetKey(served.http, "k");
  CHECK(got.body == "packed");
  CHECK(got.headers.at("content-encoding") == "gzip");
  CHECK(got.headers.at("content-type") == "text/css");
  CHECK(got.headers.at("cache-control") == "no-cache");
  CHECK(got.headers.contains("date"));
  CHECK(Put(served.http, "k", "plain").status == 204);
  CHECK_FALSE(GetKey(served.http, "k").headers.contains("content-encoding"));
}

TEST_CASE("http: large values come and go, in chunks as well") {
  const Served served(kData);
  std::string value(20 << 20, '\0');
  for (size_t i = 0; i < value.size(); ++i) value[i] = static_cast<char>(i * 31 >> 3);
  CHECK(Put(served.http, "large", value).status == 201);
  CHECK(GetKey(served.http, "large").body == value);

  RawClient client(served.http);
  REQUIRE(
      client.Send("PUT /v1/keys/chunked HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                  "Transfer-Encoding: chunked\r\nExpect: 100-continue\r\n\r\n"));
  const std::string go_on = "HTTP/1.1 100 Continue\r\n\r\n";
  CHECK(client.Read(go_on.size()) == go_on);
  REQUIRE(
      client.Send("5\r\nhello\r\n0\r\n\r\nGET /v1/keys/chunked HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                  "Connection: close\r\n\r\n"));
  const std::string answers = client.ReadToEnd();
  CHECK(answers.starts_with("HTTP/1.1 201 Created\r\n"));
  CHECK(answers.ends_with("\r\n\r\nhello"));
}

TEST_CASE("http: a content type that a Redis client wrote ends no header") {
  const Served served(kData);
  const HttpReply put = Put(served.http, "k", "v", {"Content-Type: text/plain"});
  const std::string etag = put.headers.at("etag");
  const std::string tag = etag.substr(1, etag.size() - 2);
  Client client(served.port);
  REQUIRE(client.Call({"GET", "http-type/{k}"}) == tag + " text/plain");
  REQUIRE(client.Call({"SET", "http-type/{k}", tag + " a/b\r\nSet-Cookie: c=d\r\n\r\nx"}) == "OK");
  const HttpReply got = GetKey(served.http, "k");
  CHECK(got.headers.at("content-type") == "application/octet-stream");
  CHECK_FALSE(got.headers.contains("set-cookie"));
  CHECK(got.body == "v");
  // HTTP clients cannot write that key either.
  CHECK(Put(served.http, "http-type%2F%7Bk%7D", tag + " text/html").status == 403);
  CHECK(GetKey(served.http, "http-type/%7Bk%7D").status == 403);
}

TEST_CASE("http: answers that nobody reads take no more memory than there is for them") {
  const Served served(kData);
  constexpr size_t kBytes = 40 << 20;
  REQUIRE(Put(served.http, "large", std::string(kBytes, 'x')).status == 201);
  const uint64_t before = served.server.ResidentBytes();
  std::vector<std::unique_ptr<RawClient>> readers;
  for (int i = 0; i < 40; ++i) {
    readers.push_back(std::make_unique<RawClient>(served.http));
    REQUIRE(readers.back()->Send("GET /v1/keys/large HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"));
  }
  size_t refused = 0;
  size_t begun = 0;
  for (const auto& reader : readers) {
    const std::string line = reader->Read(12);
    refused += line == "HTTP/1.1 503" ? 1 : 0;
    begun += line == "HTTP/1.1 200" ? 1 : 0;
  }
  CHECK(begun > 0);
  CHECK(refused > 0);
  CHECK(begun + refused == readers.size());
  CHECK(served.server.ResidentBytes() < before + (uint64_t{500} << 20));
  CHECK(HttpGet(served.http, "/livez").status == 200);
  CHECK(Put(served.http, "small", "v").status == 201);
  readers.clear();
  CHECK(WaitFor([&] { return GetKey(served.http, "large").body.size() == kBytes; }));
}

TEST_CASE("http: a connection that is idle holds nothing of the large values that went over it") {
  const Served served(kData);
  const uint64_t before = served.server.ResidentBytes();
  const std::string value(30 << 20, 'x');
  const std::string target = "/v1/keys/large HTTP/1.1\r\nHost: 127.0.0.1\r\n";
  const std::string put =
      "PUT " + target + "Content-Length: " + std::to_string(value.size()) + "\r\n\r\n" + value;
  std::vector<std::unique_ptr<RawClient>> clients;
  for (int i = 0; i < 12; ++i) {
    clients.push_back(std::make_unique<RawClient>(served.http));
    RawClient& client = *clients.back();
    REQUIRE(client.Send(put));
    REQUIRE(client.Read(12).starts_with("HTTP/1.1 20"));
    REQUIRE(client.Send("GET " + target + "\r\n"));
    REQUIRE(client.Read(value.size()).size() == value.size());
  }
  CHECK(WaitFor([&] { return served.server.ResidentBytes() < before + (uint64_t{200} << 20); }));
}

namespace {

// Sends PUTs until the server refuses. Uses one connection per request, or with `keeps_alive` one
// connection until the server announces its close. Returns the number of unanswered requests.
// A server that stops may close a connection that has been idle for 150 ms, so a request does not
// count if a slow machine may have held it back for that long.
int PutUntilRefused(uint16_t http, bool keeps_alive, std::atomic<int>& answered) {
  const std::string put =
      std::string("PUT /v1/keys/k HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1\r\n") +
      (keeps_alive ? "" : "Connection: close\r\n") + "\r\nv";
  int lost = 0;
  while (true) {
    Stopwatch idle;
    RawClient client(http);
    if (client.closed()) return lost;
    bool closes = false;
    while (!closes) {
      std::string head;
      const Stopwatch next_idle;
      client.Send(put);
      const bool in_time =
          std::exchange(idle, next_idle).seconds() < 0.148;  // Less the server's rounding.
      while (!client.closed() && !head.ends_with("\r\n\r\n")) head += client.Read(1);
      if (!head.ends_with("\r\n\r\n")) {
        lost += in_time ? 1 : 0;
        break;
      }
      ++answered;
      closes = head.find("Connection: close\r\n") != std::string::npos;
    }
  }
}

}  // namespace

TEST_CASE("http: a node that stops answers all that was asked of it, and then lets nobody in") {
  Served served(kData);
  std::atomic<int> answered = 0;
  std::atomic<int> lost = 0;
  std::vector<std::thread> clients;
  for (int i = 0; i < 8; ++i) {
    clients.emplace_back(
        [&, i] { lost += PutUntilRefused(served.http, /*keeps_alive=*/i % 2 == 0, answered); });
  }
  const bool all_ask = WaitFor([&] { return answered > 200; });
  RawClient idle(served.http);
  CHECK(served.server.Terminate());
  for (std::thread& client : clients) client.join();
  CHECK(all_ask);
  CHECK(lost == 0);
  CHECK(idle.Read(1).empty());
  CHECK(idle.closed());
}

TEST_CASE("http: keys are given to nobody unless it is on, and with a password to who knows it") {
  const Served closed;
  CHECK(GetKey(closed.http, "k").status == 404);
  CHECK(Put(closed.http, "k", "v").status == 404);
  Client client(closed.port);
  CHECK(client.Call({"CONFIG", "SET", "http-data", "yes"}) == "OK");
  CHECK(Put(closed.http, "k", "v").status == 201);
  // DNS rebinding: a local browser sends the request with another site's host name.
  RawClient page(closed.http);
  REQUIRE(page.Send("GET /v1/keys/k HTTP/1.1\r\nHost: evil.example\r\nConnection: close\r\n\r\n"));
  CHECK(integration::ParseHttpReply(page.ReadToEnd()).status == 403);

  CHECK(client.Call({"CONFIG", "SET", "requirepass", "secret"}) == "OK");
  const HttpReply unknown = GetKey(closed.http, "k");
  CHECK(unknown.status == 401);
  CHECK(unknown.headers.at("www-authenticate").starts_with("Basic "));
  const std::string right = "Authorization: Basic ZGVmYXVsdDpzZWNyZXQ=";  // default:secret
  const std::string wrong = "Authorization: Basic ZGVmYXVsdDpzZWNyZXQx";
  CHECK(GetKey(closed.http, "k", {right}).body == "v");
  CHECK(GetKey(closed.http, "k", {wrong}).status == 401);
  CHECK(GetKey(closed.http, "k", {"Authorization: Bearer x"}).status == 401);
  CHECK(HttpGet(closed.http, "/livez").status == 200);
  CHECK(HttpGet(closed.http, "/metrics").status == 200);

  // Credentials of an earlier request on the connection do not carry over.
  RawClient kept(closed.http);
  const std::string get = "GET /v1/keys/k HTTP/1.1\r\nHost: 127.0.0.1\r\n";
  REQUIRE(kept.Send(get + right + "\r\n\r\n" + get + wrong + "\r\nConnection: close\r\n\r\n"));
  const std::string answers = kept.ReadToEnd();
  CHECK(answers.starts_with("HTTP/1.1 200 OK"));
  CHECK(answers.find("HTTP/1.1 401 Unauthorized") != std::string::npos);
}

TEST_CASE(
    "http: every node of a cluster answers for every key, though commands are not forwarded") {
  Cluster cluster(Steady({"--partitions", "4", "--http-data", "yes"}), {}, /*http=*/true);
  for (const uint16_t port : cluster.ports()) {
    REQUIRE(WaitFor([&] { return HttpGet(Cluster::HttpPortOf(port), "/readyz").status == 200; },
                    std::chrono::seconds(60)));
  }
  // 503 means not executed. Leaderships may move just after the start.
  const auto call = [&](uint16_t port, const integration::HttpCall& what) {
    HttpReply reply;
    WaitFor([&] {
      reply = Http(Cluster::HttpPortOf(port), what);
      return reply.status != 503;
    });
    return reply;
  };
  for (int i = 0; i < 24; ++i) {
    const std::string target = "/v1/keys/key" + std::to_string(i);
    const std::string value = "value" + std::to_string(i);
    const uint16_t writer = cluster.ports()[static_cast<size_t>(i % 3)];
    CAPTURE(target);
    CHECK(call(writer, {.method = "PUT",
                        .target = target + "?ttl=1000",
                        .headers = {"Content-Type: text/plain", "If-None-Match: *"},
                        .body = value})
              .status == 201);
    for (const uint16_t reader : cluster.ports()) {
      const HttpReply got = call(reader, {.target = target});
      CHECK(got.status == 200);
      CHECK(got.body == value);
      CHECK(got.headers.at("content-type") == "text/plain");
    }
    CHECK(cluster.Call({"GET", "key" + std::to_string(i)}) == value);
  }
  const uint16_t other = cluster.ports()[2];
  for (int i = 0; i < 24; ++i) {
    CHECK(call(other, {.method = "DELETE", .target = "/v1/keys/key" + std::to_string(i)}).status ==
          204);
  }
}
