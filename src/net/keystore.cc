#include "net/keystore.h"

#include "base/check.h"
#include "base/decode_text.h"
#include "base/keystore_formats.h"
#include "net/tls_session.h"

namespace spool::net {
namespace {

const unsigned char* unsigned_data(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

std::string jks_sha1(const OpenSsl& o, std::string_view input) {
  std::string digest(kJksDigestBytes, '\0');
  o.EVP_Digest(input.data(), input.size(), reinterpret_cast<unsigned char*>(digest.data()), nullptr,
               o.EVP_sha1(), nullptr);
  return digest;
}

std::string drain_bio(const OpenSsl& o, BIO* bio) {
  std::string text(o.BIO_ctrl_pending(bio), '\0');
  o.BIO_read(bio, text.data(), static_cast<int>(text.size()));
  return text;
}

/// Returns whether the file has a private key. As in Java, the password is optional.
Result<bool> jks_to_pem(const OpenSsl& o, std::string_view bytes, const std::string& password,
                        BIO* pem) {
  const auto entries = parse_jks(bytes);
  if (!entries) return fail(Errc::kUsage, "the JKS file is truncated or damaged");
  if (!password.empty() && !bytes.ends_with(jks_sha1(o, jks_digest_input(bytes, password))))
    return fail(Errc::kUsage, "the password is wrong, or the JKS file is damaged");
  for (const std::string_view der : entries->certificates)
    o.PEM_write_bio(pem, "CERTIFICATE", "", unsigned_data(der), std::ssize(der));
  return entries->has_key;
}

Result<void> pkcs12_to_pem(const OpenSsl& o, std::string_view bytes, const std::string& password,
                           BIO* pem) {
  const unsigned char* at = unsigned_data(bytes);
  const std::unique_ptr<PKCS12, decltype(o.PKCS12_free)> store(
      o.d2i_PKCS12(nullptr, &at, std::ssize(bytes)), o.PKCS12_free);
  if (!store) return fail(Errc::kUsage, "it is not in PEM, PKCS12 or JKS format");
  // Older versions of keytool and OpenSSL encrypt certificates with RC2. The provider stays loaded;
  // `volatile` keeps its handle visible to leak checkers.
  [[maybe_unused]] static const OSSL_PROVIDER* volatile legacy =
      o.OSSL_PROVIDER_try_load(nullptr, "legacy", 1);
  o.ERR_clear_error();
  EVP_PKEY* key = nullptr;
  X509* leaf = nullptr;
  STACK_OF(X509)* others = nullptr;
  const bool ok = o.PKCS12_parse(store.get(), password.c_str(), &key, &leaf, &others) == 1;
  const auto write = [&](X509* certificate) {
    if (certificate != nullptr) o.PEM_write_bio_X509(pem, certificate);
    o.X509_free(certificate);
  };
  write(leaf);
  auto* const stack = reinterpret_cast<OPENSSL_STACK*>(others);
  for (int i = 0; i < o.OPENSSL_sk_num(stack); ++i)
    write(static_cast<X509*>(o.OPENSSL_sk_value(stack, i)));
  o.OPENSSL_sk_free(stack);
  if (key != nullptr) o.PEM_write_bio_PrivateKey(pem, key, nullptr, nullptr, 0, nullptr, nullptr);
  o.EVP_PKEY_free(key);
  if (ok) return {};
  return fail(Errc::kUsage, "the password is wrong or missing: " + tls_problem(o));
}

}  // namespace

Result<Keystore> read_keystore(std::string_view bytes, const std::string& password) {
  std::string text = decode_text(bytes, "").value_or("");
  bool has_jks_key = false;
  if (text.find("-----BEGIN ") == std::string::npos) {
    TRY_ASSIGN(const OpenSsl* const o, load_openssl());
    const std::unique_ptr<BIO, decltype(o->BIO_free)> pem(o->BIO_new(o->BIO_s_mem()), o->BIO_free);
    CHECK(pem != nullptr);
    if (is_jks(bytes)) {
      TRY_ASSIGN(has_jks_key, jks_to_pem(*o, bytes, password, pem.get()));
    } else {
      TRY(pkcs12_to_pem(*o, bytes, password, pem.get()));
    }
    text = drain_bio(*o, pem.get());
  }
  return Keystore{pem_blocks(text, "CERTIFICATE"), pem_blocks(text, "PRIVATE KEY"), has_jks_key};
}

Result<Keystore> read_jks_key(std::string_view bytes, const std::string& key_password) {
  TRY_ASSIGN(const OpenSsl* const o, load_openssl());
  const JksEntries entries = parse_jks(bytes).value_or(JksEntries{});
  // A salt, the key XORed with a chain of digests, and a digest of the key.
  const std::string_view data = entries.encrypted_key;
  if (data.size() <= 2 * kJksDigestBytes)
    return fail(Errc::kUsage, "the key's encryption is not supported",
                {"convert the file with 'keytool -importkeystore -deststoretype PKCS12'"});
  const std::string password = jks_password(key_password);
  std::string pad(data.substr(0, kJksDigestBytes));
  std::string key(data.substr(kJksDigestBytes, data.size() - 2 * kJksDigestBytes));
  for (std::size_t i = 0; i < key.size(); ++i) {
    if (i % kJksDigestBytes == 0) pad = jks_sha1(*o, password + pad);
    key[i] = static_cast<char>(key[i] ^ pad[i % kJksDigestBytes]);
  }
  if (!data.ends_with(jks_sha1(*o, password + key)))
    return fail(Errc::kUsage, "ssl.key.password is wrong or missing");
  const std::unique_ptr<BIO, decltype(o->BIO_free)> pem(o->BIO_new(o->BIO_s_mem()), o->BIO_free);
  CHECK(pem != nullptr);
  for (const std::string_view der : entries.chain)
    o->PEM_write_bio(pem.get(), "CERTIFICATE", "", unsigned_data(der), std::ssize(der));
  o->PEM_write_bio(pem.get(), "PRIVATE KEY", "", unsigned_data(key), std::ssize(key));
  return read_keystore(drain_bio(*o, pem.get()), {});
}

}  // namespace spool::net
