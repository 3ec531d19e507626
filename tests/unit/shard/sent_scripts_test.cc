#include "server/shard/peers/sent_scripts.h"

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

TEST_CASE("sent scripts: the source precedes the first EVALSHA for each partition") {
  scripting::Library library;
  const std::string digest(scripting::Digest(kEchoSource).hex());
  const PartitionCall call = CallWith({"evalsha", digest, "1", "key"});
  SentScripts sent;
  CHECK(sent.Complete(0, call, library).sources.empty());  // Not known here either.

  const auto source = library.Add(digest, std::make_shared<const std::string>(kEchoSource));
  CHECK(sent.Complete(0, call, library).sources == std::vector{source});
  CHECK(sent.Complete(0, call, library).sources.empty());
  CHECK(sent.Complete(1, call, library).sources == std::vector{source});

  PartitionCall transaction = CallWith({"evalsha_ro", digest, "1", "key"});
  PartitionCall whole = CallWith({"eval_ro", kEchoSource, "1", "key"});
  transaction.transaction = whole.transaction = true;
  CHECK(sent.Complete(0, transaction, library).call == whole);
  CHECK(sent.Complete(2, transaction, library).call == whole);
  CHECK(sent.Complete(2, call, library).sources == std::vector{source});  // EXEC may have aborted.

  PartitionCall pipeline = transaction;
  pipeline.pipeline = true;
  pipeline.steps.push_back(call.steps[0]);
  CHECK(sent.Complete(0, pipeline, library).sources == std::vector{source});
  CHECK_FALSE(sent.Complete(0, pipeline, library).call);

  library.Forget();
  CHECK_FALSE(sent.Complete(0, transaction, library).call);
}

TEST_CASE("sent scripts: the source of an EVAL that passes by is known from then on") {
  scripting::Library library;
  SentScripts sent;
  CHECK_FALSE(sent.Complete(0, CallWith({"eval", kEchoSource, "1", "key"}), library).call);
  CHECK(library.Find(scripting::Digest(kEchoSource).hex()) != nullptr);
}

}  // namespace server
