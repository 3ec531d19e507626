#include "server/families/search/queries/description.h"

#include <cmath>
#include <initializer_list>
#include <vector>

namespace server::queries {
namespace {

// Collects the items of a map, whose size must precede them.
class ItemList {
 public:
  explicit ItemList(int version) : writer_(bytes_, version) {}
  ItemList(const ItemList&) = delete;

  // The caller writes one value.
  resp::Writer& Add(std::string_view name) {
    ++count_;
    writer_.Bulk(name);
    return writer_;
  }

  void AddCount(std::string_view name, uint64_t count) {
    Add(name).Integer(static_cast<int64_t>(count));
  }

  template <typename Texts>
  void AddList(std::string_view name, const Texts& texts) {
    Add(name).Array(texts.size());
    for (const std::string_view text : texts) writer_.Bulk(text);
  }

  void AddZeros(std::initializer_list<std::string_view> names) {
    for (const std::string_view name : names) AddCount(name, 0);
  }

  void AddUnmeasured(std::initializer_list<std::string_view> names) {
    for (const std::string_view name : names) Add(name).Double(NAN);
  }

  void WriteTo(resp::Writer& out) const {
    out.Map(count_);
    out.Raw(bytes_);
  }

  // In RESP2, flags follow the pairs without a name.
  void WriteWithFlags(Words flags, resp::Writer& out) {
    if (out.version() != 2) {
      AddList("flags", flags);
      return WriteTo(out);
    }
    out.Array(2 * count_ + flags.size());
    out.Raw(bytes_);
    for (const std::string_view flag : flags) out.Bulk(flag);
  }

