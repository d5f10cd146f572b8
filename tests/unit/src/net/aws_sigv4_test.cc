#include "net/aws_sigv4.h"

#include <gtest/gtest.h>

namespace spool::net {
namespace {

// The expected signatures were computed by botocore's SigV4Auth and SigV4QueryAuth.
class Sigv4Test : public ::testing::Test {
 protected:
  Sigv4Signer signer_{"AKIDEXAMPLE", "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY", "us-east-1",
                      "service", TimestampMs(1440938160000)};
  Sigv4Request request_{"GET",
                        "/",
                        {},
                        {{"host", "example.amazonaws.com"}, {"x-amz-date", signer_.date()}},
                        "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"};
};

TEST_F(Sigv4Test, SignsHeaders) {
  EXPECT_EQ(signer_.authorization(request_).value(),
            "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/service/aws4_request, "
            "SignedHeaders=host;x-amz-date, "
            "Signature=5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31");
}

TEST_F(Sigv4Test, CanonicalizesTheQueryAndHeaders) {
  request_.query = {{"id", "a+b/c= d"}, {"a-b", ""}, {"a", "\u00e9"}, {"a:", "1"}};
  request_.headers["my-header"] = "  a   b ";
  EXPECT_EQ(request_.query_string(), "a=%C3%A9&a%3A=1&a-b=&id=a%2Bb%2Fc%3D%20d");
  EXPECT_EQ(signer_.signature(request_).value(),
            "c6a296edab40eadf5593ad52eb156c5704c630abf9bf20153d0fceb1eb1e9de1");
}

TEST_F(Sigv4Test, PresignsAQuery) {
  signer_.service = "kafka-cluster";
  request_.headers = {{"host", "kafka.us-east-1.amazonaws.com"}};
  request_.query = {{"Action", "kafka-cluster:Connect"},
                    {"X-Amz-Algorithm", "AWS4-HMAC-SHA256"},
                    {"X-Amz-Credential", signer_.credential()},
                    {"X-Amz-Date", signer_.date()},
                    {"X-Amz-Expires", "900"},
                    {"X-Amz-SignedHeaders", request_.header_names()}};
  EXPECT_EQ(signer_.signature(request_).value(),
            "c413a83bc64a339e31a5e5e9ed99d778ff843206b427540cafa5122c01e3e993");
}

}  // namespace
}  // namespace spool::net
