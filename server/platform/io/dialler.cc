#include "server/platform/io/dialler.h"

#include <utility>
#include <vector>

#include "server/platform/io/address.h"

namespace server {

struct Dialler::Request {
  Dialler& dialler;
  base::Lifetime::Token attempt_alive;
  uv_connect_t connect{};
};

void Dialler::Dial(Target target, Done done) {
  const std::string host = target.host;
  attempt_ = std::make_unique<Attempt>();
  attempt_->target = std::move(target);
  attempt_->done = std::move(done);
  if (IsAddress(host)) return Connect(host);
  const auto on_answer = [this](const discovery::AddressAnswer& answer) {
    const std::vector<std::string>& found = answer.records;
    if (found.empty()) return Finish(Outcome::kUnknownHost);
    Connect(found[attempt_->target.attempt % found.size()]);
  };
  resolver_.AskAddresses(host, attempt_->lifetime.Guard(on_answer));
}

void Dialler::Connect(const std::string& host) {
  const Target& target = attempt_->target;
  sockaddr_storage storage{};
  if (!ReadAddress(host, target.port, storage)) return Finish(Outcome::kUnknownHost);
  const auto* address = reinterpret_cast<const sockaddr*>(&storage);
  address_ = HostText(address);

  auto tcp = MakeHandle<uv_tcp_t>([this](uv_tcp_t* raw) { return uv_tcp_init(loop_.raw(), raw); },
                                  nullptr);
  if (!tcp) return Finish(Outcome::kNotStarted);
  uv_tcp_nodelay(tcp.get(), 1);
  sockaddr_storage source{};
  if (ReadAddress(target.source, /*port=*/0, source) && source.ss_family == storage.ss_family) {
    (void)uv_tcp_bind(tcp.get(), reinterpret_cast<sockaddr*>(&source), 0);
  }

  // libuv reports a closed port to the callback, even if it knows at once.
  const auto on_connected = [](uv_connect_t* connect, int status) {
    const std::unique_ptr<Request> own(static_cast<Request*>(connect->data));
    if (!own->attempt_alive) return;
    if (status == 0) return own->dialler.Finish(Outcome::kConnected);
    own->dialler.Finish(status == UV_ECONNREFUSED ? Outcome::kRefused : Outcome::kFailed);
  };
  auto request = std::make_unique<Request>(Request{*this, attempt_->lifetime.token()});
  request->connect.data = request.get();
  const int result = uv_tcp_connect(&request->connect, tcp.get(), address, on_connected);
  attempt_->stream.reset(reinterpret_cast<uv_stream_t*>(tcp.release()));
  if (result != 0) return Finish(Outcome::kNotStarted);
  request.release();  // The callback frees it. libuv calls it exactly once.
}

void Dialler::Finish(Outcome outcome) {
  const Done done = std::move(attempt_->done);
  Stream stream = outcome == Outcome::kConnected ? std::move(attempt_->stream) : nullptr;
  attempt_.reset();
  done(outcome, std::move(stream));
}

}  // namespace server
