#include "server/http/console/files.h"

#include <algorithm>
#include <functional>
#include <string>

namespace server::console {
namespace {

constexpr std::string_view kFolder = "/console/";

std::string ContentTypeOf(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  return name.ends_with(".svg") ? "image/svg+xml" : "text/javascript; charset=utf-8";
}

}  // namespace

bool IsConsolePath(std::string_view path) { return path == "/" || path.starts_with(kFolder); }

http::Response FileResponse(const http::Request& request) {
  const std::string name = request.path == "/" ? "index.html" : request.path.substr(kFolder.size());
  const std::span<const File> files = AllFiles();
  const auto file = std::ranges::find(files, name, &File::name);
  if (file == files.end()) return http::TextResponse(404, "there is nothing here");
  // Browsers revalidate a file that has an ETag, so an upgrade takes effect at the next visit.
  const std::string tag = '"' + std::to_string(std::hash<std::string_view>()(file->bytes)) + '"';
  if (request.Find("if-none-match") == tag) return {.status = 304, .headers = {{"ETag", tag}}};
  return {.headers = {{"Content-Type", ContentTypeOf(name)}, {"ETag", tag}},
          .body = std::string(file->bytes)};
}

http::Response Confined(http::Response response) {
  // Trusted Types make the browser refuse any attempt of the page to turn a string into markup.
  response.headers.push_back({"Content-Security-Policy",
                              "default-src 'none'; script-src 'self'; style-src 'self'; "
                              "img-src 'self'; connect-src 'self'; base-uri 'none'; "
                              "form-action 'none'; frame-ancestors 'none'; "
                              "require-trusted-types-for 'script'; trusted-types 'none'"});
  response.headers.push_back({"X-Content-Type-Options", "nosniff"});
  response.headers.push_back({"Referrer-Policy", "same-origin"});
  response.headers.push_back({"Cross-Origin-Opener-Policy", "same-origin"});
  response.headers.push_back({"Cross-Origin-Resource-Policy", "same-origin"});
  return response;
}

}  // namespace server::console
