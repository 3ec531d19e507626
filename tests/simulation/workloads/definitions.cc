// Users, functions, shared settings, scripts and peer keys reach all nodes. Operators change them
// at the same time through any node. In the end all nodes agree, and have each acknowledged change.
#include <algorithm>

#include "tests/simulation/workloads/session_client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

using linearizability::Outcome;

// A definition's value is a number, or kUndefined.
constexpr const char* kUndefined = "undefined";

struct DefinitionKind {
  std::string (*name)(uint64_t number);
  Words (*change)(const std::string& name, const std::string& value);
  std::string (*read)(Client& client, const std::string& name);  // Or another text, if it fails.
};

std::string NameOfDefinition(uint64_t number) { return "defined" + std::to_string(number); }

Words ChangeOfUser(const std::string& name, const std::string& value) {
  if (value == kUndefined) return {"ACL", "DELUSER", name};
  return {"ACL", "SETUSER", name, "reset", "on", ">word" + value, "+get", "~" + value};
}

// The user can log in, and has no further rights.
std::string ReadUser(Client& client, const std::string& name) {
  const Reply user = client.Call({"ACL", "GETUSER", name});
  if (user.kind != Reply::Kind::kArray) return IsError(user) ? user.text : kUndefined;
  const std::string value = FieldOf(user, "keys").text.substr(1);
  const Reply denial = client.Pipeline({{"AUTH", name, "word" + value}, {"GET", "other"}})[1];
  client.Disconnect();
  return denial.text.starts_with("NOPERM") ? value : "not denied: " + TextOf(denial);
}

Words ChangeOfFunction(const std::string& name, const std::string& value) {
  if (value == kUndefined) return {"FUNCTION", "DELETE", name};
  return {"FUNCTION", "LOAD", "REPLACE",
          "#!lua name=" + name + "\nredis.register_function{function_name='" + name +
              "', flags={'no-writes'}, callback=function() return " + value + " end}"};
}

// The node lists the library, and the leader of a key runs the same code.
std::string ReadFunction(Client& client, const std::string& name) {
  const Reply listed = client.Call({"FUNCTION", "LIST", "LIBRARYNAME", name, "WITHCODE"});
  if (listed.elements.empty()) return IsError(listed) ? listed.text : kUndefined;
  const std::string value = client.Call({"FCALL", name, "1", name}).text;
  client.Disconnect();
  const std::string& code = FieldOf(listed.elements[0], "library_code").text;
  return code == ChangeOfFunction(name, value).back() ? value : value + " from " + code;
}

// They all default to 128, and affect no other workload.
std::string NameOfSharedSetting(uint64_t number) {
  return std::array{"slowlog-max-len", "acllog-max-len", "commandlog-large-request-max-len",
                    "commandlog-large-reply-max-len"}[number % 4];
}

Words ChangeOfSharedSetting(const std::string& name, const std::string& value) {
  return value == kUndefined ? Words{"CONFIG", "UNSET", name} : Words{"CONFIG", "SET", name, value};
}

std::string ReadSharedSetting(Client& client, const std::string& name) {
  const std::string value = FieldOf(client.Call({"CONFIG", "GET", name}), name).text;
  return value == "128" ? kUndefined : value;
}

// Changes each name a few times, and returns the values that each may have.
std::map<std::string, std::set<std::string>> ChangeDefinitions(Stage& stage,
                                                               const DefinitionKind& kind) {
  std::map<std::string, std::set<std::string>> possible;
  std::map<std::string, std::set<std::string>> unknown;  // They may take effect at any later time.
  for (uint64_t step = 0, number = 0; !stage.calm(); ++step) {
    const std::string name = kind.name(number);
    const bool is_new = possible.insert({name, {kUndefined}}).second;
    const bool removes = !is_new && stage.random.Percent(40);
    const std::string value = removes ? kUndefined : std::to_string(1000 + step);
    Client client(stage, stage.AnySeat());
    client.timeout = stage.Between(2 * kSecond, 15 * kSecond);
    const Reply reply = client.Call(kind.change(name, value));
    stage.Note("definitions: " + TextOf(kind.change(name, value)) + ": " + TextOf(reply));
    if (OutcomeOf(reply) == Outcome::kUnknown) unknown[name].insert(value);
    if (!IsError(reply) || reply.text == "ERR Library not found") {
      possible[name] = {value};
      stage.Count("definitions: changes");
    }
    if (removes || stage.random.Percent(25)) ++number;
    stage.Think(3 * kSecond);
  }
  for (auto& [name, values] : unknown) possible[name].merge(values);
  return possible;
}

