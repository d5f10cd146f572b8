#include "base/result.h"

#include <array>
#include <cerrno>
#include <cstddef>
#include <new>
#include <system_error>

namespace spool {
namespace {

constexpr const char* kOutOfMemory = "out of memory";  // fits in a string without an allocation

}  // namespace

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

ErrorBox::ErrorBox(Error&& error) noexcept : error_(new (std::nothrow) Error(std::move(error))) {}

ErrorBox::ErrorBox(const ErrorBox& other) noexcept : error_(nullptr) {
  try {
    error_ = new Error(*other);
  } catch (const std::bad_alloc&) {
    return;  // an empty box reports that
  }
}

void ErrorBox::destroy(Error* error) noexcept {
  delete error;
}

Error& ErrorBox::unbox(Error* error) noexcept {
  if (error != nullptr) return *error;
  // Raw storage, because registering a thread's destructor needs memory. A caller may have changed
  // the previous one.
  alignas(Error) thread_local std::array<std::byte, sizeof(Error)> storage;
  return *new (storage.data()) Error{Errc::kIo, 0, kOutOfMemory};
}

Unexpected fail(Errc code, std::string context) {
  return fail(Error{code, 0, std::move(context)});
}

Unexpected fail(Errc code, std::string context, Hints hints) {
  return fail(Error{.code = code, .context = std::move(context), .hints = std::move(hints)});
}

Unexpected fail(const Error& error) {
  return fail(Error(error));
}

Unexpected fail(Error&& error) noexcept {
  return Unexpected(ErrorBox(std::move(error)));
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
    return {Errc::kIo, 0, kOutOfMemory};
  }
}

}  // namespace spool
