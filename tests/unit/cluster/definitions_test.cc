#include "server/cluster/definitions.h"

#include <doctest/doctest.h>

#include "tests/unit/commands/commands_harness.h"

namespace server {
namespace {

// A control group that answers at once, or later, or not at all.
struct Group {
  Replica leader{1};
  bool away = false;
  bool holds = false;  // Answers wait for Release.
  size_t lost = 0;     // The number of replies to drop.
  std::vector<std::function<void()>> held;

  Definitions::Events Events() {
    return {.run =
                [this](const PartitionCall& call, std::function<void(std::string)> answer) {
                  const Words words = call.steps.front().args.copies();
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

DefinitionEdit Put(const std::string& name, const std::string& bytes) {
  return [=](const DefinitionSet&) -> DefinitionChanges {
    return std::vector<DefinitionChange>{{name, bytes}};
  };
}

// Appends a letter to what is there.
DefinitionEdit Append(const std::string& name, const std::string& letter) {
  return [=](const DefinitionSet& present) -> DefinitionChanges {
    const Definition* definition = present.Find(name);
    return std::vector<DefinitionChange>{{name, (definition ? definition->bytes : "") + letter}};
  };
}

std::string Bytes(const Definitions& definitions, std::string_view name) {
  const Definition* definition = definitions.all()->Find(name);
  return definition != nullptr ? definition->bytes : "none";
}

TEST_CASE("definitions: a change is known here at once, and elsewhere when it is heard of") {
  Group group;
  Definitions one(group.Events(), "");
  Definitions two(group.Events(), "");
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
      [](const DefinitionSet&) -> DefinitionChanges {
        return std::vector<DefinitionChange>{{"a/x", std::nullopt}, {"a/y", "1"}};
      },
      [](const std::string& why) { CHECK(why == ""); });
  one.OnAnnounced(two.revision());
  CHECK(one.all()->all == two.all()->all);
  CHECK(Bytes(one, "a/x") == "none");
}

TEST_CASE("definitions: the leader polls only after the control group's index has changed") {
  Group group;
  Definitions leader(group.Events(), "");
  Definitions other(group.Events(), "");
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

TEST_CASE("definitions: two nodes that change the same one lose neither change") {
  Group group;
  Definitions one(group.Events(), "");
  Definitions two(group.Events(), "");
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

TEST_CASE(
    "definitions: a control group that has lost changes gets them back from the newest copy") {
  Group old;
  Group recovered;
  Group* group = &old;
  Definitions::Events events = old.Events();
  events.run = [&](PartitionCall call, std::function<void(std::string)> answer) {
    group->Events().run(std::move(call), std::move(answer));
  };
  Definitions ahead(events, "");
  Definitions behind(events, "");
  ahead.Tick(1, false);
  ahead.Change(Put("acl/gone", "on"), [](const std::string&) {});
  behind.Tick(1, false);
  ahead.Change(
      [](const DefinitionSet&) -> DefinitionChanges {
        return std::vector<DefinitionChange>{{"acl/gone", std::nullopt}, {"acl/new", "on"}};
      },
      [](const std::string&) {});

  group = &recovered;
  Definitions joining(events, "");
  for (Definitions* node : {&ahead, &behind, &joining}) node->OnRecovery(ahead.revision());
  std::string error = "none";
  behind.Change(Put("function/f", "code"), [&](const std::string& why) { error = why; });
  for (const uint64_t now_ms : {1000u, 2000u}) {
    behind.Tick(now_ms, false);
    joining.Tick(now_ms, false);
  }
  CHECK(error == "none");  // It would take the revision that is yet to be restored.
  CHECK_FALSE(joining.known());

  for (const uint64_t now_ms : {3000u, 4000u}) {
    for (Definitions* node : {&ahead, &behind, &joining}) node->Tick(now_ms, /*leads=*/true);
  }
  CHECK(error == "");
  CHECK(joining.known());
  for (const Definitions* node : {&ahead, &behind, &joining}) {
    CHECK(Bytes(*node, "acl/gone") == "none");
    CHECK(Bytes(*node, "acl/new") == "on");
    CHECK(Bytes(*node, "function/f") == "code");
  }
}

TEST_CASE("definitions: listeners hear first what there is, then of their own") {
  Group group;
  Definitions definitions(group.Events(), "");
  std::vector<std::string> heard;
  definitions.Listen("a/", [&](const DefinitionsPtr& all) {
    heard.push_back(all->Find("a/1") != nullptr ? all->Find("a/1")->bytes : "-");
  });
  CHECK(heard.empty());
  definitions.Tick(1, false);
  CHECK(heard == std::vector<std::string>{"-"});
  const auto ignore = [](const std::string&) {};
  definitions.Change(Put("b/1", "x"), ignore);
  CHECK(heard.size() == 1);
  definitions.Change(Put("a/1", "y"), ignore);
  CHECK(heard == std::vector<std::string>{"-", "y"});
}

TEST_CASE("definitions: without the group a copy serves, and nothing can be changed") {
  Group group;
  std::string copy;
  {
    Definitions::Events events = group.Events();
    events.save = [&](const std::string& bytes) { copy = bytes; };
    Definitions definitions(std::move(events), "");
    definitions.Tick(1, false);
    definitions.Change(Put("a", "1"), [](const std::string&) {});
  }
  group.away = true;
  Definitions again(group.Events(), copy);
  Definitions without(group.Events(), "");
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

TEST_CASE("definitions: who was told once that there are none starts without the group as well") {
  Group group;
  std::string copy;
  Definitions::Events events = group.Events();
  events.save = [&](const std::string& bytes) { copy = bytes; };
  Definitions definitions(std::move(events), "");
  definitions.Tick(1, false);
  group.away = true;
  Definitions again(group.Events(), copy);
  for (uint64_t now_ms = 1; now_ms < 5000; now_ms += 10) again.Tick(now_ms, false);
  CHECK(again.known());
}

TEST_CASE("definitions: an answer that is lost is asked for again, before clients lose patience") {
  Group group;
  Definitions definitions(group.Events(), "");
  group.lost = 1;
  for (uint64_t now_ms = 1; now_ms < 1000; now_ms += 10) definitions.Tick(now_ms, false);
  CHECK(definitions.known());

  Definitions other(group.Events(), "");
  other.Tick(1, false);
  other.Change(Put("a", "1"), [](const std::string&) {});
  group.lost = 2;
  definitions.OnAnnounced(other.revision());
  for (uint64_t now_ms = 1000; now_ms < 3000; now_ms += 10) definitions.Tick(now_ms, false);
  CHECK(Bytes(definitions, "a") == "1");
}

TEST_CASE("definitions: a change is answered in bounded time, whichever answer is lost") {
  const auto run = [](Definitions& definitions, uint64_t from_ms, uint64_t to_ms) {
    for (uint64_t now_ms = from_ms; now_ms < to_ms; now_ms += 10) {
      definitions.EndLateChanges(now_ms);
      definitions.Tick(now_ms, false);
    }
  };
  const DefinitionEdit nothing = [](const DefinitionSet&) {
    return std::vector<DefinitionChange>();
  };
  Group group;
  Definitions definitions(group.Events(), "");
  run(definitions, 10, 20);
  std::vector<std::string> answers;
  const auto note = [&](const std::string& error) { answers.push_back(error); };

  // An empty edit needs a read, which is retried if its reply is lost.
  group.lost = 2;
  definitions.Change(nothing, note);
  run(definitions, 20, 3000);
  CHECK(answers == std::vector<std::string>{""});

  // The first change has an unknown outcome, and the next one proceeds.
  answers.clear();
  group.lost = 1;
  definitions.Change(Append("a", "1"), note);
  run(definitions, 3000, 10'000);
  definitions.Change(Append("a", "2"), note);
  CHECK(answers.empty());
  run(definitions, 10'000, 16'000);
  REQUIRE(answers.size() == 2);
  CHECK(answers[0].starts_with("UNCERTAIN "));
  CHECK(answers[1] == "");
  CHECK(Bytes(definitions, "a") == "2");
}

TEST_CASE("definitions: an answer that comes after its change was given up belongs to no other") {
  Group group;
  Definitions definitions(group.Events(), "");
  definitions.Tick(10, false);
  std::vector<std::string> answers;
  const auto note = [&](const std::string& error) { answers.push_back(error); };
  group.holds = true;
  definitions.Change(Append("a", "1"), note);
  definitions.EndLateChanges(20'000);
  REQUIRE(answers.size() == 1);
  definitions.Change(Append("a", "2"), note);
  while (!group.held.empty()) group.Release();
  CHECK(answers == std::vector<std::string>{answers[0], ""});
  CHECK(Bytes(definitions, "a") == "12");
}

TEST_CASE("definitions: without a cluster a change is refused in bounded time") {
  Group group;
  Definitions definitions(group.Events(), "");
  std::string error;
  definitions.EndLateChanges(1000);
  definitions.Change(Put("a", "1"), [&](const std::string& why) { error = why; });
  definitions.EndLateChanges(5000);
  CHECK(error == "");
  definitions.EndLateChanges(20'000);
  CHECK(error.starts_with("CLUSTERDOWN "));
}

TEST_CASE("definitions: the leader's node sees what others have changed without being told") {
  Group group;
  Definitions one(group.Events(), "");
  Definitions leader(group.Events(), "");
  one.Tick(1, false);
  leader.Tick(1, true);
  one.Change(Put("a", "1"), [](const std::string&) {});
  leader.Tick(1000, true);
  CHECK(Bytes(leader, "a") == "1");
}

}  // namespace
}  // namespace server
