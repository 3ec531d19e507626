// Builds one page of a cursor on the client's node, a piece in each event loop iteration. Create it
// with make_shared.
#pragma once

#include <memory>
#include <string>

#include "server/families/search/open_cursor.h"
#include "server/families/search/options.h"

namespace server::search {

inline constexpr std::string_view kCursorNotFound =
    "ERR Cursor not found: it has ended, or its node does not answer";

class PageReader : public std::enable_shared_from_this<PageReader> {
 public:
  // It defers the call's reply. `page_rows` may be 0, as in CursorRequest.
  PageReader(SessionCall& call, IndexDefinition index, uint64_t id, uint64_t page_rows);

  // Each of these three leads to the reply.
  void ReadFirst(std::shared_ptr<OpenCursor> cursor);  // The node keeps it if rows are left.
  void Read();
  void Fail(Outcome error) { answer_(std::move(error)); }

 private:
  void Refuse(std::string_view error) { Fail(Outcome::Refused(error)); }
  void OnEntries(std::optional<CursorReply> reply);
  void LoadDocuments(const std::vector<std::string>& args, std::vector<std::string> keys);
  void Append(const std::vector<aggregation::Row>& rows);
  void Finish();
  void Advance();
  bool has_more() const { return request_.begin + request_.taken < end_; }

  Services& node_;
  const IndexDefinition index_;
  const int resp_version_;
  const uint64_t client_;  // As in Gathering.
  const std::shared_ptr<const acl::User> rights_;
  const OnOutcome answer_;
  std::shared_ptr<OpenCursor> fresh_;  // Set for the first page.
  CursorRequest request_;
  uint64_t total_ = 0;
  uint64_t end_ = 0;
  std::vector<std::string> pieces_;  // Rows in RESP.
  size_t bytes_ = 0;                 // Of the pieces.
  std::string page_;
  base::Reservation memory_;
};

}  // namespace server::search
