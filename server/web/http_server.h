// The HTTP port of a node. Probes, health and metrics need no authentication. Users who log in get
// the console and, with http-data, keys. It runs on the home shard, and listens from before the
// partitions are loaded until the last stage of the shutdown.
#pragma once

#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/http/console/run_request.h"
#include "server/http/protocol/exposition.h"
#include "server/http/protocol/key_request.h"
#include "server/info/node_status.h"
#include "server/info/probes.h"
#include "server/platform/io/listener.h"
#include "server/platform/io/proxy_gate.h"
#include "server/platform/io/stream.h"
#include "server/platform/io/timer.h"
#include "server/web/http_connection.h"
#include "server/web/local_clients.h"
#include "server/web/memory_queue.h"

namespace server {

class ClientPorts;
class ShardLoop;

class HttpServer {
 public:
  // It takes maxclients more, as far as descriptors and memory allow. Beyond that, the client that
  // has been stalled longest is closed.
  static constexpr size_t kConnectionsMin = 256;

  HttpServer(const NodeStatus& node, Probes& probes, ShardLoop& home, ClientPorts& ports);
  ~HttpServer();

  // Both log the cause if they return false.
  bool Bind();
  bool Listen();  // Call it just before the home shard's loop runs.
  // Stops accepting, and closes each client after its next response or when it is idle. Call it
  // repeatedly. It returns true when no client is left.
  bool Close();

 private:
  using Answer = HttpConnection::Answer;
  using Reports = Probes::Reports;
  struct Route {
    std::string_view path;
    void (HttpServer::*handler)(const http::Request&, Answer);
  };
  static const Route kRoutes[];

  bool BindPort(int64_t port, bool encrypted);
  void Accept(Stream stream, ProxyGate::Client known, bool encrypted);
  std::string_view WhyNoData(const Stream& stream, bool encrypted) const;
  void EraseClosed();
  void SendCorked();
  void OnTick();
  uint64_t now_ms() const;  // The clock of the connections.
  std::optional<http::Response> Refuse(const http::Request& head) const;
  static std::optional<http::Response> RefuseUnlessPlainRead(const http::Request& head);
  void OnRequest(http::Request request, Answer answer);

  bool EvictIfFull();
  void LimitRequests(const HttpConnection& sender);
  void LimitCrowd();
  size_t AdmittedBytesMax() const;
  size_t CrowdBytesMax() const;
  bool CanBufferAnswer(uint64_t bytes) const;
  bool CanBufferBody(uint64_t bytes);
  void AwaitBodyMemory(HttpConnection& sender);
  bool CanWait(const HttpConnection& client) const;

  void Livez(const http::Request& request, Answer answer);
  void Readyz(const http::Request& request, Answer answer);
  void Masterz(const http::Request& request, Answer answer);
  void Stopz(const http::Request& request, Answer answer);
  void Health(const http::Request& request, Answer answer);

  // http_metrics.cc
  void Metrics(const http::Request& request, Answer answer);
  std::string MetricsText(const Reports& reports);
  void WriteCluster(http::Exposition& out) const;

  // http_console.cc
  std::optional<http::Response> RefuseConsole(const HttpConnection& client,
                                              const http::Request& head) const;
  void OnConsole(HttpConnection& client, http::Request request, Answer unconfined);
  void OpenForConsole(HttpConnection& client, console::Commands opening, http::Request request,
                      Answer answer);
  void RunForConsole(HttpConnection& client, const http::Request& request, Answer answer);

  // http_data.cc
  static bool IsForKeys(const http::Request& request);
  std::optional<http::Response> RefuseKeys(const HttpConnection& client,
                                           const http::Request& head) const;
  void OnKeys(HttpConnection& client, http::Request request, Answer answer);
  struct KeyCall;
  void StartKeys(std::unique_ptr<KeyCall> call);
  void Run(std::unique_ptr<KeyCall> call);
  void OnReply(std::unique_ptr<KeyCall> call, std::optional<http::Reply> reply);
  void ReadWhole(std::unique_ptr<KeyCall> call, uint64_t value_bytes);
  void Finish(const KeyCall& call, http::Response response);

  const NodeStatus& node_;
  Probes& probes_;
  ShardLoop& home_;
  ClientPorts& ports_;
  HttpConnection::Events events_;
  LocalClients local_clients_;
  MemoryQueue answers_;
  MemoryQueue bodies_;
  std::set<std::shared_ptr<HttpConnection*>> admitted_;  // Their bodies may hold reservations.
  std::vector<std::string> data_addresses_;              // Those of `bind`.
  size_t held_bytes_ = 0;                                // By all connections.
  size_t crowd_bytes_ = 0;  // The same, but large values count only in part.
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::list<std::unique_ptr<HttpConnection>> connections_;
  std::vector<HttpConnection*> corked_;
  Timer tick_;
  ProxyGate proxies_;
};

}  // namespace server
