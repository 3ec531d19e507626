// Replies equal a single server's. One client sends commands of all types to any node, repeats
// those that ran on a single server beside the cluster, and compares the replies. After an unknown
// outcome it moves to new keys.
#include <algorithm>

#include "tests/simulation/workloads/mirror_commands.h"
#include "tests/simulation/workloads/session_client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

using linearizability::Outcome;

class Mirror {
 public:
  explicit Mirror(Stage& stage) : stage_(stage) {}

  void Run();

 private:
  struct Batch {
    std::vector<Words> commands;
    std::vector<bool> unordered;  // For each command's reply.
    Words keys;
  };

  static constexpr uint64_t kKeysOfType = 3;
  // Only this client uses the databases from here on.
  static constexpr uint64_t kOwnDatabases = 12;
  static constexpr const char* kMigrationDatabase = "11";

  static std::vector<std::string_view> FormsIn(std::string_view list);
  static std::string Canonical(const Reply& reply, bool unordered);
  static bool Ran(const Reply& reply) { return OutcomeOf(reply) == Outcome::kDone; }

  void TakeNewKeys();
  bool Connect();
  const MirroredType& AnyType() { return *types_[random_.Below(types_.size())]; }
  std::string KeyOf(const MirroredType& type, uint64_t number) const {
    return prefix_ + std::string(type.name) + std::to_string(number);
  }
  std::string AnyDatabase() { return std::to_string(databases_[random_.Below(2)]); }
  std::string Expand(char symbol);
  void Add(Batch& batch, std::string_view form, const std::function<std::string()>& next_key);
  void AddReads(Batch& batch, const MirroredType& type, const std::string& key);
  Batch DrawBatch();

  void Step();
  bool RunPipeline(const Batch& batch);  // Returns whether all commands ran.
  bool RunOne(const Words& command) { return RunPipeline({{command}, {true}, {}}); }
  void RunTransaction(const Batch& batch);
  void RunScript(const Batch& batch);
  void Expire();
  void ChangeDatabases();
  void Migrate();
  bool ReadAll();
  bool Scan();

  std::vector<Reply> Send(const std::vector<Words>& commands);
  void Compare(const Words& command, const Reply& got, const Reply& wanted, bool unordered);
  void CompareEach(const Batch& batch, const Reply& got, const Reply& wanted);

  Stage& stage_;
  Random& random_ = stage_.random;
  const Seat single_seat_ = stage_.plan.nodes + 1;
  SessionClient cluster_{stage_};
  Client single_{stage_, single_seat_};

  uint64_t generation_ = 0;  // Of the keys.
  std::string prefix_;       // Empty until the first connection for these keys.
  bool spans_ = false;       // The keys have no hash tag.
  std::array<const MirroredType*, 3> types_ = {};
  std::array<uint64_t, 2> databases_ = {};
  std::string selected_;
  bool may_flush_ = true;  // No FLUSHDB or SWAPDB may still be under way.
  uint64_t rising_ = 0;
};

void Mirror::Run() {
  stage_.settings(single_seat_).insert({{"appendonly", "no"}, {"threads", "1"}});
  stage_.machine(single_seat_).Start();
  single_.Insist({"EXISTS", "mirror"});
  TakeNewKeys();
  for (; !stage_.calm(); stage_.Think(300 * kMillisecond)) {
    if (random_.Percent(10)) cluster_.Close();
    if (Connect()) Step();
  }
  stage_.Await(Stage::kSettlesWithin, "mirror",
               [this] { return Connect() && ReadAll() ? "" : "the last read is not served"; });
  stage_.machine(single_seat_).Kill();
}

void Mirror::TakeNewKeys() {
  stage_.Count("mirror: sets of keys");
  cluster_.Close();
  prefix_.clear();
  rising_ = 0;
  for (auto& type : types_) type = &kMirroredTypes[random_.Below(kMirroredTypes.size())];
  const uint64_t first = may_flush_ ? kOwnDatabases : kOwnDatabases + 2;
  databases_ = {random_.Percent(60) ? 0 : first, first + 1};
}

