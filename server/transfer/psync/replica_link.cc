#include "server/transfer/psync/replica_link.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/call/replies.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr int64_t kReplicaChunkBytes = 512 << 10;

}  // namespace

int64_t BacklogBytesMax(const Settings& settings) {
  const auto process = static_cast<int64_t>(settings.process_bytes_max());
  return std::min(settings.repl_backlog_size, process != 0 ? process / 4 : INT64_MAX);
}

int64_t UnsentBytesMax(const Settings& settings) {
  int64_t limit = settings.client_output_buffer_limit[kReplicaClient].hard_bytes;
  if (limit == 0) limit = INT64_MAX;
  // A replica that has stopped must not evict the keys.
  if (const auto process = static_cast<int64_t>(settings.process_bytes_max()); process != 0)
    limit = std::min(limit, process / 8);
  return std::max(limit, BacklogBytesMax(settings));
}

ReplicaLink::ReplicaLink(RdbWorker& worker, SyncRequest request, std::function<void()> on_ready)
    : worker_(worker), request_(std::move(request)), on_ready_(std::move(on_ready)) {}

void ReplicaLink::Resume(const std::string& id) {
  assert(state_ == State::kQueued);
  logging::Info("replica {} resumes offset={}", name(), request_.offset);
  state_ = State::kOnline;
  id_ = id;
  offset_ = first_offset_ = request_.offset;
  header_ = request_.options.psync2 ? "+CONTINUE " + id + "\r\n" : "+CONTINUE\r\n";
}

void ReplicaLink::Prepare(int64_t stream_offset) {
  assert(state_ == State::kQueued);
  logging::Info("replica {} needs a full synchronisation", name());
  state_ = State::kPreparing;
  if (!request_.options.rdb_only) offset_ = first_offset_ = stream_offset;
}

void ReplicaLink::Transfer(const SyncFile& file) {
  assert(state_ == State::kPreparing);  // Only then has the backlog kept its changes.
  state_ = State::kTransferring;
  id_ = file.id;
  file_ = file;
  if (!request_.options.rdb_only) offset_ = first_offset_ = file.cut.offset;
  if (request_.psync)
    header_ = fmt::format("+FULLRESYNC {} {}\r\n", file.id, file.cut.announced_offset());
  header_ += fmt::format("${}\r\n", file.size);
}

void ReplicaLink::Close(std::string_view reason) {
  const State before = std::exchange(state_, State::kClosed);
  if (before == State::kClosed) return;
  logging::Warn("closing replica {}: {}", name(), reason);
  if (before > State::kPreparing)
    return OnSession([](Shard&, ClientSession& session) { session.Close(); });
  // Redis retries PSYNC after this error. After ERR it would fall back to SYNC.
  OnSession([error = "NOMASTERLINK " + std::string(reason)](Shard&, ClientSession& session) {
    session.Push(commands::ErrorReply(error));
    session.CloseAfterReply();
  });
}

void ReplicaLink::Send() {
  if (sending_ || state_ == State::kClosed) return;
  if (!header_.empty()) return Push(std::exchange(header_, {}));
  if (state_ == State::kTransferring) SendFile();
}

void ReplicaLink::Send(Backlog& backlog, std::string_view id) {
  const int64_t end = backlog.end();
  if (ExceedsLimit(end - offset_)) Close("it exceeds client-output-buffer-limit");
  if (state_ != State::kOnline || !header_.empty()) return Send();
  if (sending_) return;
  // Other replicas never resume on another node. An acknowledgement shows that the file has
  // arrived.
  if (request_.psync && request_.options.psync2 && id != id_) {
    will_return_ = HasAcknowledged(0);
    if (will_return_) Close("the stream has a new id, with which it will resume");
    return;
  }
  if (offset_ >= end) return;

  // One event loop iteration may add much, so the chunks grow until the replica keeps pace.
  const int64_t unsent = end - offset_;
  const int64_t size =
      std::min(unsent, std::clamp(unsent / 4, kReplicaChunkBytes, 8 * kReplicaChunkBytes));
  std::string bytes;
  if (!backlog.Read(offset_, offset_ + size, bytes))
    return Close("the log no longer has the changes that it needs");
  offset_ += size;
  Push(std::move(bytes));
}

