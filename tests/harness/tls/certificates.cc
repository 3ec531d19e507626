#include "tests/harness/tls/certificates.h"

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <cstdio>
#include <cstdlib>

namespace test_tls {
namespace {

struct CloseFile {
  void operator()(std::FILE* file) const { std::fclose(file); }
};

void Must(bool ok) {
  if (!ok) std::abort();  // A bug in the test.
}

void AddExtension(X509* certificate, X509* issuer, int kind, const std::string& value) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, &context, kind, value.c_str());
  Must(extension != nullptr && X509_add_ext(certificate, extension, -1) == 1);
  X509_EXTENSION_free(extension);
}

template <typename Write>
void WriteFile(const std::string& path, Write write) {
  const std::unique_ptr<std::FILE, CloseFile> file(std::fopen(path.c_str(), "we"));
  Must(file != nullptr && write(file.get()) == 1);
}

}  // namespace

void Authority::FreeKey::operator()(evp_pkey_st* key) const { EVP_PKEY_free(key); }
void Authority::FreeCertificate::operator()(x509_st* certificate) const { X509_free(certificate); }

Authority::Authority() : key_(NewKey()) { certificate_ = Sign(key_, "authority", 3600); }
Authority::~Authority() = default;

Authority::Key Authority::NewKey() {
  Key key(EVP_EC_gen("P-256"));
  Must(key != nullptr);
  return key;
}

Authority::Certificate Authority::Sign(const Key& key, const std::string& name, long seconds,
                                       const std::string& usage) const {
  Certificate certificate(X509_new());
  X509* raw = certificate.get();
  uint64_t serial = 0;
  Must(RAND_bytes(reinterpret_cast<unsigned char*>(&serial), sizeof serial) == 1);
  Must(X509_set_version(raw, 2) == 1);
  Must(ASN1_INTEGER_set_uint64(X509_get_serialNumber(raw), serial >> 1) == 1);
  Must(X509_gmtime_adj(X509_getm_notBefore(raw), -60) != nullptr);
  Must(X509_gmtime_adj(X509_getm_notAfter(raw), seconds) != nullptr);
  Must(X509_set_pubkey(raw, key.get()) == 1);
  X509_NAME* subject = X509_get_subject_name(raw);
  Must(X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC,
                                  reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1,
                                  0) == 1);
  Must(X509_set_issuer_name(
           raw, certificate_ ? X509_get_subject_name(certificate_.get()) : subject) == 1);
  // Strict verifiers, such as Python 3.13, require the identifiers and an authority's key usage.
  X509* const authority = certificate_ ? certificate_.get() : raw;
  AddExtension(raw, authority, NID_subject_key_identifier, "hash");
  if (certificate_) {
    AddExtension(raw, authority, NID_authority_key_identifier, "keyid");
  } else {
    AddExtension(raw, authority, NID_basic_constraints, "critical,CA:TRUE");
    AddExtension(raw, authority, NID_key_usage, "critical,keyCertSign");
  }
  if (!usage.empty()) AddExtension(raw, authority, NID_ext_key_usage, usage);
  Must(X509_sign(raw, certificate_ ? key_.get() : key.get(), EVP_sha256()) != 0);
  return certificate;
}

void Authority::WriteCertificate(const std::string& path) const {
  WriteFile(path, [&](std::FILE* file) { return PEM_write_X509(file, certificate_.get()); });
}

void Authority::Issue(const std::string& certificate_path, const std::string& key_path,
                      long seconds, const std::string& usage) const {
  const Key key = NewKey();
  const Certificate certificate = Sign(key, "node", seconds, usage);
  WriteFile(certificate_path,
            [&](std::FILE* file) { return PEM_write_X509(file, certificate.get()); });
  WriteFile(key_path, [&](std::FILE* file) {
    return PEM_write_PrivateKey(file, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
}

}  // namespace test_tls
