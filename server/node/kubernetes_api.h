// The calls to Kubernetes' API by which a pod narrows a Service to one pod of its StatefulSet.
// They block, so they belong on a Worker. An error is a sentence for the log.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include "server/platform/io/https_client.h"

namespace server {

class KubernetesApi {
 public:
  template <typename Value>
  using Result = std::expected<Value, std::string>;

  struct Selection {
    std::string pod;    // Empty: all pods.
    uint64_t term = 0;  // Of the newest master for which it was written.
    bool operator==(const Selection&) const = default;
  };
  struct Service {
    std::string name;
    std::string version;
    Selection selection;
    // The list `managedFields` without our own entry. Nullopt if it has no such entry.
    std::optional<std::string> other_managers;
  };

  // Finds the API by the variables and files that Kubernetes gives a pod.
  explicit KubernetesApi(const std::string& namespace_name);

  // Whether Services send clients to that pod. A pod that does not exist is not ready.
  Result<bool> IsReady(const std::string& pod);
  Result<Service> Read(const std::string& service);

  // These two return the changed Service, or nullopt if it has changed since it was read.
  Result<std::optional<Service>> Select(const Service& service, const Selection& selection);
  // Gives up the ownership of the fields that Select has written. Server-side apply takes a
  // selector for one value, so Helm and kubectl would otherwise fail with a conflict.
  Result<std::optional<Service>> Disown(const Service& service);

  void Cancel() { client_.Cancel(); }  // Any thread.

 private:
  // Returns the body, or nullopt for the status `tolerated`. With a `patch`, it writes.
  Result<std::optional<std::string>> Call(const std::string& object, const std::string& patch,
                                          int tolerated);
  Result<std::optional<Service>> Patch(const Service& service, const std::string& patch);

  const std::string url_;  // Of the namespace. Empty outside a pod.
  HttpsClient client_;
};

}  // namespace server
