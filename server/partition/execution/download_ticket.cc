#include "server/partition/execution/download_ticket.h"

#include "base/field_codec.h"
#include "server/partition/execution/partition.h"

namespace server {
namespace {

// The reply starts at `begin`, and has only its head so far.
[[gnu::cold]] void ReplaceByTicket(Partition& partition, const Request& request,
                                   resp::Writer& reply, size_t begin, size_t string_bytes) {
  storage::Keyspace& keyspace = partition.keyspace();
  const storage::Item& item =
      *keyspace.database(request.database).FindLoaded(keyspace.Hash(request.args[1]));
  std::optional<DownloadTicket> ticket =
      partition.services().Offer({.keyspace = keyspace,
                                  .item = item,
                                  .rest = reply.rest(),
                                  .resp_version = reply.version(),
                                  .bytes = string_bytes != 0 ? string_bytes : item.memory_bytes()});
  if (!ticket) return reply.Postpone(base::kUnreservedBytes);
  std::string& out = reply.out();
  ticket->head = out.substr(begin);
  out.resize(begin);
  out += DownloadTicket::kMark;
  base::PutFields(*ticket, out);
}

}  // namespace

std::optional<DownloadTicket> DownloadTicket::Parse(std::string_view reply) {
  return base::DecodeFields<DownloadTicket>(reply.substr(1));
}

Gate ExecuteOrOffer(Partition& partition, const Request& request, resp::Writer& reply) {
  if (!request.caller.downloads) return partition.Execute(request, reply);
  const size_t begin = reply.out().size();
  std::string_view string;
  reply.Borrow(string, /*only_unpromised=*/true);
  const Gate gate = partition.Execute(request, reply);
  if (reply.has_lent()) [[unlikely]]
    ReplaceByTicket(partition, request, reply, begin, string.size());
  return gate;
}

}  // namespace server