bool Mirror::Connect() {
  if (cluster_.is_open()) return true;
  selected_ = random_.Percent(70) ? std::to_string(databases_[0]) : AnyDatabase();
  const std::vector<Words> setup = {{"HELLO", random_.Percent(50) ? "2" : "3"},
                                    {"SELECT", selected_}};
  single_.Pipeline(setup);
  if (!cluster_.Open(setup, prefix_)) return false;
  const bool may_span =
      stage_.plan.forwards() &&
      cluster_.Call({"INFO", "transactions"}).text.find("enabled:1") != std::string::npos;
  if (prefix_.empty()) {
    spans_ = may_span && random_.Percent(90);
    const std::string name =
        std::to_string(random_.Below(1000)) + "." + std::to_string(++generation_);
    prefix_ = spans_ ? "mirror:" + name + ":" : "mirror:{" + name + "}:";
  } else if (spans_ ? !may_span : may_span && random_.Percent(50)) {
    TakeNewKeys();
  }
  return cluster_.is_open();
}

std::vector<std::string_view> Mirror::FormsIn(std::string_view list) {
  std::vector<std::string_view> forms;
  for (size_t at = 0; at < list.size(); at += forms.back().size() + 1)
    forms.push_back(list.substr(at, list.find(';', at) - at));
  return forms;
}

std::string Mirror::Expand(char symbol) {
  if (symbol == '?') return std::to_string(random_.Below(10));
  if (symbol == '&') return std::to_string(++rising_);
  if (symbol == '`') return AnyDatabase();
  if (symbol != '^' && symbol != '!') return {symbol};
  // A large value takes some of the pieces in which this run moves data, but not thousands.
  const Limits& limits = stage_.plan.limits;
  const uint64_t piece = std::min({limits.small_value_bytes + 4, limits.slot_slice_bytes,
                                   limits.snapshot_chunk_bytes, uint64_t{4000}});
  const uint64_t size = symbol == '!' && random_.Percent(8) ? random_.Between(1, 20 * piece) : 1;
  std::string word;
  while (word.size() < size) word += static_cast<char>('a' + random_.Below(6));
  return word;
}

void Mirror::Add(Batch& batch, std::string_view form,
                 const std::function<std::string()>& next_key) {
  batch.unordered.push_back(form.starts_with('~'));
  std::string text;
  for (const char symbol : form.substr(batch.unordered.back() ? 1 : 0))
    text += symbol == '%' ? batch.keys.emplace_back(next_key()) : Expand(symbol);
  batch.commands.push_back(SplitAtSpaces(text));
}

void Mirror::AddReads(Batch& batch, const MirroredType& type, const std::string& key) {
  for (const std::string_view form : FormsIn(type.read)) Add(batch, form, [&] { return key; });
}

Mirror::Batch Mirror::DrawBatch() {
  Batch batch;
  for (uint64_t count = random_.Percent(25) ? 1 : random_.Between(2, 7); count > 0; --count) {
    const MirroredType& type = AnyType();
    const std::array lists = {type.fill,   type.fill, type.others,
                              type.others, type.read, kMirroredForAllTypes};
    const auto forms = FormsIn(lists[random_.Below(lists.size())]);
    Add(batch, forms[random_.Below(forms.size())],
        [&] { return KeyOf(type, random_.Below(kKeysOfType)); });
  }
  return batch;
}

void Mirror::Step() {
  if (random_.Percent(2)) return Expire();
  if (random_.Percent(2)) return ChangeDatabases();
  if (random_.Percent(3)) return Migrate();
  if (random_.Percent(20)) return RunTransaction(DrawBatch());
  if (random_.Percent(20)) return RunScript(DrawBatch());
  random_.Percent(8) ? ReadAll() : RunPipeline(DrawBatch());
}

