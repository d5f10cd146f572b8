/// The part of Client that prepares Kerberos logins.

#include <sys/socket.h>

#include "client/rdkafka/client.h"
#include "client/rdkafka/kerberos.h"

namespace spool::remote {

Result<void> Client::configure_kerberos() {
  if (!uses_kerberos(resolved_)) return {};
  auto config = read_kerberos(resolved_);
  if (!config) return fail(options_.settings.locate(config.error()));
  std::erase_if(resolved_.properties, [](const auto& p) { return p.first == "sasl.jaas.config"; });
  for (const auto& [name, value] : config->properties)
    resolved_.set(name, value);
  kerberos_ = std::make_unique<KerberosConfig>(std::move(*config));
  return {};
}

/// Runs on the thread that will log in, and unlike on_connect() without a lock of librdkafka.
int Client::on_socket(int domain, int type, int protocol, void* opaque) {
  auto* const self = static_cast<Client*>(opaque);
  if (self->kerberos_)
    if (const auto ticket = select_kerberos_ticket(*self->kerberos_);
        !self->lacks_ticket_.exchange(!ticket) && !ticket)
      self->options_.tell_outage(ticket.error().message());  // the login then fails too
  if (self->tunnel_) return self->tunnel_->make_socket();
  return ::socket(domain, type | SOCK_CLOEXEC, protocol);
}

}  // namespace spool::remote
