// Queries and aggregations find exactly the acknowledged documents. One client writes documents,
// replaces the index, and queries through any node. Another keeps changing documents that the
// queries leave out, so that the tables change between a query's steps.
#include <algorithm>
#include <bit>

#include "tests/simulation/workloads/session_client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

using linearizability::Outcome;

class Searcher {
 public:
  explicit Searcher(Stage& stage) : stage_(stage) {}

  void Run();
  void Churn();

 private:
  struct Document {
    uint64_t color = 0;
    uint64_t word = 0;
    uint64_t price = 0;
  };
  struct Filter {
    std::string text;
    std::vector<uint64_t> ids = {};  // Those that match, in ascending order.
  };

  static constexpr std::array kColors = {"blue", "green", "red"};
  static constexpr std::array kWords = {"shoe", "coat", "glove"};
  static constexpr uint64_t kChurnedFrom = 10'000;

  static std::string KeyOf(uint64_t id) { return "searched:" + std::to_string(id); }
  static std::string VectorAt(float position);
  std::string index() const { return "searched" + std::to_string(indexes_); }

  Document DrawDocument() { return {random_.Below(3), random_.Below(3), random_.Below(100)}; }
  Words WriteOf(uint64_t id, const Document& document) const;
  void Write();
  void ReplaceIndex();
  Filter DrawFilter();

  // These return the error that has kept them from checking, if any.
  std::string Sort(SessionClient& client, const Filter& filter);
  std::string Score(SessionClient& client, const Filter& filter);
  std::string FindNearest(SessionClient& client, const Filter& filter);
  std::string Fuse(SessionClient& client, const Filter& filter);
  std::string Aggregate(SessionClient& client, const Filter& filter);
  std::string PageThrough(SessionClient& client, const Filter& filter);
  std::string Transact(SessionClient& client, const Filter& filter);
  static constexpr std::array kQueries = {
      &Searcher::Sort,      &Searcher::Score,       &Searcher::FindNearest, &Searcher::Fuse,
      &Searcher::Aggregate, &Searcher::PageThrough, &Searcher::Transact};

  static std::vector<uint64_t> NearestTo(float position, const Filter& filter);
  Words QueryOf(const char* name, const std::string& query, const std::string& options) const;
  std::string CheckPages(SessionClient& client, const Words& query, const Words& wanted);
  std::string Check(const Words& query, const Reply& reply, const Words& wanted);

  Stage& stage_;
  Random& random_ = stage_.random;
  const bool json_ = random_.Percent(40);
  Client writer_{stage_};
  uint64_t indexes_ = 0;
  uint64_t transactions_ = 0;
  std::map<uint64_t, Document> documents_;
  std::set<uint64_t> unknown_;  // A write may still take effect, so the queries exclude them.
};

void Searcher::Run() {
  writer_.timeout = 3 * kSecond;
  for (uint64_t count = random_.Below(20); count > 0 && !stage_.calm(); --count) Write();
  ReplaceIndex();
  SessionClient reader(stage_);
  for (; !stage_.calm(); stage_.Think(400 * kMillisecond)) {
    if (random_.Percent(2)) ReplaceIndex();
    if (!reader.is_open() || random_.Percent(30)) reader.Open({});
    Write();
    const auto query = kQueries[random_.Below(kQueries.size())];
    if (!(this->*query)(reader, DrawFilter()).empty()) reader.Close();
  }
  AwaitOnMembers(stage_, "search", [this](Seat seat) {
    SessionClient client(stage_, seat);
    client.Open({});
    const Reply info = client.Call({"FT.INFO", index()});
    if (FieldOf(info, "indexing").text != "0") return "the index is not built: " + TextOf(info);
    return (this->*kQueries[seat % kQueries.size()])(client, DrawFilter());
  });
}

void Searcher::Churn() {
  for (Client client(stage_); !stage_.calm(); stage_.Think(600 * kMillisecond)) {
    const uint64_t id = kChurnedFrom + random_.Below(8);
    const Words command =
        random_.Percent(60) ? WriteOf(id, DrawDocument()) : Words{"PEXPIRE", KeyOf(id), "50"};
    if (IsError(client.Call(command))) client.Disconnect();
  }
}

