#pragma once
/// Results by value: every call of lib that can fail returns Result<T>.

#include <expected>
#include <string>
#include <utility>
#include <vector>

namespace spool {

/// What went wrong, as far as a caller can act on it. The program maps each to one exit status.
enum class Errc {
  kIo,           ///< the system refused; sys_errno says why
  kNoSpace,      ///< ENOSPC, EDQUOT, EFBIG
  kDenied,       ///< EACCES, EPERM, EROFS
  kCorrupt,      ///< bytes on disk break the format and whole data follows them
  kNotFound,     ///< topic, partition or directory is not there
  kDeleted,      ///< it was there and was deleted, or made again under another id
  kExists,       ///< it is there already
  kConflict,     ///< owned by somebody else
  kServed,       ///< a spool server has the directory: ask it instead
  kRebalancing,  ///< a group is rebalancing or changing coordinator: commit again later
  kUnreachable,  ///< no server answers there, or it went away
  kOutOfRange,   ///< an offset outside the log
  kUnsupported,  ///< known, and not done here (file system, format version)
  kInvalid,      ///< input does not fit
  kTooLarge,     ///< a named limit is passed
  kTimeout,
  kCancelled,
  kUsage,         ///< the caller's options make no sense
  kLoginRefused,  ///< a broker or a token issuer refused the credentials
  kFenced,  ///< the producer's epoch is over: its transaction timed out, or another has its id
  kProducerLost,  ///< the broker has forgotten the producer, or its transaction must be aborted
};

/// What cures an error.
enum class Recovery {
  kRetry,     ///< waiting
  kNewEpoch,  ///< a new producer epoch, and sending again what was not committed
  kStop,      ///< only the user
};
[[nodiscard]] Recovery recovery_of(Errc code);

/// A cause that some callers treat differently from others of the same Errc.
enum class Cause {
  kOther,
  kDisconnected,    ///< the peer closed a connection that it had accepted
  kNameMismatch,    ///< the peer's certificate is for another host
  kRewound,         ///< the checkpoint was moved back, so the command must open its file again
  kNoTransactions,  ///< a cluster refuses to give this user transactions
  kProgramFailed,   ///< of Errc::kCancelled: the user's program has failed, or was stopped
};

/// Remedies, each printed on a `hint:` line; empty ones are left out. A command to paste ends its
/// hint, after "run: ".
using Hints = std::vector<std::string>;
/// "TEXT; HINT; HINT".
[[nodiscard]] std::string with_hints(std::string text, const Hints& hints);

/// One failure. `context` is a sentence part without a final stop; it names file and position.
struct Error {
  Errc code = Errc::kIo;
  int sys_errno = 0;
  std::string context;
  Cause cause = Cause::kOther;
  std::string subject = {};  ///< the property or the partition that it is about, if known
  Hints hints = {};

  /// "CONTEXT: REASON" where there is a system error, else the context.
  [[nodiscard]] std::string summary() const;
  /// The summary and the hints on one line, for a log, a response or the library.
  [[nodiscard]] std::string message() const;
  /// This error, with a further hint.
  [[nodiscard]] Error with_hint(std::string hint) const;
  /// This error, with the context "PLACE: CONTEXT".
  [[nodiscard]] Error at(const std::string& place) const;
};

/// An Error for the current or the given errno; the code follows from it.
[[nodiscard, gnu::cold]] Error system_error(int sys_errno, std::string context);

/// For a handler of the exceptions that the standard library throws when memory or a thread is
/// refused. Needs no memory itself.
[[nodiscard]] Error current_exception_error() noexcept;

/// An Error on the heap. A Result therefore stays small, and TRY moves one pointer instead of
/// three strings, which saves much code and compile time. Creating or copying a box never throws:
/// without memory, or after a move, it holds "out of memory".
class ErrorBox {
 public:
  explicit ErrorBox(Error&& error) noexcept;
  ErrorBox(const ErrorBox& other) noexcept;
  ErrorBox(ErrorBox&& other) noexcept : error_(std::exchange(other.error_, nullptr)) {}
  ErrorBox& operator=(ErrorBox other) noexcept {
    std::swap(error_, other.error_);
    return *this;
  }
  ~ErrorBox() {
    if (error_ != nullptr) destroy(error_);
  }

  [[nodiscard]] Error& operator*() const noexcept { return unbox(error_); }

 private:
  // Static, so that the address of a Result does not escape and it can stay in registers.
  static void destroy(Error* error) noexcept;
  [[nodiscard]] static Error& unbox(Error* error) noexcept;

  Error* error_;
};

/// What fail() returns. It converts to any Result.
using Unexpected = std::unexpected<ErrorBox>;

template <class T = void>
class [[nodiscard]] Result : public std::expected<T, ErrorBox> {
  using Base = std::expected<T, ErrorBox>;

 public:
  using Base::Base;
  Result() {}  // NOLINT(modernize-use-equals-default): `return {}` need not clear the storage first

  [[nodiscard]] Error& error() & { return *Base::error(); }
  [[nodiscard]] const Error& error() const& { return *Base::error(); }
  [[nodiscard]] Error&& error() && { return std::move(*Base::error()); }

  /// Replaces the error, if there is one, with what `change` returns for it.
  template <class Change>
  Result map_error(const Change& change) && {
    if (!this->has_value()) error() = change(std::move(error()));
    return std::move(*this);
  }
  /// For TRY: takes the error without unboxing it.
  [[nodiscard]] Unexpected take_error() { return Unexpected(std::move(Base::error())); }
};

/// These are cold, so that the compiler spends little time and code on the paths that lead to them.
[[nodiscard, gnu::cold]] Unexpected fail(Errc code, std::string context);
[[nodiscard, gnu::cold]] Unexpected fail(Errc code, std::string context, Hints hints);
[[nodiscard, gnu::cold]] Unexpected fail(const Error& error);
[[nodiscard, gnu::cold]] Unexpected fail(Error&& error) noexcept;

}  // namespace spool

#define SPOOL_CONCAT_INNER(a, b) a##b
#define SPOOL_CONCAT(a, b) SPOOL_CONCAT_INNER(a, b)

/// Returns the error of `expr` from the enclosing function, or goes on.
#define TRY(expr)                                           \
  do {                                                      \
    if (auto try_result = (expr); !try_result) [[unlikely]] \
      return try_result.take_error();                       \
  } while (false)

/// `TRY_ASSIGN(auto x, f());` assigns the value, or returns the error.
#define TRY_ASSIGN(lhs, expr) TRY_ASSIGN_INNER(SPOOL_CONCAT(try_value_, __LINE__), lhs, expr)
#define TRY_ASSIGN_INNER(name, lhs, expr) \
  auto name = (expr);                     \
  if (!name) [[unlikely]]                 \
    return name.take_error();             \
  lhs = std::move(*name)
