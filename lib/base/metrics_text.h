#pragma once
/// Writes metrics in Prometheus' text format.

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

namespace spool {

class MetricsText {
 public:
  using Labels = std::initializer_list<std::pair<std::string_view, std::string_view>>;

  /// Begins one; all its values follow. `type`: counter, gauge, histogram.
  void family(std::string_view name, std::string_view type, std::string_view help);
  /// `suffix` is put behind the name of the family.
  void value(const Labels& labels, double number, std::string_view suffix = {});
  void value(const Labels& labels, std::int64_t number, std::string_view suffix = {});
  [[nodiscard]] std::string take() { return std::move(out_); }

 private:
  void head(const Labels& labels, std::string_view suffix);

  std::string name_;
  std::string out_;
};

}  // namespace spool
