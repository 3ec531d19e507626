// Code takes no virtual time, so any search index would be built at once. A word that begins with
// "slowword" stands for a long text.
#include <string_view>

#include "tests/simulation/machine/threads.h"
#include "tests/simulation/machine/wrap.h"

namespace sim {

WRAP(sb_stemmer_stem, const char*, (void* stemmer, const char* word, int size),
     (stemmer, word, size)) {
  if (std::string_view(word, static_cast<size_t>(size)).starts_with("slowword"))
    Thread::current()->Compute(4 * kMillisecond);
  return Realsb_stemmer_stem(stemmer, word, size);
}

}  // namespace sim
