#include "server/client/output_source.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "storage/keyspace/frozen_value.h"
#include "storage/keyspace/value_builder.h"
#include "storage/keyspace/value_parser.h"

namespace server {
namespace {

class TextSource final : public OutputSource {
 public:
  TextSource(std::shared_ptr<const std::string> text, size_t begin)
      : text_(std::move(text)), offset_(begin) {}

  bool Read(std::string& out) override {
    const size_t size = std::min(bytes_left(), kPieceBytes);
    out.append(*text_, offset_, size);
    offset_ += size;
    return true;
  }
  size_t bytes_left() const override { return text_->size() - offset_; }
  size_t readers() const override { return static_cast<size_t>(text_.use_count()); }

 private:
  const std::shared_ptr<const std::string> text_;
  size_t offset_;
};

class ValueSource final : public OutputSource, private storage::ValueVisitor {
 public:
  ValueSource(storage::Keyspace& keyspace, const storage::Item& item, const ValueOptions& options)
      : options_(options),
        value_(storage::FrozenValue::Freeze(keyspace, item)),
        parser_(*this, storage::EncodedSizeIfKnown(item)),
        bytes_left_(options.bytes - options.sent_bytes +
                    (options.rest == resp::Writer::Rest::kBulk ? 2 : 0)) {}

  bool Read(std::string& out) override {
    if (value_->lost()) return false;
    const bool is_bulk = options_.rest == resp::Writer::Rest::kBulk;
    const size_t begin = out.size();
    writer_.emplace(out, options_.resp_version);
    base::Reservation memory(options_.memory, base::MemoryUse::kUpkeep);
    bool ends = false;
    std::string encoded;
    for (size_t read_bytes = 0; !ends && out.size() == begin;) {
      encoded.clear();
      ends = value_->Encode(is_bulk ? 2 * kPieceBytes : kPieceBytes, encoded);
      read_bytes += encoded.size();
      // A huge element is in the parser, the piece and the queue.
      if (!is_bulk && read_bytes > storage::kLargeValueBytes && !memory.Grow(3 * encoded.size()))
        return false;
      if (!parser_.Add(encoded) || (ends && !parser_.Finish())) return false;
    }
    if (ends && is_bulk) out += "\r\n";
    bytes_left_ -= ends ? bytes_left_ : std::min(bytes_left_ - 1, out.size() - begin);
    return true;
  }
  size_t bytes_left() const override { return bytes_left_; }
  bool is_estimate() const override {
    return options_.rest != resp::Writer::Rest::kBulk && options_.measured_bytes_max == 0;
  }
  size_t pinned_bytes() const override { return value_->lost() ? 0 : value_->preserved_bytes(); }

 private:
  bool OnHead(const storage::ValueHead& /*head*/) override { return true; }
  bool OnStringBytes(std::string_view bytes) override {
    const size_t skipped = std::min(bytes.size(), options_.sent_bytes);
    options_.sent_bytes -= skipped;
    writer_->out() += bytes.substr(skipped);
    return true;
  }
  bool OnListBlock(storage::Packed&& block) override {
    storage::IntegerBuffer digits;
    for (const char* at = block.begin(); at != block.end(); at = storage::Packed::Next(at))
      writer_->Bulk(storage::Packed::Read(at, digits));
    return true;
  }
  bool OnMember(std::string_view member) override {
    writer_->Bulk(member);
    return true;
  }
  bool OnScoredMember(std::string_view member, double score) override {
    const bool with_score = options_.rest == resp::Writer::Rest::kScoredElements;
    if (with_score && options_.resp_version >= 3) writer_->Array(2);
    writer_->Bulk(member);
    if (with_score) writer_->Double(score);
    return true;
  }
  bool OnField(std::string_view field, std::string_view value) override {
    return OnMember(field) && OnMember(value);
  }

  ValueOptions options_;
  const std::unique_ptr<storage::FrozenValue> value_;
  storage::ValueParser parser_;
  std::optional<resp::Writer> writer_;  // Valid during Read.
  size_t bytes_left_;
};

}  // namespace

std::unique_ptr<OutputSource> OutputSource::OfText(std::shared_ptr<const std::string> text,
                                                   size_t begin) {
  return std::make_unique<TextSource>(std::move(text), begin);
}

std::unique_ptr<OutputSource> OutputSource::OfValue(storage::Keyspace& keyspace,
                                                    const storage::Item& item,
                                                    const ValueOptions& options) {
  ValueOptions measured = options;
  if (options.measured_bytes_max != 0) {
    ValueSource trial(keyspace, item, options);
    size_t bytes = 0;
    for (std::string piece;
         bytes <= options.measured_bytes_max && trial.bytes_left() != 0 && trial.Read(piece);
         piece.clear())
      bytes += piece.size();
    measured.bytes = std::max<size_t>(bytes, 1);
  }
  return std::make_unique<ValueSource>(keyspace, item, measured);
}

}  // namespace server
