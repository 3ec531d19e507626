// A node's TLS settings, with temporary certificate files from a private authority.
#pragma once

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>

#include "server/platform/config/settings.h"
#include "server/platform/io/tls_context.h"
#include "tests/harness/tls/certificates.h"

namespace test_tls {

struct Files {
  Files() {
    char name[] = "/tmp/loomcache-tls-XXXXXX";
    path = mkdtemp(name);
    authority.WriteCertificate(path + "/ca.crt");
    authority.Issue(path + "/node.crt", path + "/node.key");
    settings.tls_cluster = true;
    settings.tls_cert_file = path + "/node.crt";
    settings.tls_key_file = path + "/node.key";
    settings.tls_ca_cert_file = path + "/ca.crt";
    settings.tls_auth_clients = server::TlsAuthClients::kYes;
  }
  ~Files() { std::filesystem::remove_all(path); }
  Files(const Files&) = delete;
  Files& operator=(const Files&) = delete;

  std::string path;
  Authority authority;
  server::Settings settings;
};

inline std::shared_ptr<const server::TlsContext> Load(const server::Settings& settings) {
  std::string error;
  auto context = server::TlsContext::Make(settings, error);
  INFO(error);
  REQUIRE(context != nullptr);
  return context;
}

}  // namespace test_tls
