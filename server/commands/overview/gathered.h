// Replies to a command with what all nodes have answered to a Question.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/commands/overview/ask_nodes.h"
#include "server/commands/overview/map_reply.h"
#include "server/commands/overview/node_names.h"
#include "server/commands/overview/wording.h"

namespace server::overview {

// The answers of the members, and the names of the members that gave none.
template <typename Part>
struct Gathered {
  struct Answer {
    std::string node;
    bool is_own = false;
    Part part;
  };
  std::vector<Answer> answers;
  std::vector<std::string> missing;

  void KeepOnly(const std::string& node) {
    std::erase_if(answers, [&](const Answer& answer) { return answer.node != node; });
    std::erase_if(missing, [&](const std::string& name) { return name != node; });
  }

  void WriteMissing(MapReply& map) const {
    resp::Writer& out = map.Key("missing-nodes");
    out.Array(missing.size());
    for (const std::string& name : missing) out.Bulk(name);
  }
};

// `write` gets the Gathered<Part>, and a writer for the reply.
template <typename Part, typename Write>
void ReplyFromNodes(SessionCall& call, const Question& question, Write write) {
  AskNodes(
      call.node, question,
      [&services = call.node, host = LocalHostOf(call), version = call.reply.version(),
       answer = call.session.Defer(), write](Answers answers) {
        const TopologyPtr topology = TopologyFor(services, host);
        Gathered<Part> all;
        for (const ClusterNode& node : topology->nodes) {
          if (std::optional<Part> part = Unpack<Part>(answers[node.id])) {
            all.answers.push_back({DisplayName(node), node.id == topology->self, std::move(*part)});
          } else {
            all.missing.push_back(DisplayName(node));
          }
        }
        std::string reply;
        resp::Writer out(reply, version);
        write(all, out);
        answer(std::move(reply));
      });
}

// For a question whose answer is a reply in RESP2, and which names its node.
inline void ReplyFromNode(SessionCall& call, const Question& question) {
  AskNodes(call.node, question,
           [node = question.node, answer = call.session.Defer()](Answers answers) {
             if (answers.contains(node)) return answer(std::move(answers[node]));
             answer(
                 commands::ErrorReply("ERR The node does not answer or runs an older release; the "
                                      "command may still take effect"));
           });
}

}  // namespace server::overview
