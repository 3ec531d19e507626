// Stores a string whose request has no room for its copies (docs/internals/large-values.md).
//
// The string goes to its key's leader in pieces as it arrives, and becomes a staged value there.
// The command runs last, and gets that value. One step is under way at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "base/lifetime.h"
#include "server/client/dispatcher.h"

namespace server {

class Upload {
 public:
  // For the parser's partial request, whose memory is not reserved yet.
  static bool IsNeeded(const SessionContext& context, const Session& session,
                       const resp::Parser& parser);

  // The parser's partial request must need an upload.
  Upload(const SessionContext& context, Session& session, SessionStatus& status, Replies& replies,
         Dispatcher& dispatcher, resp::Parser& parser);

  // Takes the next step or holds the session. Returns false if the parser needs input first.
  // `feed` gives the parser the next part of `later_bytes`, and returns false if there is none.
  bool Continue(size_t later_bytes, base::FunctionRef<bool()> feed);

  void OnSecond();

  bool reads_string() const;
  bool has_arrived() const { return has_arrived_; }  // The whole request.
  bool is_answered() const { return is_answered_; }

 private:
  void Read();
  PreparedCommand Prepare() const;
  bool TakeTurn();
  // These three hold the session or answer the command if the next step cannot be sent now.
  void Check();
  void AwaitTurn();
  void Reserve(size_t piece_bytes);
  void SendPiece();
  void Finish();
  void Submit(const Command& step, Args args, std::function<bool(Outcome&)> is_answer);
  void Refuse(std::string_view error);
  void OnAnswered();

  const SessionContext& context_;
  Session& session_;
  SessionStatus& status_;
  Replies& replies_;
  Dispatcher& dispatcher_;
  resp::Parser& parser_;
  const Command& command_;
  const std::string id_;
  const std::string size_;  // Of the staged value's encoding.
  // As far as they have arrived, with a placeholder for the string.
  std::vector<std::string> args_;
  std::string piece_;
  uint64_t sent_bytes_ = 0;
  uint64_t turn_ends_ms_ = 0;  // 0 until it has had its turn.
  base::Reservation memory_{context_.state.memory, base::MemoryUse::kRequest};
  bool has_arrived_ = false;
  bool is_answered_ = false;
  base::Lifetime lifetime_;  // The leader keeps the staged value as long.
};

}  // namespace server
