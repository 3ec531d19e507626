// Keeps a single server connected to its Redis master.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/transfer/psync/master_connection.h"

namespace server {

class MasterLink {
 public:
  // `own` is the end of this server's own stream, which a promoted replica of it can continue.
  MasterLink(RdbWorker& worker, DataLoader& loader, MasterAddress master,
             std::optional<MasterPosition> own)
      : worker_(worker), loader_(loader), master_(std::move(master)), own_(std::move(own)) {}

  void Tick(uint64_t now_ms);
  bool idle() const { return !connection_ || !connection_->failure(); }
  bool Disconnect();  // Returns false if the link is not up.
  MasterLinkStatus Describe() const;

 private:
  void OnFailed(const MasterConnection::Failure& failure, uint64_t now_ms);
  std::optional<MasterPosition> position() const;

  RdbWorker& worker_;
  DataLoader& loader_;
  const MasterAddress master_;
  std::optional<MasterPosition> own_;
  std::unique_ptr<MasterConnection> connection_;
  uint64_t attempts_ = 0;
  uint64_t next_attempt_ms_ = 0;
  uint64_t up_ms_ = 0;  // When the link was last up; 0 if never.
  uint64_t backoff_ms_ = 0;
  uint64_t backed_off_ms_ = 0;
  std::string logged_reason_;
};

}  // namespace server
