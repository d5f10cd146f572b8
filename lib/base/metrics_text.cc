#include "base/metrics_text.h"

#include <fmt/format.h>

#include "base/printable.h"

namespace spool {

void MetricsText::family(std::string_view name, std::string_view type, std::string_view help) {
  name_ = name;
  out_ += fmt::format("# HELP {} {}\n# TYPE {} {}\n", name, help, name, type);
}

void MetricsText::head(const Labels& labels, std::string_view suffix) {
  out_ += name_;
  out_ += suffix;
  char next = '{';
  for (const auto& [name, text] : labels) {
    out_ += std::exchange(next, ',');
    out_ += name;
    out_ += "=\"";
    for (const char c : printable(text, "\n\t")) {
      if (c == '"' || c == '\\') out_ += '\\';
      c == '\n' ? out_ += "\\n" : out_ += c;
    }
    out_ += '"';
  }
  if (next == ',') out_ += '}';
}

void MetricsText::value(const Labels& labels, double number, std::string_view suffix) {
  head(labels, suffix);
  out_ += fmt::format(" {}\n", number);
}

void MetricsText::value(const Labels& labels, std::int64_t number, std::string_view suffix) {
  head(labels, suffix);
  out_ += fmt::format(" {}\n", number);
}

}  // namespace spool
