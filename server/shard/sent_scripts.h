// Tracks the scripts sent to a peer since its link came up. Clients load scripts on the node they
// are connected to, so the leader may not have them. The first EVALSHA of each script is therefore
// forwarded as an EVAL with the source.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_set>

#include "server/partition/execution/partition_call.h"
#include "server/scripting/library.h"

namespace server {

class SentScripts {
 public:
  // Whether the call contains EVAL, EVALSHA or their read-only variants.
  static bool Concern(const PartitionCall& call);
  // Returns the call to send instead of `call`, or nullopt to send it unchanged. Adds the source of
  // each EVAL to `library`, because the client may use EVALSHA next.
  std::optional<PartitionCall> Complete(const PartitionCall& call, scripting::Library& library);

 private:
  void Forget();
  void Learn(const std::string& source, scripting::Library& library);

  uint64_t generation_ = 0;  // The library's generation when it was last used.
  std::unordered_set<std::string> digests_;
  std::unordered_set<size_t> learnt_;  // Hashes of sources.
};

}  // namespace server
