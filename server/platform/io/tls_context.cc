#include "server/platform/io/tls_context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <sys/stat.h>

#include <algorithm>
#include <ctime>

namespace server {
namespace {

struct KeyPair {
  const std::string& certificate;
  const std::string& key;
  const std::string& password;
};

KeyPair ServerPair(const Settings& settings) {
  return {settings.tls_cert_file, settings.tls_key_file, settings.tls_key_file_pass};
}

// Without a client certificate, a node dials with its server certificate.
KeyPair ClientPair(const Settings& settings) {
  if (settings.tls_client_cert_file.empty()) return ServerPair(settings);
  return {settings.tls_client_cert_file, settings.tls_client_key_file,
          settings.tls_client_key_file_pass};
}

std::string LastError() {
  const unsigned long code = ERR_peek_last_error();
  const char* reason = ERR_reason_error_string(code);
  std::string text = reason != nullptr ? reason : "unknown error";
  ERR_clear_error();
  return text;
}

bool Refuse(const std::string& what, std::string& error) {
  error = what + ": " + LastError();
  return false;
}

bool LoadPair(SSL_CTX* context, const KeyPair& pair, std::string& error) {
  if (!pair.password.empty()) {
    SSL_CTX_set_default_passwd_cb_userdata(context, const_cast<char*>(pair.password.c_str()));
    SSL_CTX_set_default_passwd_cb(context, [](char* buffer, int size, int, void* password) -> int {
      const std::string_view text = static_cast<const char*>(password);
      if (text.size() > static_cast<size_t>(size)) return -1;
      std::copy(text.begin(), text.end(), buffer);
      return static_cast<int>(text.size());
    });
  } else {
    // Otherwise OpenSSL would prompt on the terminal.
    SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) -> int { return -1; });
  }
  const bool loaded = SSL_CTX_use_certificate_chain_file(context, pair.certificate.c_str()) == 1 ||
                      Refuse("cannot load the certificate " + pair.certificate, error);
  const bool keyed =
      loaded && (SSL_CTX_use_PrivateKey_file(context, pair.key.c_str(), SSL_FILETYPE_PEM) == 1 ||
                 Refuse("cannot load the key " + pair.key, error));
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  return keyed;
}

bool LoadAuthorities(SSL_CTX* context, const Settings& settings, std::string& error) {
  const char* file =
      settings.tls_ca_cert_file.empty() ? nullptr : settings.tls_ca_cert_file.c_str();
  const char* directory =
      settings.tls_ca_cert_dir.empty() ? nullptr : settings.tls_ca_cert_dir.c_str();
  if (file == nullptr && directory == nullptr) return true;
  return SSL_CTX_load_verify_locations(context, file, directory) == 1 ||
         Refuse("cannot load the authorities' certificates", error);
}

bool SetProtocols(SSL_CTX* context, const Settings& settings, std::string& error) {
  const auto has = [&](std::string_view name) {
    return settings.tls_protocols.find(name) != std::string::npos;
  };
  const bool all = settings.tls_protocols.empty();
  const bool v2 = all || has("TLSv1.2");
  const bool v3 = all || has("TLSv1.3");
  SSL_CTX_set_min_proto_version(context, v2 ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_max_proto_version(context, v3 ? TLS1_3_VERSION : TLS1_2_VERSION);
  uint64_t options = SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION;
  if (settings.tls_prefer_server_ciphers) options |= SSL_OP_CIPHER_SERVER_PREFERENCE;
  SSL_CTX_set_options(context, options);
  if (!settings.tls_ciphers.empty() &&
      SSL_CTX_set_cipher_list(context, settings.tls_ciphers.c_str()) != 1) {
    return Refuse("tls-ciphers", error);
  }
  return settings.tls_ciphersuites.empty() ||
         SSL_CTX_set_ciphersuites(context, settings.tls_ciphersuites.c_str()) == 1 ||
         Refuse("tls-ciphersuites", error);
}

// A resumed session skips certificate verification, so it must be valid only under the rules that
// created it. Each SSL_CTX encrypts tickets with its own keys, and a change of tls-auth-clients
// creates a new SSL_CTX.
void ResumeSessions(SSL_CTX* context, bool caches) {
  static constexpr unsigned char kClients[] = "loomcache clients";
  SSL_CTX_set_session_id_context(context, kClients, sizeof kClients - 1);
  SSL_CTX_set_session_cache_mode(context, caches ? SSL_SESS_CACHE_SERVER : SSL_SESS_CACHE_OFF);
}

// Peer links are few and long-lived, so each does a full handshake.
void ResumeNoSessions(SSL_CTX* context) {
  static constexpr unsigned char kPeers[] = "loomcache peers";
  SSL_CTX_set_session_id_context(context, kPeers, sizeof kPeers - 1);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(context, 0);
}

int64_t ExpiryOf(SSL_CTX* context) {
  const X509* certificate = SSL_CTX_get0_certificate(context);
  tm when{};
  if (certificate == nullptr || ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &when) != 1) {
    return INT64_MAX;
  }
  return timegm(&when);
}

}  // namespace

