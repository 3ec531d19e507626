#include <doctest/doctest.h>

#include <array>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "server/platform/io/socket.h"
#include "server/platform/io/tls_context.h"
#include "tests/harness/tls/files.h"
#include "tests/simulation/random.h"

namespace {

using server::Settings;
using server::TlsContext;
using server::TlsSession;
using test_tls::Files;
using test_tls::Load;

// Feeds one side's output to the other in random chunks, and returns the result.
std::string Carry(TlsSession& from, TlsSession& to, sim::Random& random,
                  TlsSession::Outcome& outcome) {
  std::string bytes = from.TakeOutput();
  std::string plain;
  std::array<char, 1000> buffer;
  while (!bytes.empty()) {
    const size_t size = std::min<size_t>(bytes.size(), random.Between(1, 3000));
    to.Feed(bytes.substr(0, size));
    bytes.erase(0, size);
    size_t got = 0;
    while ((outcome = to.Decrypt(buffer.data(), buffer.size(), got)) ==
           TlsSession::Outcome::kBytes) {
      plain.append(buffer.data(), got);
    }
  }
  return plain;
}

// Returns true if both sides complete the handshake.
bool ShakeHands(TlsSession& client, TlsSession& server, sim::Random& random) {
  auto outcome = TlsSession::Outcome::kNeedMore;
  for (int i = 0; i < 4; ++i) {
    Carry(client, server, random, outcome);
    if (outcome == TlsSession::Outcome::kFailed) return false;
    Carry(server, client, random, outcome);
    if (outcome == TlsSession::Outcome::kFailed) return false;
  }
  return client.ready() && server.ready();
}

}  // namespace

