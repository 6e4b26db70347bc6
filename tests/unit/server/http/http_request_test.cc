#include "server/http/http_request.h"

#include <gtest/gtest.h>

#include <string>

namespace cartwheel {
namespace {

TEST(HttpReader, ReadsTheSameWhereverTheBytesAreCut) {
  const std::string_view bytes =
      "POST /commands?x=1 HTTP/1.1\r\nHOST: a:1 \r\nEmpty:\r\nTwice: 1\r\ntwice: 2\r\n"
      "Content-Length: 4\r\n\r\nbody";
  for (size_t piece = 1; piece <= bytes.size(); ++piece) {
    HttpReader reader;
    std::string body;
    for (size_t at = 0; at < bytes.size(); at += piece) {
      body += reader.has_head() ? bytes.substr(at, piece) : reader.Feed(bytes.substr(at, piece));
    }
    ASSERT_FALSE(reader.refusal().has_value()) << piece;
    const HttpRequest& request = reader.request();
    EXPECT_EQ(request.method + request.path + body, "POST/commandsbody") << piece;
    EXPECT_EQ(request.body_bytes, 4);
    const decltype(request.headers) headers = {
        {"content-length", "4"}, {"empty", ""}, {"host", "a:1"}, {"twice", "1,2"}};
    EXPECT_EQ(request.headers, headers) << piece;
  }
}

TEST(HttpLine, BeginsNoSecondLine) { EXPECT_EQ(HttpLine(503, "a\r\nb").body, "a\\x0d\\x0ab\n"); }

}  // namespace
}  // namespace cartwheel
