// The reply of FT.INFO.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "resp/writer.h"
#include "server/families/search/queries/schema.h"

namespace server::queries {

// Of all partitions together.
struct IndexFigures {
  uint64_t documents = 0;
  uint64_t memory_bytes = 0;
  uint64_t failures = 0;
  uint64_t pending = 0;   // Keys that are not indexed yet.
  uint64_t unlinked = 0;  // Vectors that are not in a graph yet.
  uint64_t cursors = 0;
  double share_indexed = 1;
  std::string last_failure = {};
  std::string last_failed_key = {};
  bool is_stopped = false;
};

// Libraries read the reply by position, so it has items of Redis that mean nothing here. Those are
// 0 if Redis has a count there, and otherwise "nan".
void DescribeIndex(std::string_view name, const Schema& schema, const IndexFigures& figures,
                   resp::Writer& out);

}  // namespace server::queries
