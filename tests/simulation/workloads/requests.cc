#include "tests/simulation/workloads/requests.h"

#include <algorithm>

namespace sim {
namespace {

constexpr size_t kAccounts = 4;

std::string Account(const std::string& bank, size_t i) {
  return bank + ":" + static_cast<char>('a' + i);
}

Request Single(const std::string& key, Words recorded) {
  Request request{key, recorded, {std::move(recorded)}};
  request.commands[0].insert(request.commands[0].begin() + 1, key);
  return request;
}

Request WholeList(const std::string& key) {
  return {key, {"LRANGE"}, {{"LRANGE", key, "0", "-1"}}};
}

Request Balances(const std::string& bank) {
  Request request{bank, {"BALANCES"}, {{"MGET"}}};
  for (size_t account = 0; account < kAccounts; ++account) {
    request.recorded.push_back(Account(bank, account));
    request.commands[0].push_back(Account(bank, account));
  }
  return request;
}

// A parsed reply, flattened: its texts, and whether it was an aggregate.
struct Parsed {
  std::vector<std::string> texts;
  bool many = false;
};

size_t LineEnd(const std::string& resp, size_t at) { return resp.find("\r\n", at); }

void Parse(const std::string& resp, size_t& at, Parsed& out) {
  const size_t end = LineEnd(resp, at);
  const char kind = resp[at];
  const std::string line = resp.substr(at + 1, end - at - 1);
  at = end + 2;
  if (kind == '+' || kind == ':') {
    out.texts.push_back(line);
  } else if (kind == '-') {
    out.texts.emplace_back("(error)");
  } else if (kind == '$') {
    if (line == "-1") return out.texts.emplace_back("(nil)"), void();
    const size_t size = std::stoull(line);
    out.texts.push_back(resp.substr(at, size));
    at += size + 2;
  } else {
    out.many = true;
    for (uint64_t count = std::stoull(line); count > 0; --count) Parse(resp, at, out);
  }
}

}  // namespace

std::string CanonicalReply(const Request& request, const std::string& resp) {
  Parsed parsed;
  for (size_t at = 0; at < resp.size();) Parse(resp, at, parsed);
  const std::string& name = request.recorded[0];
  if (name == "OPEN") return "OK";
  if (name == "SMEMBERS") std::sort(parsed.texts.begin(), parsed.texts.end());
  std::string joined;
  for (size_t i = 0; i < parsed.texts.size(); ++i) joined += (i > 0 ? "," : "") + parsed.texts[i];
  return joined;
}

std::vector<Request> Requests::Setup() const {
  std::vector<Request> requests;
  for (size_t i = 0; i < objects_; ++i) {
    const std::string bank = "{bank:" + std::to_string(i) + "}";
    Request request{bank, {"OPEN"}, {{"MSET"}}};
    for (size_t account = 0; account < kAccounts; ++account) {
      request.recorded.push_back(Account(bank, account));
      request.recorded.emplace_back("100");
      request.commands[0].push_back(Account(bank, account));
      request.commands[0].emplace_back("100");
    }
    requests.push_back(std::move(request));
  }
  return requests;
}

std::vector<Request> Requests::ReadsOfAll() const {
  std::vector<Request> requests;
  for (size_t i = 0; i < objects_; ++i) {
    const std::string number = std::to_string(i);
    requests.push_back(Single("register:" + number, {"GET"}));
    requests.push_back(Single("counter:" + number, {"GET"}));
    requests.push_back(WholeList("list:" + number));
    requests.push_back(Single("set:" + number, {"SMEMBERS"}));
    requests.push_back(Balances("{bank:" + number + "}"));
  }
  return requests;
}

// Prefers a few objects, to cause contention.
std::string Requests::Object(Random& random) const {
  const size_t count = random.Percent(50) ? std::min<size_t>(objects_, 2) : objects_;
  return std::to_string(random.Below(count));
}

Request Requests::Draw(Random& random) {
  const std::string number = Object(random);
  switch (random.Below(8)) {
    case 0:
    case 1:
      return OnRegister(random, "register:" + number);
    case 2:
      return OnCounter(random, "counter:" + number);
    case 3:
      return OnList(random, "list:" + number);
    case 4:
      return OnSet(random, "set:" + number);
    case 5:
      return OnBank(random, "{bank:" + number + "}");
    default:
      return moves_ && random.Percent(50) ? HardToCopy(random) : Unchecked(random);
  }
}

Request Requests::DrawRead(Random& random) {
  const std::string number = Object(random);
  switch (random.Below(6)) {
    case 0:
    case 1:
      return Single("register:" + number, {"GET"});
    case 2:
      return Single("counter:" + number, {"GET"});
    case 3:
      return WholeList("list:" + number);
    case 4:
      return Single("set:" + number, {"SMEMBERS"});
    default:
      return Balances("{bank:" + number + "}");
  }
}

Request Requests::OnRegister(Random& random, const std::string& key) {
  const std::string value = std::to_string(++last_value_);
  switch (random.Below(12)) {
    case 0:
      return Single(key, {"GETSET", value});
    case 1:
      return Single(key, {"SETNX", value});
    case 2:
      return Single(key, {"DEL"});
    case 3:
      return Single(key, {"SET", value, "XX"});
    case 4:
    case 5:
    case 6:
    case 7:
      return Single(key, {"SET", value});
    default:
      return Single(key, {"GET"});
  }
}

Request Requests::OnCounter(Random& random, const std::string& key) {
  switch (random.Below(6)) {
    case 0:
      return Single(key, {"INCR"});
    case 1:
      return Single(key, {"DECR"});
    case 2:
    case 3:
      return Single(key, {"INCRBY", std::to_string(random.Between(1, 1000))});
    default:
      return Single(key, {"GET"});
  }
}

Request Requests::OnList(Random& random, const std::string& key) {
  switch (random.Below(8)) {
    case 0:
      return Single(key, {"LPOP"});
    case 1:
      return Single(key, {"LPUSH", "v" + std::to_string(++last_value_)});
    case 2:
      return Single(key, {"LLEN"});
    case 3:
    case 4:
      return WholeList(key);
    default:
      return Single(key, {"RPUSH", "v" + std::to_string(++last_value_)});
  }
}

Request Requests::OnSet(Random& random, const std::string& key) {
  const std::string member = "m" + std::to_string(random.Below(12));
  switch (random.Below(7)) {
    case 0:
      return Single(key, {"SREM", member});
    case 1:
      return Single(key, {"SCARD"});
    case 2:
      return Single(key, {"SISMEMBER", member});
    case 3:
    case 4:
      return Single(key, {"SMEMBERS"});
    default:
      return Single(key, {"SADD", member});
  }
}

Request Requests::OnBank(Random& random, const std::string& name) {
  if (random.Percent(40)) return Balances(name);
  const size_t from = random.Below(kAccounts);
  const size_t to = (from + 1 + random.Below(kAccounts - 1)) % kAccounts;
  const std::string amount = std::to_string(random.Between(1, 30));
  return {name,
          {"TRANSFER", Account(name, from), Account(name, to), amount},
          {{"DECRBY", Account(name, from), amount}, {"INCRBY", Account(name, to), amount}}};
}

Request Requests::Unchecked(Random& random) {
  const auto key = [&](const char* kind) {
    return "other:" + std::string(kind) + ":" + std::to_string(random.Below(objects_));
  };
  const std::string number = std::to_string(random.Below(1000));
  const auto word = [&] { return "w" + std::to_string(random.Below(30)); };
  const std::string text(random.Below(random.Percent(5) ? 20'000 : 200), 'x');
  const Words choices[] = {
      {"SET", key("string"), text},
      {"SETEX", key("string"), std::to_string(random.Between(1, 5)), number},
      {"SET", key("string"), number, "PX", std::to_string(random.Between(1, 3000))},
      {"APPEND", key("string"), number},
      {"GETEX", key("string"), "PX", std::to_string(random.Between(1, 3000))},
      {"PERSIST", key("string")},
      {"GETDEL", key("string")},
      {"INCRBYFLOAT", key("float"), "0.1"},
      {"HSET", key("hash"), word(), number, word(), text},
      {"HINCRBY", key("hash"), word() + "n", "3"},
      {"HINCRBYFLOAT", key("hash"), word() + "f", "0.3"},
      {"HDEL", key("hash"), word(), word()},
      {"EXPIRE", key("hash"), std::to_string(random.Between(1, 4))},
      {"PEXPIRE", key("zset"), std::to_string(random.Between(1, 4000))},
      {"SADD", key("set"), word(), word(), word()},
      {"SPOP", key("set")},
      {"SPOP", key("set"), "2"},
      {"SRANDMEMBER", key("set"), "2"},
      {"ZADD", key("zset"), number, word(), number + ".5", word()},
      {"ZINCRBY", key("zset"), "0.7", word()},
      {"ZPOPMIN", key("zset")},
      {"RPUSH", key("list"), word(), text},
      {"LTRIM", key("list"), "0", "20"},
      {"DEL", key("string")},
      {"DEL", key("hash")},
      {"UNLINK", key("zset")},
      {"GET", key("string")},
  };
  return {"", {}, {choices[random.Below(std::size(choices))]}};
}

// Values of several parts, and effects on several keys. SlotWatch compares the copies.
Request Requests::HardToCopy(Random& random) const {
  const std::string tag = "{hard:" + Object(random) + "}";
  const auto key = [&](const char* kind) { return tag + kind + std::to_string(random.Below(2)); };
  const auto word = [&] { return "w" + std::to_string(random.Below(400)); };
  const std::string soon_ms = std::to_string(random.Between(1, 3000));
  if (random.Percent(8)) {
    Words many = {"SADD", key("set")};
    while (many.size() < 250) many.push_back(word());
    return {"", {}, {many}};
  }
  const Words choices[] = {
      {"SREM", key("set"), word()},
      {"SPOP", key("set"), "3"},
      {"SMOVE", key("set"), key("set"), word()},
      {"SUNIONSTORE", key("set"), key("set"), key("set")},
      {"RENAME", key("set"), key("set")},
      {"PEXPIRE", key("set"), soon_ms},
      {"RPUSH", key("list"), word(), word(), word()},
      {"LMOVE", key("list"), key("list"), "LEFT", "RIGHT"},
      {"COPY", key("list"), key("list"), "REPLACE"},
      {"SORT", key("list"), "ALPHA", "STORE", key("list")},
      {"HSET", key("hash"), "a", word(), "b", word(), word(), "c"},
      {"HPEXPIRE", key("hash"), soon_ms, "FIELDS", "1", "a"},
      {"XADD", key("stream"), "MAXLEN", "20", "*", "field", word()},
      {"PFADD", key("sketch"), word()},
      {"PFCOUNT", key("sketch")},
      {"SETRANGE", key("string"), soon_ms, word()},
      {"MSET", key("string"), word(), key("string"), word()},
      {"DEL", key("string"), key("list")},
  };
  return {"", {}, {choices[random.Below(std::size(choices))]}};
}

}  // namespace sim
