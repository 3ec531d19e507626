#include "server/transfer/backup/remote_rows.h"

#include <cassert>
#include <chrono>
#include <utility>

namespace server {

RemoteRows::RemoteRows(const ExportedPart& part, Fetch fetch,
                       std::shared_ptr<ExportProgress> progress)
    : fetch_(std::move(fetch)), progress_(std::move(progress)) {
  info_.snapshot.last.index = part.index;
  info_.hash_seed = part.hash_seed;
}

storage::Result<std::optional<storage::CheckpointRow>> RemoteRows::Next() {
  if (!rows_.empty()) rows_.pop_front();
  while (rows_.empty() && !has_ended_) {
    if (const storage::Status status = TakeChunk(); !status) return std::unexpected(status.error());
  }
  if (rows_.empty()) return std::nullopt;
  auto& [row, key, value] = rows_.front();
  row.key = key;
  row.value = value;
  return row;
}

void RemoteRows::AskNext() {
  assert(!chunk_.valid());  // Its rows would be missing from the file.
  // A promise that is dropped would make the future throw, so this one answers in any case.
  struct Answer {
    std::promise<ExportReply> promise;
    bool is_given = false;

    void Give(ExportReply reply) {
      if (!std::exchange(is_given, true)) promise.set_value(std::move(reply));
    }
    ~Answer() { Give(ExportReply::Failed("it was cancelled")); }
  };
  const auto answer = std::make_shared<Answer>();
  chunk_ = answer->promise.get_future();
  fetch_(++asked_, [answer](ExportReply reply) { answer->Give(std::move(reply)); });
}

storage::Status RemoteRows::TakeChunk() {
  const auto fail = [](std::string why) {
    return std::unexpected(storage::Error{storage::Code::kNotFound, std::move(why)});
  };
  if (asked_ == 0) AskNext();
  while (chunk_.wait_for(std::chrono::milliseconds(50)) != std::future_status::ready) {
    if (progress_->cancelled) return fail("it was cancelled");
  }
  const ExportReply reply = chunk_.get();
  if (!reply.ok()) return fail(reply.bytes);
  has_ended_ = reply.bytes.empty();
  if (has_ended_) return joiner_.whole() ? storage::Status() : fail("the last row is incomplete");
  AskNext();
  return joiner_.Add(reply.bytes, [this](const storage::CheckpointRow& row) {
    rows_.push_back({row, std::string(row.key), std::string(row.value)});
    return storage::Status();
  });
}

}  // namespace server
