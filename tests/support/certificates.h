#pragma once
/// Certificates of nodes, made in a test's own folder.

#include <memory>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string>

#include "replication/peer/channel.h"
#include "support/temp_dir.h"

namespace spool::test {

/// An authority that signs certificates of nodes. All keys are on P-256: made in no time.
class Authority {
 public:
  explicit Authority(const TempDir& dir, std::string name) : dir_(dir), name_(std::move(name)) {
    key_ = EVP_EC_gen("P-256");
    certificate_ = make(key_, key_, nullptr, "CN=" + name_, "CA:TRUE", "");
    write(dir_ / (name_ + ".pem"), certificate_, nullptr);
  }
  ~Authority() {
    X509_free(certificate_);
    EVP_PKEY_free(key_);
  }
  Authority(const Authority&) = delete;
  Authority& operator=(const Authority&) = delete;

  /// Certificate and key of one node, trusting this authority.
  [[nodiscard]] peer::Certificates node(peer::NodeId id) const {
    EVP_PKEY* key = EVP_EC_gen("P-256");
    const std::string name = fmt::format("{}-{}", name_, id);
    X509* certificate = make(key, key_, certificate_, "CN=" + name, "CA:FALSE",
                             fmt::format("URI:spool-node:{}", id));
    const peer::Certificates files{.certificate = dir_ / (name + ".pem"),
                                   .key = dir_ / (name + ".key"),
                                   .authority = dir_ / (name_ + ".pem")};
    write(files.certificate, certificate, nullptr);
    write(files.key, nullptr, key);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return files;
  }

 private:
  static X509* make(EVP_PKEY* key, EVP_PKEY* signer, const X509* issuer, const std::string& name,
                    const char* constraints, const std::string& alternative) {
    constexpr long kDay = 86400;
    static long serial = 0;
    X509* x = X509_new();
    X509_set_version(x, X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(x), ++serial);
    X509_gmtime_adj(X509_getm_notBefore(x), -kDay);
    X509_gmtime_adj(X509_getm_notAfter(x), kDay);
    X509_set_pubkey(x, key);
    X509_NAME* subject = X509_get_subject_name(x);
    X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC,
                               reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
    X509_set_issuer_name(x, issuer == nullptr ? subject : X509_get_subject_name(issuer));
    const auto extend = [x](int nid, const std::string& value) {
      X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, nullptr, nid, value.c_str());
      X509_add_ext(x, extension, -1);
      X509_EXTENSION_free(extension);
    };
    extend(NID_basic_constraints, constraints);
    if (!alternative.empty()) extend(NID_subject_alt_name, alternative);
    X509_sign(x, signer, EVP_sha256());
    return x;
  }
  static void write(const std::string& path, X509* certificate, EVP_PKEY* key) {
    BIO* file = BIO_new_file(path.c_str(), "w");
    if (certificate != nullptr) PEM_write_bio_X509(file, certificate);
    if (key != nullptr) PEM_write_bio_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr);
    BIO_free(file);
  }

  const TempDir& dir_;
  const std::string name_;
  EVP_PKEY* key_ = nullptr;
  X509* certificate_ = nullptr;
};

}  // namespace spool::test
