// A session's input. It parses commands in batches, prefetches their keys, dispatches and times
// them.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/client/dispatcher.h"
#include "server/client/flow_control.h"
#include "server/client/request_memory.h"
#include "server/client/upload.h"

namespace server {

class Pipeline {
 public:
  Pipeline(const SessionContext& context, Session& session, SessionStatus& status,
           Dispatcher& dispatcher, FlowControl& flow, Replies& replies)
      : context_(context),
        session_(session),
        status_(status),
        dispatcher_(dispatcher),
        flow_(flow),
        replies_(replies),
        parser_({}) {}

  // The bytes must stay valid until Suspend.
  void Feed(std::string_view bytes) {
    backlog_bytes() < base::kUnreservedBytes&& later_.empty() ? parser_.Feed(bytes)
                                                              : KeepForLater(bytes);
  }
  // Runs the next commands. `now_ns` is the time before, and is set to the time after. Returns
  // false if no complete command is left.
  bool RunBatch(uint64_t& now_ns);
  // Copies the input that has not run yet.
  void Suspend();
  void DropInput();
  void ReleaseAnswered() {
    if (memory_.keeps_any()) memory_.Release(replies_.queue().marks_released());
  }
  void OnSecond() {
    memory_.OnSecond();
    if (upload_) upload_->OnSecond();
  }

  // Empty unless the input after the last command is malformed.
  const std::string& protocol_error() const { return parser_.error(); }
  size_t bytes() const { return parser_.buffered_bytes() + later_bytes_; }
  size_t allocated_bytes() const { return parser_.allocated_bytes() + later_bytes_; }
  size_t backlog_bytes() const { return parser_.unread_bytes() + later_bytes_; }
  bool has_postponed() const { return !postponed_.empty(); }

 private:
  const Command* Find(std::string_view name) const;
  void KeepForLater(std::string_view bytes);
  bool ContinueLargeInput(bool more);
  bool FeedLater();
  bool MayReadOn();
  base::Grant CoverPartial();
  bool Skip();
  bool ContinueUpload();
  bool ReadBatch();
  void ReadPostponed();
  void Prepare(PreparedCommand& prepared);
  void Prefetch();
  Spread FindSpread() const;
  size_t DispatchBatch();
  void Count(std::span<const PreparedCommand> done, uint64_t& now_ns);
  void NoteTime(const PreparedCommand& prepared, uint64_t ns);

  const SessionContext& context_;
  Session& session_;
  SessionStatus& status_;
  Dispatcher& dispatcher_;
  FlowControl& flow_;
  Replies& replies_;
  resp::Parser parser_;
  std::vector<PreparedCommand> batch_;  // Borrowed until Suspend. The first `size_` are valid.
  size_t size_ = 0;
  size_t size_max_ = 0;
  // The rest of a batch in which a command had to wait, with the next command last.
  std::vector<std::vector<std::string>> postponed_;
  // Input that the parser gets in small parts, so that each large request in it asks for memory.
  std::list<std::string> later_;
  size_t later_bytes_ = 0;
  RequestMemory memory_{context_.state};
  std::unique_ptr<Upload> upload_;  // Of the current request, or null.
  bool has_large_input_ = false;    // A request has memory, or `later_` has input.
  bool skips_ = false;              // The current request was refused.
};

}  // namespace server
