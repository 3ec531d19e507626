// Certificates: read at the start, and again when they are exchanged on the disk or by CONFIG SET.
// What is wrong with them and those of other nodes.
#include <ctime>

#include "discovery/static_seeds.h"
#include "server/io/tls_context.h"
#include "server/logging/logging.h"
#include "server/node/node.h"

namespace server {
namespace {

constexpr uint64_t kWatchFilesEveryMs = 2000;
constexpr int64_t kWarnBeforeS = 7 * 24 * 3600;

}  // namespace

// Connections that are there keep what they began with. On failure all stays as it is.
bool Node::LoadTls(std::string& error) {
  if (!TlsContext::IsWanted(config_.settings())) return true;
  // Taken first: what is exchanged meanwhile is read once more.
  std::string fingerprint = TlsContext::Fingerprint(config_.settings());
  std::shared_ptr<const TlsContext> loaded = TlsContext::Make(config_.settings(), error);
  if (!loaded) return false;
  tls_ = loaded;
  tls_fingerprint_ = std::move(fingerprint);
  certificate_expires_s_ = loaded->expires_s();
  if (loaded->expires_s() < std::time(nullptr) + kWarnBeforeS) {
    logging::Warn("a TLS certificate of this node ends in {} hours",
                  (loaded->expires_s() - std::time(nullptr)) / 3600);
  }
  OnAllShards([loaded](Shard& shard) { shard.loop().SetTls(loaded); });
  return true;
}

void Node::WatchCertificates() {
  if (!tls_ || now_ms_ - certificates_watched_ms_ < kWatchFilesEveryMs) return;
  certificates_watched_ms_ = now_ms_;
  std::string fingerprint = TlsContext::Fingerprint(config_.settings());
  if (fingerprint == tls_fingerprint_) return;
  std::string error;
  if (LoadTls(error)) {
    logging::Info("TLS certificates were exchanged");
  } else {
    // Said once for each state of the files: half of them may have been written yet.
    tls_fingerprint_ = std::move(fingerprint);
    logging::Warn("TLS goes on with the certificates that it has: {}", error);
  }
}

void Node::OnDialFailed(const discovery::Endpoint& endpoint, const std::string& why) {
  Complain(dial_complaints_, "no link to " + discovery::ToString(endpoint) + ": " + why);
}

void Node::OnCallerFailed(const std::string& caller, const std::string& why) {
  Complain(caller_complaints_, "no link from " + caller + ": " + why);
}

void Node::Complain(Complaints& complaints, const std::string& text) {
  OnShard(shards_[0], [this, &complaints, text](Shard&) {
    if (complaints.IsNew(text, now_ms_)) logging::Warn("tls-cluster: {}", text);
  });
}

}  // namespace server
