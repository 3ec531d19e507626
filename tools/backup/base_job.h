// Takes one base of a continuous backup on threads of its own, while the changes go on.
#pragma once

#include <cstdint>
#include <future>
#include <optional>
#include <stop_token>

#include "tools/administration/frame/context.h"
#include "tools/backup/archive.h"
#include "tools/backup/catalogue.h"

namespace backup {

class BaseJob {
 public:
  struct Base {
    Piece piece;
    uint64_t bytes = 0;
  };

  // `piece.until` is the earliest moment that the base may get.
  BaseJob(const administration::Context& context, const Archive& archive, const Piece& piece);
  ~BaseJob() { stop_.request_stop(); }  // It waits for an upload.

  // Call it regularly. It stores the base once the stored changes reach its moment, and returns it
  // when that is done.
  Result<std::optional<Base>> Advance(const Catalogue& catalogue, base::Stamp stored_until);
  // A request for changes has failed after the reader had all up to this stamp.
  void OnReadFailed(base::Stamp read_until);
  // The moment that the changes have yet to reach, once it is known.
  std::optional<base::Stamp> awaited() const;

 private:
  Result<Base> Fetch(Piece piece);

  const Archive& archive_;
  administration::Terminal terminal_;
  administration::Connector connector_;
  administration::Context context_;
  std::stop_source stop_;
  PendingFile file_;
  base::Stamp unbroken_until_ = UINT64_MAX;
  std::optional<Base> base_;
  std::future<Status> stored_;  // The futures come last, so that their threads end first.
  std::future<Result<Base>> fetched_;
};

}  // namespace backup
