// Requests to one HTTPS server through libcurl, over a connection that is kept between them.
// Send blocks, so it belongs on a Worker.
#pragma once

#include <atomic>
#include <expected>
#include <memory>
#include <string>
#include <vector>

namespace server {

class HttpsClient {
 public:
  struct Request {
    std::string method = "GET";
    std::string url;
    std::vector<std::string> headers = {};
    std::string body = {};
  };
  struct Response {
    int status = 0;
    std::string body;
  };

  // Trusts only the authorities in that file, which it reads again for each new connection.
  explicit HttpsClient(std::string authorities_file);

  // Fails after 5 s, and for a response of over 4 MiB. One thread at a time may call it.
  std::expected<Response, std::string> Send(const Request& request);
  // Makes the running request and all later ones fail within a second. Any thread may call it.
  void Cancel() { is_cancelled_ = true; }

 private:
  const std::string authorities_file_;
  std::atomic<bool> is_cancelled_ = false;
  const std::unique_ptr<void, void (*)(void*)> handle_;
};

}  // namespace server