bool ReplicaLink::ExceedsLimit(int64_t unsent_bytes) {
  const Settings& settings = worker_.loop().settings();
  const OutputBufferLimit& limit = settings.client_output_buffer_limit[kReplicaClient];
  if (limit.soft_bytes == 0 || unsent_bytes <= limit.soft_bytes) below_soft_limit_ms_ = now_ms();
  return unsent_bytes > UnsentBytesMax(settings) ||
         static_cast<int64_t>((now_ms() - below_soft_limit_ms_) / 1000) > limit.soft_seconds;
}

void ReplicaLink::SendFile() {
  assert(!sending_);  // The same chunk would be read twice.
  if (file_sent_bytes_ == file_.size) {
    logging::Info("replica {} was sent its RDB file bytes={}", name(), file_.size);
    state_ = request_.options.rdb_only ? State::kClosed : State::kOnline;
    if (state_ == State::kOnline) return Push(std::exchange(file_, {}).cut.prefix);
    return OnSession([](Shard&, ClientSession& session) { session.CloseAfterReply(); });
  }
  sending_ = true;
  const auto read = [file = file_.file, offset = file_sent_bytes_] {
    std::string bytes(kReplicaChunkBytes, '\0');
    bytes.resize(file->ReadAt(offset, bytes.data(), bytes.size()).value_or(0));
    return bytes;
  };
  worker_.RunSoon(read, lifetime_.Guard([this](std::string bytes) {
    if (bytes.empty()) return Close("its RDB file cannot be read");
    file_sent_bytes_ += bytes.size();
    Push(std::move(bytes));
  }));
}

void ReplicaLink::Push(std::string bytes) {
  sending_ = true;
  auto on_sent = lifetime_.Guard([this](Shard&) {
    sending_ = false;
    if (state_ != State::kOnline) alive_ms_ = now_ms();
    on_ready_();
  });
  OnSession([bytes = std::move(bytes), on_sent](Shard& shard, ClientSession& session) {
    session.replica->on_sent = [&shard, on_sent] { shard.group().On(0, on_sent); };
    session.Push(bytes);
  });
}

void ReplicaLink::OnSession(std::function<void(Shard&, ClientSession&)> action) {
  const ClientAddress client = request_.client;
  worker_.loop().group().On(client.shard, [client, action = std::move(action)](Shard& shard) {
    if (ClientSession* session = shard.clients().Find(client.connection)) action(shard, *session);
  });
}

void ReplicaLink::OnAcknowledged(int64_t offset, int64_t synced) {
  if (state_ < State::kTransferring) return;
  acknowledged_ = std::max(acknowledged_, offset);
  synced_ = synced;
  alive_ms_ = now_ms();
}

void ReplicaLink::OnSecond() {
  if (state_ < State::kTransferring) {
    if (!sending_) Push("\n");
    return;
  }
  // The session watches for silence later on, because it sees a loading replica's line feeds.
  const auto timeout_ms = static_cast<uint64_t>(worker_.loop().settings().repl_timeout) * 1000;
  if (now_ms() - alive_ms_ <= timeout_ms) return;
  if (state_ == State::kTransferring) return Close("it has read nothing for repl-timeout");
  if (!request_.psync) return;
  const auto close = lifetime_.Guard([this](Shard&) { Close("it was silent for repl-timeout"); });
  OnSession([close, timeout_ms](Shard& shard, ClientSession& session) {
    if (shard.monotonic_ms() - session.replica->received_ms > timeout_ms)
      shard.group().On(0, close);
  });
}

std::string ReplicaLink::name() const {
  return fmt::format("{}:{}", request_.options.host, request_.options.port);
}

ReplicationStatus::Replica ReplicaLink::Describe() const {
  const bool online = state_ == State::kOnline;
  const char* const stage = state_ == State::kTransferring ? "send_bulk" : "wait_bgsave";
  return {.host = request_.options.host,
          .port = request_.options.port,
          .state = online ? "online" : stage,
          .offset = std::max<int64_t>(acknowledged_, 0),
          .lag_s = online ? static_cast<int64_t>((now_ms() - alive_ms_) / 1000) : 0,
          .synced_offset = synced_};
}

}  // namespace server
