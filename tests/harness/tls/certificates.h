// Certificates for tests, made by OpenSSL and signed by an authority of their own.
#pragma once

#include <memory>
#include <string>

struct evp_pkey_st;
struct x509_st;

namespace test_tls {

class Authority {
 public:
  Authority();
  ~Authority();

  // The authority's own certificate, as PEM.
  void WriteCertificate(const std::string& path) const;
  // Writes a new key and a certificate that expires in `seconds`. `usage` is the optional
  // extendedKeyUsage.
  void Issue(const std::string& certificate_path, const std::string& key_path, long seconds = 3600,
             const std::string& usage = "") const;

 private:
  struct FreeKey {
    void operator()(evp_pkey_st* key) const;
  };
  struct FreeCertificate {
    void operator()(x509_st* certificate) const;
  };
  using Key = std::unique_ptr<evp_pkey_st, FreeKey>;
  using Certificate = std::unique_ptr<x509_st, FreeCertificate>;

  static Key NewKey();
  // Self-signs if there is no authority yet.
  Certificate Sign(const Key& key, const std::string& name, long seconds,
                   const std::string& usage = "") const;

  Key key_;
  Certificate certificate_;
};

}  // namespace test_tls
