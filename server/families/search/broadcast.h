// Jedis sends each change of the catalog to all masters, and throws unless all of them reply OK.
// Here the first node changes the catalog for all. It leaves a note, by which the others recognise
// the same command:
//
//   definition broadcast/<first two digits of the command's digest>   a BroadcastNote
#pragma once

#include <functional>
#include <string>

namespace server {
struct SessionCall;
}

namespace server::search {

// Whether another node has just run this command for Jedis, and its result still holds.
bool IsRepeatedBroadcast(const SessionCall& call);
// Session::Defer for such a command. For Jedis, it leaves the note before it replies OK.
std::function<void(std::string reply)> DeferBroadcast(SessionCall& call);

}  // namespace server::search
