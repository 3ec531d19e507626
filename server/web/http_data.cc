// HTTP data access: keys, leases and tags. This file authorizes and runs the requests that
// http/protocol/key_request.h parses.
#include "server/api/node_apis.h"
#include "server/call/access.h"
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
    return http::ErrorResponse("WRONGPASS invalid username-password pair or user is disabled.");
  }
  if (node_.stopping()) return ShuttingDown();
  const auto parsed = http::ParseKeyRequest(head, home_.settings().http_tags);
  if (!parsed) return ResponseFor(head, parsed.error());
  return std::nullopt;
}

void HttpServer::OnKeys(HttpConnection& client, http::Request request, Answer answer) {
  local_clients_.Borrow(
      client, [this, &client, request = std::move(request), answer = std::move(answer)]() mutable {
        StartKeys(client, std::move(request), answer);
      });
}

void HttpServer::StartKeys(HttpConnection& client, http::Request request, const Answer& respond) {
  if (!client.commands()) return respond(RetryLater("max number of clients reached"));
  const Answer answer = [this, &client, respond](http::Response response) {
    local_clients_.Return(client);
    respond(std::move(response));
  };
  const Settings& settings = home_.settings();
  if (node_.stopping()) return answer(ShuttingDown());  // It may have begun after RefuseKeys.
  auto parsed = http::ParseKeyRequest(request, settings.http_tags);
  if (!parsed) return answer(ResponseFor(request, parsed.error()));
  if (request.body.size() > static_cast<uint64_t>(settings.proto_max_bulk_len)) {
    return answer(http::TextResponse(413, "the value is larger than proto-max-bulk-len"));
  }

  auto run = [this, &client, key = std::move(*parsed), value = std::move(request.body),
              answer]() mutable { Run(client, key, std::move(value), answer); };
  // Each request authenticates separately. Without credentials it runs as the default user.
  const http::Credentials credentials =
      CredentialsOf(request).value_or(http::Credentials{"default", ""});
  const LocalClient::Login login{home_.state().users, credentials.user, credentials.password};
  LocalClient& commands = *client.commands();
  if (commands.login() == login) return run();
  commands.Call(
      {"http.auth", login.user, login.password},
      [&commands, login, run = std::move(run), answer](std::optional<http::Reply> reply) mutable {
        if (!reply)
          return answer(http::TextResponse(503, "the connection to the keyspace was lost"));
        if (reply->kind == http::Reply::Kind::kError)
          return answer(http::ErrorResponse(reply->text));
        commands.login() = login;
        run();
      });
}

// `client` outlives its LocalClient, and therefore the reply callbacks.
void HttpServer::Run(HttpConnection& client, const http::KeyRequest& key, std::string value,
                     Answer answer) {
  const bool is_large = value.size() > http::kValueAtOnceBytes;
  const std::vector<std::string> command = http::CommandFor(key, std::move(value));
  auto done = [=, this, &client](std::optional<http::Reply> reply) {
    // The server side keeps its input buffer until the next command, which may be far off.
    if (is_large) client.commands().reset();
    if (!reply) return answer(http::LostResponse(key.method));
    const bool may_wait = key.cache.wait_ms > 0 && !key.waits;
    if (may_wait && http::IsLeasedElsewhere(key, *reply) && CanWait(client)) {
      client.Expect(0);
      http::KeyRequest waiting = key;
      waiting.waits = true;
      waiting.whole = false;
      return Run(client, waiting, {}, answer);
    }
    const uint64_t left_out = http::BytesLeftOut(key, *reply);
    if (left_out == 0) return answer(http::ResponseFor(key, std::move(*reply)));
    http::KeyRequest whole = key;
    whole.whole = true;
    whole.waits = false;
    if (key.waits) whole.cache.wait_ms = 0;  // A request waits only once.
    const uint64_t bytes = 2 * left_out;     // It is copied from one buffer to the next.
    const auto read = [=, this, &client](bool fits) {
      if (!fits || !client.commands()->connected())
        return answer(RetryLater("too much is being read from this node at the same time"));
      client.Expect(bytes);
      Run(client, whole, {}, answer);
    };
    // A value that may never fit must not hold up the others.
    if (bytes > std::min(CrowdBytesMax() / 2, kAwaitedAnswerBytesMax))
      return read(CanBufferAnswer(bytes));
    answers_.Await(client, bytes, read);
  };
  if (key.waits) return client.commands()->Wait(command, std::move(done));
  client.commands()->Call(command, std::move(done));
}

}  // namespace server
