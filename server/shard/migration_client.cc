#include "server/shard/migration_client.h"

#include <utility>

namespace server {
namespace {

// Each chunk that the server accepts restarts the timeout.
constexpr size_t kMigrationChunkBytes = 256 << 10;

}  // namespace

MigrationClient::MigrationClient(EventLoop& loop, discovery::Resolver& resolver,
                                 std::unique_ptr<TlsSession> session, ForeignCall call)
    : loop_(loop),
      session_(std::move(session)),
      call_(std::move(call)),
      timeout_(loop, [this] { Finish(socket_ ? Failure::kReading : Failure::kConnecting); }),
      dialler_(loop, resolver),
      self_(std::make_shared<MigrationClient*>(this)) {}

MigrationClient::~MigrationClient() { *self_ = nullptr; }

void MigrationClient::Start(Done done) {
  done_ = std::move(done);
  RestartTimeout();
  dialler_.Dial({.host = call_.host, .port = call_.port},
                std::bind_front(&MigrationClient::OnDialled, this));
}

void MigrationClient::OnDialled(Dialler::Outcome outcome, Stream stream) {
  if (outcome == Dialler::Outcome::kUnknownHost || outcome == Dialler::Outcome::kNotStarted) {
    return Finish(Failure::kConnecting);
  }
  // Redis notices a failed handshake only when it writes, and reports it as a write error.
  if (!stream) return Finish(Failure::kWriting);
  socket_ = std::make_unique<Socket>(std::move(stream), std::move(session_), *this);
  if (!socket_->Read(loop_.read_buffer())) return Finish(Failure::kReading);
  RestartTimeout();
  SendSome();
}

void MigrationClient::SendSome() {
  if (sending_) return;
  std::string bytes;
  if (greeted_ == 0 && !call_.greeting.empty()) {
    for (const std::string& command : call_.greeting) bytes += command;
  } else {
    while (sent_ < call_.commands.size() && bytes.size() < kMigrationChunkBytes) {
      bytes += std::exchange(call_.commands[sent_++], {});
    }
  }
  if (bytes.empty()) return;
  sending_ = true;
  const bool begun = socket_->Write(std::move(bytes), 0, [this](bool ok) {
    sending_ = false;
    if (!ok) return Finish(Failure::kWriting);
    RestartTimeout();
    if (greeted_ == call_.greeting.size()) SendSome();
  });
  if (!begun) Finish(Failure::kWriting);
}

void MigrationClient::OnReceived(std::string_view bytes) {
  RestartTimeout();
  reader_.Feed(bytes);
  const std::shared_ptr<MigrationClient*> self = self_;  // The last reply may destroy this client.
  while (*self != nullptr && done_) {
    const std::optional<http::Reply> reply = reader_.Next();
    if (!reply) break;
    OnReply(*reply);
  }
  if (*self != nullptr && done_ && reader_.broken()) Finish(Failure::kReading);
}

void MigrationClient::OnReply(const http::Reply& reply) {
  const bool failed = reply.kind == http::Reply::Kind::kError;
  if (greeted_ < call_.greeting.size()) {
    if (failed) {
      outcome_.refused = reply.text;
      return Finish(Failure::kNone);
    }
    if (++greeted_ == call_.greeting.size()) SendSome();
    return;
  }
  outcome_.errors.push_back(failed ? reply.text : std::string());
  if (outcome_.errors.size() == call_.commands.size()) Finish(Failure::kNone);
}

void MigrationClient::OnEnded(Socket::End) { Finish(Failure::kReading); }

void MigrationClient::RestartTimeout() { timeout_.After(static_cast<uint64_t>(call_.timeout_ms)); }

void MigrationClient::Finish(Failure failure) {
  outcome_.failure = failure;
  if (const Done done = std::exchange(done_, nullptr)) done(std::move(outcome_));
}

}  // namespace server
