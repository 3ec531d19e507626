#include "server/commands/streams/stream_options.h"

#include <algorithm>
#include <string>

#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/commands/streams/stream_ids.h"

namespace server::commands {
namespace {

class Parser {
 public:
  Parser(Call& call, bool adds) : call_(call), adds_(adds) {}

  std::optional<StreamOptions> Run() {
    for (at_ = 2; at_ < call_.args.size(); ++at_) {
      if (!TakeOption()) return std::nullopt;
      if (at_id_) break;
    }
    options_.id_at = at_;
    if (!SettleLimit()) return std::nullopt;
    return options_;
  }

 private:
  bool Fail(std::string_view error) {
    call_.reply.Error(error);
    return false;
  }

  // Parses the option at at_, and leaves at_ on its last argument.
  bool TakeOption() {
    const std::string_view word = call_.args[at_];
    const bool has_value = at_ + 1 < call_.args.size();
    if (adds_ && word == "*") return at_id_ = true;
    if (has_value && EqualsIgnoreCase(word, "maxlen")) return TakeTrim(&Parser::TakeLength);
    if (has_value && EqualsIgnoreCase(word, "minid")) return TakeTrim(&Parser::TakeFirstId);
    if (has_value && EqualsIgnoreCase(word, "limit")) return TakeLimit();
    if (!options_.references) {
      options_.references = ParseReferences(word);
      if (options_.references) return true;
    }
    if (!adds_) return Fail(kSyntaxError);
    if (at_ + 2 < call_.args.size() && EqualsIgnoreCase(word, "idmp")) return TakeMessage();
    if (has_value && EqualsIgnoreCase(word, "idmpauto")) return TakeProducer("IDMPAUTO");
    if (EqualsIgnoreCase(word, "nomkstream")) return options_.only_if_exists = true;
    return TakeId(word);
  }

  bool TakeProducer(const std::string& option) {
    if (!options_.producer.empty()) {
      return Fail("ERR syntax error, IDMP/IDMPAUTO specified multiple times");
    }
    options_.producer = call_.args[++at_];
    return !options_.producer.empty() ||
           Fail("ERR syntax error, " + option + " requires a non-empty producer ID");
  }

  bool TakeMessage() {
    if (!TakeProducer("IDMP")) return false;
    options_.message = call_.args[++at_];
    return !options_.message.empty() ||
           Fail("ERR syntax error, IDMP requires a non-empty idempotent ID");
  }

  bool TakeTrim(bool (Parser::*take_value)()) {
    if (options_.trim) {
      return Fail("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    }
    options_.trim.emplace();
    const std::string_view how = call_.args[++at_];
    if (at_ + 1 < call_.args.size() && (how == "~" || how == "=")) {
      options_.trim->whole_blocks = how == "~";
      ++at_;
    }
    return (this->*take_value)();
  }

  bool TakeLength() {
    const std::optional<int64_t> length = ParseInteger(call_.args[at_]);
    if (!length) return Fail(kNotAnInteger);
    if (*length < 0) return Fail("ERR The MAXLEN argument must be >= 0.");
    options_.trim->length_max = static_cast<size_t>(*length);
    return true;
  }

  bool TakeFirstId() {
    const std::optional<storage::StreamId> first = ParseStreamId(call_.args[at_]);
    if (!first) return Fail(kInvalidStreamId);
    options_.trim->first = *first;
    return true;
  }

  bool TakeLimit() {
    options_.has_limit = true;
    limit_ = ParseInteger(call_.args[++at_]);
    if (!limit_) return Fail(kNotAnInteger);
    return *limit_ >= 0 || Fail("ERR The LIMIT argument must be >= 0.");
  }

  bool TakeId(std::string_view word) {
    options_.ms = ParseTimeOfStreamId(word);
    if (!options_.ms) options_.id = ParseStreamId(word);
    if (!options_.ms && !options_.id) return Fail(kInvalidStreamId);
    if (!options_.producer.empty() && !call_.applying()) {  // A master sends the id that it chose.
      return Fail("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
    }
    return at_id_ = true;
  }

  bool SettleLimit() {
    if (limit_.value_or(0) != 0 && !options_.trim) {
      return Fail("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    }
    if (!adds_ && !options_.trim) {
      return Fail("ERR syntax error, XTRIM must be called with a trimming strategy");
    }
    const bool cheap = options_.trim && options_.trim->whole_blocks;
    // A master replaces ~ by the exact outcome but keeps LIMIT, which replicas ignore.
    if (limit_ && !cheap && !call_.applying()) {
      return Fail("ERR syntax error, LIMIT cannot be used without the special ~ option");
    }
    if (!cheap) return true;
    // The default limit is a hundred blocks.
    constexpr size_t kEntriesMax = 1'000'000;
    const size_t entries = std::min(call_.thresholds().stream.block_entries, kEntriesMax);
    const size_t usual = entries == 0 ? 10'000 : std::min(100 * entries, kEntriesMax);
    options_.trim->limit = limit_ ? static_cast<size_t>(*limit_) : usual;
    return true;
  }

  Call& call_;
  const bool adds_;
  size_t at_ = 0;
  bool at_id_ = false;
  std::optional<int64_t> limit_;
  StreamOptions options_;
};

}  // namespace

std::optional<StreamOptions> ParseAddOptions(Call& call) { return Parser(call, true).Run(); }

std::optional<StreamOptions> ParseTrimOptions(Call& call) { return Parser(call, false).Run(); }

}  // namespace server::commands
