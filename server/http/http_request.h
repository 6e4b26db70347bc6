// HttpRequest: the head of one request, and the reader that takes it from a connection's bytes.
// Only this file's code sees the library http-parser. It does no I/O. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

struct http_parser;

namespace cartwheel {

struct HttpRequest {
  std::string method;
  std::string path;  // without the query
  std::string query;
  // By their names in lower case. The values of a repeated header are joined by commas.
  std::map<std::string, std::string, std::less<>> headers;
  uint64_t body_bytes = 0;

  // Of the connection.
  std::string peer;  // such as "127.0.0.1:50000"
  std::string local;
  bool is_loopback = false;
  bool has_certificate = false;

  // Empty if there is no such header.
  std::string_view Header(std::string_view name) const;
};

struct HttpResponse {
  int status = 200;
  std::string body;
  std::string_view type = "text/plain; charset=utf-8";
  std::string_view more_headers = {};  // each with its line's end
};

// A response of one line.
HttpResponse HttpLine(int status, std::string_view line);
// The status line and the headers. Without a length, the body is chunked.
std::string HttpHead(const HttpResponse& response, std::optional<size_t> length);

class HttpReader {
 public:
  static constexpr size_t kMostHeadBytes = 16 << 10;

  HttpReader();
  ~HttpReader();
  HttpReader(const HttpReader&) = delete;
  HttpReader& operator=(const HttpReader&) = delete;

  // Returns the bytes that follow the head. Call it only until the head is whole, or refused.
  std::string_view Feed(std::string_view bytes);
  bool has_head() const { return has_head_; }
  const std::optional<HttpResponse>& refusal() const { return refusal_; }
  HttpRequest& request() { return request_; }

 private:
  void EndHeader();
  void EndHead();

  std::unique_ptr<http_parser> parser_;
  HttpRequest request_;
  std::string target_;
  std::string name_;  // of the header that is being read
  std::optional<std::string> value_;
  size_t head_bytes_ = 0;
  bool has_head_ = false;
  std::optional<HttpResponse> refusal_;
};

}  // namespace cartwheel
