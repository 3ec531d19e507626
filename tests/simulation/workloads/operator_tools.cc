#include "tests/simulation/workloads/operator_tools.h"

#include <array>
#include <cerrno>

namespace sim {
namespace {

// Each request but the last is answered with +OK. Returns what follows, until the node closes.
std::string FetchUntilClosed(Stage& stage, Address address, const Words& requests, Time limit) {
  if (!stage.network.Accepts(address)) return "";
  const std::shared_ptr<TcpSocket> socket = stage.network.NewSocket(kClientSeat);
  std::string received;
  size_t sent = 0;
  ssize_t result = -EAGAIN;
  socket->on_ready = [&] {
    std::array<char, 4096> buffer;
    while ((result = socket->Receive(buffer)) > 0)
      received.append(buffer.data(), static_cast<size_t>(result));
    if (sent == requests.size() || !socket->connected()) return;
    if (sent > 0 && received != "+OK\r\n") return;
    received.clear();
    socket->Send(requests[sent++]);
  };
  socket->Connect(address);
  const auto has_ended = [&] {
    return result != -EAGAIN || (received.starts_with('-') && received.ends_with('\n'));
  };
  AwaitAnswer(stage, address.seat(), requests.back(), has_ended, limit);
  socket->on_ready = nullptr;
  socket->Close();
  return received;
}

}  // namespace

bool AwaitAnswer(Stage& stage, Seat seat, const std::string& question,
                 const std::function<bool()>& answered, Time limit) {
  const Machine& machine = stage.machine(seat);
  const uint64_t incarnation = machine.incarnation();
  Time since = stage.now();
  while (!stage.WaitUntil(answered, 10 * kMillisecond)) {
    if (!machine.running() || machine.incarnation() != incarnation) return false;
    if (stage.phase == Stage::Phase::kFaults && !stage.plan.faults.empty()) since = stage.now();
    if (stage.now() - since <= limit) continue;
    stage.Violation("does not answer " + question, seat);
    return false;
  }
  return true;
}

std::string FetchPage(Stage& stage, Seat seat, const std::string& path) {
  return FetchUntilClosed(stage, {stage.machine(seat).ip(), kHttpPort},
                          {"GET " + path + " HTTP/1.1\r\nHost: " + stage.AddressOf(seat).host() +
                           "\r\nConnection: close\r\n\r\n"},
                          Stage::kServesWithin);
}

Reply FetchBackup(Stage& stage, Seat seat, bool is_base) {
  Words terms = {"REPLCONF", "rdb-only", "1"};
  if (is_base) terms.insert(terms.end(), {"capa", "loomcache-base"});
  Words requests = {ToResp(terms), ToResp({"SYNC"})};
  if (stage.plan.settings.contains("requirepass"))
    requests.insert(requests.begin(), ToResp({"AUTH", stage.plan.settings.at("requirepass")}));
  std::string bytes =
      FetchUntilClosed(stage, stage.AddressOf(seat), requests, Stage::kSettlesWithin);
  bytes.erase(0, bytes.find_first_not_of('\n'));  // Keep-alives.
  const size_t line = bytes.find("\r\n");
  if (bytes.starts_with('-')) return {Reply::Kind::kError, bytes.substr(1, line - 1)};
  if (line == std::string::npos || !bytes.starts_with('$') ||
      bytes.size() < line + 2 + std::stoull(bytes.substr(1, line)))
    return {Reply::Kind::kError, "UNCERTAIN the connection broke"};
  return {Reply::Kind::kText, bytes.substr(line + 2)};
}

bool AnswersAsMember(Stage& stage, Seat seat) {
  const Reply status = Client(stage, seat).Call({"OVERVIEW", "STATUS", "BRIEF"});
  return !IsError(status) &&
         TextOf(FieldOf(status, "findings")).find("code not-member") == std::string::npos;
}

}  // namespace sim
