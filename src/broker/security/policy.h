#pragma once
/// Authorization policies for the rows of the dispatch table. A policy runs before anything else
/// looks at the request. Its admit() returns false after it has answered with a denial.

#include <concepts>
#include <string_view>

#include "broker/handlers/handlers.h"
#include "broker/security/access.h"

namespace spool::broker::policy {

template <class P, class Request>
concept For = requires(const Context& context, const Request& request) {
  { P::admit(context, request) } -> std::same_as<bool>;
};

/// Needs no right.
struct Open {
  static bool admit(const Context&, const auto&) { return true; }
};

/// The request can succeed in part, so its handler authorizes each resource that it names or lists.
struct PerResource : Open {};

// Responses that repeat an error for each item of the request.
void deny_items(kafka::OffsetCommitResponse& out, const kafka::OffsetCommitRequest& request,
                kafka::ErrorCode error);
void deny_items(kafka::TxnOffsetCommitResponse& out, const kafka::TxnOffsetCommitRequest& request,
                kafka::ErrorCode error);
void deny_items(kafka::ElectLeadersResponse& out, const kafka::ElectLeadersRequest& request,
                kafka::ErrorCode error);
void deny_items(kafka::AlterPartitionReassignmentsResponse& out,
                const kafka::AlterPartitionReassignmentsRequest& request, kafka::ErrorCode error);
void deny_items(kafka::CreateAclsResponse& out, const kafka::CreateAclsRequest& request,
                kafka::ErrorCode error);
void deny_items(kafka::DeleteAclsResponse& out, const kafka::DeleteAclsRequest& request,
                kafka::ErrorCode error);
void deny_items(kafka::AlterClientQuotasResponse& out,
                const kafka::AlterClientQuotasRequest& request, kafka::ErrorCode error);
void deny_items(kafka::AlterUserScramCredentialsResponse& out,
                const kafka::AlterUserScramCredentialsRequest& request, kafka::ErrorCode error);
/// Any other response must have a top-level error code.
template <class Response>
  requires requires { &Response::error_code; }
void deny_items(Response&, const auto&, kafka::ErrorCode) {}

/// The whole request needs these rights, in order, on its transactional id, its group or the
/// cluster. The handler authorizes any topics.
template <class Response, const Right&... kNeeded>
class Needs {
 public:
  template <class Request>
  static bool admit(const Context& context, const Request& request) {
    static_assert(Request::kApi.key == Response::kApi.key && sizeof...(kNeeded) > 0);
    return (pass(context, request, denial(context, kNeeded, resource<kNeeded.type>(request))) &&
            ...);
  }

 private:
  template <right::Type kType>
  static std::string_view resource([[maybe_unused]] const auto& request) {
    if constexpr (kType == right::Type::kGroup) {
      return request.group_id;
    } else if constexpr (kType == right::Type::kTransactionalId) {
      return request.transactional_id;
    } else {
      static_assert(kType == right::Type::kCluster);
      return security::kClusterResource;
    }
  }

  static bool pass(const Context& context, const auto& request, kafka::ErrorCode error) {
    if (error == kafka::ErrorCode::kNone) return true;
    Response out;
    if constexpr (requires { out.error_code; }) out.error_code = error;
    if constexpr (requires { out.error_message; }) out.error_message = kDeniedMessage;
    deny_items(out, request, error);
    context.reply(out);
    return false;
  }
};

/// Requests of producers and transaction coordinators, whose rights depend on their version or
/// content. The handler authorizes any topics.
struct Transactional {
  static bool admit(const Context& context, const kafka::ProduceRequest& request);
  static bool admit(const Context& context, const kafka::InitProducerIdRequest& request);
  static bool admit(const Context& context, const kafka::AddPartitionsToTxnRequest& request);
  static bool admit(const Context& context, const kafka::WriteTxnMarkersRequest& request);
};

}  // namespace spool::broker::policy