 private:
  std::string bytes_;
  resp::Writer writer_;
  size_t count_ = 0;
};

void DescribeDefinition(const Schema& schema, resp::Writer& out) {
  ItemList items(out.version());
  items.Add("key_type").Bulk(schema.on_json ? "JSON" : "HASH");
  items.AddList("prefixes", schema.prefixes);
  if (schema.filter) items.Add("filter").Bulk(*schema.filter);
  if (schema.language != "english") items.Add("default_language").Bulk(schema.language);
  if (schema.language_field) items.Add("language_field").Bulk(schema.language_field->path);
  items.Add("default_score").Double(schema.score);
  if (schema.score_field) items.Add("score_field").Bulk(schema.score_field->path);
  items.Add("indexes_all").Bulk(schema.indexes_all ? "true" : "false");
  items.WriteTo(out);
}

// WITHSUFFIXTRIE is left out, because RedisVL fails on a flag that it does not know.
std::vector<std::string_view> FlagsOf(const Field& field) {
  std::vector<std::string_view> flags;
  if (field.case_sensitive) flags.emplace_back("CASESENSITIVE");
  if (field.sortable) flags.emplace_back("SORTABLE");
  if (field.unnormalized) flags.emplace_back("UNF");
  if (field.no_stem) flags.emplace_back("NOSTEM");
  if (field.no_index) flags.emplace_back("NOINDEX");
  if (field.index_empty) flags.emplace_back("INDEXEMPTY");
  if (field.index_missing) flags.emplace_back("INDEXMISSING");
  return flags;
}

void DescribeField(const Field& field, resp::Writer& out) {
  ItemList items(out.version());
  items.Add("identifier").Bulk(field.path);
  items.Add("attribute").Bulk(field.name);
  items.Add("type").Bulk(NameOf(field.type));
  if (field.type == FieldType::kText) items.Add("WEIGHT").Double(field.weight);
  if (field.type == FieldType::kTag) {
    items.Add("SEPARATOR").Bulk(std::string_view(&field.separator, field.separator == 0 ? 0 : 1));
  }
  if (field.type == FieldType::kVector) {
    const VectorOptions& vector = field.vector;
    items.Add("algorithm")
        .Bulk(vector.is_vamana   ? "SVS-VAMANA"
              : vector.has_graph ? "HNSW"
                                 : "FLAT");
    items.Add("data_type").Bulk(NameOf(vector.component));
    items.AddCount("dim", vector.dimensions);
    items.Add("distance_metric").Bulk(NameOf(vector.metric));
    if (vector.is_vamana) {
      items.AddCount("graph_max_degree", uint64_t{2} * vector.degree);
      items.AddCount("construction_window_size", vector.build_breadth);
      items.Add("compression").Bulk("NO_COMPRESSION");
      items.Add("served_by").Bulk("HNSW");
    } else if (vector.has_graph) {
      items.AddCount("M", vector.degree);
      items.AddCount("ef_construction", vector.build_breadth);
    }
  }
  items.WriteWithFlags(FlagsOf(field), out);
}

void DescribeCollector(resp::Writer& out) {
  ItemList items(out.version());
  items.AddZeros({"bytes_collected", "total_ms_run", "total_cycles"});
  items.AddUnmeasured({"average_cycle_time_ms"});
  items.AddZeros({"last_run_time_ms", "gc_numeric_trees_missed", "gc_blocks_denied"});
  items.WriteTo(out);
}

void DescribeCursors(const IndexFigures& figures, resp::Writer& out) {
  ItemList items(out.version());
  items.AddZeros({"global_idle", "global_total", "index_capacity"});
  items.AddCount("index_total", figures.cursors);
  items.WriteTo(out);
}

void DescribeFailures(const IndexFigures& figures, resp::Writer& out) {
  const bool none = figures.last_failure.empty();
  ItemList items(out.version());
  items.AddCount("indexing failures", figures.failures);
  items.Add("last indexing error").Bulk(none ? "N/A" : figures.last_failure);
  items.Add("last indexing error key")
      .Bulk(none || figures.is_stopped ? "N/A" : figures.last_failed_key);
  items.Add("background indexing status").Bulk(figures.is_stopped ? "OOM failure" : "OK");
  items.WriteTo(out);
}

void DescribeDialects(resp::Writer& out) {
  ItemList items(out.version());
  items.AddZeros({"dialect_1", "dialect_2", "dialect_3", "dialect_4"});
  items.WriteTo(out);
}

// Failures are counted only for the whole index.
void DescribeFieldStatistics(const Schema& schema, resp::Writer& out) {
  out.Array(schema.fields.size());
  for (const Field& field : schema.fields) {
    ItemList items(out.version());
    items.Add("identifier").Bulk(field.path);
    items.Add("attribute").Bulk(field.name);
    items.WriteTo(out);
  }
}

}  // namespace

void DescribeIndex(std::string_view name, const Schema& schema, const IndexFigures& figures,
                   resp::Writer& out) {
  ItemList items(out.version());
  items.Add("index_name").Bulk(name);
  std::vector<std::string_view> options;
  if (schema.no_fields) options.emplace_back("NOFIELDS");
  if (schema.no_offsets) options.emplace_back("NOOFFSETS");
  if (schema.no_highlights) options.emplace_back("NOHL");
  if (schema.max_text_fields) options.emplace_back("MAXTEXTFIELDS");
  items.AddList("index_options", options);
  DescribeDefinition(schema, items.Add("index_definition"));
  resp::Writer& attributes = items.Add("attributes");
  attributes.Array(schema.fields.size());
  for (const Field& field : schema.fields) DescribeField(field, attributes);
  items.AddCount("num_docs", figures.documents);
  items.AddZeros({"max_doc_id", "num_terms", "num_records"});
  items.AddUnmeasured({"inverted_sz_mb", "vector_index_sz_mb"});
  items.AddZeros({"total_inverted_index_blocks"});
  items.AddUnmeasured({"offset_vectors_sz_mb", "doc_table_size_mb", "sortable_values_size_mb",
                       "key_table_size_mb", "records_per_doc_avg", "bytes_per_record_avg",
                       "offsets_per_term_avg", "offset_bits_per_record_avg"});
  items.AddCount("hash_indexing_failures", figures.failures);
  const bool is_incomplete = figures.pending > 0 || figures.share_indexed < 1;
  items.AddCount("indexing", is_incomplete && !figures.is_stopped ? 1 : 0);
  items.Add("percent_indexed").Double(figures.share_indexed);
  DescribeCollector(items.Add("gc_stats"));
  DescribeCursors(figures, items.Add("cursor_stats"));
  if (schema.has_own_stop_words) items.AddList("stopwords_list", schema.stop_words);
  items.Add("total_index_memory_sz_mb").Double(static_cast<double>(figures.memory_bytes) / 0x1p20);
  items.AddCount("pending_keys", figures.pending);
  items.AddCount("unlinked_vectors", figures.unlinked);
  DescribeFailures(figures, items.Add("Index Errors"));
  // Redis has since put these among the items above, which breaks node-redis 4.
  items.AddUnmeasured({"tag_overhead_sz_mb", "text_overhead_sz_mb"});
  items.AddZeros({"geoshapes_sz_mb", "total_indexing_time", "number_of_uses", "cleaning"});
  DescribeDialects(items.Add("dialect_stats"));
  DescribeFieldStatistics(schema, items.Add("field statistics"));
  items.WriteTo(out);
}

}  // namespace server::queries
