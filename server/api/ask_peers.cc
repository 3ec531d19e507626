#include "server/api/ask_peers.h"

#include <utility>

#include "base/field_codec.h"
#include "resp/reply_type.h"
#include "resp/writer.h"

namespace server {

// A bulk string:  node u64 | value
std::string PeerAnswerOf(raft::NodeId self, const std::string& value) {
  std::string reply;
  resp::Writer(reply, 2).Bulk(base::EncodeFields(self) + value);
  return reply;
}

void AskPeers(Services& services, std::vector<std::string> args,
              const std::function<void(NodeAnswers)>& done) {
  if (services.relay == nullptr) return done({});
  const auto unwrap = [done](const std::vector<std::string>& replies) {
    NodeAnswers answers;
    for (const std::string& reply : replies) {
      base::Reader in(resp::BulkOf(reply).value_or(""));
      const auto node = in.Take<raft::NodeId>();
      if (in.ok()) answers.emplace(node, in.TakeBytes(in.rest()));
    }
    done(std::move(answers));
  };
  services.relay->Ask(services.state.index, {.args = std::move(args), .to_all_nodes = true},
                      unwrap);
}

}  // namespace server
