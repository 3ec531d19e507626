// Random commands for the tests of effects and of the undo log. Every write command has a pattern.
#pragma once

#include <algorithm>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>

#include "tests/unit/commands/commands_harness.h"

namespace server {

inline std::string Joined(const Words& words) {
  std::string text;
  for (const std::string& word : words) text += word + " ";
  return text;
}

// Generates calls that often conflict: few keys, few members, values of all kinds.
class Generator {
 public:
  explicit Generator(uint64_t seed) : engine_(seed) {}

  size_t Below(size_t limit) { return engine_() % limit; }

  // Returns a call with the command's required arguments, and sometimes more.
  Words Next(int64_t now_ms) {
    const Pattern& pattern = kPatterns[Below(std::size(kPatterns))];
    Words words;
    size_t begin = 0;
    const std::string_view text = pattern;
    while (begin < text.size()) {
      size_t end = text.find(' ', begin);
      if (end == std::string_view::npos) end = text.size();
      Expand(text.substr(begin, end - begin), now_ms, words);
      begin = end + 1;
    }
    return words;
  }

 private:
  using Pattern = std::string_view;

  // k key, v value, i integer, f float, m member, s score, t seconds, p milliseconds, T and P the
  // same as Unix time, n small count, e a stream's next id, I a recent one, |: one of the words,
  // ?word: perhaps, +x: one to four times.
  static constexpr Pattern kPatterns[] = {
      "set k v ?nx|xx|get|keepttl",
      "set k v ex t ?nx|xx|get",
      "set k v px p",
      "set k v pxat P",
      "set k v exat T ?xx",
      "set k i",
      "get k",
      "getset k v",
      "getdel k",
      "getex k",
      "getex k ex t",
      "getex k pxat P",
      "getex k persist",
      "setnx k v",
      "setex k t v",
      "psetex k p v",
      "mset k v k v",
      "msetnx k v k v",
      "append k v",
      "incr k",
      "decr k",
      "incrby k i",
      "decrby k i",
      "incrbyfloat k f",
      "setrange k n v",
      "del +k",
      "unlink k",
      "rename k k",
      "renamenx k k",
      "copy k k ?replace",
      "copy k k db n ?replace",
      "expire k t",
      "expire k t nx|xx|gt|lt",
      "pexpire k p",
      "expireat k T",
      "pexpireat k P ?gt|lt",
      "persist k",
      "ttl k",
      "hset k m v m v",
      "hmset k m v",
      "hsetnx k m v",
      "hset k m i",
      "hdel k +m",
      "hincrby k m i",
      "hincrbyfloat k m f",
      "hgetall k",
      "hexpire k t nx|xx|gt|lt fields 2 m m",
      "hpexpire k p fields 1 m",
      "hpexpireat k P fields 2 m m",
      "hexpireat k T fields 1 m",
      "hpersist k fields 1 m",
      "hgetdel k fields 1 m",
      "hgetex k px p fields 1 m",
      "hgetex k persist fields 1 m",
      "hsetex k ?fnx|fxx px p fields 1 m v",
      "hsetex k keepttl fields 2 m v m i",
      "hsetex k pxat P fields 1 m v",
      "lpush k +v",
      "rpush k +v",
      "lpushx k v",
      "rpushx k +v",
      "lpop k",
      "lpop k n",
      "rpop k",
      "rpop k n",
      "lset k i v",
      "linsert k before|after v v",
      "lrem k i v",
      "ltrim k i i",
      "rpoplpush k k",
      "lmove k k left|right left|right",
      "lmpop 2 k k left|right ?count n",
      "blpop k k 1",
      "brpop k 1",
      "blmpop 1 2 k k left|right count 2",
      "blmove k k left|right left|right 1",
      "brpoplpush k k 1",
      "sadd k +m",
      "sadd k +i",
      "srem k +m",
      "spop k",
      "spop k n",
      "smove k k m",
      "sinterstore k k k",
      "sunionstore k k k",
      "sdiffstore k k k",
      "zadd k s m s m",
      "zadd k nx|xx|gt|lt ?ch s m s m",
      "zadd k incr s m",
      "zadd k gt|lt incr s m",
      "zincrby k s m",
      "zrem k +m",
      "zpopmin k",
      "zpopmin k n",
      "zpopmax k n",
      "zmpop 2 k k min|max ?count n",
      "bzpopmin k k 1",
      "bzpopmax k 1",
      "bzmpop 1 2 k k min|max count 2",
      "zrange k 0 -1",
      "zremrangebyrank k i i",
      "zremrangebyscore k s s",
      "zremrangebylex k [a [c",
      "zunionstore k 2 k k weights s s",
      "zinterstore k 2 k k aggregate min|max",
      "zdiffstore k 2 k k",
      "sort k alpha store k",
      "sort k by nosort get # get x* store k",
      "move k n",
      "swapdb n n",
      "delex k ifeq|ifne a",
      "delifeq k v",
      "increx k byint i ubound n ?saturate ?persist",
      "increx k byfloat f px p ?enx",
      "increx k pxat P",
      "set k v ifeq|ifne a ?get",
      "zrangestore k k 0 -1 ?rev",
      "zrangestore k k -inf +inf byscore limit n n",
      "setbit k n 0|1",
      "bitop and|or|xor k k k",
      "bitop not k k",
      "bitop diff|diff1|andor|one k k k k",
      "msetex 2 k v k v ?nx|xx px p",
      "zunionstore k 2 k k weights s s aggregate count",
      "sort k by x* alpha store k",
      "bitfield k incrby u8 #n i set i5 n i",
      "bitfield k overflow fail incrby i3 n i",
      "pfadd k +m",
      "pfadd k +f",
      "pfcount k",
      "pfmerge k k k",
      "pfdebug todense k",
      "geoadd k ?nx|xx ?ch f f m f f m",
      "georadius k f f 5000 km store k",
      "georadiusbymember k m 5000 km store|storedist k",
      "geosearchstore k k fromlonlat f f byradius 5000 km ?storedist",
      "xadd k e m v m v",
      "xadd k e m v m v",
      "xadd k maxlen ~|= n e m v",
      "xadd latest maxlen ~|= 3 * m v",
      "xadd latest minid ~ 5 limit n * m v",
      "xtrim k maxlen ~|= n",
      "xtrim k minid ~|= I",
      "xdel k +I",
      "xdelex k keepref|delref|acked ids 2 I I",
      "xidmprecord k a|b m I",
      "xtrim k maxlen n delref|acked",
      "xackdel k g keepref|delref|acked ids 2 I I",
      "xnack k g silent|fail|fatal ids 2 I I ?force",
      "xadd k idmp a|b m ?nomkstream maxlen n * m v",
      "xadd latest idmpauto a|b * m v",
      "xcfgset k idmp-maxsize|idmp-duration n",
      "xreadgroup group g a|b|c count n claim 0|20 ?noack streams k >",
      "xsetid k e",
      "xgroup create k g 0 ?mkstream",
      "xgroup create k g 0 mkstream",
      "xgroup setid k g I",
      "xgroup destroy k g",
      "xgroup createconsumer k g a|b|c",
      "xgroup delconsumer k g a|b|c",
      "xreadgroup group g a|b|c ?noack streams k >",
      "xreadgroup group g a|b|c count n streams k >",
      "xreadgroup group g a|b|c count n streams k I",
      "xack k g +I",
      "xclaim k g a|b|c 0|20 I I ?force ?justid",
      "xclaim k g a|b|c 0 I idle n retrycount n lastid I",
      "xautoclaim k g a|b|c 0|20 0 count 3",
      "cache.get k lease p",
      "cache.get k lease p early p ?nostale",
      "cache.set k v tags 2 m m",
      "cache.set k i px p stale p tags 1 m",
      "cache.set k v px p stale p",
      "cache.tag k +m",
      "cache.tag k +m",
  };

