// Staged values beside checkpoints and omitted effects.
#include <doctest/doctest.h>

#include <string>

#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/omissions.h"
#include "storage/keyspace/frozen_value.h"
#include "storage/keyspace/staged_value.h"
#include "storage/keyspace/value_codec.h"
#include "tests/unit/partition/host_fixture.h"

namespace server {

TEST_CASE("staging: a frozen value outlives a RESTORE.FINISH that finds it expired") {
  HostFixture leader;
  leader.Lead();
  const std::string text(100'000, 'v');
  std::string bytes;
  storage::EncodeValue(*storage::ItemPtr(storage::ItemFactory::NewString("", text, 1)), bytes);
  const std::string size = std::to_string(bytes.size());
  leader.Submit({"restore.piece", "a", "1", "0", size, bytes});
  leader.Acknowledge();
  const storage::Keyspace& keyspace = leader.host->keyspace();
  std::unique_ptr<storage::FrozenValue> frozen;
  keyspace.database(storage::kLedgerDatabase).Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
    if (item.value_size() == text.size())
      frozen = storage::FrozenValue::Freeze(keyspace, item.loaded());
  });
  REQUIRE(static_cast<bool>(frozen));
  leader.Submit({"restore.finish", "a", "1", size});
  leader.Acknowledge();
  CHECK(keyspace.size() == 0);
  CHECK(frozen->preserved_bytes() >= text.size());
}

TEST_CASE("staging: the pieces of a key that is in another partition now are dropped at once") {
  HostFixture leader({1, 2, 3}, false, nullptr, 0, /*partitions=*/2);
  leader.Lead();
  for (const std::string key : {"a", "b"})  // Key b is in this partition.
    storage::StagedValue(leader.host->keyspace(), "client 1:" + key).Begin(0);
  for (int i = 0; i < 20; ++i) {
    leader.At(leader.now_ms + 50);
    leader.Acknowledge();
  }
  CHECK(storage::StagedValue::Names(leader.host->keyspace()) ==
        std::vector<std::string>{"client 1:b"});
}

TEST_CASE("staging: a later FLUSHALL does not replace the effects on a staged value") {
  using Logged = std::vector<std::string_view>;
  EffectBatch batch;
  batch.AddCommand(0, Logged{"flushall"}, 1);
  raft::Entry entry;
  entry.index = 2;
  entry.kind = raft::EntryKind::kCommands;
  entry.payload = std::make_shared<const std::string>(batch.Take());
  Omissions omissions;
  REQUIRE(omissions.Read(entry, {}));
  CHECK(omissions.OmitsEffect({1, 1}, 0, Logged{"set", "a", "v"}));
  for (const Logged& effect : {Logged{"staged.add", "n", "0", "0", "v"}, Logged{"staged.drop", "n"},
                               Logged{"staged.publish", "a", "n"}})
    CHECK_FALSE(omissions.OmitsEffect({1, 1}, 0, effect));
}

}  // namespace server
