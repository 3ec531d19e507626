#include "server/admin/http_server.h"

#include <algorithm>
#include <ctime>

#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr uint64_t kHttpTickMs = 200;
constexpr uint64_t kShardPatienceMs = 2000;
constexpr uint64_t kIdleAtEndMs = 150;  // As for clients of the Redis protocol.

http::Response Refusal(int status, const std::string& text) {
  return http::TextResponse(status, text);
}

}  // namespace

const HttpServer::Route HttpServer::kRoutes[] = {
    {"/livez", &HttpServer::Livez},
    {"/readyz", &HttpServer::Readyz},
    {"/health", &HttpServer::Health},
    {"/metrics", &HttpServer::Metrics},
};

HttpServer::HttpServer(Node& node, Shard& home) : node_(node), home_(home) {
  events_.refuse = [this](HttpConnection& client, const http::Request& head) {
    return IsForKeys(head) ? RefuseKeys(client, head) : Refuse(head);
  };
  events_.on_request = [this](HttpConnection& client, http::Request request, Answer answer) {
    if (IsForKeys(request)) return OnKeys(client, std::move(request), std::move(answer));
    OnRequest(std::move(request), std::move(answer));
  };
  events_.on_received = [this] { LimitRequests(); };
  tick_ = MakeHandle<uv_timer_t>(
      [&home](uv_timer_t* raw) { return uv_timer_init(home.loop().events().raw(), raw); }, this);
}

HttpServer::~HttpServer() = default;

bool HttpServer::Bind() {
  const Settings& settings = home_.settings();
  std::string error;
  const bool bound = Listener::Bind(
      home_.loop().events(), settings.http_bind, {.number = static_cast<int>(settings.http_port)},
      [this](Handle<uv_stream_t> stream) { Accept(std::move(stream)); }, listeners_, error);
  if (!bound) logging::Error("cannot listen on {} for HTTP", error);
  return bound;
}

bool HttpServer::Listen() {
  readiness_.Begin(home_.loop().monotonic_ms());
  uv_timer_start(
      tick_.get(), [](uv_timer_t* handle) { static_cast<HttpServer*>(handle->data)->OnTick(); },
      kHttpTickMs, kHttpTickMs);
  std::string error;
  for (const auto& listener : listeners_) {
    if (listener->Listen(static_cast<int>(home_.settings().tcp_backlog), error)) continue;
    logging::Error("cannot listen for HTTP: {}", error);
    return false;
  }
  logging::Info("HTTP is answered on port={}", home_.settings().http_port);
  return true;
}

bool HttpServer::Leave() {
  // A call ahead of closing, so that no connection arrives between the last accept and the close.
  if (!std::exchange(is_leaving_, true)) {
    for (const auto& listener : listeners_) listener->IgnoreNewConnections();
    return false;
  }
  // Who has connected already is answered: a socket that closes with connections it has not
  // accepted resets them, and what was asked on them has an unknown fate.
  for (const auto& listener : listeners_) listener->AcceptPending();
  listeners_.clear();
  for (const auto& connection : connections_) connection->Leave(kIdleAtEndMs);
  std::erase_if(connections_, [](const auto& connection) { return connection->closed(); });
  return connections_.empty();
}

void HttpServer::Accept(Handle<uv_stream_t> stream) {
  auto session = home_.settings().http_tls ? home_.loop().tls()->AcceptClient() : nullptr;
  if (!EvictSome()) {
    if (session) return;  // Who has not shaken hands yet cannot be told in TLS why not.
    const std::string text = http::FormatResponse(Refusal(503, "too many clients"),
                                                  {.close = true, .unix_s = std::time(nullptr)});
    const uv_buf_t buffer = BufferOf(text);
    (void)uv_try_write(stream.get(), &buffer, 1);
    return;
  }
  uv_tcp_nodelay(reinterpret_cast<uv_tcp_t*>(stream.get()), 1);
  const HttpConnection::Client client{.from_here = IsFromLoopback(stream),
                                      .address = PeerAddressOf(stream)};
  connections_.push_back(std::make_unique<HttpConnection>(home_.loop().events(), std::move(stream),
                                                          std::move(session), client, events_));
  if (!connections_.back()->Start()) connections_.back()->Close();
}

void HttpServer::OnTick() {
  const uint64_t now_ms = uv_now(home_.loop().events().raw());
  for (const auto& connection : connections_) connection->Tick(now_ms);
  std::erase_if(connections_, [](const auto& connection) { return connection->closed(); });
  for (const auto& [kind, poll] : polls_) {
    if (!poll->over && now_ms >= poll->deadline_ms) Finish(poll);
  }
}

// Before a body is read.
std::optional<http::Response> HttpServer::Refuse(const http::Request& head) const {
  const auto route = std::find_if(std::begin(kRoutes), std::end(kRoutes),
                                  [&](const Route& row) { return row.path == head.path; });
  if (route == std::end(kRoutes)) return Refusal(404, "there is nothing here");
  if (head.method != http::Method::kGet && head.method != http::Method::kHead) {
    http::Response response = Refusal(405, "only GET and HEAD");
    response.headers.push_back({"Allow", "GET, HEAD"});
    return response;
  }
  // Whoever reaches the port may ask, but not fill our memory with what nobody reads.
  if (head.has_body) return Refusal(413, "no body is taken here");
  return std::nullopt;
}

void HttpServer::OnRequest(http::Request request, Answer answer) {
  for (const Route& route : kRoutes) {
    if (route.path == request.path) return (this->*route.handler)(request, std::move(answer));
  }
}

// By value: who is answered may ask again at once, and so replace it.
void HttpServer::Finish(std::shared_ptr<Poll> poll) {
  poll->over = true;
  for (const OnReports& done : std::exchange(poll->waiting, {})) done(poll->reports);
}

void HttpServer::AskShards(ReportKind kind, OnReports done) {
  std::shared_ptr<Poll>& last = polls_[kind];
  if (last && !last->over) return last->waiting.push_back(std::move(done));
  last = std::make_shared<Poll>();
  last->reports.resize(node_.shards());
  last->missing = node_.shards();
  last->deadline_ms = uv_now(home_.loop().events().raw()) + kShardPatienceMs;
  last->waiting.push_back(std::move(done));
  node_.OnAllShards([kind, poll = last, home = &home_](Shard& shard) {
    auto report = std::make_shared<ShardReport>(ReportOf(shard, kind));
    // By letter also from the home shard: that its own mailbox works is part of the answer.
    home->loop().mailbox().Post([poll, report, index = static_cast<size_t>(shard.index())] {
      if (poll->over) return;  // Too late.
      poll->reports[index] = std::move(*report);
      if (--poll->missing == 0) Finish(poll);
    });
  });
}

}  // namespace server
