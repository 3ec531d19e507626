// Tracks the scripts that a peer has been sent. The peer may have restarted, or missed a client's
// SCRIPT LOAD. The source therefore travels ahead of the first EVALSHA for each partition, because
// only the calls for one partition keep their order between the peer's threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "server/partition/execution/partition_call.h"
#include "server/scripting/library.h"

namespace server {

class SentScripts {
 public:
  struct Completion {
    std::vector<scripting::Library::EntryPtr> sources;  // To be sent before the call.
    std::optional<PartitionCall> call;                  // To be sent instead of it.
  };

  // Whether the call contains EVAL, EVALSHA or their read-only variants.
  static bool Concern(const PartitionCall& call);
  // Also adds the source of each EVAL to `library`, because the client may use EVALSHA next.
  Completion Complete(uint32_t partition, const PartitionCall& call, scripting::Library& library);

 private:
  using Known = std::weak_ptr<scripting::Library::Entry>;

  void Forget();
  void Learn(std::string_view source, scripting::Library& library);

  uint64_t generation_ = 0;  // The library's generation when it was last used.
  std::unordered_map<std::string, Known> digests_;  // Each is followed by a partition's id.
  std::unordered_map<size_t, Known> learnt_;        // Hashes of sources.
};

}  // namespace server
