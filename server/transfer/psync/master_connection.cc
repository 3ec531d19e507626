#include "server/transfer/psync/master_connection.h"

#include <functional>
#include <utility>

#include "server/call/replies.h"
#include "server/platform/logging/logging.h"
#include "server/transfer/redis/encode_command.h"

namespace server {
namespace {

// Reading pauses while this much waits, so the master's output buffer takes the rest.
constexpr size_t kUnappliedBytesMax = 256 << 10;
constexpr size_t kUnwrittenBytesMax = 4 << 20;

MasterHandshake::Options HandshakeOptions(const Settings& settings,
                                          std::optional<MasterPosition> position) {
  const int64_t port =
      settings.tls_replication && settings.tls_port != 0 ? settings.tls_port : settings.port;
  return {
      .user = settings.masteruser,
      .password = settings.masterauth,
      .announced_host = settings.replica_announce_ip,
      .announced_port = settings.replica_announce_port != 0 ? settings.replica_announce_port : port,
      .position = std::move(position)};
}

}  // namespace

void FileReceiver::Append(std::string_view bytes) {
  buffer_ += bytes;
  size_ += bytes.size();
  Write();
}

void FileReceiver::Write() {
  if (writing_ || buffer_.empty() || !error_.empty()) return;
  writing_ = true;
  worker_.RunSoon([file = file_, offset = written_bytes_,
                   bytes = std::exchange(buffer_, {})] { return file->WriteAt(offset, bytes); },
                  lifetime_.Guard([this, end = size_](const storage::Status& status) {
                    if (!status) error_ = status.error().what;
                    written_bytes_ = end;
                    writing_ = false;
                    Write();
                    on_ready_();
                  }));
}

std::optional<MasterPosition> StoredMasterPosition(const HostTable& hosts) {
  const PartitionHost* host = hosts.FindStarted(0);
  if (host == nullptr) return std::nullopt;
  return MasterPosition::Decode(host->keyspace().master_position());
}

MasterConnection::MasterConnection(RdbWorker& worker, DataLoader& loader, Dialler::Target target,
                                   std::optional<MasterPosition> position)
    : worker_(worker),
      loop_(worker.loop()),
      hosts_(worker.hosts()),
      log_(worker.home().log()),
      partitions_(worker.home().services().partitions),
      loader_(loader),
      dialler_(loop_.events(), loop_.resolver()),
      handshake_(HandshakeOptions(loop_.settings(), std::move(position))) {
  dialler_.Dial(std::move(target), std::bind_front(&MasterConnection::OnDialled, this));
}

MasterConnection::~MasterConnection() { loop_.state().counters.master_link_up = false; }

void MasterConnection::OnDialled(Dialler::Outcome outcome, Stream stream) {
  if (outcome == Dialler::Outcome::kUnknownHost) return Fail("its name cannot be resolved");
  if (outcome == Dialler::Outcome::kRefused) return Fail("the connection was refused");
  if (!stream) return Fail("it cannot be reached");
  const bool encrypts = loop_.settings().tls_replication;
  if (encrypts && !loop_.tls()) return Fail("tls-replication needs tls-cert-file");
  Socket::User& user = *this;
  socket_ = std::make_unique<Socket>(std::move(stream),
                                     encrypts ? loop_.tls()->DialPeer() : nullptr, user);
  UpdateReading();
  ReadHandshake({});
}

void MasterConnection::OnReceived(std::string_view bytes) {
  loop_.UpdateTime();
  received_ms_ = loop_.monotonic_ms();
  loop_.stats().input_bytes.Add(bytes.size());
  if (applier_) {
    applier_->Append(bytes);
  } else if (file_complete_) {
    early_stream_ += bytes;
  } else {
    ReadHandshake(bytes);
  }
  UpdateReading();
  Schedule();
}

// The commands that have arrived are still applied, because they may be the master's last.
void MasterConnection::OnEnded(Socket::End /*end*/) {
  if (end_reason_.empty()) end_reason_ = "the connection was closed";
  Schedule();
}

void MasterConnection::ReadHandshake(std::string_view bytes) {
  using Event = MasterHandshake::Event;
  while (!failure_) {
    switch (handshake_.Next(bytes)) {
      case Event::kNeedMore:
        return;
      case Event::kSend:
        Send(handshake_.text());
        break;
      case Event::kFullSync:
        logging::Info("master begins a full synchronisation id={} offset={}",
                      handshake_.position().id, handshake_.position().offset);
        receiver_ = std::make_unique<FileReceiver>(worker_, [this] { Schedule(); });
        break;
      case Event::kFileData:
        receiver_->Append(handshake_.text());
        break;
      case Event::kFileEnd:
        early_stream_ = bytes;
        file_complete_ = true;
        return;
      case Event::kContinue:
        early_stream_ = bytes;
        return StartStream(handshake_.position());
      case Event::kFailed:
        return Fail(handshake_.text());
    }
  }
}

void MasterConnection::Schedule() {
  if (!std::exchange(scheduled_, true)) loop_.Defer(lifetime_.Guard([this] { Advance(); }));
}

void MasterConnection::Advance() {
  scheduled_ = false;
  if (failure_) return;
  if (applier_) {
    const bool applied_all = applier_->Apply();
    if (!applier_->error().empty())
      return Fail("cannot apply its stream: " + applier_->error(), /*after_transfer=*/true);
    if (applier_->TakeAckRequest()) Acknowledge();
    if (applied_all && !end_reason_.empty()) return Fail(end_reason_);
  } else if (receiver_ && !receiver_->error().empty()) {
    return Fail("cannot store its RDB file: " + receiver_->error(), /*after_transfer=*/true);
  } else if (file_complete_) {
    if (!loading_ && receiver_->pending_bytes() == 0) LoadFile();
  } else if (!end_reason_.empty()) {
    return Fail(end_reason_);
  }
  UpdateReading();
}

void MasterConnection::LoadFile() {
  loading_ = true;
  const auto load = [file = receiver_->file(), start = handshake_.position()](
                        const LoadOptions& options, LoadProgress& progress) {
    storage::Result<RedisData> data = LoadRdb(*file, options, progress);
    if (data) data->position = MasterPosition{start.id, start.offset, data->stream_database};
    return data;
  };
  const auto on_loaded = [this](const std::string& error) {
    receiver_.reset();
    const std::optional<MasterPosition> position = StoredMasterPosition(hosts_);
    if (!error.empty() || !position)
      return Fail("cannot load its RDB file: " + error, /*after_transfer=*/true);
    if (!failure_) StartStream(*position);
  };
  loader_.Start({.name = "the master's data", .load = load, .done = lifetime_.Guard(on_loaded)});
}

void MasterConnection::StartStream(const MasterPosition& position) {
  logging::Info("master link is up id={} offset={}", position.id, position.offset);
  applier_ = std::make_unique<StreamApplier>(worker_.home(), position, [this] { Schedule(); });
  applier_->Append(std::exchange(early_stream_, {}));
  loop_.state().counters.master_link_up = true;
  Schedule();
}

void MasterConnection::UpdateReading() {
  if (!socket_ || !end_reason_.empty()) return;
  const size_t unapplied = applier_ ? applier_->queued_bytes() : early_stream_.size();
  const bool wanted = !failure_ && unapplied < kUnappliedBytesMax &&
                      (!receiver_ || receiver_->pending_bytes() < kUnwrittenBytesMax);
  if (wanted == std::exchange(reading_, wanted)) return;
  if (!wanted) return socket_->StopReading();
  if (!socket_->Read(loop_.events().read_buffer())) OnEnded(Socket::End::kBroken);
}

// The acknowledgement waits for the log as a client's reply would, because WAIT relies on it.
void MasterConnection::Acknowledge() {
  static constexpr Command kAcknowledge = {"replconf", 3, 0, {}, nullptr, nullptr, "", "", ""};
  Deferred ack;
  ack.command = &kAcknowledge;
  ack.run = [](Partition& partition, std::string& reply) {
    reply = commands::OkReply();
    return Gate{.index = partition.entry().last_write()};
  };
  ack.answer = lifetime_.Guard([this, offset = applier_->offset()](const Outcome& outcome) {
    if (!outcome.is_error()) SendAcknowledgement(offset);
  });
  partitions_.Submit(0, std::move(ack));
}

// The log has the stream up to `offset`. As in Redis, only a replica with a log reports how much of
// it is synced, so that WAITAOF counts no other.
void MasterConnection::SendAcknowledgement(int64_t offset) {
  const std::string written = std::to_string(offset);
  const storage::SharedLog* log = log_.get();
  const PartitionHost* host = hosts_.FindStarted(0);
  if (log == nullptr || host == nullptr || !host->logged())
    return Send(EncodeCommand({"REPLCONF", "ACK", written}));
  synced_.OnWritten(log->written_sequence(), offset);
  const std::string synced = std::to_string(synced_.Advance(log->durable_sequence()));
  Send(EncodeCommand({"REPLCONF", "ACK", written, "FACK", synced}));
}

// At most one message waits, because each supersedes the one before it.
void MasterConnection::Send(std::string_view bytes) {
  if (failure_ || !end_reason_.empty()) return;
  unsent_ = bytes;
  if (std::exchange(writing_, true)) return;
  // Reading notices a broken connection.
  (void)socket_->Write(std::exchange(unsent_, {}), 0, [this](bool /*ok*/) {
    writing_ = false;
    if (!unsent_.empty()) Send(std::exchange(unsent_, {}));
  });
}

void MasterConnection::Tick(uint64_t now_ms) {
  const bool loads = file_complete_ && !applier_;
  if (loads || (socket_ && !reading_)) received_ms_ = now_ms;
  const auto timeout_ms = static_cast<uint64_t>(loop_.settings().repl_timeout) * 1000;
  if (now_ms > received_ms_ + timeout_ms && !(socket_ && socket_->HasUnreadInput()))
    return Fail("it was silent for repl-timeout");

  // A diskless master starts its stream at an acknowledgement, and may miss the first one.
  constexpr uint64_t kKeepAliveMs = 450;
  if (now_ms < keep_alive_ms_ + kKeepAliveMs) return;
  keep_alive_ms_ = now_ms;
  if (loads) Send("\n");
  if (streaming()) Acknowledge();
}

void MasterConnection::Fail(std::string reason, bool after_transfer) {
  if (!failure_) failure_ = Failure{std::move(reason), after_transfer};
  loop_.state().counters.master_link_up = false;
}

void MasterConnection::Describe(MasterLinkStatus& status) const {
  using State = MasterLinkStatus::State;
  if (failure_) return;
  status.silent_s = static_cast<int64_t>(loop_.monotonic_ms() - received_ms_) / 1000;
  status.state = socket_ ? State::kHandshake : State::kConnecting;
  if (applier_) status.state = State::kConnected;
  if (!receiver_) return;
  status.state = State::kSync;
  status.transfer_bytes = handshake_.file_bytes();
  status.received_bytes = static_cast<int64_t>(receiver_->size());
}

}  // namespace server
