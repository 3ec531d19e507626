#include "server/node/kubernetes_api.h"

#include <fmt/format.h>

#include <cstdlib>
#include <initializer_list>
#include <utility>

#include "base/parse_number.h"
#include "base/text.h"
#include "server/families/json/text.h"
#include "storage/disk/file.h"

namespace server {
namespace {

// The kubelet replaces both files from time to time.
constexpr char kPodTokenFile[] = "/var/run/secrets/kubernetes.io/serviceaccount/token";
constexpr char kPodAuthorityFile[] = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt";
constexpr std::string_view kPodNameLabel = "statefulset.kubernetes.io/pod-name";
constexpr std::string_view kTermAnnotation = "loomcache/master-term";
constexpr std::string_view kFieldManager = "loomcache";

using JsonPath = std::initializer_list<std::string_view>;

std::optional<json::Node> JsonAt(json::Node node, JsonPath path, json::Kind kind) {
  for (const std::string_view name : path) {
    if (node.kind() != json::Kind::kObject) return std::nullopt;
    const std::optional<json::Child> child = node.Find(name);
    if (!child) return std::nullopt;
    node = child->node;
  }
  if (node.kind() != kind) return std::nullopt;
  return node;
}

std::string JsonTextAt(json::Node node, JsonPath path) {
  const std::optional<json::Node> found = JsonAt(node, path, json::Kind::kString);
  return found ? std::string(found->string()) : "";
}

std::string JsonQuoted(std::string_view text) {
  std::string packed;
  json::PackString(text, packed);
  return json::ToText(json::Node(packed.data()));
}

std::string UrlOfNamespace(const std::string& name) {
  const char* const host = std::getenv("KUBERNETES_SERVICE_HOST");
  const char* const port = std::getenv("KUBERNETES_SERVICE_PORT");
  if (host == nullptr || port == nullptr) return "";
  const bool is_ipv6 = std::string_view(host).find(':') != std::string_view::npos;
  return fmt::format("https://{}:{}/api/v1/namespaces/{}/",
                     is_ipv6 ? fmt::format("[{}]", host) : host, port, name);
}

std::optional<std::string> OtherManagersOf(json::Node object) {
  const auto entries = JsonAt(object, {"metadata", "managedFields"}, json::Kind::kArray);
  if (!entries) return std::nullopt;
  bool has_own = false;
  std::string others;
  for (json::Cursor entry(*entries); entry.Next();) {
    if (JsonTextAt(entry.value(), {"manager"}) == kFieldManager) {
      has_own = true;
    } else {
      others += (others.empty() ? "" : ",") + json::ToText(entry.value());
    }
  }
  if (!has_own) return std::nullopt;
  return "[" + others + "]";
}

KubernetesApi::Result<KubernetesApi::Service> ParseService(const std::string& name,
                                                           std::string_view text) {
  const json::Parsed parsed = json::ParseText(text);
  if (!parsed.error.empty())
    return std::unexpected<std::string>("Kubernetes' API answers with no JSON");
  const json::Node object = parsed.node();
  std::string version = JsonTextAt(object, {"metadata", "resourceVersion"});
  // A write without the version would not be fenced.
  if (version.empty())
    return std::unexpected<std::string>("Kubernetes' API answers with no Service");
  const std::string term = JsonTextAt(object, {"metadata", "annotations", kTermAnnotation});
  return KubernetesApi::Service{
      .name = name,
      .version = std::move(version),
      .selection = {.pod = JsonTextAt(object, {"spec", "selector", kPodNameLabel}),
                    .term = base::ParseNumber<uint64_t>(term).value_or(0)},
      .other_managers = OtherManagersOf(object)};
}

}  // namespace

KubernetesApi::KubernetesApi(const std::string& namespace_name)
    : url_(UrlOfNamespace(namespace_name)), client_(kPodAuthorityFile) {}

KubernetesApi::Result<bool> KubernetesApi::IsReady(const std::string& pod) {
  const auto body = Call("pods/" + pod, "", /*tolerated=*/404);
  if (!body) return std::unexpected(body.error());
  if (!*body) return false;
  const json::Parsed parsed = json::ParseText(**body);
  if (!parsed.error.empty())
    return std::unexpected<std::string>("Kubernetes' API answers with no JSON");
  if (!JsonTextAt(parsed.node(), {"metadata", "deletionTimestamp"}).empty()) return false;
  const auto conditions = JsonAt(parsed.node(), {"status", "conditions"}, json::Kind::kArray);
  if (!conditions) return false;
  for (json::Cursor each(*conditions); each.Next();) {
    if (JsonTextAt(each.value(), {"type"}) == "Ready")
      return JsonTextAt(each.value(), {"status"}) == "True";
  }
  return false;
}

KubernetesApi::Result<KubernetesApi::Service> KubernetesApi::Read(const std::string& service) {
  const auto body = Call("services/" + service, "", /*tolerated=*/0);
  if (!body) return std::unexpected(body.error());
  return ParseService(service, body->value_or(""));
}

KubernetesApi::Result<std::optional<KubernetesApi::Service>> KubernetesApi::Select(
    const Service& service, const Selection& selection) {
  return Patch(
      service,
      fmt::format(R"({{"metadata":{{"resourceVersion":{},"annotations":{{"{}":"{}"}}}},)"
                  R"("spec":{{"selector":{{"{}":{}}}}}}})",
                  JsonQuoted(service.version), kTermAnnotation, selection.term, kPodNameLabel,
                  selection.pod.empty() ? "null" : JsonQuoted(selection.pod)));
}

KubernetesApi::Result<std::optional<KubernetesApi::Service>> KubernetesApi::Disown(
    const Service& service) {
  if (!service.other_managers) return service;
  return Patch(service, fmt::format(R"({{"metadata":{{"resourceVersion":{},"managedFields":{}}}}})",
                                    JsonQuoted(service.version), *service.other_managers));
}

KubernetesApi::Result<std::optional<KubernetesApi::Service>> KubernetesApi::Patch(
    const Service& service, const std::string& patch) {
  const auto body = Call("services/" + service.name, patch, /*tolerated=*/409);
  if (!body) return std::unexpected(body.error());
  if (!*body) return std::nullopt;
  Result<Service> changed = ParseService(service.name, **body);
  if (!changed) return std::unexpected(changed.error());
  return std::optional(std::move(*changed));
}

KubernetesApi::Result<std::optional<std::string>> KubernetesApi::Call(const std::string& object,
                                                                      const std::string& patch,
                                                                      int tolerated) {
  if (url_.empty())
    return std::unexpected<std::string>("KUBERNETES_SERVICE_HOST or its port is not set");
  const auto token = storage::SystemDisk().ReadAll(kPodTokenFile);
  if (!token) return std::unexpected(fmt::format("cannot read {}", kPodTokenFile));
  HttpsClient::Request request{
      .url = url_ + object,
      .headers = {fmt::format("Authorization: Bearer {}", base::Trim(*token)),
                  "Accept: application/json", "User-Agent: loomcache"},
      .body = patch};
  if (!patch.empty()) {
    request.method = "PATCH";
    request.url += fmt::format("?fieldManager={}", kFieldManager);
    request.headers.emplace_back("Content-Type: application/merge-patch+json");
  }
  auto response = client_.Send(request);
  if (!response) return std::unexpected("Kubernetes' API cannot be reached: " + response.error());
  if (response->status == 200) return std::optional(std::move(response->body));
  if (response->status == tolerated) return std::nullopt;
  const json::Parsed status = json::ParseText(response->body);
  const std::string message = status.error.empty() ? JsonTextAt(status.node(), {"message"}) : "";
  return std::unexpected(fmt::format("Kubernetes' API answers {} to {} {}: {}", response->status,
                                     request.method, object, JsonQuoted(message.substr(0, 500))));
}

}  // namespace server
