#include "cli/endpoint.h"

#include <fmt/format.h>

#include "backend/directory/directory_backend.h"
#include "backend/kafka/kafka_backend.h"
#include "cli/cluster.h"

namespace spool {
namespace {

Result<NativeClient> read_native_client() {
  const std::string value = environment("SPOOL_NATIVE_CLIENT").value_or("auto");
  if (value == "auto") return NativeClient::kAuto;
  if (value == "minimal") return NativeClient::kMinimal;
  if (value == "off") return NativeClient::kOff;
  return fail(Errc::kUsage,
              fmt::format("SPOOL_NATIVE_CLIENT must be auto, minimal or off, not '{}'", value));
}

}  // namespace

Result<std::unique_ptr<Backend>> Endpoint::open(Intent mode) const {
  if (cluster) {
    TRY_ASSIGN(const NativeClient native, read_native_client());
    return std::make_unique<KafkaBackend>(ClusterCommon{common, *cluster}.client(), native,
                                          environment("TMPDIR").value_or("/tmp"),
                                          common.timeout_ms);
  }
  const Store::Options options = store_options(common);
  auto store = mode == Intent::kRead
                   ? Store::open(options, common.dir)
                   : Store::open_for_writing(options, common.dir, mode == Intent::kCreate);
  if (!store) return fail(explain_open_error(store.error(), common.dir));
  return std::make_unique<DirectoryBackend>(std::move(*store), options, common.verbose);
}

Result<Endpoint> read_endpoint(std::string_view command, const Args& args) {
  TRY_ASSIGN(const bool on_cluster, asks_for_cluster(command, args));
  if (on_cluster) {
    TRY_ASSIGN(const ClusterCommon cluster, read_cluster_common(args));
    return Endpoint{cluster.common, cluster.settings, cluster.read_committed};
  }
  TRY_ASSIGN(const Common common, read_common(args));
  return Endpoint{common, std::nullopt, args.value("isolation-level") != "read_uncommitted"};
}

Result<Endpoint> cluster_endpoint(const Args& args, const std::string& servers) {
  TRY_ASSIGN(const ClusterCommon cluster, read_target_cluster(args, servers));
  return Endpoint{cluster.common, cluster.settings, cluster.read_committed};
}

int report_failure(std::string_view command, const Error& error) {
  if (error.code == Errc::kCancelled && pending_signal() != 0) die_of(pending_signal());
  return error.code == Errc::kUsage ? usage_error(command, error) : report_error(error);
}

}  // namespace spool
