// libFuzzer target: an HTTP connection accepts the same requests whole and in pieces, and no header
// breaks the code that reads it. tests/run fuzz builds and runs it.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/http/protocol/conversation.h"
#include "server/http/protocol/key_request.h"
#include "server/http/protocol/target.h"
#include "tests/fuzz/require.h"

namespace {

namespace http = server::http;

class HttpTranscript final : public http::Conversation::Handler {
 public:
  // Returns all that the server takes from the requests. Refusals are left out, because a request
  // with two faults may be refused for either.
  std::string Read(std::string_view wire, size_t piece_bytes) {
    for (size_t at = 0; at < wire.size(); at += piece_bytes) {
      conversation_.Receive(wire.substr(at, piece_bytes), 0);
      while (!conversation_.TakeOutput().empty()) conversation_.OnSent(0);
    }
    return seen_;
  }

 private:
  static constexpr http::Conversation::Limits kLimits = {.head_bytes_max = 512,
                                                         .body_bytes_max = 256};

  std::optional<http::Response> Refuse(const http::Request&) override { return std::nullopt; }
  int64_t UnixTime() override { return 0; }

  void OnRequest(http::Request request) override {
    Require(request.body.size() <= kLimits.body_bytes_max);
    Note(std::to_string(static_cast<int>(request.method)));
    Note(request.path);
    Note(request.query);
    for (const http::Header& header : request.headers) {
      Require(http::IsToken(header.name));
      Require(http::IsFieldText(header.value));
      Note(header.name);
      Note(header.value);
    }
    Note(request.body);
    if (http::IsPlainHost(request.Find("host").value_or(""))) Note("plain host");
    if (const auto login = http::ParseBasic(request.Find("authorization").value_or(""))) {
      Note(login->user);
    }
    if (http::ResourceOf(request.path)) NoteCommand(request);
    conversation_.Answer({}, 0);
  }

  void NoteCommand(const http::Request& request) {
    const auto parsed = http::ParseKeyRequest(request);
    if (!parsed) return Note(parsed.error().what);
    for (const std::string& word : http::CommandFor(*parsed, request.body)) Note(word);
  }

  void Note(std::string_view text) { (seen_ += '[').append(text) += ']'; }

  http::Conversation conversation_{*this, kLimits, 0};
  std::string seen_;
};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size < 2) return 0;
  const std::string_view wire(reinterpret_cast<const char*>(data) + 1, size - 1);
  const std::string whole = HttpTranscript().Read(wire, wire.size());
  Require(HttpTranscript().Read(wire, size_t{1} + data[0] % 64) == whole);
  return 0;
}
