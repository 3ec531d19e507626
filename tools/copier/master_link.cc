#include "tools/copier/master_link.h"

#include <utility>

#include "server/transfer/redis/master_handshake.h"
#include "tools/copier/report.h"

namespace copier {
namespace {

constexpr int kLinkPollMs = 20;
constexpr int64_t kLinkSilenceMs = 60'000;  // The default of repl-timeout.

}  // namespace

MasterLink::MasterLink(client::Url url, const Address& address)
    : url_(std::move(url)), state_{.address = address}, thread_([this] { Run(); }) {}

MasterLink::~MasterLink() {
  Stop();
  thread_.join();
}

MasterLink::State MasterLink::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

void MasterLink::Redirect(const Address& address) {
  const std::lock_guard lock(mutex_);
  state_.address = address;
}

void MasterLink::Publish(std::shared_ptr<Transfer> transfer, const std::string& replication_id) {
  const std::lock_guard lock(mutex_);
  state_.transfer = std::move(transfer);
  state_.replication_id = replication_id;
  ++state_.accepted;
}

void MasterLink::Run() {
  constexpr int64_t kReconnectMs = 200;
  while (!is_stopped_) {
    const client::Error error = Replicate();
    if (is_stopped_) return;
    if (std::optional<client::Error> failure = Judge(error)) {
      const std::lock_guard lock(mutex_);
      state_.failure = std::move(failure);
      return;
    }
    const int64_t end_ms = SteadyMs() + kReconnectMs * (1 + handshakes_);
    while (!is_stopped_ && SteadyMs() < end_ms) SleepMs(kLinkPollMs);
  }
}

// Returns nothing if another attempt may succeed.
std::optional<client::Error> MasterLink::Judge(const client::Error& error) const {
  constexpr int kFirstHandshakesMax = 5;
  constexpr int kHandshakesMax = 24;  // With the growing pauses, about a minute.
  if (error.code == Code::kInvalid) return error;
  const State now = state();
  // Proxies close the connection at an unknown command. So does a master that cannot fork or save.
  const bool is_patient = now.transfer != nullptr || error.code == Code::kRefused;
  if (!IsTransient(error) || handshakes_ >= (is_patient ? kHandshakesMax : kFirstHandshakesMax)) {
    return client::Error{Code::kRefused,
                         now.address.ToString() + " refuses PSYNC (" + error.what + ")"};
  }
  if (handshakes_ == kFirstHandshakesMax) {
    Warn("PSYNC with " + now.address.ToString() + " keeps failing (" + error.what +
         "): trying again");
  }
  return std::nullopt;
}

// Returns why the connection has ended.
client::Error MasterLink::Replicate() {
  constexpr int64_t kAckMs = 100;
  Result<Connection> connection =
      Connection::Open(url_, state().address, {.timeout_ms = kLinkSilenceMs});
  if (!connection) return {Code::kUnreachable, connection.error().what};
  ++handshakes_;
  heard_ms_ = SteadyMs();
  Result<std::string_view> bytes = Synchronise(*connection);
  if (!bytes) return bytes.error();
  handshakes_ = 0;
  const std::shared_ptr<Transfer> transfer = state().transfer;
  for (int64_t next_ack_ms = 0; bytes; bytes = Receive(*connection)) {
    if (storage::Status written = transfer->spool.Write(*bytes); !written)
      return {Code::kInvalid, written.error().what};
    received_ += static_cast<int64_t>(bytes->size());
    // Frequent acknowledgements also answer GETACK, and start the stream after a diskless transfer.
    if (SteadyMs() < next_ack_ms) continue;
    next_ack_ms = SteadyMs() + kAckMs;
    if (Status sent = connection->Send({"REPLCONF", "ACK", std::to_string(transfer->applied)});
        !sent)
      return sent.error();
  }
  return bytes.error();
}

// The master lists this replica with port 0. Sentinel cannot reach it there, and never promotes it.
Result<std::string_view> MasterLink::Synchronise(Connection& connection) {
  using Event = server::MasterHandshake::Event;
  const State before = state();
  server::MasterHandshake::Options options;
  if (before.transfer) options.position = {.id = before.replication_id, .offset = received_};
  server::MasterHandshake handshake(options);
  std::shared_ptr<Transfer> transfer = before.transfer;
  Result<std::string_view> input = std::string_view();
  while (true) {
    switch (handshake.Next(*input)) {
      case Event::kNeedMore:
        input = Receive(connection);
        if (!input) return input;
        break;
      case Event::kSend:
        if (Status sent = connection.SendBytes(handshake.text()); !sent)
          return std::unexpected(sent.error());
        break;
      case Event::kFullSync:
        transfer = std::make_shared<Transfer>();
        break;
      case Event::kFileData:
        if (storage::Status written = transfer->snapshot->Append(handshake.text()); !written) {
          return Fail(Code::kInvalid, written.error().what);
        }
        break;
      case Event::kFileEnd:
        transfer->start = received_ = handshake.position().offset;
        [[fallthrough]];
      case Event::kContinue:
        Publish(transfer, handshake.position().id);
        return input;
      case Event::kFailed:
        return Fail(Code::kRefused,
                    handshake.error_reply().empty() ? handshake.text() : handshake.error_reply());
    }
  }
}

// Returns no bytes if none arrive soon.
Result<std::string_view> MasterLink::Receive(Connection& connection) {
  if (is_stopped_ || connection.address() != state().address)
    return Fail(Code::kLost, "the master has changed");
  const Result<bool> has_input = connection.WaitForInput(kLinkPollMs);
  if (!has_input) return std::unexpected(has_input.error());
  if (*has_input) {
    heard_ms_ = SteadyMs();
    return connection.ReadSome();
  }
  if (SteadyMs() > heard_ms_ + kLinkSilenceMs) return Fail(Code::kTimeout, "the master is silent");
  return std::string_view();
}

}  // namespace copier
