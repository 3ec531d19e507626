#include "server/node/certificates.h"

#include <ctime>
#include <memory>
#include <utility>

#include "server/io/tls_context.h"
#include "server/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr uint64_t kWatchFilesEveryMs = 2000;
constexpr int64_t kWarnBeforeS = 7 * 24 * 3600;

}  // namespace

bool Certificates::Load(std::string& error) {
  if (!TlsContext::IsWanted(settings_)) return true;
  // Take the fingerprint first, so that a file that changes during the load is read again.
  std::string fingerprint = TlsContext::Fingerprint(settings_);
  std::shared_ptr<const TlsContext> loaded = TlsContext::Make(settings_, error);
  if (!loaded) return false;
  fingerprint_ = std::move(fingerprint);
  expires_s_ = loaded->expires_s();
  if (loaded->expires_s() < std::time(nullptr) + kWarnBeforeS) {
    logging::Warn("a TLS certificate of this node ends in {} hours",
                  (loaded->expires_s() - std::time(nullptr)) / 3600);
  }
  shards_.OnAll([loaded](Shard& shard) { shard.loop().SetTls(loaded); });
  return true;
}

void Certificates::Tick(uint64_t now_ms) {
  if (!fingerprint_ || now_ms - checked_ms_ < kWatchFilesEveryMs) return;
  checked_ms_ = now_ms;
  std::string fingerprint = TlsContext::Fingerprint(settings_);
  if (fingerprint == fingerprint_) return;
  std::string error;
  if (Load(error)) {
    logging::Info("TLS certificates were exchanged");
  } else {
    // Warn once for each state of the files. An update may be only half written.
    fingerprint_ = std::move(fingerprint);
    logging::Warn("TLS goes on with the certificates that it has: {}", error);
  }
}

}  // namespace server
