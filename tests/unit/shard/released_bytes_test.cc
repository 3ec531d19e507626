// The bytes that nodes of 0.4.0 send and expect.
#include <doctest/doctest.h>

#include <cmath>

#include "raft/codec.h"
#include "server/api/ask_peers.h"
#include "server/cluster/forwarding/call_codec.h"
#include "server/cluster/forwarding/protocol_040.h"
#include "server/cluster/relay.h"
#include "server/commands/overview/overview_api.h"
#include "server/sampling/key_report.h"
#include "server/shard/replicas/sync_requests.h"
#include "server/transfer/backup/export_040.h"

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
  CHECK(EncodeExportFor040(9, ExportRequest{ExportRequest::Kind::kRows, 4, {}, {5, 6}, 7}) ==
        U8(0) + U64(9) + U8(3) + U64(4) + U32(0) + U64(5, 6, 7));
  CHECK(EncodeExportFor040(9, ExportReply::Failed("no")) ==
        U8(1) + U64(9) + U8(2) + U32(2) + "no" + U32(0));
}

TEST_CASE("released bytes: an exported part has one field for the hash seed and the term") {
  const std::string reply = U8(0) + U32(0, 1, 2, 3) + U64(4, 5) + U8(0, 0) + U32(0);
  for (const ExportedPart& part : {ExportedPart{2, 3, 4, 5, 0}, ExportedPart{2, 3, 4, 0, 5}})
    CHECK(EncodeExportFor040(9, ExportReply{.parts = {part}}) == U8(1) + U64(9) + reply);
  CHECK(DecodeExportReplyOf040(reply).value().parts.at(0).hash_seed == 5);
  CHECK(DecodeExportReplyOf040(reply).value().parts.at(0).term == 5);
  CHECK_FALSE(DecodeExportReplyOf040(reply.substr(0, reply.size() - 1)));
}

TEST_CASE("released bytes: the steps of a call that are no commands") {
  const auto text = [](const std::string& bytes) { return U32(bytes.size()) + bytes; };
  const auto watch = [](WatchTerms terms) {
    PartitionCall call;
    call.steps.push_back(WatchStep(1, "k", terms));
    return call;
  };
  const std::pair<PartitionCall, std::string> forms[] = {
      {watch({}), U8(2, 1) + text("k") + text("")},
      {watch({.is_owned = true}), U8(2, 1) + text("k") + text("+")},
      {watch({.token = 7}), U8(2, 1) + text("k") + text(":7\r\n")},
      {ScriptCall("source"), U8(3, 1) + text("source")},
      {ScriptCall(std::nullopt), U8(3, 0)},
      {ReplicasCall(12, 2), U8(4) + text("12 2")},
  };
  const std::string head = U8(0, 2) + U32(1);
  for (const auto& form : forms) {
    std::string bytes;
    Encode(form.first, std::nullopt, kProtocolOf040, bytes);
    CHECK(bytes == head + form.second);
    CHECK(DecodePartitionCall(bytes) == form.first);
  }
  CHECK(DecodePartitionCall(head + U8(4) + text("12")) == ReplicasCall(12));

  const PartitionCall evictable = ScriptCall("source", {.is_evictable = true});
  const CallHeader header = HeaderFor040({}, evictable);
  CHECK(header.id == UINT64_MAX);
  PartitionCall received = ScriptCall("source");
  ReadHeaderOf040(header, received);
  CHECK(received == evictable);
}

TEST_CASE("released bytes: a request for a snapshot is a reply to no transfer") {
  raft::Message message = raft::SnapshotRequest{.term = 7, .free_bytes = 8};
  ConvertFor040(message);
  std::string bytes;
  raft::Encode(message, bytes);
  CHECK(bytes == U8(10) + U64(7, UINT64_MAX, 8) + U8(0));
  ConvertFrom040(message);
  CHECK(std::get<raft::SnapshotRequest>(message).free_bytes == 8);

  raft::Message repair = raft::Decode(U8(10) + U64(7, UINT64_MAX, UINT64_MAX) + U8(0)).value();
  ConvertFrom040(repair);
  CHECK(std::get<raft::SnapshotRequest>(repair).free_bytes == 0);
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
  // The release skips the two members behind these, and does not send them.
  const std::string question = U8(5, 0xac, 2, 7, 1, 8);
  CHECK(overview::Pack(overview::Question{5, 300, 7, {8}}) == question + U8(0, 0));
  CHECK(overview::Unpack<overview::Question>(question).value().partitions.front() == 8);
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
