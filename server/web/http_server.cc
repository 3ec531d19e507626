#include "server/web/http_server.h"

#include <algorithm>

#include "base/clock.h"
#include "base/json.h"
#include "server/api/session.h"
#include "server/http/console/files.h"
#include "server/http/protocol/target.h"
#include "server/platform/config/version.h"
#include "server/platform/logging/logging.h"
#include "server/shard/clients/client_ports.h"
#include "server/shard/shard_loop.h"

namespace server {
namespace {

constexpr uint64_t kHttpTickMs = 200;
constexpr uint64_t kIdleAtEndMs = 150;  // As for clients of the Redis protocol.

http::Response Refusal(int status, const std::string& text) {
  return http::TextResponse(status, text);
}

// The other LocalClients stay available to the clients that the waiters wait for.
constexpr size_t kLeaseWaitersMax = 128;
constexpr size_t kHeldBytesMax = 256 << 20;  // Requests and responses of all connections.

// With its socket, its TLS session and a request of the usual size.
constexpr size_t kPlainConnectionBytes = 4 << 10;
constexpr size_t kTlsConnectionBytes = 32 << 10;

size_t CrowdPartOf(size_t held_bytes) {
  return std::min<size_t>(held_bytes, 2 * http::kValueAtOnceBytes);
}

base::Json CheckJson(const http::ReadyCheck& check) {
  base::Json json = {{"ok", check.ok}};
  if (check.waived) json["waived"] = true;
  json["reason"] = check.reason;
  return json;
}

}  // namespace

const HttpServer::Route HttpServer::kRoutes[] = {
    {"/livez", &HttpServer::Livez},     {"/readyz", &HttpServer::Readyz},
    {"/stopz", &HttpServer::Stopz},     {"/health", &HttpServer::Health},
    {"/metrics", &HttpServer::Metrics}, {"/masterz", &HttpServer::Masterz},
};

HttpServer::HttpServer(const NodeStatus& node, Probes& probes, ShardLoop& home, ClientPorts& ports)
    : node_(node),
      probes_(probes),
      home_(home),
      ports_(ports),
      local_clients_(home.events(), ports),
      answers_(home.events(), std::bind_front(&HttpServer::CanBufferAnswer, this)),
      bodies_(home.events(), std::bind_front(&HttpServer::CanBufferBody, this)),
      tick_(home.events(), [this] { OnTick(); }),
      proxies_(home.events()) {
  events_.refuse = [this](HttpConnection& client, const http::Request& head) {
    if (!client.why_no_data().empty() && (console::IsConsolePath(head.path) || IsForKeys(head)))
      return std::optional(Refusal(403, std::string(client.why_no_data())));
    if (console::IsConsolePath(head.path)) return RefuseConsole(client, head);
    return IsForKeys(head) ? RefuseKeys(client, head) : Refuse(head);
  };
  events_.on_request = [this](HttpConnection& client, http::Request request, Answer answer) {
    if (console::IsConsolePath(request.path)) {
      return OnConsole(client, std::move(request), std::move(answer));
    }
    if (IsForKeys(request)) return OnKeys(client, std::move(request), std::move(answer));
    OnRequest(std::move(request), std::move(answer));
  };
  events_.on_received = [this](HttpConnection& sender) {
    LimitRequests(sender);
    LimitCrowd();
  };
  events_.on_body = std::bind_front(&HttpServer::AwaitBodyMemory, this);
  events_.on_resized = [this](size_t before, size_t now) {
    held_bytes_ += now - before;
    crowd_bytes_ += CrowdPartOf(now) - CrowdPartOf(before);
  };
  ports.clients().set_on_flushed([this] { SendCorked(); });
}

HttpServer::~HttpServer() { ports_.clients().set_on_flushed(nullptr); }

bool HttpServer::Bind() {
  const Settings& settings = home_.settings();
  data_addresses_ = Listener::AddressesOf(settings.bind);
  return BindPort(settings.http_port, settings.http_tls) &&
         (settings.https_port == 0 || BindPort(settings.https_port, /*encrypted=*/true));
}

bool HttpServer::BindPort(int64_t port, bool encrypted) {
  std::string error;
  const auto accept = [this, encrypted](Stream stream, ProxyGate::Client known) {
    Accept(std::move(stream), std::move(known), encrypted);
  };
  const bool bound = Listener::Bind(
      home_.events(), home_.settings().http_bind, {.number = static_cast<int>(port)},
      [this, accept](Stream stream) {
        proxies_.Pass(std::move(stream), home_.settings().proxy_protocol_from, accept);
      },
      listeners_, error);
  if (!bound) logging::Error("cannot listen on {} for HTTP", error);
  return bound;
}

bool HttpServer::Listen() {
  tick_.Every(kHttpTickMs);
  std::string error;
  for (const auto& listener : listeners_) {
    if (listener->Listen(static_cast<int>(home_.settings().tcp_backlog), error)) continue;
    logging::Error("cannot listen for HTTP: {}", error);
    return false;
  }
  logging::Info("HTTP is answered on port={}", home_.settings().http_port);
  return true;
}

bool HttpServer::Close() {
  std::erase_if(listeners_, [](const auto& listener) { return listener->Close(); });
  if (!listeners_.empty()) return false;
  proxies_.Clear();
  for (const auto& connection : connections_) connection->Leave(kIdleAtEndMs);
  EraseClosed();
  return connections_.empty();
}

void HttpServer::EraseClosed() {
  std::erase_if(connections_, [this](const auto& connection) {
    if (!connection->closed()) return false;
    local_clients_.Return(*connection);
    return true;
  });
}

// Probes and metrics are answered everywhere, because the kubelet and Prometheus come from outside.
std::string_view HttpServer::WhyNoData(const Stream& stream, bool encrypted) const {
  const Settings& settings = home_.settings();
  if (settings.https_port != 0 && !encrypted)
    return "keys and the console need TLS: use the https-port";
  const std::string host = ClientOrigin::HostOf(LocalAddressOf(stream));
  const auto covers = [&host](const std::string& address) {
    return address == host || address == (host.find(':') == std::string::npos ? "0.0.0.0" : "::");
  };
  if (settings.http_bind_is_given || std::ranges::any_of(data_addresses_, covers)) return {};
  return "keys and the console are served only on the addresses of 'bind', unless 'http-bind' is "
         "set";
}

void HttpServer::Accept(Stream stream, ProxyGate::Client known, bool encrypted) {
  auto session = encrypted ? home_.tls()->AcceptClient() : nullptr;
  if (!EvictIfFull()) {
    if (session) return;  // A TLS client cannot get a response before its handshake.
    const std::string text = http::FormatResponse(
        Refusal(503, "too many clients"), {.close = true, .unix_s = base::ReadUnixSeconds()});
    return SendAndForget(stream, text);
  }
  SetNoDelay(stream);
  const HttpConnection::Client client{.from_here = known.is_local,
                                      .address = std::move(known.address),
                                      .why_no_data = WhyNoData(stream, encrypted)};
  connections_.push_back(std::make_unique<HttpConnection>(
      home_.events(), ports_.clients(), std::move(stream), std::move(session), client, events_));
  if (!connections_.back()->Start()) connections_.back()->Close();
}

// No connection is destroyed between its reply and this call, and no reply arrives during it.
void HttpServer::SendCorked() {
  SocketBatch* const batch = ports_.clients().batch();
  if (batch != nullptr && corked_.size() > 1) {
    for (HttpConnection* connection : corked_) {
      if (!connection->closed()) connection->SendInBatch();
    }
    batch->FinishSending();
  }
  for (HttpConnection* connection : corked_) connection->Uncork();
  corked_.clear();
}

uint64_t HttpServer::now_ms() const { return home_.events().now_ms(); }

void HttpServer::OnTick() {
  for (const auto& connection : connections_) connection->Tick(now_ms());
  LimitCrowd();
  EraseClosed();
  local_clients_.Tick(connections_.size());
}

// Runs before the body is read.
std::optional<http::Response> HttpServer::Refuse(const http::Request& head) const {
  const auto route = std::find_if(std::begin(kRoutes), std::end(kRoutes),
                                  [&](const Route& row) { return row.path == head.path; });
  if (route == std::end(kRoutes)) return Refusal(404, "there is nothing here");
  return RefuseUnlessPlainRead(head);
}

std::optional<http::Response> HttpServer::RefuseUnlessPlainRead(const http::Request& head) {
  if (head.method != http::Method::kGet && head.method != http::Method::kHead) {
    http::Response response = Refusal(405, "only GET and HEAD");
    response.headers.push_back({"Allow", "GET, HEAD"});
    return response;
  }
  // These routes need no authentication, so a body must not be able to fill the memory.
  if (head.has_body) return Refusal(413, "no body is taken here");
  return std::nullopt;
}

void HttpServer::OnRequest(http::Request request, Answer answer) {
  for (const Route& route : kRoutes) {
    if (route.path == request.path) return (this->*route.handler)(request, std::move(answer));
  }
}

// Clients that are silent, send slowly or do not read must not keep probes out. The client that has
// been stalled longest is evicted, since a probe is among the newest. Clients whose requests are
// running are exempt. Returns false if no connection could be freed.
bool HttpServer::EvictIfFull() {
  const bool has_tls = home_.settings().http_tls || home_.settings().https_port != 0;
  const size_t count_max = std::min(
      home_.shared().http_connections_max.load(),
      kConnectionsMin + CrowdBytesMax() / (has_tls ? kTlsConnectionBytes : kPlainConnectionBytes));
  if (connections_.size() >= count_max) EraseClosed();
  if (connections_.size() < count_max) return true;
  const auto rank = [](const HttpConnection& each) {
    return std::pair(!each.conversation().waits_for_client(), each.conversation().since_ms());
  };
  HttpConnection* slowest = nullptr;
  for (const auto& connection : connections_) {
    if (connection->commands()) continue;
    if (slowest == nullptr || rank(*connection) < rank(*slowest)) slowest = connection.get();
  }
  if (slowest == nullptr) return false;
  if (!local_clients_.Dismiss(*slowest)) slowest->Abort(503, "too many clients");
  slowest->Close();
  return true;
}

// If all bodies arrived side by side, each would hold memory and none could end. LimitRequests
// bounds those that are larger, slow, or have waited too long.
void HttpServer::AwaitBodyMemory(HttpConnection& sender) {
  constexpr uint64_t kBufferBytes = 64 << 10;
  if (home_.settings().process_bytes_max() == 0) return sender.AdmitBody(0);
  const uint64_t size = sender.conversation().announced_body_bytes();
  const uint64_t bytes = std::min(2 * size + std::min(size, kBufferBytes), AdmittedBytesMax());
  bodies_.Await(sender, bytes, [this, &sender, bytes](bool fits) {
    admitted_.insert(sender.handle());
    sender.AdmitBody(fits ? bytes : 0);
  });
}

bool HttpServer::CanBufferBody(uint64_t bytes) {
  std::erase_if(admitted_, [](const auto& each) {
    return *each == nullptr || (*each)->admitted_bytes() == 0;
  });
  for (const auto& each : admitted_) bytes += (*each)->admitted_bytes();
  if (bytes > AdmittedBytesMax()) return false;
  const base::Grant grant =
      base::Reservation(home_.state().memory, base::MemoryUse::kRequest).GrowOrWait(bytes);
  // On a full store, the command gets its error at once.
  return grant == base::Grant::kYes ||
         (admitted_.empty() && (grant == base::Grant::kNever || bytes <= http::kValueAtOnceBytes));
}

// Aborts only requests with bodies, because heads are small and may belong to probes.
void HttpServer::LimitRequests(const HttpConnection& sender) {
  const size_t bytes = sender.conversation().held_bytes();
  if (!sender.conversation().receives_body() || bytes <= sender.admitted_bytes()) return;
  // The body is copied when it grows, and into its command.
  if (held_bytes_ <= kHeldBytesMax &&
      base::MayAllocate(home_.state().memory, base::MemoryUse::kRequest, 2 * bytes))
    return;
  const auto& largest = *std::ranges::max_element(connections_, {}, [](const auto& connection) {
    return connection->conversation().receives_body() ? connection->conversation().held_bytes() : 0;
  });
  largest->Abort(503, "too much is being sent to this node at the same time");
}

size_t HttpServer::AdmittedBytesMax() const { return std::min(CrowdBytesMax(), kHeldBytesMax) / 4; }

size_t HttpServer::CrowdBytesMax() const {
  const uint64_t limit = home_.settings().process_bytes_max();
  return limit != 0 ? limit / 8 : 2 * kHeldBytesMax;
}

// Small requests and responses ask for no memory, but thousands of them add up.
void HttpServer::LimitCrowd() {
  if (connections_.size() <= kConnectionsMin || crowd_bytes_ <= CrowdBytesMax()) return;
  const size_t mean_bytes = crowd_bytes_ / connections_.size();
  for (const auto& connection : connections_) {
    if (crowd_bytes_ <= CrowdBytesMax() / 8 * 7) return;
    if (connection->closed() || connection->commands() || connection->admitted_bytes() != 0 ||
        connection->held_bytes() < mean_bytes)
      continue;
    if (!connection->conversation().waits_for_client() && local_clients_.Dismiss(*connection))
      continue;
    connection->Abort(503, "too much is being sent to this node at the same time");
    connection->Close();
  }
}

// One response at a time may exceed the limit. Otherwise a larger value could never be read.
bool HttpServer::CanBufferAnswer(uint64_t bytes) const {
  const auto has_large = [](const auto& connection) {
    return connection->answer_bytes() > http::kValueAtOnceBytes;
  };
  if (held_bytes_ + bytes > kHeldBytesMax && std::ranges::any_of(connections_, has_large))
    return false;
  // Expected responses are not measured yet.
  return base::Reservation(home_.state().memory, base::MemoryUse::kWork)
             .GrowOrWait(held_bytes_ + bytes) == base::Grant::kYes;
}

bool HttpServer::CanWait(const HttpConnection& client) const {
  if (node_.stopping() || client.closed() || client.conversation().input_ended()) return false;
  return std::ranges::count_if(local_clients_.borrowers(), &HttpConnection::waits_for_lease) <
         static_cast<std::ptrdiff_t>(kLeaseWaitersMax);
}

// The node is alive if every shard answers a message. Disks, peers and leaders do not count,
// because a restart would not repair them.
void HttpServer::Livez(const http::Request&, Answer answer) {
  probes_.AskShards(ReportKind::kAlive, [answer = std::move(answer)](const Reports& reports) {
    std::string silent;
    for (size_t i = 0; i < reports.size(); ++i) {
      if (!reports[i]) silent += " " + std::to_string(i);
    }
    answer(silent.empty() ? http::TextResponse(200, "ok")
                          : http::TextResponse(503, "loops that do not answer:" + silent));
  });
}

void HttpServer::Readyz(const http::Request& request, Answer answer) {
  if (http::FindParameter(request.query, "dns") == "required") probes_.RequireDns();
  probes_.AskShards(ReportKind::kPartitions,
                    [this, answer = std::move(answer)](const Reports& reports) {
                      const http::ReadyVerdict verdict = probes_.Judge(probes_.FactsOf(reports));
                      http::Response response = http::TextResponse(verdict.ready ? 200 : 503, "");
                      response.body = ReadyText(verdict);
                      answer(std::move(response));
                    });
}

// In Redis Cluster, every node is a master.
void HttpServer::Masterz(const http::Request& request, Answer answer) {
  const Settings& settings = home_.settings();
  if (settings.replicaof || (settings.one_redis() && !home_.state().Leads(kMasterPartition)))
    return answer(http::TextResponse(503, "this node is not the master"));
  Readyz(request, std::move(answer));
}

void HttpServer::Stopz(const http::Request&, Answer answer) {
  probes_.AskShards(ReportKind::kPartitions, [this,
                                              answer = std::move(answer)](const Reports& reports) {
    answer(probes_.Judge(probes_.FactsOf(reports)).may_stop
               ? http::TextResponse(200, "ok")
               : http::TextResponse(503, "stop no node: a node or a replica is missing or behind"));
  });
}

void HttpServer::Health(const http::Request&, Answer answer) {
  probes_.AskShards(ReportKind::kPartitions, [this,
                                              answer = std::move(answer)](const Reports& reports) {
    const http::ReadyFacts facts = probes_.FactsOf(reports);
    const http::ReadyVerdict verdict = probes_.Judge(facts);
    size_t leading = 0;
    for (const auto& report : reports) {
      if (!report) continue;
      for (const PartitionReport& partition : report->partitions) {
        if (partition.serving && !partition.control) ++leading;
      }
    }
    const NodeSummary node = node_.Summary();
    base::Json json = {{"status", verdict.ready ? "ready" : "unready"},
                       {"node", node.id},
                       {"version", kVersion},
                       {"uptime_seconds", node.uptime_s},
                       {"partitions", {{"here", facts.partitions}, {"leading", leading}}}};
    if (facts.clustered) {
      json["nodes"] = {{"expected", facts.expected_count}, {"connected", facts.connected.size()}};
    }
    json["checks"] = base::Json::object();
    for (const http::ReadyCheck& check : verdict.checks)
      json["checks"][std::string(check.name)] = CheckJson(check);
    answer({.status = verdict.ready ? 200 : 503,
            .headers = {{"Content-Type", "application/json"}},
            .body = base::ToText(json) + "\n"});
  });
}

}  // namespace server