std::string Searcher::VectorAt(float position) {
  const auto bytes = std::bit_cast<std::array<char, 8>>(std::array{position, 1.0F});
  return {bytes.begin(), bytes.end()};
}

Words Searcher::WriteOf(uint64_t id, const Document& document) const {
  const std::string number = std::to_string(id);
  const std::string color = kColors[document.color];
  const std::string title = std::string("warm ") + kWords[document.word] + "s";
  const std::string price = std::to_string(document.price);
  if (!json_) {
    return {"HSET",  KeyOf(id), "id",    number, "color", color,
            "title", title,     "price", price,  "place", VectorAt(static_cast<float>(id))};
  }
  return {"JSON.SET", KeyOf(id), "$",
          R"({"id":)" + number + R"(,"color":")" + color + R"(","title":")" + title +
              R"(","price":)" + price + R"(,"place":[)" + number + ",1]}"};
}

void Searcher::Write() {
  const uint64_t id = random_.Below(24 + unknown_.size());
  if (unknown_.contains(id)) return;
  const Document document = DrawDocument();
  const bool removes = random_.Percent(20);
  const bool expires = removes && !stage_.plan.faults.Has(Fault::kClockJump) && random_.Percent(50);
  const Words removal = expires ? Words{"PEXPIRE", KeyOf(id), "5"} : Words{"DEL", KeyOf(id)};
  const Reply reply = writer_.Call(removes ? removal : WriteOf(id, document));
  stage_.Note("search: " + KeyOf(id) + (removes ? " removed: " : " written: ") + TextOf(reply));
  if (IsError(reply)) writer_.Disconnect();
  if (OutcomeOf(reply) == Outcome::kNotExecuted) return;
  if (expires) stage_.Sleep(7 * kMillisecond);
  documents_.erase(id);
  if (OutcomeOf(reply) == Outcome::kUnknown) {
    unknown_.insert(id);
  } else if (!removes) {
    documents_[id] = document;
  }
}

void Searcher::ReplaceIndex() {
  if (indexes_ > 0) writer_.Call({"FT.DROPINDEX", index()});
  ++indexes_;
  std::string command =
      "FT.CREATE " + index() + (json_ ? " ON JSON" : "") + " PREFIX 1 searched: SCHEMA";
  const auto add = [&](const std::string& name, const std::string& type) {
    command += (json_ ? " $." + name + " AS " : " ") + name + " " + type;
  };
  add("id", "NUMERIC");
  add("color", "TAG");
  add("title", "TEXT");
  add("price", "NUMERIC");
  add("place", random_.Percent(50) ? "VECTOR FLAT" : "VECTOR HNSW");
  command += " 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2";
  // A node that has left the cluster refuses it.
  while (writer_.Insist(SplitAtSpaces(command)).text.starts_with("ERR This node is no member"))
    writer_.Disconnect();
  stage_.Note("search: " + command);
  stage_.Count("search: indexes");
}

Searcher::Filter Searcher::DrawFilter() {
  const Document like = DrawDocument();
  const bool by_color = random_.Percent(25);
  const bool by_word = random_.Percent(25);
  const bool by_price = random_.Percent(25);
  Filter filter{"@id:[0 (" + std::to_string(kChurnedFrom) + "]"};
  for (const uint64_t id : unknown_)
    filter.text += " -@id:[" + std::to_string(id) + " " + std::to_string(id) + "]";
  if (by_color) filter.text += std::string(" @color:{") + kColors[like.color] + "}";
  if (by_word) {
    const std::string word = kWords[like.word];
    const Words forms = {word, word + "*", "%" + word + "z%", "w'?" + word.substr(1) + "*'"};
    filter.text += " " + forms[random_.Below(forms.size())];
  }
  if (by_price) filter.text += " @price:[0 " + std::to_string(like.price) + "]";
  for (const auto& [id, each] : documents_) {
    if ((!by_color || each.color == like.color) && (!by_word || each.word == like.word) &&
        (!by_price || each.price <= like.price))
      filter.ids.push_back(id);
  }
  return filter;
}

Words Searcher::QueryOf(const char* name, const std::string& query,
                        const std::string& options) const {
  Words command = SplitAtSpaces(options + " DIALECT 2");
  command.insert(command.begin(), {name, index(), query});
  return command;
}