TEST_CASE("tls: what goes in on one side comes out on the other, however it is cut") {
  const Files files;
  const auto context = Load(files.settings);
  for (const uint64_t seed : sim::Seeds(20)) {
    CAPTURE(seed);
    sim::Random random(seed);
    const auto client = context->DialPeer();
    const auto server = context->AcceptPeer();
    REQUIRE(ShakeHands(*client, *server, random));
    auto outcome = TlsSession::Outcome::kNeedMore;
    for (int i = 0; i < 5; ++i) {
      const std::string text(random.Below(100'000), static_cast<char>('a' + i));
      TlsSession& from = i % 2 == 0 ? *client : *server;
      TlsSession& to = i % 2 == 0 ? *server : *client;
      REQUIRE(from.Encrypt(text));
      CHECK(Carry(from, to, random, outcome) == text);
    }
    client->SendCloseNotify();
    Carry(*client, *server, random, outcome);
    CHECK(outcome == TlsSession::Outcome::kClosed);
  }
}

TEST_CASE("tls: a certificate of another authority is refused, on either side") {
  const Files ours;
  const Files theirs;
  sim::Random random(1);
  const auto context = Load(ours.settings);
  const auto foreign = Load(theirs.settings);
  CHECK_FALSE(ShakeHands(*foreign->DialPeer(), *context->AcceptPeer(), random));
  CHECK_FALSE(ShakeHands(*context->DialPeer(), *foreign->AcceptPeer(), random));
  CHECK_FALSE(ShakeHands(*foreign->DialPeer(), *context->AcceptClient(), random));
  // With `tls-auth-clients no`, only peers need certificates.
  Settings open = ours.settings;
  open.tls_auth_clients = server::TlsAuthClients::kNo;
  Settings trusts_ours = theirs.settings;
  trusts_ours.tls_ca_cert_file = ours.settings.tls_ca_cert_file;
  const auto guest = Load(trusts_ours);
  CHECK(ShakeHands(*guest->DialPeer(), *Load(open)->AcceptClient(), random));
  CHECK_FALSE(ShakeHands(*guest->DialPeer(), *Load(open)->AcceptPeer(), random));
}

TEST_CASE("tls: both sides report the reason for a refusal") {
  const Files ours;
  const Files theirs;
  sim::Random random(1);
  const auto context = Load(ours.settings);
  const auto why = [&](const TlsContext& dials, const TlsContext& accepts) {
    const auto client = dials.DialPeer();
    const auto server = accepts.AcceptPeer();
    CHECK_FALSE(ShakeHands(*client, *server, random));
    auto outcome = TlsSession::Outcome::kNeedMore;
    Carry(*server, *client, random, outcome);
    Carry(*client, *server, random, outcome);
    return std::pair(client->error(), server->error());
  };
  const auto [dialling, accepting] = why(*context, *Load(theirs.settings));
  CHECK(dialling ==
        "its certificate is refused here: self-signed certificate in certificate chain");
  CHECK(accepting == "it refuses this side: tlsv1 alert unknown ca");

  ours.authority.Issue(ours.path + "/server.crt", ours.path + "/server.key", 3600, "serverAuth");
  Settings lacking = ours.settings;
  lacking.tls_cert_file = ours.path + "/server.crt";
  lacking.tls_key_file = ours.path + "/server.key";
  const auto [refused, refusing] = why(*Load(lacking), *context);
  CHECK(refused.starts_with("it refuses this side: ssl"));  // "sslv3", or "ssl/tls" since 3.2.
  CHECK(refused.ends_with(" alert unsupported certificate"));
  CHECK(refusing.ends_with(": its extendedKeyUsage lacks clientAuth"));

  const auto server = context->AcceptPeer();
  server->Feed(std::string("\x20\x03\0\0", 4) + std::string(800, 'x'));  // A peer frame.
  std::array<char, 100> buffer;
  size_t size = 0;
  CHECK(server->Decrypt(buffer.data(), buffer.size(), size) == TlsSession::Outcome::kFailed);
  CHECK(server->error() == "it does not speak TLS");
}

TEST_CASE("tls: noise ends the session and nothing else") {
  const Files files;
  const auto context = Load(files.settings);
  for (const uint64_t seed : sim::Seeds(200)) {
    CAPTURE(seed);
    sim::Random random(seed);
    const auto client = context->DialPeer();
    const auto server = context->AcceptPeer();
    std::string noise(random.Between(1, 2000), '\0');
    for (char& byte : noise) byte = static_cast<char>(random.Below(256));
    if (random.Percent(50)) {
      REQUIRE(ShakeHands(*client, *server, random));
    } else if (random.Percent(50)) {
      noise = client->TakeOutput();
      const auto bits = static_cast<char>(random.Between(1, 255));
      char& byte = noise[random.Below(noise.size())];
      byte = static_cast<char>(byte ^ bits);
    }
    server->Feed(noise);
    std::array<char, 100> buffer;
    size_t size = 0;
    while (server->Decrypt(buffer.data(), buffer.size(), size) == TlsSession::Outcome::kBytes) {
    }
    CHECK(size == 0);
    (void)server->TakeOutput();
  }
}

TEST_CASE("tls: errors in the files are reported") {
  const Files files;
  std::string error;
  const auto fails = [&](auto change) {
    Settings changed = files.settings;
    change(changed);
    error.clear();
    return TlsContext::Make(changed, error) == nullptr;
  };
  CHECK(fails([](Settings& s) { s.tls_cert_file.clear(); }));
  CHECK(error == "tls-cert-file and tls-key-file must be set");
  CHECK(fails([](Settings& s) { s.tls_cert_file = "/nonexistent"; }));
  CHECK(error.starts_with("cannot load the certificate /nonexistent: "));
  CHECK(fails([](Settings& s) { s.tls_key_file = s.tls_cert_file; }));
  CHECK(error.starts_with("cannot load the key "));
  files.authority.Issue(files.path + "/other.crt", files.path + "/other.key");
  CHECK(fails([&](Settings& s) { s.tls_key_file = files.path + "/other.key"; }));
  CHECK(fails([](Settings& s) { s.tls_ca_cert_file.clear(); }));
  CHECK(error.starts_with("Either tls-ca-cert-file or tls-ca-cert-dir must be specified"));
  CHECK(fails([](Settings& s) { s.tls_ca_cert_file = "/nonexistent"; }));
  CHECK(fails([](Settings& s) { s.tls_ciphers = "nonsense"; }));
  CHECK(fails([](Settings& s) { s.tls_ciphersuites = "nonsense"; }));
  CHECK_FALSE(fails([](Settings& s) { s.tls_protocols = "TLSv1.2"; }));
}

TEST_CASE("tls: the expiry and the replacement of certificates are detected") {
  const Files files;
  CHECK(std::abs(Load(files.settings)->expires_s() - std::time(nullptr) - 3600) < 60);
  const std::string before = TlsContext::Fingerprint(files.settings);
  CHECK(TlsContext::Fingerprint(files.settings) == before);
  files.authority.Issue(files.path + "/next.crt", files.path + "/next.key", 600);
  std::filesystem::rename(files.path + "/next.crt", files.path + "/node.crt");
  std::filesystem::rename(files.path + "/next.key", files.path + "/node.key");
  CHECK(TlsContext::Fingerprint(files.settings) != before);
  CHECK(std::abs(Load(files.settings)->expires_s() - std::time(nullptr) - 600) < 60);
}
