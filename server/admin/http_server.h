// The HTTP port of a node: probes, health and metrics for whoever can reach it, and with http-data
// keys and values for whoever may. Runs on the home shard's thread, and listens from the first turn
// of its loop on, also while partitions are loaded, until nothing else keeps the process from
// ending.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/admin/http_connection.h"
#include "server/admin/shard_report.h"
#include "server/http/exposition.h"
#include "server/http/key_request.h"
#include "server/http/readiness.h"
#include "server/io/handle.h"
#include "server/io/listener.h"

namespace server {

class Node;
class Shard;

class HttpServer {
 public:
  // More clients than this at a time: the one that has kept us waiting for longest is let go.
  static constexpr size_t kConnectionsMax = 256;

  HttpServer(Node& node, Shard& home);
  ~HttpServer();

  bool Bind();    // To http-bind and http-port; false (logged) if that is not possible.
  bool Listen();  // On those; likewise. The home shard's loop is about to run.
  // Lets nobody in any more, and each client go with its next answer or when it is idle. To be
  // called again until it is true: nobody is left.
  bool Leave();

 private:
  using Answer = HttpConnection::Answer;
  // By shard; nothing of one that has not answered in time.
  using Reports = std::vector<std::optional<ShardReport>>;
  using OnReports = std::function<void(const Reports&)>;
  // One question to all shards. Whoever has it while it is under way waits for the same answer, so
  // that many who ask cost a shard no more than one.
  struct Poll {
    Reports reports;
    size_t missing = 0;
    uint64_t deadline_ms = 0;
    std::vector<OnReports> waiting;
    bool over = false;  // All have answered, or the time is up.
  };
  struct Route {
    std::string_view path;
    void (HttpServer::*handler)(const http::Request&, Answer);
  };
  static const Route kRoutes[];

  void Accept(Handle<uv_stream_t> stream);
  void OnTick();
  std::optional<http::Response> Refuse(const http::Request& head) const;
  void OnRequest(http::Request request, Answer answer);
  void AskShards(ReportKind kind, OnReports done);
  static void Finish(std::shared_ptr<Poll> poll);

  // http_room.cc
  bool EvictSome();
  void LimitRequests();
  bool HasRoomForAnswer(uint64_t bytes) const;
  bool HasRoomForCommand() const;

  // http_health.cc
  void Livez(const http::Request& request, Answer answer);
  void Readyz(const http::Request& request, Answer answer);
  void Health(const http::Request& request, Answer answer);
  http::ReadyFacts FactsOf(const Reports& reports) const;

  // http_metrics.cc
  void Metrics(const http::Request& request, Answer answer);
  std::string MetricsText(const Reports& reports);
  void WriteCluster(http::Exposition& out) const;  // http_metrics_cluster.cc

  // http_data.cc
  static bool IsForKeys(const http::Request& request);
  std::optional<http::Response> RefuseKeys(const HttpConnection& client,
                                           const http::Request& head) const;
  void OnKeys(HttpConnection& client, http::Request request, Answer answer);
  void Run(HttpConnection& client, const http::KeyRequest& key, std::string value, Answer answer);

  Node& node_;
  Shard& home_;
  HttpConnection::Events events_;
  http::Readiness readiness_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  bool is_leaving_ = false;
  std::list<std::unique_ptr<HttpConnection>> connections_;
  std::map<ReportKind, std::shared_ptr<Poll>> polls_;  // The last of each kind.
  Handle<uv_timer_t> tick_;
};

}  // namespace server
