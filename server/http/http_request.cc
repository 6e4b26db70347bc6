#include "server/http/http_request.h"

#include <fmt/format.h>
#include <http_parser.h>

#include <algorithm>

#include "base/memory_budgets.h"
#include "base/text.h"

namespace cartwheel {

std::string_view HttpRequest::Header(std::string_view name) const {
  const auto found = headers.find(name);
  return found != headers.end() ? std::string_view(found->second) : "";
}

HttpResponse HttpLine(int status, std::string_view line) {
  return {status, WithoutControls(line) + "\n"};
}

std::string HttpHead(const HttpResponse& response, std::optional<size_t> length) {
  return fmt::format(
      "HTTP/1.1 {} {}\r\nContent-Type: {}\r\n{}\r\nConnection: close\r\n"
      "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n"
      "Cross-Origin-Resource-Policy: same-origin\r\n{}\r\n",
      response.status, http_status_str(static_cast<http_status>(response.status)), response.type,
      length ? fmt::format("Content-Length: {}", *length) : "Transfer-Encoding: chunked",
      response.more_headers);
}

HttpReader::HttpReader() : parser_(std::make_unique<http_parser>()) {
  http_parser_init(parser_.get(), HTTP_REQUEST);
  parser_->data = this;
}

HttpReader::~HttpReader() = default;

void HttpReader::EndHeader() {
  if (!value_) return;
  value_->erase(value_->find_last_not_of(" \t") + 1);
  const auto [at, is_new] = request_.headers.try_emplace(LowerCase(name_), *value_);
  if (!is_new) at->second += "," + *value_;
  name_.clear();
  value_.reset();
}

void HttpReader::EndHead() {
  EndHeader();
  has_head_ = true;
  request_.method = http_method_str(static_cast<http_method>(parser_->method));
  request_.path = target_.substr(0, target_.find('?'));
  request_.query = target_.substr(std::min(request_.path.size() + 1, target_.size()));
  request_.body_bytes = (parser_->flags & F_CONTENTLENGTH) != 0 ? parser_->content_length : 0;
  if (request_.headers.contains("transfer-encoding")) {
    refusal_ = HttpLine(411, "a request with a body needs Content-Length");
  } else if (request_.body_bytes > kMostHttpBodyBytes) {
    refusal_ = HttpLine(413, fmt::format("a request may have {} MiB", kMostHttpBodyBytes >> 20));
  }
}

std::string_view HttpReader::Feed(std::string_view bytes) {
  http_parser_settings settings{};
  settings.on_url = [](http_parser* parser, const char* at, size_t length) {
    static_cast<HttpReader*>(parser->data)->target_.append(at, length);
    return 0;
  };
  settings.on_header_field = [](http_parser* parser, const char* at, size_t length) {
    auto* const self = static_cast<HttpReader*>(parser->data);
    self->EndHeader();
    self->name_.append(at, length);
    return 0;
  };
  settings.on_header_value = [](http_parser* parser, const char* at, size_t length) {
    std::optional<std::string>& value = static_cast<HttpReader*>(parser->data)->value_;
    (value ? *value : value.emplace()).append(at, length);
    return 0;
  };
  settings.on_headers_complete = [](http_parser* parser) {
    static_cast<HttpReader*>(parser->data)->EndHead();
    return 2;  // the parser stops behind the head
  };
  const size_t allowed = std::min(bytes.size(), kMostHeadBytes - head_bytes_);
  const size_t taken = http_parser_execute(parser_.get(), &settings, bytes.data(), allowed);
  head_bytes_ += taken;
  if (refusal_) return {};
  if (const http_errno error = HTTP_PARSER_ERRNO(parser_); error != HPE_OK) {
    refusal_ = HttpLine(
        400, fmt::format("this port speaks plain HTTP/1.1: {}", http_errno_description(error)));
  } else if (!has_head_ && head_bytes_ == kMostHeadBytes) {
    refusal_ = HttpLine(431, fmt::format("a request's head may have {} KiB", kMostHeadBytes >> 10));
  }
  return bytes.substr(taken);
}

}  // namespace cartwheel
