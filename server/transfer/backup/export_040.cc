#include "server/transfer/backup/export_040.h"

#include <tuple>
#include <vector>

#include "base/field_codec.h"

namespace server {
namespace {

auto PartFieldsOf040(auto& part, uint64_t& seed_or_term) {
  return std::tie(part.partition, part.epoch, part.index, seed_or_term, part.feed, part.has_slots,
                  part.entries);
}

// A part describes a checkpoint or a feed, so it sets only one of the two fields, and its reader
// looks only at that one.
void PutPartsFor040(const std::vector<ExportedPart>& parts, std::string& out) {
  base::PutInteger(static_cast<uint32_t>(parts.size()), out);
  for (const ExportedPart& part : parts) {
    uint64_t seed_or_term = part.term != 0 ? part.term : part.hash_seed;
    base::PutFields(PartFieldsOf040(part, seed_or_term), out);
  }
}

void TakePartsOf040(base::Reader& in, std::vector<ExportedPart>& parts) {
  for (auto count = in.Take<uint32_t>(); count > 0 && in.ok(); --count) {
    ExportedPart& part = parts.emplace_back();
    base::TakeFields(in, PartFieldsOf040(part, part.term));
    part.hash_seed = part.term;
  }
}

}  // namespace

std::string EncodeExportFor040(uint64_t id, const ExportRequest& request) {
  std::string out = base::EncodeFields(kExportRequestOf040, id, request.kind, request.reader);
  PutPartsFor040(request.parts, out);
  base::PutFields(std::tie(request.lock, request.number), out);
  return out;
}

std::string EncodeExportFor040(uint64_t id, const ExportReply& reply) {
  std::string out = base::EncodeFields(kExportReplyOf040, id, reply.status, reply.bytes);
  PutPartsFor040(reply.parts, out);
  return out;
}

std::optional<ExportRequest> DecodeExportRequestOf040(std::string_view bytes) {
  base::Reader in(bytes);
  ExportRequest request;
  base::TakeFields(in, std::tie(request.kind, request.reader));
  TakePartsOf040(in, request.parts);
  base::TakeFields(in, std::tie(request.lock, request.number));
  if (!in.ok()) return std::nullopt;
  return request;
}

std::optional<ExportReply> DecodeExportReplyOf040(std::string_view bytes) {
  base::Reader in(bytes);
  ExportReply reply;
  base::TakeFields(in, std::tie(reply.status, reply.bytes));
  TakePartsOf040(in, reply.parts);
  if (!in.ok()) return std::nullopt;
  return reply;
}

}  // namespace server
