// The entries of ACL LOG, newest first. A denial is merged with a matching one from the last
// minute.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "server/platform/acl/selector.h"

namespace server::acl {

struct Denial {
  Denied reason = Denied::kCommand;
  std::string_view context = "toplevel";  // Or "multi", "lua".
  std::string object = {};                // The command, key or channel.
  std::string user = {};
  std::string client = {};  // Its line of CLIENT LIST.
  int64_t at_ms = 0;        // Unix time.
  // Denials::Add sets these.
  int64_t count = 1;
  int64_t id = 0;
  int64_t first_at_ms = 0;
};

class Denials {
 public:
  void Add(Denial denial, size_t kept_max);
  void Clear() { all_.clear(); }
  const std::deque<Denial>& all() const { return all_; }

 private:
  std::deque<Denial> all_;
  int64_t next_id_ = 0;
};

}  // namespace server::acl
