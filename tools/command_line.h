// Runs CLI11 for a program's main function. CLI11 is slow to compile, so each program includes
// this header in one file only.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <iostream>
#include <string>

namespace command_line {

// Ends the process after it has answered --help or reported a mistake.
inline void ParseOrExit(CLI::App& app, int argc, char** argv, int exit_code_for_mistakes = 2) {
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) std::exit(app.exit(error));
    if (app.remaining_size() == 0) {
      app.exit(error);
      std::exit(exit_code_for_mistakes);
    }
    // CLI11's own message repeats the words, and a URL or an option's value may hold a password.
    const std::string word = app.remaining().front();
    const std::string name = word.substr(0, word.starts_with("--") ? word.find('=') : 2);
    const bool is_option = name.starts_with('-') && name != "--";
    std::cerr << (is_option ? "Unknown option " + name : "Too many arguments") << ". See --help.\n";
    std::exit(exit_code_for_mistakes);
  }
}

}  // namespace command_line
