#include "server/platform/io/https_client.h"

#include <curl/curl.h>

#include <utility>

namespace server {
namespace {

constexpr long kHttpsRequestMsMax = 5000;
constexpr size_t kHttpsResponseBytesMax = 4 << 20;

size_t AppendToResponse(char* bytes, size_t /*one*/, size_t size, void* context) {
  std::string& body = *static_cast<std::string*>(context);
  if (body.size() + size > kHttpsResponseBytesMax) return 0;
  body.append(bytes, size);
  return size;
}

int IsRequestCancelled(void* context, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return *static_cast<std::atomic<bool>*>(context) ? 1 : 0;
}

}  // namespace

HttpsClient::HttpsClient(std::string authorities_file)
    : authorities_file_(std::move(authorities_file)),
      handle_(curl_easy_init(), curl_easy_cleanup) {}

std::expected<HttpsClient::Response, std::string> HttpsClient::Send(const Request& request) {
  CURL* const curl = handle_.get();
  if (curl == nullptr) return std::unexpected<std::string>("libcurl cannot start");
  if (is_cancelled_) return std::unexpected<std::string>("the request is cancelled");
  curl_slist* headers = nullptr;
  for (const std::string& header : request.headers)
    headers = curl_slist_append(headers, header.c_str());
  Response response;
  char reason[CURL_ERROR_SIZE] = "";

  curl_easy_setopt(curl, CURLOPT_URL, request.url.c_str());
  curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
  if (!request.body.empty()) curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.c_str());
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, AppendToResponse);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &response.body);
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, reason);

  curl_easy_setopt(curl, CURLOPT_CAINFO, authorities_file_.c_str());
  curl_easy_setopt(curl, CURLOPT_CAPATH, static_cast<const char*>(nullptr));
  curl_easy_setopt(curl, CURLOPT_CA_CACHE_TIMEOUT, 0L);
  curl_easy_setopt(curl, CURLOPT_PROXY, "");  // Ignores the environment's.
  // HTTP/2 would keep a silent connection after a timeout.
  curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});

  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, kHttpsRequestMsMax);
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L);  // The timeout holds for a silent DNS server too.
  curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, IsRequestCancelled);
  curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &is_cancelled_);

  const CURLcode code = curl_easy_perform(curl);
  long status = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
  curl_easy_reset(curl);  // Forgets the pointers, and keeps the connection.
  curl_slist_free_all(headers);
  if (code != CURLE_OK)
    return std::unexpected(std::string(reason[0] != '\0' ? reason : curl_easy_strerror(code)));
  response.status = static_cast<int>(status);
  return response;
}

}  // namespace server
