// The TLS certificates and options from the settings. A context is immutable, so existing sessions
// keep their certificates when the files are replaced.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "server/platform/config/settings.h"
#include "server/platform/io/tls_session.h"

namespace server {

class TlsContext {
 public:
  // Whether any port or link of the node uses TLS.
  static bool IsWanted(const Settings& settings);
  // Reads the files. On failure, returns null and puts the file and the reason in `error`.
  static std::shared_ptr<const TlsContext> Make(const Settings& settings, std::string& error);

  std::unique_ptr<TlsSession> AcceptClient() const;
  // Nodes always verify each other's certificates, regardless of tls-auth-clients, as on Redis's
  // cluster bus.
  std::unique_ptr<TlsSession> AcceptPeer() const;
  std::unique_ptr<TlsSession> DialPeer() const;

  // The earliest expiry of this node's certificates, in Unix time.
  int64_t expires_s() const { return expires_s_; }
  // Returns a value that changes when one of the configured files is replaced on disk.
  static std::string Fingerprint(const Settings& settings);

 private:
  struct Free {
    void operator()(ssl_ctx_st* context) const;
  };
  using Context = std::unique_ptr<ssl_ctx_st, Free>;

  TlsContext() = default;

  Context clients_;  // Accepts clients.
  Context peers_;    // Accepts peers. It is separate, so that it resumes no client's session.
  Context dials_;
  TlsSession::Verify verify_clients_ = TlsSession::Verify::kRequired;
  int64_t expires_s_ = INT64_MAX;
};

}  // namespace server