void CheckDefinitions(Stage& stage, const DefinitionKind& kind) {
  const auto possible = ChangeDefinitions(stage, kind);
  AwaitOnMembers(stage, "definitions", [&](Seat seat) -> std::string {
    Client client(stage, seat);
    Client other(stage, AnyOtherSeat(stage, seat));
    for (const auto& [name, values] : possible) {
      const std::string value = kind.read(client, name);
      const std::string found = TextOf(Words{kind.change(name, value)[0], name, "is", value});
      if (!values.contains(value))
        return found + " instead of " + TextOf(Words(values.begin(), values.end()));
      if (values.size() > 1 && kind.read(other, name) != value) return found + " only here";
    }
    stage.Count("definitions: copies checked", possible.size());
    return "";
  });
}

// The connection that has loaded a script can run it at any leader.
void CheckLoadedScripts(Stage& stage) {
  uint64_t scripts = 0;
  const auto load = [&] {
    return Words{"SCRIPT", "LOAD", "return 'loaded" + std::to_string(++scripts) + "'"};
  };
  Reply sha;
  for (SessionClient client(stage); !stage.calm(); stage.Think(kSecond)) {
    if (!client.is_open() || IsError(sha)) {
      client.Open({});
      sha = client.Call(load());
      continue;
    }
    const Reply reply =
        client.Call({"EVALSHA", sha.text, "1", NameOfDefinition(stage.random.Below(20))});
    if (OutcomeOf(reply) != Outcome::kDone) continue;
    stage.Count("definitions: scripts run");
    if (reply.text != "loaded" + std::to_string(scripts))
      stage.Violation("a loaded script returns " + TextOf(reply), client.link().seat());
  }
  AwaitOnMembers(stage, "SCRIPT LOAD", [&](Seat seat) {
    const Reply loaded = Client(stage, AnyOtherSeat(stage, seat)).Call(load());
    return TextOf(Client(stage, seat).Call({"SCRIPT", "EXISTS", loaded.text})) == "[1]"
               ? ""
               : "the script does not arrive";
  });
}

void CheckPeerKeys(Stage& stage) {
  AwaitOnMembers(stage, "the cluster's key", [&](Seat seat) {
    const Reply status = Client(stage, seat).Call({"OVERVIEW", "STATUS"});
    const bool is_open = TextOf(status).find("peers-unprotected") != std::string::npos;
    return IsError(status) || is_open ? "links need no proof " + status.text : "";
  });
  stage.Count("definitions: protected clusters");
}

void RunDefinitions(Stage& stage) {
  const Plan& plan = stage.plan;
  // A single server does not keep users and settings when it restarts.
  const auto in_cluster = [&](const DefinitionKind& kind) {
    if (plan.Has("single")) return;
    while (plan.Has("growth") && stage.machine(plan.nodes).incarnation() == 0) stage.Think(kSecond);
    CheckDefinitions(stage, kind);
  };
  std::vector<std::function<void()>> operators = {
      [&] {
        CheckDefinitions(stage, {NameOfDefinition, ChangeOfFunction, ReadFunction});
      },
      [&] {
        in_cluster({NameOfDefinition, ChangeOfUser, ReadUser});
      }};
  if (plan.forwards()) {
    operators.emplace_back([&] {
      in_cluster({NameOfSharedSetting, ChangeOfSharedSetting, ReadSharedSetting});
    });
    operators.emplace_back([&] { CheckLoadedScripts(stage); });
  }
  stage.Together(operators);
  if (plan.Has("password") && !plan.Has("single")) CheckPeerKeys(stage);
}

// The control group has a log even in a cache.
bool PrepareDefinitions(Plan& plan, Random& /*random*/) {
  return plan.keeps_data || !plan.Has("single");
}

}  // namespace

const Workload kDefinitions = {"definitions", 15, PrepareDefinitions, RunDefinitions};

}  // namespace sim
