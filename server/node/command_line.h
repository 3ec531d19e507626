// What `ps` and /proc show of how this process was started, to every user of the machine.
#pragma once

#include <string>
#include <vector>

namespace server {

// The arguments, without the program's name, with asterisks for passwords and the like.
std::vector<std::string> WithoutSecrets(std::vector<std::string> arguments);

// Takes the secrets out of the process's own arguments. Once they have been read: `argv` is good
// for nothing afterwards but its first element.
void HideSecrets(int argc, char** argv);

}  // namespace server
