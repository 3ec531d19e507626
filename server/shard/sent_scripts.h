// Which scripts a node was sent while its link was up. Clients load their scripts on the node that
// they are connected to, and the leader that is to run one may never have seen it: the first
// EVALSHA of each script travels as an EVAL with its source.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <unordered_set>

#include "server/partition/partition_call.h"
#include "server/scripting/library.h"

namespace server {

class SentScripts {
 public:
  // Whether any of its commands runs a script that the client has brought.
  static bool Concern(const PartitionCall& call);
  // What is to be sent in the place of `call`; nullopt: the call as it is. Sources that pass by are
  // added to `library`, since a client that has sent EVAL may go on with EVALSHA.
  std::optional<PartitionCall> Complete(const PartitionCall& call, scripting::Library& library);

 private:
  void Forget();
  void Learn(const std::string& source, scripting::Library& library);

  uint64_t generation_ = 0;  // Of the library.
  std::unordered_set<std::string> digests_;
  std::unordered_set<size_t> learnt_;  // Hashes of sources.
};

}  // namespace server
