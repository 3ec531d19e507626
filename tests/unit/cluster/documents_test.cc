#include "server/cluster/documents.h"

#include <doctest/doctest.h>

#include "tests/unit/partition/commands_harness.h"

namespace server {
namespace {

// A control group that answers at once, or later, or not at all.
struct Group {
  Replica leader{1};
  bool away = false;
  bool holds = false;  // Answers wait for Release.
  size_t lost = 0;     // The number of replies to drop.
  std::vector<std::function<void()>> held;

  Documents::Events Events() {
    return {.run =
                [this](const PartitionCall& call, std::function<void(std::string)> answer) {
                  const Words words = call.steps.front().args;
                  if (lost > 0) {
                    --lost;
                    return;
                  }
                  auto run = [this, words, answer = std::move(answer)] {
                    answer(away ? "-CLUSTERDOWN The cluster is down\r\n" : leader.Lead(words));
                  };
                  holds ? held.push_back(std::move(run)) : run();
                },
            .known = nullptr,
            .save = nullptr};
  }
  void Release() {
    for (const auto& run : std::exchange(held, {})) run();
  }
};

DocumentEdit Put(const std::string& name, const std::string& bytes) {
  return [=](const DocumentSet&) -> DocumentChanges {
    return std::vector<DocumentChange>{{name, bytes}};
  };
}

// Appends a letter to what is there.
DocumentEdit Append(const std::string& name, const std::string& letter) {
  return [=](const DocumentSet& present) -> DocumentChanges {
    const Document* document = present.Find(name);
    return std::vector<DocumentChange>{{name, (document ? document->bytes : "") + letter}};
  };
}

std::string Bytes(const Documents& documents, std::string_view name) {
  const Document* document = documents.all()->Find(name);
  return document != nullptr ? document->bytes : "none";
}

TEST_CASE("documents: a change is known here at once, and elsewhere when it is heard of") {
  Group group;
  Documents one(group.Events(), "");
  Documents two(group.Events(), "");
  one.Tick(1, false);
  two.Tick(1, false);
  REQUIRE(one.known());
  std::string error = "none";
  one.Change(Put("a/x", "text"), [&](const std::string& why) { error = why; });
  CHECK(error == "");
  CHECK(Bytes(one, "a/x") == "text");
  CHECK(Bytes(two, "a/x") == "none");
  two.OnAnnounced(one.revision());
  CHECK(Bytes(two, "a/x") == "text");
  two.Change(
      [](const DocumentSet&) -> DocumentChanges {
        return std::vector<DocumentChange>{{"a/x", std::nullopt}, {"a/y", "1"}};
      },
      [](const std::string& why) { CHECK(why == ""); });
  one.OnAnnounced(two.revision());
  CHECK(one.all()->all == two.all()->all);
  CHECK(Bytes(one, "a/x") == "none");
}

TEST_CASE("documents: the leader polls only after the control group's index has changed") {
  Group group;
  Documents leader(group.Events(), "");
  Documents other(group.Events(), "");
  leader.Tick(1, true, /*control_index=*/1);
  other.Tick(1, false);
  other.Change(Put("a/x", "text"), [](const std::string&) {});
  leader.Tick(1000, true, 1);
  CHECK(Bytes(leader, "a/x") == "none");
  group.away = true;
  leader.Tick(2000, true, 2);
  group.away = false;
  leader.Tick(3000, true, 2);
  CHECK(Bytes(leader, "a/x") == "text");
}

TEST_CASE("documents: two nodes that change the same one lose neither change") {
  Group group;
  Documents one(group.Events(), "");
  Documents two(group.Events(), "");
  one.Tick(1, false);
  two.Tick(1, false);
  int done = 0;
  const auto count = [&](const std::string& error) { done += error.empty(); };
  group.holds = true;
  for (int i = 0; i < 3; ++i) {
    one.Change(Append("word", "a"), count);
    two.Change(Append("word", "b"), count);
  }
  while (!group.held.empty()) group.Release();
  CHECK(done == 6);
  one.OnAnnounced(two.revision());
  two.OnAnnounced(one.revision());
  while (!group.held.empty()) group.Release();
  CHECK(Bytes(one, "word").size() == 6);
  CHECK(Bytes(one, "word") == Bytes(two, "word"));
}

TEST_CASE("documents: a control group that has lost changes gets them back from the newest copy") {
  Group old;
  Group recovered;
  Group* group = &old;
  Documents::Events events = old.Events();
  events.run = [&](PartitionCall call, std::function<void(std::string)> answer) {
    group->Events().run(std::move(call), std::move(answer));
  };
  Documents ahead(events, "");
  Documents behind(events, "");
  ahead.Tick(1, false);
  ahead.Change(Put("acl/gone", "on"), [](const std::string&) {});
  behind.Tick(1, false);
  ahead.Change(
      [](const DocumentSet&) -> DocumentChanges {
        return std::vector<DocumentChange>{{"acl/gone", std::nullopt}, {"acl/new", "on"}};
      },
      [](const std::string&) {});

  group = &recovered;
  Documents joining(events, "");
  for (Documents* node : {&ahead, &behind, &joining}) node->OnRecovery(ahead.revision());
  std::string error = "none";
  behind.Change(Put("function/f", "code"), [&](const std::string& why) { error = why; });
  for (const uint64_t now_ms : {1000u, 2000u}) {
    behind.Tick(now_ms, false);
    joining.Tick(now_ms, false);
  }
  CHECK(error == "none");  // It would take the revision that is yet to be restored.
  CHECK_FALSE(joining.known());

  for (const uint64_t now_ms : {3000u, 4000u}) {
    for (Documents* node : {&ahead, &behind, &joining}) node->Tick(now_ms, /*leads=*/true);
  }
  CHECK(error == "");
  CHECK(joining.known());
  for (const Documents* node : {&ahead, &behind, &joining}) {
    CHECK(Bytes(*node, "acl/gone") == "none");
    CHECK(Bytes(*node, "acl/new") == "on");
    CHECK(Bytes(*node, "function/f") == "code");
  }
}

TEST_CASE("documents: listeners hear first what there is, then of their own") {
  Group group;
  Documents documents(group.Events(), "");
  std::vector<std::string> heard;
  documents.Listen("a/", [&](const DocumentsPtr& all) {
    heard.push_back(all->Find("a/1") != nullptr ? all->Find("a/1")->bytes : "-");
  });
  CHECK(heard.empty());
  documents.Tick(1, false);
  CHECK(heard == std::vector<std::string>{"-"});
  const auto ignore = [](const std::string&) {};
  documents.Change(Put("b/1", "x"), ignore);
  CHECK(heard.size() == 1);
  documents.Change(Put("a/1", "y"), ignore);
  CHECK(heard == std::vector<std::string>{"-", "y"});
}

TEST_CASE("documents: without the group a copy serves, and nothing can be changed") {
  Group group;
  std::string copy;
  {
    Documents::Events events = group.Events();
    events.save = [&](const std::string& bytes) { copy = bytes; };
    Documents documents(std::move(events), "");
    documents.Tick(1, false);
    documents.Change(Put("a", "1"), [](const std::string&) {});
  }
  group.away = true;
  Documents again(group.Events(), copy);
  Documents without(group.Events(), "");
  for (uint64_t now_ms = 1; now_ms < 5000; now_ms += 10) {
    again.Tick(now_ms, false);
    without.Tick(now_ms, false);
    if (now_ms < 1000) CHECK_FALSE(again.known());
  }
  CHECK(again.known());
  CHECK_FALSE(without.known());
  CHECK(Bytes(again, "a") == "1");
  std::string error;
  again.Change(Put("a", "2"), [&](const std::string& why) { error = why; });
  CHECK(error == "CLUSTERDOWN The cluster is down");
  CHECK(Bytes(again, "a") == "1");
}

TEST_CASE("documents: who was told once that there are none starts without the group as well") {
  Group group;
  std::string copy;
  Documents::Events events = group.Events();
  events.save = [&](const std::string& bytes) { copy = bytes; };
  Documents documents(std::move(events), "");
  documents.Tick(1, false);
  group.away = true;
  Documents again(group.Events(), copy);
  for (uint64_t now_ms = 1; now_ms < 5000; now_ms += 10) again.Tick(now_ms, false);
  CHECK(again.known());
}

TEST_CASE("documents: an answer that is lost is asked for again, before clients lose patience") {
  Group group;
  Documents documents(group.Events(), "");
  group.lost = 1;
  for (uint64_t now_ms = 1; now_ms < 1000; now_ms += 10) documents.Tick(now_ms, false);
  CHECK(documents.known());

  Documents other(group.Events(), "");
  other.Tick(1, false);
  other.Change(Put("a", "1"), [](const std::string&) {});
  group.lost = 2;
  documents.OnAnnounced(other.revision());
  for (uint64_t now_ms = 1000; now_ms < 3000; now_ms += 10) documents.Tick(now_ms, false);
  CHECK(Bytes(documents, "a") == "1");
}

TEST_CASE("documents: a change is answered in bounded time, whichever answer is lost") {
  const auto run = [](Documents& documents, uint64_t from_ms, uint64_t to_ms) {
    for (uint64_t now_ms = from_ms; now_ms < to_ms; now_ms += 10) {
      documents.EndLateChanges(now_ms);
      documents.Tick(now_ms, false);
    }
  };
  const DocumentEdit nothing = [](const DocumentSet&) { return std::vector<DocumentChange>(); };
  Group group;
  Documents documents(group.Events(), "");
  run(documents, 10, 20);
  std::vector<std::string> answers;
  const auto note = [&](const std::string& error) { answers.push_back(error); };

  // An empty edit needs a read, which is retried if its reply is lost.
  group.lost = 2;
  documents.Change(nothing, note);
  run(documents, 20, 3000);
  CHECK(answers == std::vector<std::string>{""});

  // The first change has an unknown outcome, and the next one proceeds.
  answers.clear();
  group.lost = 1;
  documents.Change(Append("a", "1"), note);
  run(documents, 3000, 10'000);
  documents.Change(Append("a", "2"), note);
  CHECK(answers.empty());
  run(documents, 10'000, 16'000);
  REQUIRE(answers.size() == 2);
  CHECK(answers[0].starts_with("UNCERTAIN "));
  CHECK(answers[1] == "");
  CHECK(Bytes(documents, "a") == "2");
}

TEST_CASE("documents: an answer that comes after its change was given up belongs to no other") {
  Group group;
  Documents documents(group.Events(), "");
  documents.Tick(10, false);
  std::vector<std::string> answers;
  const auto note = [&](const std::string& error) { answers.push_back(error); };
  group.holds = true;
  documents.Change(Append("a", "1"), note);
  documents.EndLateChanges(20'000);
  REQUIRE(answers.size() == 1);
  documents.Change(Append("a", "2"), note);
  while (!group.held.empty()) group.Release();
  CHECK(answers == std::vector<std::string>{answers[0], ""});
  CHECK(Bytes(documents, "a") == "12");
}

TEST_CASE("documents: without a cluster a change is refused in bounded time") {
  Group group;
  Documents documents(group.Events(), "");
  std::string error;
  documents.EndLateChanges(1000);
  documents.Change(Put("a", "1"), [&](const std::string& why) { error = why; });
  documents.EndLateChanges(5000);
  CHECK(error == "");
  documents.EndLateChanges(20'000);
  CHECK(error.starts_with("CLUSTERDOWN "));
}

TEST_CASE("documents: the leader's node sees what others have changed without being told") {
  Group group;
  Documents one(group.Events(), "");
  Documents leader(group.Events(), "");
  one.Tick(1, false);
  leader.Tick(1, true);
  one.Change(Put("a", "1"), [](const std::string&) {});
  leader.Tick(1000, true);
  CHECK(Bytes(leader, "a") == "1");
}

}  // namespace
}  // namespace server
