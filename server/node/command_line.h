// Hides passwords in the command line, which `ps` and /proc show to every user of the machine.
#pragma once

#include <string>
#include <vector>

namespace server {

// Replaces secrets with asterisks. `arguments` excludes the program name.
std::vector<std::string> WithoutSecrets(std::vector<std::string> arguments);

// Overwrites the arguments of this process. Only argv[0] is usable afterwards.
void HideSecrets(int argc, char** argv);

}  // namespace server
