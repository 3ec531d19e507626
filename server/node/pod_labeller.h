// Carries out the changes of MasterLabels through Kubernetes' API, one request at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "server/node/master_labels.h"
#include "server/node/repeat_filter.h"
#include "server/platform/io/dialler.h"
#include "server/platform/io/socket.h"
#include "server/shard/shard_loop.h"

namespace server {

class PodLabeller final : Socket::User {
 public:
  // Returns null unless pod-labels-master is on and can work. It logs why it cannot.
  static std::unique_ptr<PodLabeller> Make(ShardLoop& home);
  PodLabeller(ShardLoop& home, Dialler::Target api);

  void Tick(uint64_t now_ms);

 private:
  struct Request {
    MasterLabels::Change change;
    uint64_t deadline_ms = 0;  // 0 once it has ended.
    std::unique_ptr<Socket> socket = nullptr;
    std::string response = {};
    std::string error = "Kubernetes' API does not answer";  // Applies without a response.
  };

  // Socket::User
  void OnReceived(std::string_view bytes) override;
  void OnTlsFailed(const std::string& why) override { Fail("TLS failed: " + why); }
  void OnEnded(Socket::End /*end*/) override { request_->deadline_ms = 0; }

  void Send(Stream stream);
  void Fail(std::string why);
  void Finish(uint64_t now_ms);

  ShardLoop& home_;
  const Dialler::Target api_;
  MasterLabels labels_;
  Dialler dialler_;
  std::unique_ptr<Request> request_;
  RepeatFilter warnings_;
};

}  // namespace server
