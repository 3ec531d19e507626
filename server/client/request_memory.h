// Reserves the memory of a session's large requests and of their copies, from before they are read
// until they are answered.
//
// Half-read requests could fill the memory, and then wait for each other. A request of up to a few
// megabytes therefore reserves all its memory at once. While memory is short, only one larger
// request of the process may grow, and a slow sender loses that priority.
#pragma once

#include <cstdint>
#include <vector>

#include "base/memory_budget.h"
#include "resp/parser.h"
#include "server/client/session_status.h"

namespace server {

class RequestMemory {
 public:
  // A request reserves nothing until this much of it has arrived.
  static constexpr size_t kUnaskedBytes = 16 << 10;

  explicit RequestMemory(const ShardState& state) : state_(state) {}
  ~RequestMemory() { EndPriority(); }
  RequestMemory(const RequestMemory&) = delete;
  RequestMemory& operator=(const RequestMemory&) = delete;

  // `share_bytes` is SessionOwner::share_bytes.
  bool MustCover(const resp::Parser::Partial& request, size_t share_bytes) const;
  // What Cover needs for all copies of the request.
  static size_t BytesFor(const ShardState& state, const resp::Parser::Partial& request);
  bool Covers(const resp::Parser::Partial& request) const;  // As far as it is announced.
  // Whether more of the request may be read. After kLater, ask again. kNever ends the request.
  base::Grant Cover(const resp::Parser::Partial& request);
  // The request has arrived. Its first copy is made next, and a handler may ask for that itself. A
  // script asks for all its copies.
  void BeforeRun(bool is_script) { memory_.Settle(is_script ? SIZE_MAX : request_.received_bytes); }
  // Ends the request. Its memory is kept until the output queue has released that many marks.
  void KeepUntil(uint64_t marks);
  void Release(uint64_t marks_released);
  void Abandon();
  bool keeps_any() const { return !kept_.empty(); }
  bool reading() const { return request_.received_bytes != 0; }
  void OnSecond();  // Takes back what a slow sender has not used.

 private:
  struct Progress {
    size_t received_bytes = 0;
    size_t settled_bytes = 0;
    size_t bytes_a_second_ago = 0;
    uint64_t deadline_ms = 0;  // 0 unless it waits.
    bool has_reserved = false;
    bool is_slow = false;
  };
  struct Kept {
    uint64_t marks;
    size_t request_bytes;
    base::Reservation memory;
  };

  base::Grant Ask(const resp::Parser::Partial& request);
  size_t MissingFor(size_t request_bytes) const;
  void EndPriority();

  const ShardState& state_;
  base::Reservation memory_;
  Progress request_;
  std::vector<Kept> kept_;
  bool has_priority_ = false;  // See NodeCounters::request_has_priority.
};

}  // namespace server
