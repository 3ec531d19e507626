// One side of a standby, as loomcache-admin reaches it.
#pragma once

#include <optional>
#include <string>

#include "base/clock.h"
#include "base/system_random.h"
#include "server/transfer/changes/cluster_link.h"
#include "tools/administration/frame/context.h"

namespace standby {

// From then on, SIGTERM and SIGINT end each pause and each download.
void CatchStopSignals();

class ClusterConnection final : public server::ClusterLink {
 public:
  // `title` names the cluster in messages.
  ClusterConnection(const administration::Context& context, administration::Connector connector,
                    std::string title);

  // The first attempt is final if it fails, because the address or the password may be wrong.
  server::LinkResult<client::Connection*> Connect();
  server::LinkResult<client::Reply> Ask(const client::Words& words);
  // Closes the connection, so that the next call tries another node.
  server::LinkError Failed(const client::Error& error, const std::string& step);
  const std::string& user() const { return connector_.url().user; }

  server::LinkResult<std::vector<std::string>> Call(const client::Words& words) override;
  server::LinkResult<std::unique_ptr<storage::File>> FetchBase() override;
  bool Pause(uint64_t duration_ms) override;
  uint64_t ReadMonotonicMs() override { return base::ReadAwakeMs(); }
  uint64_t RandomBits() override { return base::RandomBits(); }

 private:
  const administration::Arguments& arguments_;
  administration::Terminal& terminal_;
  administration::Connector connector_;
  const std::string title_;
  std::optional<client::Connection> node_;
  bool has_connected_ = false;
};

}  // namespace standby
