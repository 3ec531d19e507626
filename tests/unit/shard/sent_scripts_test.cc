#include "server/shard/sent_scripts.h"

#include <doctest/doctest.h>

#include <memory>
#include <vector>

#include "server/call/command.h"
#include "server/scripting/library.h"

namespace server {
namespace {

const std::string kEchoSource = "return KEYS[1]";

PartitionCall CallWith(const std::vector<std::string_view>& args) {
  return CallOf(*FindCommand(args[0]), args, /*database=*/0, /*resp_version=*/2);
}

}  // namespace

TEST_CASE("sent scripts: the first EVALSHA of a script has the source with it") {
  scripting::Library library;
  const std::string digest(scripting::Digest(kEchoSource).hex());
  const PartitionCall call = CallWith({"evalsha", digest, "1", "key"});
  SentScripts sent;
  CHECK_FALSE(sent.Complete(call, library));  // Not known here either.

  library.Add(digest, std::make_shared<const std::string>(kEchoSource));
  CHECK(sent.Complete(call, library) == CallWith({"eval", kEchoSource, "1", "key"}));
  CHECK_FALSE(sent.Complete(call, library));
  const PartitionCall reads = CallWith({"evalsha_ro", digest, "1", "key"});
  CHECK(SentScripts().Complete(reads, library) == CallWith({"eval_ro", kEchoSource, "1", "key"}));

  PartitionCall transaction = call;
  transaction.transaction = true;
  CHECK(sent.Complete(transaction, library));
  CHECK(sent.Complete(transaction, library));

  library.Forget();
  CHECK_FALSE(sent.Complete(transaction, library));
}

TEST_CASE("sent scripts: the source of an EVAL that passes by is known from then on") {
  scripting::Library library;
  SentScripts sent;
  CHECK_FALSE(sent.Complete(CallWith({"eval", kEchoSource, "1", "key"}), library));
  CHECK(library.Find(scripting::Digest(kEchoSource).hex()) != nullptr);
}

}  // namespace server
