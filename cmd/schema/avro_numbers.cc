#include "schema/avro_numbers.h"

#include <array>
#include <avro.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/shared_library.h"

namespace spool::schema::avro {
namespace {

#define SPOOL_AVRO_FUNCTIONS(X)    \
  X(avro_generic_double_new)       \
  X(avro_generic_float_new)        \
  X(avro_generic_long_new)         \
  X(avro_reader_free)              \
  X(avro_reader_memory)            \
  X(avro_reader_memory_set_source) \
  X(avro_value_decref)             \
  X(avro_value_read)               \
  X(avro_value_write)              \
  X(avro_writer_free)              \
  X(avro_writer_memory)            \
  X(avro_writer_reset)             \
  X(avro_writer_tell)

struct LibAvro {
#define SPOOL_AVRO_MEMBER(name) decltype(&::name) name = nullptr;
  SPOOL_AVRO_FUNCTIONS(SPOOL_AVRO_MEMBER)
#undef SPOOL_AVRO_MEMBER
};

Result<LibAvro> load_libavro() {
  auto library = SharedLibrary::open("libavro.so.24", "libavro", "libavro24 or libavro23");
  if (!library)
    if (auto older = SharedLibrary::open("libavro.so.23", "", "")) library = std::move(older);
  if (!library) return fail(library.error());
  LibAvro out;
#define SPOOL_AVRO_FIND(name) library->find(#name, out.name);
  SPOOL_AVRO_FUNCTIONS(SPOOL_AVRO_FIND)
#undef SPOOL_AVRO_FIND
  TRY(library->found_all());
  return out;
}

class LibAvroNumbers final : public Numbers {
 public:
  explicit LibAvroNumbers(const LibAvro& lib) : lib_(lib) {
    const bool allocated = reader_ != nullptr && writer_ != nullptr &&
                           lib_.avro_generic_long_new(&long_, 0) == 0 &&
                           lib_.avro_generic_float_new(&float_, 0) == 0 &&
                           lib_.avro_generic_double_new(&double_, 0) == 0;
    CHECK(allocated);
  }
  LibAvroNumbers(const LibAvroNumbers&) = delete;
  LibAvroNumbers& operator=(const LibAvroNumbers&) = delete;
  ~LibAvroNumbers() override {
    for (avro_value_t* value : {&long_, &float_, &double_})
      lib_.avro_value_decref(value);
    lib_.avro_reader_free(reader_);
    lib_.avro_writer_free(writer_);
  }

  bool read(std::string_view& in, std::int64_t& n) override {
    for (std::size_t size = 1; size <= in.size(); ++size) {
      const auto byte = static_cast<unsigned char>(in[size - 1]);
      if (size == kVarlongBytesMax && byte > 1) break;
      if (byte < 0x80) return take(in, size, long_) && avro_value_get_long(&long_, &n) == 0;
    }
    return false;
  }
  bool read(std::string_view& in, float& n) override {
    return take(in, sizeof n, float_) && avro_value_get_float(&float_, &n) == 0;
  }
  bool read(std::string_view& in, double& n) override {
    return take(in, sizeof n, double_) && avro_value_get_double(&double_, &n) == 0;
  }
  void write(std::int64_t n, std::string& out) override {
    (void)avro_value_set_long(&long_, n);
    put(long_, out);
  }
  void write(float n, std::string& out) override {
    (void)avro_value_set_float(&float_, n);
    put(float_, out);
  }
  void write(double n, std::string& out) override {
    (void)avro_value_set_double(&double_, n);
    put(double_, out);
  }

 private:
  bool take(std::string_view& in, std::size_t size, avro_value_t& value) {
    if (in.size() < size) return false;
    lib_.avro_reader_memory_set_source(reader_, in.data(), std::ssize(in));
    in.remove_prefix(size);
    return lib_.avro_value_read(reader_, &value) == 0;
  }
  void put(avro_value_t& value, std::string& out) {
    lib_.avro_writer_reset(writer_);
    const int status = lib_.avro_value_write(writer_, &value);
    CHECK(status == 0);
    out.append(buffer_.data(), static_cast<std::size_t>(lib_.avro_writer_tell(writer_)));
  }

  const LibAvro& lib_;
  std::array<char, kVarlongBytesMax> buffer_{};
  avro_reader_t reader_ = lib_.avro_reader_memory("", 0);
  avro_writer_t writer_ = lib_.avro_writer_memory(buffer_.data(), kVarlongBytesMax);
  avro_value_t long_{};
  avro_value_t float_{};
  avro_value_t double_{};
};

}  // namespace

Result<std::unique_ptr<Numbers>> Numbers::open() {
  static const Result<LibAvro> loaded = load_libavro();
  if (!loaded) return fail(loaded.error());
  return std::unique_ptr<Numbers>(std::make_unique<LibAvroNumbers>(*loaded));
}

}  // namespace spool::schema::avro