  void Expand(std::string_view token, int64_t now_ms, Words& words) {
    if (token.starts_with('?')) {
      if (Below(2) == 0) Expand(token.substr(1), now_ms, words);
    } else if (token.starts_with('+')) {
      for (size_t i = 0; i <= Below(4); ++i) Expand(token.substr(1), now_ms, words);
    } else if (token.find('|') != std::string_view::npos) {
      Words choices;
      for (size_t begin = 0; begin <= token.size();) {
        const size_t end = std::min(token.find('|', begin), token.size());
        choices.emplace_back(token.substr(begin, end - begin));
        begin = end + 1;
      }
      words.push_back(choices[Below(choices.size())]);
    } else {
      words.push_back(token.size() == 1 && !words.empty() ? Value(token[0], now_ms)
                                                          : std::string(token));
    }
  }

  std::string Value(char kind, int64_t now_ms) {
    const auto offset = static_cast<int64_t>(Below(4000)) - 500;
    switch (kind) {
      case 'k':
        return "key" + std::to_string(Below(8));
      case 'v':
        return Below(8) == 0 ? std::string(Below(600), 'x') : std::string(1, "abcd"[Below(4)]);
      case 'i':
        return std::to_string(static_cast<int64_t>(Below(9)) - 4);
      case 'f':
        return std::to_string(static_cast<double>(Below(1000)) / 7 - 50);
      case 'm':
        return Below(20) == 0 ? std::string(100, 'm') : std::string(1, "abcdefgh"[Below(8)]);
      case 's':
        return Below(3) == 0 ? "0" : std::to_string(static_cast<double>(Below(100)) / 8 - 5);
      case 't':
        return std::to_string(1 + Below(3));
      case 'p':
        return std::to_string(1 + Below(3000));
      case 'T':
        return std::to_string((now_ms + offset) / 1000);
      case 'P':
        return std::to_string(now_ms + offset);
      case 'n':
        return std::to_string(Below(5));
      case 'e':
        return std::to_string(++newest_);
      case 'I':
        return std::to_string(newest_ - std::min(newest_, Below(40)));
      default:
        return std::string(1, kind);
    }
  }

  std::mt19937_64 engine_;
  size_t newest_ = 0;  // The newest stream entry.
};

}  // namespace server
