#include "replication/peer/tls.h"

#include <ctime>
#include <mutex>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/check.h"
#include "io/atomic_file.h"
#include "io/posix_fs.h"
#include "net/tls_session.h"

namespace spool::peer {

namespace {

using net::OpenSsl;

constexpr std::string_view kUriPrefix = "spool-node:";

using Context = std::unique_ptr<SSL_CTX, decltype(&::SSL_CTX_free)>;

bool names_node(const OpenSsl& o, const X509* certificate, NodeId node) {
  const std::unique_ptr<GENERAL_NAMES, decltype(&::GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          o.X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      o.GENERAL_NAMES_free);
  if (!names) return false;
  const auto* list = reinterpret_cast<const OPENSSL_STACK*>(names.get());
  const std::string wanted = fmt::format("{}{}", kUriPrefix, node);
  for (int i = 0; i < o.OPENSSL_sk_num(list); ++i) {
    const auto* name = static_cast<const GENERAL_NAME*>(o.OPENSSL_sk_value(list, i));
    if (name->type != GEN_URI) continue;
    const ASN1_IA5STRING* uri = name->d.uniformResourceIdentifier;
    const std::string_view text(reinterpret_cast<const char*>(o.ASN1_STRING_get0_data(uri)),
                                static_cast<std::size_t>(o.ASN1_STRING_length(uri)));
    if (text == wanted) return true;
  }
  return false;
}

class Session final : public TlsSession {
 public:
  Session(const OpenSsl& o, SSL_CTX* context, bool dialing) : o_(o), bytes_(o, context, dialing) {
    if (dialing) bytes_.begin();
  }
  Result<void> receive(Bytes bytes, Buffer& plain) override { return bytes_.receive(bytes, plain); }
  Result<void> send(Bytes plain) override { return bytes_.send(plain); }
  void take(Buffer& bytes) override { bytes_.take(bytes); }
  [[nodiscard]] bool ready() const override { return bytes_.ready(); }
  [[nodiscard]] bool is_node(NodeId node) const override {
    const X509* certificate = bytes_.certificate();
    return certificate != nullptr && names_node(o_, certificate, node);
  }

 private:
  const OpenSsl& o_;
  net::TlsSession bytes_;
};

Result<Context> make_context(const OpenSsl& o, const Certificates& files, NodeId self) {
  o.ERR_clear_error();
  Context context(o.SSL_CTX_new(o.TLS_method()), o.SSL_CTX_free);
  CHECK(context != nullptr);
  SSL_CTX* c = context.get();
  CHECK(o.SSL_CTX_ctrl(c, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_3_VERSION, nullptr) == 1);
  o.SSL_CTX_set_verify(c, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  o.SSL_CTX_ctrl(c, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, nullptr);
  o.SSL_CTX_set_num_tickets(c, 0);
  const auto flaw = [&o](const std::string& file, std::string_view what) {
    return fail(net::tls_file_problem(o, file, what));
  };
  if (o.SSL_CTX_load_verify_file(c, files.authority.c_str()) != 1)
    return flaw(files.authority, "contains no CA certificate");
  if (o.SSL_CTX_use_certificate_chain_file(c, files.certificate.c_str()) != 1)
    return flaw(files.certificate, "contains no certificate");
  if (o.SSL_CTX_use_PrivateKey_file(c, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      o.SSL_CTX_check_private_key(c) != 1)
    return flaw(files.key, "is not the certificate's private key");
  if (self != kAnybody && !names_node(o, o.SSL_CTX_get0_certificate(c), self))
    return fail(
        Errc::kUsage,
        fmt::format(
            "'{}' is not a certificate for node {}: its subject alternative names lack URI:{}{}",
            files.certificate, self, kUriPrefix, self));
  return context;
}

class Certified final : public TlsContext {
 public:
  Certified(const OpenSsl& o, Certificates files, NodeId self)
      : o_(o), files_(std::move(files)), self_(self), context_(nullptr, o.SSL_CTX_free) {}

  Result<bool> reload() override {
    std::string contents;
    for (const std::string& path : {files_.certificate, files_.key, files_.authority})
      contents += read_file(posix_fs(), path).value_or("?");
    const std::lock_guard guard(mutex_);
    if (context_ && contents == loaded_) return false;
    TRY_ASSIGN(Context context, make_context(o_, files_, self_));
    const std::int64_t now = std::time(nullptr);
    if (context_ && net::certificate_expiry(o_, context.get()) < now &&
        net::certificate_expiry(o_, context_.get()) >= now)
      return fail(Errc::kUsage, fmt::format("'{}' has expired", files_.certificate));
    context_ = std::move(context);  // open sessions keep a reference to the old one
    loaded_ = std::move(contents);
    return true;
  }
  std::int64_t expiry() override {
    const std::lock_guard guard(mutex_);
    return net::certificate_expiry(o_, context_.get());
  }
  std::unique_ptr<TlsSession> session(bool dialing) override {
    const std::lock_guard guard(mutex_);
    return std::make_unique<Session>(o_, context_.get(), dialing);
  }

 private:
  const OpenSsl& o_;
  const Certificates files_;
  const NodeId self_;
  std::mutex mutex_;  ///< guards both below
  Context context_;
  std::string loaded_;
};

}  // namespace

Result<std::shared_ptr<TlsContext>> TlsContext::load(const Certificates& files, NodeId self) {
  TRY_ASSIGN(const OpenSsl* library, net::load_openssl());
  std::shared_ptr<TlsContext> context = std::make_shared<Certified>(*library, files, self);
  TRY(context->reload());
  return context;
}

}  // namespace spool::peer
