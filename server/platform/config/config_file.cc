#include "server/platform/config/config_file.h"

#include <glob.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "base/text.h"
#include "resp/split_args.h"
#include "server/platform/config/secrets.h"
#include "server/platform/config/text_file.h"
#include "server/platform/config/version.h"

namespace server {
namespace {

constexpr int kIncludeDepthMax = 16;  // Catches a file that includes itself.

// Expands a glob pattern to file names, sorted.
std::vector<std::string> Expand(const std::string& path) {
  if (path.find_first_of("*?[") == std::string::npos) return {path};
  std::vector<std::string> paths;
  glob_t found = {};
  if (glob(path.c_str(), 0, nullptr, &found) == 0) {
    paths.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  }
  globfree(&found);
  return paths;  // A pattern that matches nothing includes nothing, as in Redis.
}

// `text` is a line of a file, an option or a variable. It may be too broken to split into words.
std::string WithoutSecret(const std::string& text) {
  const std::string head = text.substr(0, text.find_first_of(" \t=\xc2"));  // Or a no-break space.
  std::string name = head.substr(head.starts_with("LOOMCACHE_") ? head.find('_') : 0);
  std::ranges::replace(name, '_', '-');
  return head != text && NamesSecret(base::Trim(name, "-")) ? head + " ***" : text;
}

class Reader {
 public:
  std::expected<void, ConfigError> ReadFile(const std::string& path, int depth) {
    const auto text = ReadTextFile(path);
    if (!text) {
      return std::unexpected(
          ConfigError{"Fatal error, can't open config file '" + path + "': " + text.error()});
    }
    return ReadText(*text, path, depth);
  }

  std::expected<void, ConfigError> ReadText(std::string_view rest, const std::string& name,
                                            int depth) {
    for (int number = 1; !rest.empty(); ++number) {
      const std::string_view line = base::TakePart(rest, '\n');
      const std::string_view text = base::Trim(line);
      if (text.empty() || text.front() == '#') continue;

      Directive directive{.where = "Reading the configuration file, at line " +
                                   std::to_string(number) + " of " + name,
                          .text = std::string(text),
                          .args = {}};
      std::optional<std::vector<std::string>> args = resp::SplitArgs(text);
      if (!args) {
        return std::unexpected(BadDirective(directive, "Unbalanced quotes in configuration line"));
      }
      directive.args = std::move(*args);
      directive.args[0] = base::ToLower(directive.args[0]);
      if (directive.args[0] != "include") {
        directives_.push_back(std::move(directive));
        continue;
      }
      if (auto included = Include(directive, depth); !included) return included;
    }
    return {};
  }

  std::expected<void, ConfigError> Include(const Directive& directive, int depth) {
    if (directive.args.size() != 2) {
      return std::unexpected(BadDirective(directive, "wrong number of arguments"));
    }
    if (depth >= kIncludeDepthMax) {
      return std::unexpected(BadDirective(directive, "includes are nested too deeply"));
    }
    for (const std::string& path : Expand(directive.args[1])) {
      if (auto read = ReadFile(path, depth + 1); !read) return read;
    }
    return {};
  }

  std::vector<Directive> Take() { return std::move(directives_); }

 private:
  std::vector<Directive> directives_;
};

}  // namespace

ConfigError BadDirective(const Directive& directive, const std::string& why) {
  // Text copied from a web page may contain invisible no-break spaces.
  const bool has_wide_blank = directive.text.find("\xc2\xa0") != std::string::npos;
  return {
      "*** FATAL CONFIG FILE ERROR (LoomCache " + std::string(kVersion) + ") ***\n" +
      directive.where + "\n>>> '" + WithoutSecret(directive.text) + "'\n" + why +
      (has_wide_blank ? " (there is a no-break space in this line, which separates nothing)" : "")};
}

Directives ReadConfigFile(const std::string& path) {
  Reader reader;
  if (auto read = reader.ReadFile(path, 0); !read) return std::unexpected(read.error());
  return reader.Take();
}

Directives ReadConfigStream(std::istream& stream, const std::string& name) {
  const auto text = DecodeText(std::string(std::istreambuf_iterator<char>(stream), {}));
  if (!text) return std::unexpected(ConfigError{"Fatal error, " + name + " " + text.error()});
  Reader reader;
  if (auto read = reader.ReadText(*text, name, 0); !read) return std::unexpected(read.error());
  return reader.Take();
}

Directives ReadIncluded(const Directive& include) {
  Reader reader;
  if (auto read = reader.Include(include, 0); !read) return std::unexpected(read.error());
  return reader.Take();
}

}  // namespace server
