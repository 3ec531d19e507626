#include "server/commands/docs/command_doc.h"
#include "server/families/vectors/sets/family.h"

namespace server::vector_sets {
namespace {

// clang-format off
constexpr commands::KeyDoc kReadsKey = commands::OneKey(1, "RO access");
constexpr commands::CommandDoc kDocs[] = {
    {.name = "vadd", .complexity = "O(log elements)",
     .arguments = "key [REDUCE=dim:integer] format(FP32|VALUES) vector... element [CAS] "
                  "[quantization(NOQUANT|Q8|BIN)] [EF=effort:integer] [SETATTR=attributes] "
                  "[M=numlinks:integer]",
     .keys = {commands::OneKey(1, "RW access update")}},
    {.name = "vsim", .complexity = "O(log elements)",
     .arguments = "key format(ELE|FP32|VALUES) query... [WITHSCORES] [WITHATTRIBS] "
                  "[COUNT=count:integer] [EPSILON=delta:double] [EF=effort:integer] "
                  "[FILTER=expression] [FILTER-EF=visits:integer] [TRUTH] [NOTHREAD]",
     .keys = {kReadsKey}, .tips = "nondeterministic_output"},
    {.name = "vrem", .complexity = "O(log elements)", .arguments = "key element",
     .keys = {commands::OneKey(1, "RW delete")}},
    {.name = "vcard", .arguments = "key", .keys = {kReadsKey}},
    {.name = "vdim", .arguments = "key", .keys = {kReadsKey}},
    {.name = "vemb", .complexity = "O(dimensions)", .arguments = "key element [RAW]",
     .keys = {kReadsKey}},
    {.name = "vgetattr", .complexity = "O(log elements)", .arguments = "key element",
     .keys = {kReadsKey}},
    {.name = "vsetattr", .complexity = "O(log elements)", .arguments = "key element json",
     .keys = {commands::OneKey(1, "RW update")}},
    {.name = "vinfo", .arguments = "key", .keys = {kReadsKey}, .tips = "nondeterministic_output"},
    {.name = "vlinks", .complexity = "O(links)", .arguments = "key element [WITHSCORES]",
     .keys = {kReadsKey}, .tips = "nondeterministic_output"},
    {.name = "vrandmember", .complexity = "O(count)", .arguments = "key [count:integer]",
     .keys = {kReadsKey}, .tips = "nondeterministic_output"},
    {.name = "vismember", .complexity = "O(log elements)", .arguments = "key element",
     .keys = {kReadsKey}},
    {.name = "vrange", .complexity = "O(log elements + count)",
     .arguments = "key start end [count:integer]", .keys = {kReadsKey}},
};
// clang-format on

}  // namespace

std::span<const commands::CommandDoc> Docs() { return kDocs; }

}  // namespace server::vector_sets
