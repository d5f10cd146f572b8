#pragma once
/// OpenSSL, opened when somebody first talks TLS or logs in: linked, it would make every command
/// start later.

#include <cstdint>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/rand.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/result.h"

namespace spool::net {

/// The functions that are used. Much of OpenSSL's interface is macros over them.
#define SPOOL_OPENSSL_FUNCTIONS(X)          \
  X(ASN1_STRING_get0_data)                  \
  X(ASN1_STRING_length)                     \
  X(ASN1_STRING_to_UTF8)                    \
  X(ASN1_TIME_to_tm)                        \
  X(BIO_clear_flags)                        \
  X(BIO_ctrl_pending)                       \
  X(BIO_free)                               \
  X(BIO_get_data)                           \
  X(BIO_meth_new)                           \
  X(BIO_meth_set_ctrl)                      \
  X(BIO_meth_set_read)                      \
  X(BIO_meth_set_write)                     \
  X(BIO_new)                                \
  X(BIO_new_mem_buf)                        \
  X(BIO_read)                               \
  X(BIO_s_mem)                              \
  X(BIO_set_data)                           \
  X(BIO_set_flags)                          \
  X(BIO_set_init)                           \
  X(BIO_write)                              \
  X(CRYPTO_free)                            \
  X(CRYPTO_memcmp)                          \
  X(ERR_clear_error)                        \
  X(ERR_get_error)                          \
  X(ERR_peek_error)                         \
  X(ERR_reason_error_string)                \
  X(EVP_Digest)                             \
  X(EVP_DigestSign)                         \
  X(EVP_DigestSignInit)                     \
  X(EVP_MD_CTX_free)                        \
  X(EVP_MD_CTX_new)                         \
  X(EVP_PKEY_free)                          \
  X(EVP_PKEY_get_bits)                      \
  X(EVP_PKEY_is_a)                          \
  X(EVP_md5)                                \
  X(EVP_sha1)                               \
  X(EVP_sha256)                             \
  X(EVP_sha512)                             \
  X(GENERAL_NAMES_free)                     \
  X(HMAC)                                   \
  X(OBJ_obj2txt)                            \
  X(OPENSSL_cipher_name)                    \
  X(OPENSSL_cleanse)                        \
  X(OPENSSL_sk_free)                        \
  X(OPENSSL_sk_num)                         \
  X(OPENSSL_sk_value)                       \
  X(OSSL_PROVIDER_try_load)                 \
  X(PEM_read_bio_PrivateKey)                \
  X(PEM_read_bio_X509)                      \
  X(PEM_write_bio)                          \
  X(PEM_write_bio_PrivateKey)               \
  X(PEM_write_bio_X509)                     \
  X(PKCS12_free)                            \
  X(PKCS12_parse)                           \
  X(PKCS5_PBKDF2_HMAC)                      \
  X(RAND_bytes)                             \
  X(SSL_CTX_add_client_CA)                  \
  X(SSL_CTX_check_private_key)              \
  X(SSL_CTX_ctrl)                           \
  X(SSL_CTX_free)                           \
  X(SSL_CTX_get0_certificate)               \
  X(SSL_CTX_get_cert_store)                 \
  X(SSL_CTX_load_verify_dir)                \
  X(SSL_CTX_load_verify_file)               \
  X(SSL_CTX_new)                            \
  X(SSL_CTX_set_cipher_list)                \
  X(SSL_CTX_set_ciphersuites)               \
  X(SSL_CTX_set_default_passwd_cb)          \
  X(SSL_CTX_set_default_passwd_cb_userdata) \
  X(SSL_CTX_set_default_verify_paths)       \
  X(SSL_CTX_set_num_tickets)                \
  X(SSL_CTX_set_options)                    \
  X(SSL_CTX_set_verify)                     \
  X(SSL_CTX_use_PrivateKey)                 \
  X(SSL_CTX_use_PrivateKey_file)            \
  X(SSL_CTX_use_certificate)                \
  X(SSL_CTX_use_certificate_chain_file)     \
  X(SSL_ctrl)                               \
  X(SSL_do_handshake)                       \
  X(SSL_free)                               \
  X(SSL_get0_param)                         \
  X(SSL_get0_peer_certificate)              \
  X(SSL_get_error)                          \
  X(SSL_get_verify_result)                  \
  X(SSL_is_init_finished)                   \
  X(SSL_new)                                \
  X(SSL_read)                               \
  X(SSL_set1_host)                          \
  X(SSL_set_accept_state)                   \
  X(SSL_set_bio)                            \
  X(SSL_set_connect_state)                  \
  X(SSL_shutdown)                           \
  X(SSL_write)                              \
  X(TLS_method)                             \
  X(X509_NAME_ENTRY_get_data)               \
  X(X509_NAME_ENTRY_get_object)             \
  X(X509_NAME_ENTRY_set)                    \
  X(X509_NAME_entry_count)                  \
  X(X509_NAME_get_entry)                    \
  X(X509_STORE_add_cert)                    \
  X(X509_STORE_set_flags)                   \
  X(X509_VERIFY_PARAM_set1_ip_asc)          \
  X(X509_check_issued)                      \
  X(X509_free)                              \
  X(X509_get0_notAfter)                     \
  X(X509_get_ext_d2i)                       \
  X(X509_get_subject_name)                  \
  X(X509_verify_cert_error_string)          \
  X(d2i_PKCS12)                             \
  X(i2d_ASN1_PRINTABLE)

struct OpenSsl {
#define SPOOL_OPENSSL_MEMBER(name) decltype(&::name) name = nullptr;
  SPOOL_OPENSSL_FUNCTIONS(SPOOL_OPENSSL_MEMBER)
#undef SPOOL_OPENSSL_MEMBER
};

/// Thread-safe; stays open. Errc::kUnsupported says which package is missing.
[[nodiscard]] Result<const OpenSsl*> load_openssl();

/// When the context's own certificate expires, in seconds since 1970.
[[nodiscard]] std::int64_t certificate_expiry(const OpenSsl& o, const SSL_CTX* context);

}  // namespace spool::net
