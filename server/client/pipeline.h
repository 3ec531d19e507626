// A session's input. It parses commands in batches, prefetches their keys, dispatches and times
// them.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/client/dispatcher.h"
#include "server/client/flow_control.h"

namespace server {

class Pipeline {
 public:
  Pipeline(const SessionContext& context, Session& session, SessionStatus& status,
           Dispatcher& dispatcher, const FlowControl& flow)
      : context_(context),
        session_(session),
        status_(status),
        dispatcher_(dispatcher),
        flow_(flow),
        parser_({}) {}

  // The bytes must stay valid until Suspend.
  void Feed(std::string_view bytes) { parser_.Feed(bytes); }
  // Runs the next commands. `now_ns` is the time before, and is set to the time after. Returns
  // false if no complete command is left.
  bool RunBatch(uint64_t& now_ns);
  // Copies the input that has not run yet.
  void Suspend();
  void DropInput() { parser_.DropInput(); }

  // Empty unless the input after the last command is malformed.
  const std::string& protocol_error() const { return parser_.error(); }
  size_t bytes() const { return parser_.buffered_bytes(); }
  bool has_postponed() const { return !postponed_.empty(); }

 private:
  const Command* Find(std::string_view name) const;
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
  const FlowControl& flow_;
  resp::Parser parser_;
  std::vector<PreparedCommand> batch_;  // Reused; the first `size_` are valid.
  size_t size_ = 0;
  // The rest of a batch in which a command had to wait, with the next command last.
  std::vector<std::vector<std::string>> postponed_;
};

}  // namespace server
