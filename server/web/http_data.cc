// HTTP data access: keys, leases and tags. This file authorizes and runs the requests that
// http/protocol/key_request.h parses.
#include "server/api/node_apis.h"
#include "server/call/access.h"
#include "server/commands/observing/auditing.h"
#include "server/http/protocol/key_request.h"
#include "server/http/protocol/target.h"
#include "server/shard/shard_loop.h"
#include "server/web/http_server.h"

namespace server {
namespace {

constexpr size_t kAwaitedAnswerBytesMax = 16 << 20;

http::Response ResponseFor(const http::Request& request, const http::HttpError& error) {
  http::Response response = http::TextResponse(error.status, error.what);
  if (error.status == 415) response.headers.push_back({"Accept-Encoding", "identity"});
  if (const auto resource = http::ResourceOf(request.path); resource && error.status == 405) {
    response.headers.push_back({"Allow", std::string(http::MethodsOf(*resource))});
  }
  return response;
}

// Refuses a request that has certainly not run.
http::Response RetryLater(const std::string& why) {
  http::Response response = http::TextResponse(503, why);
  response.headers.push_back({"Retry-After", "1"});
  return response;
}

http::Response ShuttingDown() {
  http::Response response = RetryLater("the node is shutting down");
  response.close = true;
  return response;
}

std::optional<http::Credentials> CredentialsOf(const http::Request& request) {
  const auto header = request.Find("authorization");
  std::optional<http::Credentials> given = header ? http::ParseBasic(*header) : std::nullopt;
  if (given && given->user.empty()) given->user = "default";
  return given;
}

// Without a password, only local clients are served, as with the Redis protocol. The Host check
// stops a foreign web page in a local browser (DNS rebinding).
bool IsProtectedFrom(const HttpConnection& client, const http::Request& head) {
  return !client.from_here() || !http::IsPlainHost(head.Find("host").value_or("127.0.0.1"));
}

}  // namespace

bool HttpServer::IsForKeys(const http::Request& request) {
  return http::ResourceOf(request.path).has_value();
}

std::optional<http::Response> HttpServer::RefuseKeys(const HttpConnection& client,
                                                     const http::Request& head) const {
  const Settings& settings = home_.settings();
  if (!settings.http_data) {
    return http::TextResponse(404, "there is nothing here: http-data is 'no'");
  }
  const acl::Users& users = *home_.state().users;
  const std::optional<http::Credentials> given = CredentialsOf(head);
  const bool open = !NeedsPassword(users);
  if (open && settings.protected_mode && IsProtectedFrom(client, head)) {
    return http::TextResponse(403,
                              "protected mode: no password is set, so only clients on this "
                              "machine are answered, and only by its address");
  }
  if (!given && !open) return http::ErrorResponse("NOAUTH Authentication required.");
  if (given && users.Authenticate(given->user, given->password) == nullptr) {
    commands::AuditRefusedLogin(home_.state(), {given->user, client.address(), "http"});
    return http::ErrorResponse("WRONGPASS invalid username-password pair or user is disabled.");
  }
  if (node_.stopping()) return ShuttingDown();
  if (!head.has_body) return std::nullopt;  // StartKeys follows at once, and parses it.
  const auto parsed = http::ParseKeyRequest(head, home_.settings().http_tags);
  if (!parsed) return ResponseFor(head, parsed.error());
  return std::nullopt;
}

// A request that is running. `client` outlives its LocalClient, and therefore the callbacks.
struct HttpServer::KeyCall {
  HttpConnection& client;
  http::Request request;
  Answer answer;
  http::KeyRequest key = {};
  bool has_large_body = false;
};

void HttpServer::OnKeys(HttpConnection& client, http::Request request, Answer answer) {
  auto call = std::make_unique<KeyCall>(client, std::move(request), std::move(answer));
  local_clients_.Borrow(client,
                        [this, call = std::move(call)]() mutable { StartKeys(std::move(call)); });
}

void HttpServer::Finish(const KeyCall& call, http::Response response) {
  local_clients_.Return(call.client);
  call.answer(std::move(response));
}

void HttpServer::StartKeys(std::unique_ptr<KeyCall> call) {
  const http::Request& request = call->request;
  if (!call->client.commands()) return call->answer(RetryLater("max number of clients reached"));
  const Settings& settings = home_.settings();
  if (node_.stopping()) return Finish(*call, ShuttingDown());  // It may have begun meanwhile.
  auto parsed = http::ParseKeyRequest(request, settings.http_tags);
  if (!parsed) return Finish(*call, ResponseFor(request, parsed.error()));
  if (std::cmp_greater(request.body.size(), settings.proto_max_bulk_len))
    return Finish(*call, http::TextResponse(413, "the value is larger than proto-max-bulk-len"));
  call->key = std::move(*parsed);
  call->has_large_body = request.body.size() > http::kValueAtOnceBytes;

  // Each request authenticates separately. Without credentials it runs as the default user.
  auto [user, password] = CredentialsOf(request).value_or(http::Credentials{"default", ""});
  const LocalClient::Login login{home_.state().users, std::move(user), std::move(password)};
  LocalClient& commands = *call->client.commands();
  if (commands.login() == login) return Run(std::move(call));
  commands.Call({"http.auth", login.user, login.password},
                [this, login, call = std::move(call)](std::optional<http::Reply> reply) mutable {
                  if (!reply) return Finish(*call, http::LostResponse(http::Method::kGet));
                  if (reply->kind == http::Reply::Kind::kError)
                    return Finish(*call, http::ErrorResponse(reply->text));
                  call->client.commands()->login() = login;
                  Run(std::move(call));
                });
}

void HttpServer::Run(std::unique_ptr<KeyCall> call) {
  LocalClient& commands = *call->client.commands();
  const bool waits = call->key.waits;
  const std::vector<std::string> command =
      http::CommandFor(call->key, std::exchange(call->request.body, {}));
  auto done = [this, call = std::move(call)](std::optional<http::Reply> reply) mutable {
    OnReply(std::move(call), std::move(reply));
  };
  if (waits) return commands.Wait(command, std::move(done));
  commands.Call(command, std::move(done));
}

void HttpServer::OnReply(std::unique_ptr<KeyCall> call, std::optional<http::Reply> reply) {
  http::KeyRequest& key = call->key;
  // The session keeps its input buffer until the next command, which may be far off.
  if (call->has_large_body) call->client.commands().reset();
  if (!reply) return Finish(*call, http::LostResponse(key.method));
  const bool may_wait = key.cache.wait_ms > 0 && !key.waits;
  if (may_wait && http::IsLeasedElsewhere(key, *reply) && CanWait(call->client)) {
    call->client.Expect(0);
    key.waits = true;
    key.whole = false;
    return Run(std::move(call));
  }
  const uint64_t left_out = http::BytesLeftOut(key, *reply);
  if (left_out != 0) return ReadWhole(std::move(call), left_out);
  http::Response response = http::ResponseFor(key, std::move(*reply));
  if (response.body.size() < HttpConnection::kSmallResponseBytes) {
    call->client.Cork();
    corked_.push_back(&call->client);
  }
  Finish(*call, std::move(response));
}

void HttpServer::ReadWhole(std::unique_ptr<KeyCall> call, uint64_t value_bytes) {
  HttpConnection& client = call->client;
  if (call->key.waits) call->key.cache.wait_ms = 0;  // A request waits only once.
  call->key.waits = false;
  call->key.whole = true;
  const uint64_t bytes = 2 * value_bytes;  // It is copied from one buffer to the next.
  auto read = [this, call = std::move(call), bytes](bool fits) mutable {
    if (!fits || !call->client.commands()->connected())
      return Finish(*call, RetryLater("too much is being read from this node at the same time"));
    call->client.Expect(bytes);
    Run(std::move(call));
  };
  // A value that may never fit must not hold up the others.
  if (bytes > std::min(CrowdBytesMax() / 2, kAwaitedAnswerBytesMax))
    return read(CanBufferAnswer(bytes));
  answers_.Await(client, bytes, std::move(read));
}

}  // namespace server
