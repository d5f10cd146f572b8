#include "store/brokers_file.h"

#include <filesystem>

#include <fmt/format.h>

#include "base/encoding.h"
#include "base/text_file.h"
#include "io/atomic_file.h"

namespace spool {
namespace {

std::string real_path_line(const std::string& root) {
  std::error_code ignored;
  std::string out = "path ";
  append_hex(std::filesystem::canonical(root, ignored).string(), out);
  return out;
}

bool parse_brokers_line(std::string_view line, BrokersFile& out) {
  const std::string_view word = take_field(line);
  if (word == "cluster") return !out.cluster_id.assign(line).empty();
  if (word == "self") return number(line, out.self);
  if (word == "replicas") return number(line, out.replicas);
  std::int32_t id = 0;
  if (word != "node" || !number(take_field(line), id)) return false;
  BrokersFile::Node& node = out.nodes[id];
  const auto directory = Uuid::parse(take_field(line));
  node.directory = directory.value_or(Uuid());
  node.fenced = take_field(line) == "fenced";
  node.protocol = take_field(line);
  node.host = take_field(line);
  return directory && number(line, node.port);
}

}  // namespace

std::string BrokersFile::text(const std::string& root) const {
  std::string out = fmt::format("spool brokers 1\n{}\ncluster {}\nself {}\nreplicas {}\n",
                                real_path_line(root), cluster_id, self, replicas);
  for (const auto& [id, node] : nodes)
    out += fmt::format("node {} {} {} {} {} {}\n", id, node.directory.text(),
                       node.fenced ? "fenced" : "live", node.protocol, node.host, node.port);
  return with_checksum(std::move(out));
}

std::optional<BrokersFile> BrokersFile::read(Fs& fs, const std::string& root) {
  const std::string path = join_path(root, kBrokersFile);
  const std::string text = read_file(fs, path).value_or("");
  std::string_view body = version_1_body(text, "brokers", path).value_or("");
  if (next_line(body) != real_path_line(root)) return std::nullopt;
  BrokersFile out;
  while (!body.empty())
    if (!parse_brokers_line(next_line(body), out)) return std::nullopt;
  return out.nodes.contains(out.self) ? std::optional(std::move(out)) : std::nullopt;
}

}  // namespace spool
