#include "server/transaction/pipelines/command_list.h"

#include "resp/writer.h"

namespace server {

void CommandList::Add(const Item& item, const resp::Parser::Command& parsed) {
  Item& added = items_.emplace_back();
  added.command = item.command;
  added.slot = item.slot;
  added.database = item.database;
  added.begin = bytes_.size();
  added.first_arg = args_.size();
  if (!parsed.raw.empty()) {
    bytes_ += parsed.raw;
    for (const std::string_view arg : parsed.args)
      args_.push_back(
          {added.begin + static_cast<size_t>(arg.data() - parsed.raw.data()), arg.size()});
    return;
  }
  resp::Writer writer(bytes_, 2);
  writer.Array(parsed.args.size());
  for (const std::string_view arg : parsed.args) {
    writer.Bulk(arg);
    args_.push_back({bytes_.size() - arg.size() - 2, arg.size()});
  }
}

void CommandList::Clear() {
  ClearForReuse(items_);
  ClearForReuse(args_);
  ClearForReuse(bytes_);
}

void CommandList::Read(size_t index, resp::Parser::Command& parsed) const {
  parsed.raw = Raw(index);
  parsed.args.resize(CountArgs(index));
  for (size_t i = 0; i < parsed.args.size(); ++i) parsed.args[i] = Arg(index, i);
}

std::string_view CommandList::Raw(size_t index) const {
  const size_t end = index + 1 == size() ? bytes_.size() : items_[index + 1].begin;
  return {bytes_.data() + items_[index].begin, end - items_[index].begin};
}

size_t CommandList::CountArgs(size_t index) const {
  const size_t end = index + 1 == size() ? args_.size() : items_[index + 1].first_arg;
  return end - items_[index].first_arg;
}

}  // namespace server
