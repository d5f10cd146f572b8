#include "net/x500_name.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include <fmt/format.h>

namespace spool::net {
namespace {

constexpr auto kX500Keywords = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"2.5.4.3", "CN"},
    {"2.5.4.6", "C"},
    {"2.5.4.7", "L"},
    {"2.5.4.8", "ST"},
    {"2.5.4.9", "STREET"},
    {"2.5.4.10", "O"},
    {"2.5.4.11", "OU"},
    {"0.9.2342.19200300.100.1.1", "UID"},
    {"0.9.2342.19200300.100.1.25", "DC"},
});
constexpr std::array kX500TextTypes = {V_ASN1_PRINTABLESTRING, V_ASN1_T61STRING, V_ASN1_IA5STRING,
                                       V_ASN1_BMPSTRING, V_ASN1_UTF8STRING};

std::string escape_x500(std::string_view text) {
  constexpr std::string_view kSpecial = R"(,=+<>#;"\)";
  const std::size_t first = text.find_first_not_of(" \r");
  const std::size_t last = text.find_last_not_of(" \r");
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (i < first || i > last || kSpecial.find(text[i]) != std::string_view::npos) out += '\\';
    out += text[i] == '\0' ? "\\00" : text.substr(i, 1);
  }
  return out;
}

std::string x500_attribute(const OpenSsl& o, const X509_NAME_ENTRY* entry) {
  const ASN1_OBJECT* const type = o.X509_NAME_ENTRY_get_object(entry);
  const int oid_size = std::max(o.OBJ_obj2txt(nullptr, 0, type, 1), 0);
  std::string oid(static_cast<std::size_t>(oid_size), '\0');
  o.OBJ_obj2txt(oid.data(), oid_size + 1, type, 1);
  const auto* const keyword =
      std::ranges::find_if(kX500Keywords, [&](const auto& k) { return k.first == oid; });
  const bool known = keyword != kX500Keywords.end();
  std::string out = fmt::format("{}=", known ? keyword->second : std::string_view(oid));

  const ASN1_STRING* const value = o.X509_NAME_ENTRY_get_data(entry);
  unsigned char* bytes = nullptr;
  int size = known && std::ranges::count(kX500TextTypes, value->type) > 0
                 ? o.ASN1_STRING_to_UTF8(&bytes, value)
                 : -1;
  if (size >= 0) {
    out += escape_x500({reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size)});
  } else {
    size = o.i2d_ASN1_PRINTABLE(value, &bytes);
    out += '#';
    for (int i = 0; i < size; ++i)
      out += fmt::format("{:02x}", bytes[i]);
  }
  o.CRYPTO_free(bytes, "", 0);
  return out;
}

}  // namespace

std::string x500_name(const OpenSsl& o, const X509_NAME* name) {
  const auto rdn_of = [&](int i) { return o.X509_NAME_ENTRY_set(o.X509_NAME_get_entry(name, i)); };
  // The RDNs are reversed, but the attributes of a multi-valued one are not.
  std::string out;
  for (int end = o.X509_NAME_entry_count(name); end > 0;) {
    int begin = end - 1;
    while (begin > 0 && rdn_of(begin - 1) == rdn_of(begin))
      --begin;
    for (int i = begin; i < end; ++i) {
      if (!out.empty()) out += i == begin ? ',' : '+';
      out += x500_attribute(o, o.X509_NAME_get_entry(name, i));
    }
    end = begin;
  }
  return out;
}

}  // namespace spool::net