std::string Searcher::Sort(SessionClient& client, const Filter& filter) {
  const size_t offset = random_.Below(3);
  const size_t count = random_.Below(30);
  Words wanted = {std::to_string(filter.ids.size())};
  for (size_t i = offset; i < std::min(filter.ids.size(), offset + count); ++i) {
    const uint64_t id = filter.ids[i];
    wanted.push_back(KeyOf(id) + " [price " + std::to_string(documents_.at(id).price) + "]");
  }
  const Words query =
      QueryOf("FT.SEARCH", filter.text,
              "RETURN 1 price SORTBY id LIMIT " + std::to_string(count == 0 ? 0 : offset) + " " +
                  std::to_string(count));
  return Check(query, client.Call(query), wanted);
}

// All matches have the same score, and ties go by the key.
std::string Searcher::Score(SessionClient& client, const Filter& filter) {
  Words wanted = {std::to_string(filter.ids.size())};
  for (const uint64_t id : filter.ids) wanted.push_back(KeyOf(id));
  std::sort(wanted.begin() + 1, wanted.end());
  const Words query = QueryOf("FT.SEARCH", filter.text + " warm", "NOCONTENT LIMIT 0 100");
  return Check(query, client.Call(query), wanted);
}

std::vector<uint64_t> Searcher::NearestTo(float position, const Filter& filter) {
  std::vector<uint64_t> ids = filter.ids;
  std::ranges::sort(ids, {},
                    [&](uint64_t id) { return std::abs(static_cast<float>(id) - position); });
  ids.resize(std::min<size_t>(ids.size(), 4));
  return ids;
}

std::string Searcher::FindNearest(SessionClient& client, const Filter& filter) {
  const float position = static_cast<float>(random_.Below(24)) + 0.25F;
  const std::vector<uint64_t> ids = NearestTo(position, filter);
  Words wanted = {std::to_string(ids.size())};
  for (const uint64_t id : ids) wanted.push_back(KeyOf(id));
  Words query = QueryOf(
      "FT.SEARCH", "(" + filter.text + ")=>[KNN 4 @place $v HYBRID_POLICY ADHOC_BF]", "NOCONTENT");
  query.insert(query.end(), {"PARAMS", "2", "v", VectorAt(position)});
  return Check(query, client.Call(query), wanted);
}

// The text search ranks the cheap matches by their keys, because they all have the same score.
std::string Searcher::Fuse(SessionClient& client, const Filter& filter) {
  const float position = static_cast<float>(random_.Below(24)) + 0.25F;
  std::vector<uint64_t> cheap = filter.ids;
  std::erase_if(cheap, [this](uint64_t id) { return documents_.at(id).price > 50; });
  std::ranges::sort(cheap, {}, KeyOf);
  cheap.resize(std::min<size_t>(cheap.size(), 5));
  std::map<uint64_t, int> scores;  // Times 60, which every rank divides.
  for (const std::vector<uint64_t>& ranking : {cheap, NearestTo(position, filter)}) {
    for (int rank = 0; const uint64_t id : ranking) scores[id] += 60 / ++rank;
  }
  Words rows;
  for (const auto& [id, score] : scores)
    rows.push_back("[id " + std::to_string(id) + " sum " + std::to_string(score) + "]");

  Words query = SplitAtSpaces(
      "POLICY ADHOC COMBINE RRF 6 CONSTANT 0 WINDOW 5 YIELD_SCORE_AS fused "
      "APPLY floor(@fused*60+0.5) AS whole GROUPBY 1 @id REDUCE SUM 1 @whole AS sum "
      "SORTBY 1 @id MAX 10");
  query.insert(query.begin(),
               {"FT.HYBRID", index(), "SEARCH", filter.text + " warm @price:[0 50]", "VSIM",
                "@place", VectorAt(position), "KNN", "2", "K", "4", "FILTER", filter.text});
  const Reply reply = client.Call(query);
  if (!IsError(reply)) stage_.Count("search: fused queries");
  return Check(query, IsError(reply) ? reply : FieldOf(reply, "results"), rows);
}

