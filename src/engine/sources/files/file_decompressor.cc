#include "engine/sources/files/file_decompressor.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>
#include <isa-l/igzip_lib.h>
#include <zstd.h>
#include <zstd_errors.h>

namespace spool {
namespace {

class GzipDecompressor final : public FileDecompressor {
 public:
  GzipDecompressor() { begin_member(); }

 private:
  void begin_member() {
    ::isal_inflate_init(&stream_);
    ::isal_gzip_header_init(&header_);
    stream_.crc_flag = ISAL_GZIP_NO_HDR_VER;
    in_header_ = true;
  }
  Result<Step> step(Bytes in, MutableBytes out, bool first) override {
    if (first) {
      // Tape archivers pad a file with zeros.
      const std::size_t zeros = std::min(as_text(in).find_first_not_of('\0'), in.size());
      if (zeros > 0) return Step{zeros, 0, true};
      // ISA-L would wait for ten bytes before it says so.
      if (in.size() > 1 && !as_text(in).starts_with("\x1f\x8b"))
        return fail(Errc::kInvalid, "incorrect header check");
      // It ignores the reserved flags, which may announce a field that it would misread.
      if (in.size() > 3 && (in[3] & std::byte{0xe0}) != std::byte{0})
        return fail(Errc::kInvalid, "unknown header flags set");
      begin_member();
    }
    stream_.next_in = const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(in.data()));
    stream_.avail_in = static_cast<std::uint32_t>(in.size());
    stream_.next_out = reinterpret_cast<std::uint8_t*>(out.data());
    stream_.avail_out = static_cast<std::uint32_t>(out.size());
    // isal_inflate() would forget the first part of a header that comes in pieces.
    int code = in_header_ ? ::isal_read_gzip_header(&stream_, &header_) : ISAL_DECOMP_OK;
    in_header_ = code != ISAL_DECOMP_OK;
    if (!in_header_) code = ::isal_inflate(&stream_);
    if (code < 0)
      return fail(Errc::kInvalid, in_header_                        ? "incorrect header check"
                                  : code == ISAL_INCORRECT_CHECKSUM ? "incorrect data check"
                                                                    : "invalid compressed data");
    return Step{in.size() - stream_.avail_in, out.size() - stream_.avail_out,
                stream_.block_state == ISAL_BLOCK_FINISH};
  }

  inflate_state stream_{};
  isal_gzip_header header_{};
  bool in_header_ = true;
};

class ZstdDecompressor final : public FileDecompressor {
 private:
  Result<Step> step(Bytes in, MutableBytes out, bool /*first*/) override {
    if (!stream_) throw std::bad_alloc();
    ZSTD_inBuffer from{in.data(), in.size(), 0};
    ZSTD_outBuffer to{out.data(), out.size(), 0};
    const std::size_t code = ::ZSTD_decompressStream(stream_.get(), &to, &from);
    if (::ZSTD_getErrorCode(code) == ZSTD_error_memory_allocation) throw std::bad_alloc();
    if (::ZSTD_getErrorCode(code) == ZSTD_error_frameParameter_windowTooLarge)
      return fail(Errc::kInvalid,
                  "its window exceeds the limit of 128 MiB; use zstd -dc --long=31");
    if (::ZSTD_isError(code) != 0) return fail(Errc::kInvalid, ::ZSTD_getErrorName(code));
    return Step{from.pos, to.pos, code == 0};
  }

  std::unique_ptr<ZSTD_DCtx, decltype(&::ZSTD_freeDCtx)> stream_{::ZSTD_createDCtx(),
                                                                 ::ZSTD_freeDCtx};
};

/// A question mark stands for any byte: bzip2 has its level there.
constexpr auto kArchiveMagics = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"\x1f\x8b\x08", "gzip"},
     {"\x28\xb5\x2f\xfd", "zstd"},
     {"\x50\x2a\x4d\x18", "zstd"},  // pzstd begins so.
     {"\xfd\x37zXZ", "xz"},
     {"BZh?1AY&SY", "bzip2"},
     {"\x04\x22\x4d\x18", "lz4"},
     {"PK\x03\x04", "zip"},
     {"PAR1\x15", "Parquet"}});

/// Compares as many bytes as both have.
bool fits_magic(std::string_view start, std::string_view magic) {
  for (std::size_t at = 0; at < std::min(start.size(), magic.size()); ++at)
    if (magic[at] == '?' ? start[at] == '\n' : start[at] != magic[at]) return false;
  return true;
}

}  // namespace

std::string_view archive_format_of(std::string_view start) {
  for (const auto& [magic, name] : kArchiveMagics)
    if (start.size() >= magic.size() && fits_magic(start, magic)) return name;
  return {};
}

bool may_begin_archive(std::string_view start) {
  return std::ranges::any_of(kArchiveMagics, [&](const auto& entry) {
    return start.size() < entry.first.size() && fits_magic(start, entry.first);
  });
}

std::unique_ptr<FileDecompressor> FileDecompressor::open(std::string_view start,
                                                         const std::string& name) {
  const std::string_view format = archive_format_of(start);
  std::unique_ptr<FileDecompressor> out;
  if (format == "gzip") out = std::make_unique<GzipDecompressor>();
  if (format == "zstd") out = std::make_unique<ZstdDecompressor>();
  if (!out) return out;
  out->subject_ = name.empty() ? fmt::format("the {} data on standard input", format)
                               : fmt::format("the {} file '{}'", format, name);
  return out;
}

Buffer& FileDecompressor::input() {
  input_.consume_front(std::exchange(at_, 0));
  return input_;
}

Result<void> FileDecompressor::drain(Buffer& out, std::size_t bytes) {
  out.make_room(bytes);
  while (bytes > 0 && !needs_input()) {
    const auto done = step(input_.bytes().subspan(at_), {out.end(), bytes}, complete_);
    if (!done)
      return fail(Errc::kInvalid,
                  fmt::format("cannot decompress {}: {}", subject_, done.error().context));
    at_ += done->read;
    out.resize(out.size() + done->written);
    bytes -= done->written;
    complete_ = done->complete;
    full_ = bytes == 0 && !complete_;
    // What is intact is stored before any corruption after it is reported.
    if (done->written > 0) break;
  }
  return {};
}

Result<void> FileDecompressor::end() const {
  if (complete_) return {};
  return fail(Errc::kInvalid, fmt::format("{} is truncated", subject_));
}

}  // namespace spool