// Returns no replies if an outcome is unknown.
std::vector<Reply> Mirror::Send(const std::vector<Words>& commands) {
  std::vector<Reply> replies = cluster_.Pipeline(commands);
  for (size_t i = 0; i < commands.size(); ++i)
    stage_.Note("mirror: " + TextOf(commands[i]).substr(0, 600) + ": " +
                TextOf(replies[i]).substr(0, 200));
  if (!std::ranges::all_of(replies, Ran)) cluster_.Close();
  // A transaction or script may also run in part, as when the memory is full.
  const auto is_known = [](const Reply& reply) {
    return OutcomeOf(reply) != Outcome::kUnknown && std::ranges::all_of(reply.elements, Ran);
  };
  if (std::ranges::all_of(replies, is_known)) return replies;
  TakeNewKeys();
  return {};
}

bool Mirror::RunPipeline(const Batch& batch) {
  const std::vector<Reply> replies = Send(batch.commands);
  for (size_t i = 0; i < replies.size(); ++i) {
    const Words& command = batch.commands[i];
    if (Ran(replies[i])) Compare(command, replies[i], single_.Call(command), batch.unordered[i]);
  }
  return !replies.empty() && std::ranges::all_of(replies, Ran);
}

void Mirror::RunTransaction(const Batch& batch) {
  std::vector<Words> commands = {{"MULTI"}};
  commands.insert(commands.end(), batch.commands.begin(), batch.commands.end());
  commands.push_back({"EXEC"});
  const std::vector<Reply> replies = Send(commands);
  if (replies.empty()) return;
  if (IsError(replies[0])) return TakeNewKeys();
  if (replies.back().text.starts_with("EXECABORT") || !Ran(replies.back())) return;
  stage_.Count("mirror: transactions");
  CompareEach(batch, replies.back(), single_.Pipeline(commands).back());
}

void Mirror::RunScript(const Batch& batch) {
  const uint64_t declared =
      random_.Percent(50) ? batch.keys.size() : random_.Between(spans_ ? 0 : 1, 1);
  Words script = {"EVAL",
                  "local replies = {} for i, line in ipairs(ARGV) do local words = {} "
                  "for word in line:gmatch('%S+') do words[#words + 1] = word end "
                  "replies[i] = redis.pcall(unpack(words)) end return replies",
                  std::to_string(declared)};
  for (size_t i = 0; i < declared; ++i) script.push_back(batch.keys[i]);
  for (const Words& command : batch.commands) script.push_back(TextOf(command));
  const std::vector<Reply> replies = Send({script});
  if (replies.empty() || !Ran(replies[0])) return;
  stage_.Count("mirror: scripts");
  CompareEach(batch, replies[0], single_.Call(script));
}

void Mirror::Expire() {
  if (stage_.plan.faults.Has(Fault::kClockJump)) return;
  const MirroredType& type = AnyType();
  const std::string key = KeyOf(type, random_.Below(kKeysOfType));
  RunOne(type.name == "hash" ? Words{"HPEXPIRE", key, "20", "FIELDS", "2", "a", "b"}
                             : Words{"PEXPIRE", key, "20"});
  stage_.Sleep(25 * kMillisecond);
}

void Mirror::ChangeDatabases() {
  if (!spans_ || databases_[0] != kOwnDatabases) return;
  may_flush_ = false;
  RunOne(random_.Percent(30)
             ? Words{"FLUSHDB"}
             : Words{"SWAPDB", std::to_string(databases_[0]), std::to_string(databases_[1])});
  may_flush_ = !prefix_.empty();
}

