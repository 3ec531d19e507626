#include "server/client/command_request.h"

namespace server {

void CommandRequest::Clear() {
  commands.Clear();
  replies.Consume(replies.Ready().size());
  ClearForReuse(replies.buffer());
  options = {};
  may_have_errors = false;
}

}  // namespace server
