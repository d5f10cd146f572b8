#include "base/result.h"

#include <cerrno>
#include <system_error>

namespace spool {

Recovery recovery_of(Errc code) {
  switch (code) {
    case Errc::kUnreachable:
    case Errc::kTimeout:
    case Errc::kRebalancing:
    case Errc::kNoSpace:
    case Errc::kOutOfRange:  // retention overtook a reader; the next attempt reports the loss
      return Recovery::kRetry;
    case Errc::kFenced:
    case Errc::kProducerLost:
      return Recovery::kNewEpoch;
    default:
      return Recovery::kStop;
  }
}

std::string with_hints(std::string text, const Hints& hints) {
  for (const std::string& hint : hints)
    if (!hint.empty()) text += "; " + hint;
  return text;
}

std::string Error::summary() const {
  if (sys_errno == 0) return context;
  return context + ": " + std::generic_category().message(sys_errno);
}

std::string Error::message() const {
  return with_hints(summary(), hints);
}

Error Error::with_hint(std::string hint) const {
  Error out = *this;
  out.hints.push_back(std::move(hint));
  return out;
}

Error Error::at(const std::string& place) const {
  Error out = *this;
  out.context = place + ": " + context;
  return out;
}

tl::unexpected<Error> fail(Errc code, std::string context, Hints hints) {
  return fail(Error{.code = code, .context = std::move(context), .hints = std::move(hints)});
}

Error system_error(int sys_errno, std::string context) {
  Errc code = Errc::kIo;
  switch (sys_errno) {
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
      code = Errc::kNoSpace;
      break;
    case EACCES:
    case EPERM:
    case EROFS:
      code = Errc::kDenied;
      break;
    case ENOENT:
    case ENOTDIR:
      code = Errc::kNotFound;
      break;
    case EEXIST:
      code = Errc::kExists;
      break;
    default:
      break;
  }
  return Error{code, sys_errno, std::move(context)};
}

Error current_exception_error() noexcept {
  try {
    try {
      throw;
    } catch (const std::bad_alloc&) {
      throw;
    } catch (const std::system_error& e) {
      if (e.code() != std::errc::resource_unavailable_try_again) return {Errc::kIo, 0, e.what()};
      return {Errc::kIo, 0, "cannot start a thread: check the limits on processes and memory"};
    } catch (const std::exception& e) {
      return {Errc::kIo, 0, e.what()};
    }
  } catch (const std::bad_alloc&) {
    return {Errc::kIo, 0, "out of memory"};  // fits in the string itself
  }
}

}  // namespace spool
