#pragma once
/// For the .cc of a family of messages only: compiles the walks over one message.
///
///     SPOOL_WIRE_MESSAGE(FetchRequest)

#include "protocol/wire/codec.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

namespace spool::wire {

template <class M>
Result<M> read(Bytes body, std::int16_t version, Rest rest) {
  TRY(known_version(M::kApi, version));
  M message;
  Reader reader(body, version, version >= M::kApi.flexible_from);
  reader.structure(message);
  const bool good = rest == Rest::kIgnored ? reader.ok() : reader.done();
  if (!good) return fail(reader.error(M::kApi));
  return message;
}

template <class M>
Result<> write(const M& message, std::int16_t version, Output& out) {
  TRY(known_version(M::kApi, version));
  Writer writer(out, version, version >= M::kApi.flexible_from);
  writer.structure(message);
  if (!writer.ok()) return fail(writer.error(M::kApi));
  return {};
}

}  // namespace spool::wire

#define SPOOL_WIRE_MESSAGE(M)                                                    \
  template ::spool::Result<M> spool::wire::read<M>(::spool::Bytes, std::int16_t, \
                                                   ::spool::wire::Rest);         \
  template ::spool::Result<> spool::wire::write<M>(const M&, std::int16_t, ::spool::wire::Output&);