void TlsContext::Free::operator()(ssl_ctx_st* context) const { SSL_CTX_free(context); }

bool TlsContext::IsWanted(const Settings& settings) {
  return settings.tls_port != 0 || settings.tls_master_port != 0 || settings.https_port != 0 ||
         settings.tls_cluster || (settings.tls_replication && !settings.tls_cert_file.empty()) ||
         (settings.http_port != 0 && settings.http_tls);
}

std::shared_ptr<const TlsContext> TlsContext::Make(const Settings& settings, std::string& error) {
  if (settings.tls_cert_file.empty() || settings.tls_key_file.empty()) {
    error = "tls-cert-file and tls-key-file must be set";
    return nullptr;
  }
  const bool verifies = settings.tls_cluster || settings.tls_auth_clients != TlsAuthClients::kNo;
  if (verifies && settings.tls_ca_cert_file.empty() && settings.tls_ca_cert_dir.empty()) {
    error =
        "Either tls-ca-cert-file or tls-ca-cert-dir must be specified when tls-cluster or "
        "tls-auth-clients are enabled!";
    return nullptr;
  }
  const std::shared_ptr<TlsContext> made(new TlsContext());
  const auto make = [&](Context& context, const SSL_METHOD* method, const KeyPair& pair) {
    context.reset(SSL_CTX_new(method));
    if (!context || !SetProtocols(context.get(), settings, error) ||
        !LoadPair(context.get(), pair, error) || !LoadAuthorities(context.get(), settings, error)) {
      return false;
    }
    SSL_CTX_set_mode(context.get(), SSL_MODE_ENABLE_PARTIAL_WRITE |
                                        SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                        SSL_MODE_RELEASE_BUFFERS);
    made->expires_s_ = std::min(made->expires_s_, ExpiryOf(context.get()));
    return true;
  };
  if (!make(made->clients_, TLS_server_method(), ServerPair(settings)) ||
      !make(made->peers_, TLS_server_method(), ServerPair(settings)) ||
      !make(made->dials_, TLS_client_method(), ClientPair(settings))) {
    return nullptr;
  }
  ResumeSessions(made->clients_.get(), settings.tls_session_caching);
  ResumeNoSessions(made->peers_.get());
  switch (settings.tls_auth_clients) {
    case TlsAuthClients::kNo:
      made->verify_clients_ = TlsSession::Verify::kNo;
      break;
    case TlsAuthClients::kYes:
      made->verify_clients_ = TlsSession::Verify::kRequired;
      break;
    case TlsAuthClients::kOptional:
      made->verify_clients_ = TlsSession::Verify::kIfGiven;
      break;
  }
  return made;
}

std::unique_ptr<TlsSession> TlsContext::AcceptClient() const {
  return std::make_unique<TlsSession>(*clients_, TlsSession::Role::kServer, verify_clients_);
}

std::unique_ptr<TlsSession> TlsContext::AcceptPeer() const {
  return std::make_unique<TlsSession>(*peers_, TlsSession::Role::kServer,
                                      TlsSession::Verify::kRequired);
}

std::unique_ptr<TlsSession> TlsContext::DialPeer() const {
  return std::make_unique<TlsSession>(*dials_, TlsSession::Role::kClient,
                                      TlsSession::Verify::kRequired);
}

std::string TlsContext::Fingerprint(const Settings& settings) {
  std::string text;
  for (const std::string* path :
       {&settings.tls_cert_file, &settings.tls_key_file, &settings.tls_ca_cert_file,
        &settings.tls_ca_cert_dir, &settings.tls_client_cert_file, &settings.tls_client_key_file}) {
    struct stat state {};
    if (path->empty() || stat(path->c_str(), &state) != 0) {
      text += "-;";
      continue;
    }
    text += std::to_string(state.st_dev) + ":" + std::to_string(state.st_ino) + ":" +
            std::to_string(state.st_size) + ":" + std::to_string(state.st_mtim.tv_sec) + "." +
            std::to_string(state.st_mtim.tv_nsec) + ";";
  }
  return text;
}

}  // namespace server
