// One connection to a Redis master: the handshake, a full synchronisation if it needs one, and then
// the stream. It only records a failure; MasterLink destroys it and connects again.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/lifetime.h"
#include "server/platform/io/dialler.h"
#include "server/platform/io/socket.h"
#include "server/transfer/backup/rdb_worker.h"
#include "server/transfer/psync/data_loader.h"
#include "server/transfer/psync/stream_applier.h"
#include "server/transfer/redis/master_handshake.h"
#include "server/transfer/redis/master_position.h"

namespace server {

// Collects the RDB file of a full synchronisation on disk. The old data keeps serving until the
// file is complete.
class FileReceiver {
 public:
  // `on_ready` reports that pending_bytes() or error() has changed.
  FileReceiver(RdbWorker& worker, std::function<void()> on_ready)
      : worker_(worker), on_ready_(std::move(on_ready)) {}

  void Append(std::string_view bytes);

  uint64_t size() const { return size_; }
  uint64_t pending_bytes() const { return size_ - written_bytes_; }
  const std::string& error() const { return error_; }
  const RdbWorker::FilePtr& file() const { return file_; }

 private:
  void Write();

  RdbWorker& worker_;
  const std::function<void()> on_ready_;
  const RdbWorker::FilePtr file_ = worker_.NewFile();
  std::string buffer_;
  uint64_t size_ = 0;
  uint64_t written_bytes_ = 0;
  bool writing_ = false;
  std::string error_;
  base::Lifetime lifetime_;
};

// The position that a single server's data has reached in its master's stream.
std::optional<MasterPosition> StoredMasterPosition(const HostTable& hosts);

class MasterConnection final : private Socket::User {
 public:
  struct Failure {
    std::string reason;
    bool after_transfer = false;  // Another attempt costs the master a full synchronisation.
  };

  MasterConnection(RdbWorker& worker, DataLoader& loader, Dialler::Target target,
                   std::optional<MasterPosition> position);
  ~MasterConnection() override;

  void Tick(uint64_t now_ms);
  void Fail(std::string reason, bool after_transfer = false);

  const std::optional<Failure>& failure() const { return failure_; }
  bool streaming() const { return applier_ != nullptr && !failure_; }
  bool has_streamed() const { return applier_ != nullptr; }
  bool synchronised() const { return has_streamed() || loading_; }  // The data may have changed.
  void Describe(MasterLinkStatus& status) const;

 private:
  void OnDialled(Dialler::Outcome outcome, Stream stream);
  void OnReceived(std::string_view bytes) override;
  void OnEnded(Socket::End end) override;
  void OnTlsFailed(const std::string& why) override { end_reason_ = "TLS failed: " + why; }

  void ReadHandshake(std::string_view bytes);
  void Schedule();
  void Advance();
  void LoadFile();
  void StartStream(const MasterPosition& position);
  void UpdateReading();
  void Acknowledge();
  void SendAcknowledgement(int64_t offset);
  void Send(std::string_view bytes);

  RdbWorker& worker_;
  ShardLoop& loop_;
  HostTable& hosts_;
  ShardLog& log_;
  PartitionsApi& partitions_;
  DataLoader& loader_;
  Dialler dialler_;
  std::unique_ptr<Socket> socket_;
  MasterHandshake handshake_;
  std::unique_ptr<FileReceiver> receiver_;
  std::unique_ptr<StreamApplier> applier_;
  SyncedOffset synced_;
  std::string early_stream_;  // It has arrived before the file was loaded.
  std::string unsent_;
  std::string end_reason_;  // Set once the master sends no more.
  std::optional<Failure> failure_;
  bool file_complete_ = false;
  bool loading_ = false;
  bool reading_ = false;
  bool writing_ = false;
  bool scheduled_ = false;
  uint64_t received_ms_ = loop_.monotonic_ms();
  uint64_t keep_alive_ms_ = received_ms_;
  base::Lifetime lifetime_;
};

}  // namespace server