std::string Searcher::Aggregate(SessionClient& client, const Filter& filter) {
  std::map<std::string, uint64_t> sums;
  for (const uint64_t id : filter.ids)
    sums[kColors[documents_.at(id).color]] += documents_.at(id).price + 1;
  Words wanted;
  for (const auto& [color, sum] : sums)
    wanted.push_back("[color " + color + " sum " + std::to_string(sum) + "]");
  const Words query = QueryOf("FT.AGGREGATE", filter.text,
                              "APPLY @price+1 AS gross GROUPBY 1 @color REDUCE SUM 1 @gross AS sum "
                              "SORTBY 2 @color ASC WITHCURSOR COUNT 2 MAXIDLE 30000");
  return CheckPages(client, query, wanted);
}

std::string Searcher::PageThrough(SessionClient& client, const Filter& filter) {
  Words wanted;
  for (const uint64_t id : filter.ids) {
    wanted.push_back("[price " + std::to_string(documents_.at(id).price) + " id " +
                     std::to_string(id) + "]");
  }
  const std::string clauses = "LOAD 1 @price SORTBY 1 @id WITHCURSOR MAXIDLE 30000 COUNT ";
  const std::string count = std::to_string(random_.Between(2, 8));
  return CheckPages(client, QueryOf("FT.AGGREGATE", filter.text, clauses + count), wanted);
}

// The query finds the document that its transaction writes. The other queries leave that out.
std::string Searcher::Transact(SessionClient& client, const Filter& filter) {
  const uint64_t id = 2 * kChurnedFrom + transactions_++;
  const std::string own = "@id:[" + std::to_string(id) + " " + std::to_string(id) + "]";
  const Words query =
      QueryOf("FT.SEARCH", "(" + filter.text + ") | " + own, "NOCONTENT SORTBY id DESC LIMIT 0 1");
  if (!client.Open({}, KeyOf(id))) return "no connection";
  const Reply all =
      client.Pipeline({{"MULTI"}, WriteOf(id, DrawDocument()), query, {"EXEC"}}).back();
  if (IsError(all) || IsError(all.elements.at(0))) return TextOf(all);
  stage_.Count("search: transactions");
  return Check(query, all.elements.at(1), {std::to_string(filter.ids.size() + 1), KeyOf(id)});
}

// It reads some pages through other nodes, and repeats the reads that were refused.
std::string Searcher::CheckPages(SessionClient& client, const Words& query, const Words& wanted) {
  Reply rows{Reply::Kind::kArray};
  SessionClient other(stage_);
  int retries = 3;
  for (Words command = query; command.back() != "0";) {
    const bool moves = command != query && random_.Percent(50) && other.Open({});
    const Reply page = (moves ? other : client).Call(command);
    if (OutcomeOf(page) == Outcome::kNotExecuted && command != query && retries-- > 0) continue;
    const bool is_lost = page.text.starts_with("ERR Cursor not found") ||
                         page.text.starts_with("ERR The cursor was lost");
    if (is_lost && moves && !stage_.plan.undisturbed()) return page.text;
    if (IsError(page)) return Check(command, page, wanted);
    if (moves) stage_.Count("search: pages through other connections");
    const std::vector<Reply>& counted = page.elements.at(0).elements;
    rows.elements.insert(rows.elements.end(), counted.begin() + 1, counted.end());
    command = {"FT.CURSOR", "READ", index(), page.elements.at(1).text};
  }
  return Check(query, rows, wanted);
}

std::string Searcher::Check(const Words& query, const Reply& reply, const Words& wanted) {
  // A node that was cut off may not know a new index yet.
  const bool lags =
      !stage_.plan.undisturbed() && reply.text.find("such index") != std::string::npos;
  if (lags || OutcomeOf(reply) != Outcome::kDone) {
    stage_.Count("search: queries that failed");
    return reply.text;
  }
  stage_.Count("search: queries checked");
  stage_.Count("search: rows checked", wanted.size());
  if (TextOf(reply) != "[" + TextOf(wanted) + "]") {
    stage_.Violation("a wrong result: " + query[0] + " " + query[2] + "\n  gets " + TextOf(reply) +
                     "\n  instead of " + TextOf(wanted));
  }
  return "";
}

void RunSearch(Stage& stage) {
  Searcher searcher(stage);
  stage.Together({[&] { searcher.Run(); }, [&] { searcher.Churn(); }});
}

}  // namespace

const Workload kSearch = {"search", 15, [](Plan& plan, Random&) { return plan.keeps_data; },
                          RunSearch};

}  // namespace sim
