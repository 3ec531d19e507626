#include "storage/tier/dictionary.h"

// The stable interface copies each dictionary twice, and takes over 10 MB to train one.
// CMakeLists.txt therefore links zstd statically.
#define ZDICT_STATIC_LINKING_ONLY
#define ZSTD_STATIC_LINKING_ONLY
#include <zdict.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cassert>
#include <cstdlib>
#include <new>
#include <utility>

#include "storage/types/size_class.h"

namespace storage {
namespace {

// They take up to 2 MB, and keep nothing between two calls. So a thread's keyspaces share them.
class ZstdContexts {
 public:
  static ZstdContexts& OfThread() {
    thread_local ZstdContexts contexts;
    return contexts;
  }

  ZSTD_CCtx* const compressing = ZSTD_createCCtx();
  ZSTD_DCtx* const expanding = ZSTD_createDCtx();
  std::string output;

 private:
  ZstdContexts() {
    assert(compressing != nullptr && expanding != nullptr);
    ZSTD_CCtx_setParameter(compressing, ZSTD_c_format, ZSTD_f_zstd1_magicless);
    ZSTD_CCtx_setParameter(compressing, ZSTD_c_contentSizeFlag, 0);
    ZSTD_CCtx_setParameter(compressing, ZSTD_c_dictIDFlag, 0);
    ZSTD_DCtx_setParameter(expanding, ZSTD_d_format, ZSTD_f_zstd1_magicless);
  }
  ~ZstdContexts() {
    ZSTD_freeCCtx(compressing);
    ZSTD_freeDCtx(expanding);
  }
};

// About zstd's level 3, with tables that are no larger than the dictionary needs.
ZSTD_compressionParameters ParametersFor(size_t dictionary_bytes) {
  const auto bits = std::max(static_cast<unsigned>(std::bit_width(dictionary_bytes - 1)), 13U);
  return {.windowLog = 18,
          .chainLog = bits - 2,
          .hashLog = bits - 1,
          .searchLog = 1,
          .minMatch = 5,
          .targetLength = 0,
          .strategy = ZSTD_dfast};
}

}  // namespace

void CompressedValue::Free::operator()(CompressedValue* value) const {
  value->dictionary_->plain_bytes_ -= value->plain_bytes();
  value->dictionary_->compressed_bytes_ -= value->memory_bytes();
  Dictionary::Release(value->dictionary_);
  std::free(value);
}

size_t CompressedValue::memory_bytes() const { return AllocatedSize(sizeof *this + frame_bytes_); }

void CompressedValue::ExpandTo(char* out) const {
  const size_t size =
      ZSTD_decompress_usingDDict(ZstdContexts::OfThread().expanding, out, encoded_bytes_, this + 1,
                                 frame_bytes_, dictionary_->for_expanding_);
  assert(size == encoded_bytes());
}

void CompressedValue::AppendTo(std::string& out) const {
  const size_t before = out.size();
  out.resize(before + encoded_bytes());
  ExpandTo(out.data() + before);
}

std::string_view CompressedValue::Expanded() const {
  std::string& output = ZstdContexts::OfThread().output;
  output.resize(std::max(output.size(), encoded_bytes()));
  ExpandTo(output.data());
  return {output.data(), encoded_bytes()};
}

CompressedPtr CompressedValue::Clone() const {
  return dictionary_->NewValue(frame(), encoded_bytes(), plain_bytes());
}

Dictionary::Dictionary(std::string content, const FamilyType* family)
    : content_(std::move(content)), family_(family) {
  if (empty()) return;
  // Text from values may begin like a trained dictionary, and fail to parse.
  for (const ZSTD_dictContentType_e type : {ZSTD_dct_auto, ZSTD_dct_rawContent}) {
    ZSTD_freeCDict(for_compressing_);
    ZSTD_freeDDict(for_expanding_);
    for_compressing_ =
        ZSTD_createCDict_advanced(content_.data(), content_.size(), ZSTD_dlm_byRef, type,
                                  ParametersFor(content_.size()), ZSTD_defaultCMem);
    for_expanding_ = ZSTD_createDDict_advanced(content_.data(), content_.size(), ZSTD_dlm_byRef,
                                               type, ZSTD_defaultCMem);
    if (for_compressing_ != nullptr && for_expanding_ != nullptr) return;
  }
  std::abort();  // As everywhere in the keyspace, without memory.
}

Dictionary::~Dictionary() {
  ZSTD_freeCDict(for_compressing_);
  ZSTD_freeDDict(for_expanding_);
}

DictionaryPtr Dictionary::Make(std::string content, const FamilyType* family) {
  return {new Dictionary(std::move(content), family), Release};
}

void Dictionary::Release(Dictionary* dictionary) {
  if (--dictionary->references_ == 0) delete dictionary;
}

std::string Dictionary::Train(std::string_view samples, std::span<const size_t> sizes,
                              size_t bytes) {
  ZDICT_fastCover_params_t parameters = {};
  parameters.k = 400;  // The length of a segment of the dictionary.
  parameters.d = 8;
  // The table of frequencies takes 6 bytes times 2 to this power.
  parameters.f = std::max(static_cast<unsigned>(std::bit_width(bytes)), 17U);
  parameters.accel = 2;
  std::string content(bytes - 1, '\0');  // With its terminator, it fills a size class.
  const size_t size =
      ZDICT_trainFromBuffer_fastCover(content.data(), content.size(), samples.data(), sizes.data(),
                                      static_cast<unsigned>(sizes.size()), parameters);
  return content.substr(0, ZDICT_isError(size) != 0 ? 0 : size);
}

std::string_view Dictionary::FrameOf(std::string_view encoded) const {
  ZstdContexts& contexts = ZstdContexts::OfThread();
  std::string& frame = contexts.output;
  frame.resize(std::max(frame.size(), ZSTD_compressBound(encoded.size())));
  ZSTD_CCtx_refCDict(contexts.compressing, for_compressing_);
  const size_t size = ZSTD_compress2(contexts.compressing, frame.data(), frame.size(),
                                     encoded.data(), encoded.size());
  assert(ZSTD_isError(size) == 0);
  return {frame.data(), size};
}

size_t Dictionary::CompressedBytesOf(std::string_view encoded) const {
  return sizeof(CompressedValue) + FrameOf(encoded).size();
}

CompressedPtr Dictionary::Compress(std::string_view encoded, size_t plain_bytes) {
  return NewValue(FrameOf(encoded), encoded.size(), plain_bytes);
}

CompressedPtr Dictionary::NewValue(std::string_view frame, size_t encoded_bytes,
                                   size_t plain_bytes) {
  constexpr size_t kFieldMask = (1 << 20) - 1;
  assert(std::max(encoded_bytes, plain_bytes) <= CompressedValue::kPlainBytesMax);
  void* const memory = std::malloc(AllocatedSize(sizeof(CompressedValue) + frame.size()));
  assert(memory != nullptr);
  frame.copy(static_cast<char*>(memory) + sizeof(CompressedValue), frame.size());
  CompressedPtr value(new (memory) CompressedValue());
  value->dictionary_ = this;
  value->frame_bytes_ = frame.size() & kFieldMask;
  value->encoded_bytes_ = encoded_bytes & kFieldMask;
  value->plain_bytes_ = plain_bytes & kFieldMask;
  ++references_;
  plain_bytes_ += plain_bytes;
  compressed_bytes_ += value->memory_bytes();
  return value;
}

size_t Dictionary::memory_bytes() const {
  return AllocatedSize(content_.size()) + AllocatedSize(ZSTD_sizeof_CDict(for_compressing_)) +
         AllocatedSize(ZSTD_sizeof_DDict(for_expanding_));
}

FrameDecoder::FrameDecoder(std::string_view content)
    : dictionary_(content.empty() ? nullptr
                                  : ZSTD_createDDict_byReference(content.data(), content.size())) {}

void FrameDecoder::Free::operator()(ZSTD_DDict_s* dictionary) const { ZSTD_freeDDict(dictionary); }

bool FrameDecoder::AppendTo(std::string& out, std::string_view frame, size_t encoded_bytes) const {
  const size_t before = out.size();
  out.resize(before + encoded_bytes);
  return ZSTD_decompress_usingDDict(ZstdContexts::OfThread().expanding, out.data() + before,
                                    encoded_bytes, frame.data(), frame.size(),
                                    dictionary_.get()) == encoded_bytes;
}

// Of 64 random bytes, about 57 differ. Text has fewer than 40, and base64 about 41.
bool LooksRandom(std::string_view bytes) {
  constexpr size_t kRuns = 4;
  constexpr size_t kRunBytes = 16;
  constexpr int kDistinctMin = 49;
  if (bytes.size() < kRuns * kRunBytes) return false;
  std::array<uint8_t, 256> is_seen = {};
  int distinct = 0;
  for (size_t run = 1; run <= kRuns; ++run) {
    for (const char byte : bytes.substr(bytes.size() / kRuns * run - kRunBytes, kRunBytes))
      distinct += 1 - std::exchange(is_seen[static_cast<uint8_t>(byte)], uint8_t{1});
  }
  return distinct >= kDistinctMin;
}

}  // namespace storage
