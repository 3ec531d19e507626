#include "server/node/join_request.h"

#include <chrono>
#include <memory>
#include <optional>
#include <set>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/parse_number.h"
#include "discovery/static_seeds.h"
#include "resp/writer.h"
#include "server/node/start_check.h"
#include "server/platform/io/dialler.h"
#include "server/platform/io/dns_resolver.h"
#include "server/platform/io/socket.h"
#include "server/platform/io/timer.h"
#include "server/platform/io/tls_context.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kJoinTimeoutMs = 60'000;
constexpr std::chrono::milliseconds kJoinRetryDelay(250);
constexpr uint64_t kJoinAttemptMs = 5000;
constexpr size_t kJoinReplyBytesMax = 1 << 20;

struct JoinAnswer {
  enum class Kind { kAdmitted, kRefused, kNotNow };
  Kind kind;
  std::string text;  // The terms, or the reason.
};

JoinAnswer AnswerOfError(std::string_view error) {
  using Kind = JoinAnswer::Kind;
  const std::string quoted = "it answers '" + std::string(error) + "'";
  if (error.starts_with("LOADING") || error.starts_with("TRYAGAIN") || error.starts_with("BUSY"))
    return {Kind::kNotNow, quoted};
  if (error.starts_with("NOAUTH") || error.starts_with("WRONGPASS") || error.starts_with("NOPERM"))
    return {Kind::kRefused,
            quoted + "; set its 'requirepass' here, or 'masteruser' and 'masterauth'"};
  if (error.ends_with("cluster support disabled"))
    return {Kind::kRefused, "it is a single server; restart it with 'cluster-allow-join yes'"};
  return {Kind::kRefused, quoted};
}

// Reads the replies to AUTH, if it was sent, and CLUSTER ADMIT. Returns nullopt if more is to come.
std::optional<JoinAnswer> ReadJoinAnswer(std::string_view input, bool authenticates) {
  size_t end = input.find("\r\n");
  if (end != std::string_view::npos && authenticates) {
    // ERR means that the member needs no password.
    if (input.starts_with('-') && !input.starts_with("-ERR"))
      return AnswerOfError(input.substr(1, end - 1));
    input.remove_prefix(end + 2);
    end = input.find("\r\n");
  }
  if (end == std::string_view::npos) return std::nullopt;
  if (input.starts_with('-')) return AnswerOfError(input.substr(1, end - 1));
  const auto size =
      input.starts_with('$') ? base::ParseNumber<size_t>(input.substr(1, end - 1)) : std::nullopt;
  if (!size) return JoinAnswer{JoinAnswer::Kind::kRefused, "it is no port for clients"};
  input.remove_prefix(end + 2);
  if (input.size() < *size) return std::nullopt;
  return JoinAnswer{JoinAnswer::Kind::kAdmitted, std::string(input.substr(0, *size))};
}

// One connection to one member, on an event loop of its own.
class JoinAttempt final : Socket::User {
 public:
  JoinAttempt(const Settings& settings, const TlsContext* tls)
      : settings_(settings),
        password_(settings.masterauth.empty() ? settings.requirepass : settings.masterauth),
        tls_(tls),
        resolver_(loop_, {.servers = settings.discovery_dns_servers}) {}

  JoinAnswer Run(const discovery::Endpoint& member, uint64_t attempt) {
    timeout_.After(kJoinAttemptMs);
    dialler_.Dial({.host = member.host,
                   .port = member.port,
                   .source = settings_.bind_source_addr,
                   .attempt = attempt},
                  std::bind_front(&JoinAttempt::OnDialled, this));
    loop_.Run([] { return false; });  // It returns at once if the attempt has already ended.
    return *answer_;
  }

 private:
  void OnDialled(Dialler::Outcome outcome, Stream stream) {
    if (outcome == Dialler::Outcome::kUnknownHost) return Fail("its name cannot be resolved");
    if (!stream) return Fail("it cannot be reached");
    Socket::User& user = *this;
    socket_ = std::make_unique<Socket>(std::move(stream),
                                       tls_ != nullptr ? tls_->DialPeer() : nullptr, user);
    if (!socket_->Read(loop_.read_buffer()) || !socket_->Write(Request(), 0, [](bool) {}))
      Fail("the connection broke");
  }

  std::string Request() const {
    std::string request;
    resp::Writer writer(request, 2);
    if (!password_.empty()) {
      const bool has_user = !settings_.masterauth.empty() && !settings_.masteruser.empty();
      writer.Array(has_user ? 3 : 2);
      writer.Bulk("AUTH");
      if (has_user) writer.Bulk(settings_.masteruser);
      writer.Bulk(password_);
    }
    writer.Array(2);
    writer.Bulk("CLUSTER");
    writer.Bulk("ADMIT");
    return request;
  }

  void OnReceived(std::string_view bytes) override {
    input_ += bytes;
    if (auto answer = ReadJoinAnswer(input_, !password_.empty())) return Finish(*answer);
    if (input_.size() > kJoinReplyBytesMax) Fail("its answer does not end");
  }
  void OnTlsFailed(const std::string& why) override { Fail("TLS failed: " + why); }
  void OnEnded(Socket::End /*end*/) override {
    Fail("it closed the connection; name its 'port', or with 'tls-cluster yes' its 'tls-port'");
  }

  void Fail(const std::string& why) { Finish({JoinAnswer::Kind::kNotNow, why}); }
  void Finish(const JoinAnswer& answer) {
    if (!answer_) answer_ = answer;
    loop_.Stop();
  }

  const Settings& settings_;
  const std::string password_;
  const TlsContext* const tls_;
  EventLoop loop_;
  DnsResolver resolver_;
  Dialler dialler_{loop_, resolver_};
  Timer timeout_{loop_, [this] { Fail("it does not answer"); }};
  std::unique_ptr<Socket> socket_;
  std::string input_;
  std::optional<JoinAnswer> answer_;
};

}  // namespace

std::expected<JoinTerms, std::string> AskToJoin(const Settings& settings) {
  std::shared_ptr<const TlsContext> tls;
  if (settings.tls_cluster || settings.port == 0) {
    std::string error;
    tls = TlsContext::Make(WithFileNamesResolved(settings), error);
    if (!tls) return std::unexpected("cannot set up TLS: " + error);
  }
  const uint64_t deadline_ms = base::ReadAwakeMs() + kJoinTimeoutMs;
  std::set<std::string> logged;
  for (size_t attempt = 0;; ++attempt) {
    const size_t count = settings.cluster_join.size();
    const std::string& name = settings.cluster_join[attempt % count];
    const auto member = discovery::ParseEndpoint(name);
    if (!member) return std::unexpected("cluster-join: " + member.error().what);
    const JoinAnswer answer = JoinAttempt(settings, tls.get()).Run(*member, attempt / count);
    if (answer.kind == JoinAnswer::Kind::kAdmitted) {
      JoinTerms terms = DecodeJoinTerms(answer.text);
      terms.members.push_back({member->host, terms.bus_port});
      return terms;
    }
    const std::string why = "cannot join through " + name + ": " + answer.text;
    if (answer.kind == JoinAnswer::Kind::kRefused || base::ReadAwakeMs() > deadline_ms)
      return std::unexpected(why);
    if (logged.insert(why).second) logging::Warn("{}; trying again", why);
    std::this_thread::sleep_for(kJoinRetryDelay);
  }
}

}  // namespace server
