// The links that share a source of RDB files. Those that have queued up during one preparation
// share the next.
#pragma once

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "server/transfer/psync/replica_link.h"

namespace server {

class ReplicaQueue {
 public:
  using Links = std::vector<std::unique_ptr<ReplicaLink>>;

  // `on_ready` asks for a call of Advance.
  ReplicaQueue(RdbWorker& worker, ExportCalls& calls, std::function<void()> on_ready)
      : worker_(worker), calls_(calls), on_ready_(std::move(on_ready)) {}

  const Links& links() const { return links_; }
  // The first byte of the stream that a replica still needs, even one that is about to return.
  int64_t NeededOffset() const;
  ReplicaLink& Add(SyncRequest request);
  void OnClosed(ClientAddress client);
  void CloseAll(std::string_view reason);
  // Sends, removes closed links, and begins the next preparation. See FullSync for `stream`.
  void Advance(ChangeStream* stream);

 private:
  void AwaitReturns(int64_t stream_end);
  void OnPrepared(const std::expected<SyncFile, std::string>& file);

  RdbWorker& worker_;
  ExportCalls& calls_;
  const std::function<void()> on_ready_;
  std::unique_ptr<FullSync> full_sync_;
  Links links_;
  int returning_ = 0;  // The next two are for these replicas.
  int64_t returning_offset_ = 0;
  uint64_t returning_until_ms_ = 0;
};

}  // namespace server
