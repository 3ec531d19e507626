#include "server/shard/migration_client.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/peer/peer_link.h"

namespace server {
namespace {

// At a time: whoever takes so much has made progress.
constexpr size_t kPieceBytes = 256 << 10;

}  // namespace

// What libuv's callback needs, who may come after we are gone.
struct MigrationClient::Dial {
  uv_connect_t connect{};
  std::shared_ptr<MigrationClient*> self;
};

MigrationClient::MigrationClient(uv_loop_t* loop, std::unique_ptr<TlsSession> session,
                                 ForeignCall call)
    : loop_(loop),
      session_(std::move(session)),
      call_(std::move(call)),
      self_(std::make_shared<MigrationClient*>(this)) {}

MigrationClient::~MigrationClient() { *self_ = nullptr; }

void MigrationClient::Start(discovery::Resolver& resolver, Done done) {
  done_ = std::move(done);
  timer_ =
      MakeHandle<uv_timer_t>([this](uv_timer_t* raw) { return uv_timer_init(loop_, raw); }, this);
  Patience();
  sockaddr_storage address{};
  if (ReadAddress(call_.host, call_.port, address)) return Connect(call_.host);
  resolver.AskAddresses(call_.host, [self = self_](const discovery::AddressAnswer& answer) {
    if (*self != nullptr) (*self)->OnResolved(answer);
  });
}

void MigrationClient::OnResolved(const discovery::AddressAnswer& answer) {
  if (answer.records.empty()) return Finish(Failure::kConnecting);
  Connect(answer.records.front());
}

void MigrationClient::Connect(const std::string& text) {
  sockaddr_storage address{};
  if (!ReadAddress(text, call_.port, address)) return Finish(Failure::kConnecting);
  auto tcp = MakeHandle<uv_tcp_t>([this](uv_tcp_t* raw) { return uv_tcp_init(loop_, raw); }, this);
  if (!tcp) return Finish(Failure::kConnecting);
  uv_tcp_nodelay(tcp.get(), 1);
  auto dial = std::make_unique<Dial>();
  dial->self = self_;
  dial->connect.data = dial.get();
  const int result =
      uv_tcp_connect(&dial->connect, tcp.get(), reinterpret_cast<sockaddr*>(&address),
                     [](uv_connect_t* connect, int status) {
                       const std::unique_ptr<Dial> own(static_cast<Dial*>(connect->data));
                       MigrationClient* client = *own->self;
                       if (client != nullptr) client->OnConnected(status);
                     });
  dialled_.reset(reinterpret_cast<uv_stream_t*>(tcp.release()));
  if (result != 0) return Finish(Failure::kConnecting);
  dial.release();  // The callback takes it back: libuv calls it exactly once.
}

void MigrationClient::OnConnected(int status) {
  // As Redis, which notices only when it writes.
  if (status != 0) return Finish(Failure::kWriting);
  socket_ = std::make_unique<Socket>(std::move(dialled_), std::move(session_), *this);
  const uv_buf_t buffer = BufferOf({read_buffer_.data(), read_buffer_.size()});
  if (!socket_->Read(buffer)) return Finish(Failure::kReading);
  Patience();
  SendSome();
}

void MigrationClient::SendSome() {
  if (sending_) return;
  std::string bytes;
  if (greeted_ == 0 && !call_.greeting.empty()) {
    for (const std::string& command : call_.greeting) bytes += command;
  } else {
    while (sent_ < call_.commands.size() && bytes.size() < kPieceBytes) {
      bytes += std::exchange(call_.commands[sent_++], {});
    }
  }
  if (bytes.empty()) return;
  sending_ = true;
  const bool begun = socket_->Write(std::move(bytes), 0, [this](int status) {
    sending_ = false;
    if (status != 0) return Finish(Failure::kWriting);
    Patience();
    if (greeted_ == call_.greeting.size()) SendSome();
  });
  if (!begun) Finish(Failure::kWriting);
}

void MigrationClient::OnReceived(std::string_view bytes) {
  Patience();
  reader_.Feed(bytes);
  const std::shared_ptr<MigrationClient*> self = self_;  // A reply may be the last one.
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

void MigrationClient::OnEnded(int) { Finish(Failure::kReading); }

void MigrationClient::Patience() {
  if (!timer_) return;
  uv_timer_start(
      timer_.get(),
      [](uv_timer_t* timer) {
        auto* self = static_cast<MigrationClient*>(timer->data);
        self->Finish(self->socket_ ? Failure::kReading : Failure::kConnecting);
      },
      static_cast<uint64_t>(call_.timeout_ms), 0);
}

void MigrationClient::Finish(Failure failure) {
  outcome_.failure = failure;
  if (const Done done = std::exchange(done_, nullptr)) done(std::move(outcome_));
}

}  // namespace server
