// Certificates and rules of TLS, as the settings name them. Immutable once made: sessions that have
// begun keep theirs when certificates are exchanged.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "server/config/settings.h"
#include "server/io/tls_session.h"

namespace server {

class TlsContext {
 public:
  // Whether anything of the node speaks TLS.
  static bool IsWanted(const Settings& settings);
  // Reads the files. Null: `error` says which and why.
  static std::shared_ptr<const TlsContext> Make(const Settings& settings, std::string& error);

  std::unique_ptr<TlsSession> AcceptClient() const;
  // Between nodes both sides show a certificate that the other's authority has signed, whatever
  // tls-auth-clients says, as on Redis's cluster bus.
  std::unique_ptr<TlsSession> AcceptPeer() const;
  std::unique_ptr<TlsSession> DialPeer() const;

  // When the first of our own certificates ends; Unix time.
  int64_t expires_s() const { return expires_s_; }
  // Of the files that were read, as they are on the disk now; changes when one of them is
  // exchanged.
  static std::string Fingerprint(const Settings& settings);

 private:
  struct Free {
    void operator()(ssl_ctx_st* context) const;
  };
  using Context = std::unique_ptr<ssl_ctx_st, Free>;

  TlsContext() = default;

  Context clients_;  // Accepts them.
  Context peers_;    // Accepts them; apart, so that no client's session is good for a node's.
  Context dials_;
  TlsSession::Verify verify_clients_ = TlsSession::Verify::kRequired;
  int64_t expires_s_ = INT64_MAX;
};

}  // namespace server
