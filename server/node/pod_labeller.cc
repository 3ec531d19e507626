#include "server/node/pod_labeller.h"

#include <fmt/format.h>

#include <cstdlib>
#include <utility>

#include "base/parse_number.h"
#include "base/text.h"
#include "server/families/json/text.h"
#include "server/platform/io/tls_context.h"
#include "server/platform/logging/logging.h"
#include "storage/disk/file.h"

namespace server {
namespace {

constexpr char kPodTokenFile[] = "/var/run/secrets/kubernetes.io/serviceaccount/token";
constexpr char kPodAuthorityFile[] = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt";
constexpr uint64_t kLabelRequestMs = 5000;
constexpr size_t kPodBytesMax = 1 << 20;

using JsonNode = std::optional<json::Node>;

JsonNode JsonMember(const JsonNode& object, std::string_view name, json::Kind kind) {
  if (!object || object->kind() != json::Kind::kObject) return std::nullopt;
  const std::optional<json::Child> child = object->Find(name);
  return child && child->node.kind() == kind ? JsonNode(child->node) : std::nullopt;
}

std::string_view JsonString(const JsonNode& object, std::string_view name) {
  const JsonNode member = JsonMember(object, name, json::Kind::kString);
  return member ? member->string() : "";
}

// Whether a Service sends clients to the pod.
bool IsPodReady(std::string_view text) {
  using Kind = json::Kind;
  const json::Parsed pod = json::ParseText(text);
  if (!pod.error.empty() ||
      !JsonString(JsonMember(pod.node(), "metadata", Kind::kObject), "deletionTimestamp").empty())
    return false;
  const JsonNode conditions =
      JsonMember(JsonMember(pod.node(), "status", Kind::kObject), "conditions", Kind::kArray);
  if (!conditions) return false;
  for (json::Cursor each(*conditions); each.Next();) {
    if (JsonString(each.value(), "type") == "Ready")
      return JsonString(each.value(), "status") == "True";
  }
  return false;
}

bool IsKubernetesName(std::string_view name) {
  return !name.empty() &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
}

}  // namespace

std::unique_ptr<PodLabeller> PodLabeller::Make(ShardLoop& home) {
  const Settings& settings = home.settings();
  if (!settings.pod_labels_master) return nullptr;
  const char* const host = std::getenv("KUBERNETES_SERVICE_HOST");
  const char* const port_text = std::getenv("KUBERNETES_SERVICE_PORT");
  const auto port = base::ParseNumber<uint16_t>(port_text != nullptr ? port_text : "");
  if (settings.one_redis() && settings.discovery == DiscoveryKind::kDns && host != nullptr &&
      port && IsKubernetesName(settings.pod_namespace))
    return std::make_unique<PodLabeller>(home, Dialler::Target{.host = host, .port = *port});
  logging::Warn(
      "'pod-labels-master' has no effect: it needs a pod with 'cluster-view one-redis' and "
      "'discovery dns'");
  return nullptr;
}

PodLabeller::PodLabeller(ShardLoop& home, Dialler::Target api)
    : home_(home),
      api_(std::move(api)),
      labels_(home.settings().pod_name),
      dialler_(home.events(), home.resolver()) {}

void PodLabeller::Tick(uint64_t now_ms) {
  if (request_ && now_ms < request_->deadline_ms) return;
  if (request_) Finish(now_ms);
  std::optional<MasterLabels::Change> change = labels_.Next(*home_.state().topology, now_ms);
  if (!change) return;
  request_ = std::make_unique<Request>(Request{std::move(*change), now_ms + kLabelRequestMs});
  if (!IsKubernetesName(request_->change.pod)) return Fail("a host name is not that of a pod");
  dialler_.Dial(api_, [this](Dialler::Outcome, Stream stream) { Send(std::move(stream)); });
}

// The kubelet replaces both files from time to time. Under HTTP/1.0, the response has no chunks.
void PodLabeller::Send(Stream stream) {
  if (!stream) return Fail("Kubernetes' API cannot be reached");
  const auto token = storage::SystemDisk().ReadAll(kPodTokenFile);
  std::unique_ptr<TlsSession> tls = TlsContext::DialHost(api_.host, kPodAuthorityFile);
  if (!token || !tls)
    return Fail(fmt::format("cannot load {}", token ? kPodAuthorityFile : kPodTokenFile));
  const std::string body = fmt::format(R"({{"metadata":{{"labels":{{"loomcache/master":"{}"}}}}}})",
                                       request_->change.is_selected);
  std::string text = fmt::format(
      "PATCH /api/v1/namespaces/{}/pods/{}?fieldManager=loomcache HTTP/1.0\r\n"
      "Host: kubernetes.default.svc\r\nAuthorization: Bearer {}\r\n"
      "Content-Type: application/merge-patch+json\r\nContent-Length: {}\r\n\r\n{}",
      home_.settings().pod_namespace, request_->change.pod, base::Trim(*token), body.size(), body);
  Socket::User& user = *this;
  request_->socket = std::make_unique<Socket>(std::move(stream), std::move(tls), user);
  if (!request_->socket->Read(home_.events().read_buffer()) ||
      !request_->socket->Write(std::move(text), 0, [](bool) {}))
    Fail("the connection to Kubernetes' API broke");
}

void PodLabeller::OnReceived(std::string_view bytes) {
  request_->response += bytes.substr(0, kPodBytesMax - request_->response.size());
}

void PodLabeller::Fail(std::string why) {
  request_->error = std::move(why);
  request_->deadline_ms = 0;
}

void PodLabeller::Finish(uint64_t now_ms) {
  using Result = MasterLabels::Result;
  constexpr size_t kStatusBegin = sizeof "HTTP/1.0";
  dialler_.Cancel();
  const std::string_view response = request_->response;
  const size_t body = response.find("\r\n\r\n", kStatusBegin);
  const int status = body == std::string_view::npos
                         ? 0
                         : base::ParseNumber<int>(response.substr(kStatusBegin, 3)).value_or(0);
  Result result = Result::kUnready;
  if (status == 200 && IsPodReady(response.substr(body))) result = Result::kReady;
  if (status != 200 && status != 404) {
    result = Result::kFailed;
    const std::string why =
        status == 0 ? request_->error : fmt::format("Kubernetes' API answers {}", status);
    if (warnings_.IsNew(why, now_ms)) logging::Warn("the master's label is not updated: {}", why);
  }
  labels_.OnDone(request_->change, result, now_ms);
  request_.reset();
}

}  // namespace server