// The cluster copies a key to another database of the single server, which then has it twice.
void Mirror::Migrate() {
  const MirroredType& type = AnyType();
  const std::string key = KeyOf(type, random_.Below(kKeysOfType));
  const Address to = stage_.AddressOf(single_seat_);
  Words command = {"MIGRATE", to.host(), std::to_string(to.port), key, kMigrationDatabase, "1000",
                   "COPY",    "REPLACE"};
  if (stage_.plan.settings.contains("requirepass"))
    command.insert(command.end(), {"AUTH", stage_.plan.settings.at("requirepass")});
  const Reply reply = cluster_.Call(command);
  if (IsError(reply)) return TakeNewKeys();
  if (reply.text == "NOKEY")
    return Compare(command, {Reply::Kind::kText, "0"}, single_.Call({"EXISTS", key}), false);
  Batch reads;
  AddReads(reads, type, key);
  single_.Call({"SELECT", kMigrationDatabase});
  const Reply copy{Reply::Kind::kArray, "", single_.Pipeline(reads.commands)};
  single_.Call({"SELECT", selected_});
  stage_.Note("mirror: " + TextOf(command));
  stage_.Count("mirror: migrations");
  CompareEach(reads, copy, {Reply::Kind::kArray, "", single_.Pipeline(reads.commands)});
}

bool Mirror::ReadAll() {
  Batch batch;
  for (const MirroredType* type : types_) {
    for (uint64_t number = 0; number < kKeysOfType; ++number) {
      AddReads(batch, *type, KeyOf(*type, number));
      for (const char* form : {"PEXPIRETIME %", "~CACHE.TAGS %"})
        Add(batch, form, [&] { return KeyOf(*type, number); });
    }
  }
  if (!RunPipeline(batch)) return false;
  return !stage_.plan.forwards() || (RunOne({"KEYS", prefix_ + "*"}) && Scan());
}

bool Mirror::Scan() {
  std::set<std::string> keys;
  Words command = {"SCAN",        "0",     "MATCH",
                   prefix_ + "*", "COUNT", std::to_string(random_.Between(20, 200))};
  do {
    Words script = {"EVAL", "return redis.call(unpack(ARGV))", "0"};
    script.insert(script.end(), command.begin(), command.end());
    const std::vector<Reply> replies = Send({spans_ && random_.Percent(30) ? script : command});
    if (replies.empty() || IsError(replies[0])) return false;
    command[1] = replies[0].elements.at(0).text;
    for (const Reply& key : replies[0].elements.at(1).elements) keys.insert(key.text);
  } while (command[1] != "0");
  Reply found{Reply::Kind::kArray};
  for (const std::string& key : keys) found.elements.push_back({Reply::Kind::kText, key});
  stage_.Count("mirror: scans");
  Compare(command, found, single_.Call({"KEYS", prefix_ + "*"}), /*unordered=*/true);
  return true;
}

std::string Mirror::Canonical(const Reply& reply, bool unordered) {
  if (!unordered || reply.kind != Reply::Kind::kArray) return TextOf(reply);
  Words parts;
  for (const Reply& element : reply.elements) parts.push_back(TextOf(element));
  std::ranges::sort(parts);
  return "[" + TextOf(parts) + "]";
}

void Mirror::Compare(const Words& command, const Reply& got, const Reply& wanted, bool unordered) {
  stage_.Count(IsError(wanted) ? "mirror: errors compared" : "mirror: replies compared");
  if (spans_) stage_.Count("mirror: without a hash tag");
  if (Canonical(got, unordered) == Canonical(wanted, unordered)) return;
  stage_.Violation("not as a single server: " + TextOf(command).substr(0, 500) + "\n  gets " +
                   TextOf(got).substr(0, 500) + "\n  instead of " + TextOf(wanted).substr(0, 500));
}

void Mirror::CompareEach(const Batch& batch, const Reply& got, const Reply& wanted) {
  const size_t count = batch.commands.size();
  if (got.elements.size() != count || wanted.elements.size() != count)
    return Compare({"the batch from", TextOf(batch.commands[0])}, got, wanted, /*unordered=*/false);
  for (size_t i = 0; i < count; ++i)
    Compare(batch.commands[i], got.elements[i], wanted.elements[i], batch.unordered[i]);
}

}  // namespace

const Workload kMirror = {"mirror", 20, [](Plan& plan, Random&) { return plan.keeps_data; },
                          [](Stage& stage) { Mirror(stage).Run(); }};

}  // namespace sim
