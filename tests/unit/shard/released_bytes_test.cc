// The bytes that nodes of 0.3.0 send and expect.
#include <doctest/doctest.h>

#include <cmath>

#include "server/api/ask_peers.h"
#include "server/cluster/relay.h"
#include "server/commands/overview/overview_api.h"
#include "server/sampling/key_report.h"
#include "server/shard/replicas/sync_requests.h"
#include "server/transfer/backup/export_messages.h"

namespace server {
namespace {

template <typename Number>
std::string Wire(auto... numbers) {
  std::string out;
  (base::PutInteger(static_cast<Number>(numbers), out), ...);
  return out;
}
std::string U8(auto... numbers) { return Wire<uint8_t>(numbers...); }
std::string U32(auto... numbers) { return Wire<uint32_t>(numbers...); }
std::string U64(auto... numbers) { return Wire<uint64_t>(numbers...); }

}  // namespace

TEST_CASE("released bytes: log sync and export") {
  CHECK(base::EncodeFields(SyncFrame{true, 2, 3, 4, 5}) ==
        U8(1) + U32(2) + U64(3) + U32(4) + U64(5));
  CHECK(EncodeExportFrame(9, ExportRequest{ExportRequest::Kind::kRows, 4, {}, {5, 6}, 7}) ==
        U8(0) + U64(9) + U8(3) + U64(4) + U32(0) + U64(5, 6, 7));
  CHECK(EncodeExportFrame(9, ExportReply::Failed("no")) ==
        U8(1) + U64(9) + U8(2) + U32(2) + "no" + U32(0));
}

TEST_CASE("released bytes: relayed questions and answers") {
  const RelayMessage question{RelayMessage::Kind::kQuestion, 9, "n", "value"};
  const std::string head = U8(11) + U64(9) + U32(1) + "n";
  const std::string lone = U64(0) + head + "value";
  CHECK(base::EncodeFields(question) == head + U32(5) + "value");
  CHECK(EncodeLoneFrame(question) == lone);
  CHECK(EncodeLoneFrame(DecodeLoneFrame(lone).value()) == lone);
  CHECK_FALSE(DecodeLoneFrame(U64(1) + head));
  CHECK(JoinRelayTexts(std::vector<std::string>{"a", ""}) == U32(1) + "a" + U32(0));
  CHECK(PeerAnswerOf(7, "v") == std::string("$9\r\n").append(U64(7)) + "v\r\n");
}

TEST_CASE("released bytes: overview") {
  CHECK(overview::Pack(overview::Question{5, 300, 7, {8}}) == U8(5, 0xac, 2, 7, 1, 8));
  CHECK(overview::Pack(overview::Backup{1, 2}) == U8(1, 2));
  const overview::Event event{3, "k", true, "t", ""};
  CHECK(overview::Pack(overview::NodeEventList{2, {event}}) == U8(2, 1, 3, 1, 'k', 1, 1, 't', 0));
}

TEST_CASE("released bytes: a report on keys") {
  const Tally tally{"k", 2, true, 3, 4, 5, 6, 7, 8};
  const TrackingOptions options{2, true, false, 3, 4, 5, {6}};
  const TrackingResult tracking{options, true, 7, {3, 4}, {5, 6}, {7, 8}, 1, 2, {tally}, {}};
  KeyReport report{{1, 2, 3, 4, {5}}, 6, 7, 8, 9, {tally}, {}, {tally, tally}, tracking, {}};
  const std::string row = U32(1) + "k" + U32(2) + U8(1) + Wire<double>(3, 4, 5, 6, 7, 8);
  const std::string bytes = U8(1) + Wire<double>(1, 2, 3, 4, 5) +
                            std::string(12 * sizeof(double), '\0') + Wire<double>(6, 7, 8, 9) +
                            U32(1) + row + U32(0, 2) + row + row + U8(1) + U64(2) + U8(1, 0) +
                            U32(3) + U64(4) + U32(5, 1) + Wire<uint16_t>(6) + U8(1) + U64(7) +
                            Wire<double>(1, 2, 3, 4, 5, 6, 7, 8) + U32(1) + row + U32(0);
  CHECK(report.Encode() == bytes);
  CHECK(KeyReport::Decode(bytes).value().Encode() == bytes);
  report.hot[0].rank = std::nan("");
  CHECK_FALSE(KeyReport::Decode(report.Encode()));
}

}  // namespace server
