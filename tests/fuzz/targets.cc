#include "fuzz/targets.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/crc32c.h"
#include "base/csv.h"
#include "base/printable.h"
#include "engine/options/offset_spec.h"
#include "engine/output_formats/format_out.h"
#include "fault/mem_disk.h"
#include "format/format_in.h"
#include "format/json_record.h"
#include "format/utf8.h"
#include "format/values.h"
#include "fuzz/helpers.h"
#include "fuzz/properties.h"
#include "group/offset_records.h"
#include "io/atomic_file.h"
#include "log/checkpoint.h"
#include "log/epochs.h"
#include "log/index_file.h"
#include "log/records_flaw.h"
#include "log/transactions.h"
#include "protocol/frame.h"
#include "record/batch.h"
#include "replication/peer/frames.h"
#include "replication/quorum/message.h"
#include "reset_offsets/reset_plan.h"
#include "store/catalogue.h"
#include "wire/support/cases.h"

namespace spool::test {

namespace {

constexpr std::size_t kOutMax = std::size_t{1} << 20;
constexpr TimestampMs kNow{1'700'000'000'000};

/// Both ways of reading its values come to the same.
void read_batch(Bytes bytes) {
  BatchView batch;
  if (check_batch(bytes, batch.header) != BatchState::kWhole) return;
  batch.bytes = bytes.first(static_cast<std::size_t>(batch.header.size()));
  static Decompressor decompressor;
  Buffer scratch;
  (void)records_flaw(batch, decompressor, scratch);
  (void)control_type(batch);
  std::vector<std::optional<std::string>> values;
  {
    auto records = open_records(batch, decompressor, kOutMax, scratch);
    if (!records) return;
    while (const RecordView* r = records->next())
      values.push_back(r->value ? std::optional(std::string(*r->value)) : std::nullopt);
  }
  auto records = open_records(batch, decompressor, kOutMax, scratch);
  CHECK(records.has_value());
  std::optional<std::string_view> value;
  std::size_t n = 0;
  while (records->next_value(value)) {
    CHECK(n < values.size() && value == values[n]);
    ++n;
  }
  CHECK(n == values.size());
}

void fuzz_batch(std::string_view input) {
  read_batch(as_bytes(input));
  if (input.size() < kBatchHeaderBytes) return;
  // Hardly any change keeps the checksum: what is behind it is looked at, too.
  std::string mended(input);
  auto* at = reinterpret_cast<std::byte*>(mended.data());
  store_be(at + 8, static_cast<std::int32_t>(mended.size() - 12));
  at[16] = std::byte{2};
  store_be(at + 17, crc32c(as_bytes(mended).subspan(21)));
  read_batch(as_bytes(mended));
}

template <class Index>
void read_index(MemDisk& disk) {
  const auto index = Index::open_read(disk, "/f", Offset(1000));
  if (!index) return;
  for (std::int64_t i = 0; i < index->count(); ++i)
    (void)index->at(i);
  (void)index->partition_point([](const auto& e) { return e.offset <= Offset(5000); });
}

void fuzz_index(std::string_view input) {
  with_file("/f", input, [](MemDisk& disk) {
    read_index<OffsetIndex>(disk);
    read_index<TimeIndex>(disk);
  });
}

/// What was read is written so that it is read again.
void fuzz_checkpoint(std::string_view input) {
  with_file("/f", input, [](MemDisk& disk) {
    const auto read = read_checkpoint(disk, "/f");
    if (!read) return;
    with_file("/f", format_checkpoint(read->entries), [&](MemDisk& again) {
      const auto same = read_checkpoint(again, "/f");
      CHECK(same && !same->damaged && same->entries.size() == read->entries.size());
    });
  });
  if (const auto epochs = parse_epochs(input, "f")) {
    const auto same = parse_epochs(format_epochs(*epochs), "f");
    CHECK(same && same->size() == epochs->size());
  }
  (void)parse_snapshot(input, "f");
  if (input.size() < 6) return;
  // A producer snapshot begins with its version, and the checksum of the rest.
  std::string snapshot(input);
  store_be(reinterpret_cast<std::byte*>(snapshot.data()) + 2, crc32c(as_bytes(input).subspan(6)));
  if (const auto entries = parse_snapshot(snapshot, "f"))
    CHECK(std::ssize(*entries) == load_be<std::int32_t>(as_bytes(input).data() + 6));
}

void fuzz_catalogue(std::string_view input) {
  for (const std::string& text :
       {std::string(input), with_checksum(std::string(input.substr(0, input.find("xxh3 "))))}) {
    const auto catalogue = parse_catalogue(text, "f");
    if (!catalogue) continue;
    const std::string written = format_catalogue(*catalogue);
    const auto same = parse_catalogue(written, "f");
    CHECK(same && format_catalogue(*same) == written);
  }
}

void fuzz_offsets(std::string_view input) {
  if (const auto key = decode_offsets_key(input); key && key->kind == OffsetsKeyKind::kOffset)
    CHECK(decode_offsets_key(encode_offset_key(key->group, key->topic, key->partition)));
  if (const auto value = decode_offset_value(input))
    CHECK(decode_offset_value(encode_offset_value(*value))->offset == value->offset);
  if (const auto group = decode_group_value(input)) {
    const auto same = decode_group_value(encode_group_value(*group));
    CHECK(same && same->generation == group->generation &&
          same->members.size() == group->members.size());
  }
  (void)decode_consumer_group_epoch(input);
  (void)decode_assignment(input);
  (void)parse_offsets_text(input, "f");
  const std::string name(input.substr(0, kCsvRowBytesMax / 4));
  const auto row = read_csv_row(csv_field(name), ',');
  CHECK(row && row->cells.size() == 1 && without_formula_guard(row->cells[0]) == name);
  CHECK(is_utf8(printable(name)));
}

void fuzz_format(std::string_view input) {
  const std::vector<HeaderView> headers{{"name", "value"}, {"none", std::nullopt}};
  RecordView record;
  record.key = "key";
  record.value = std::string_view("a\0\xff value", 9);
  record.headers = &headers;
  record.timestamp = kNow;
  RecordContext context;
  context.topic = "t";
  context.record = &record;
  if (const auto format = OutputFormat::compile(input, "null")) {
    std::string out;
    format->append(context, out);
  }
  // In front of the first zero byte a format, behind it what is read by it: in one go, and as it
  // comes, piece by piece.
  const std::size_t zero = input.find('\0');
  if (zero == std::string_view::npos) return;
  const std::string_view text = input.substr(zero + 1);
  const auto count = [&](std::size_t piece) {
    auto parser = InputParser::compile(input.substr(0, zero));
    if (!parser) return std::size_t{0};
    ParsedRecord parsed;
    std::size_t records = 0;
    std::size_t from = 0;
    std::size_t to = 0;
    while (records < 1000) {
      const bool eof = to == text.size();
      const auto step = parser->next(text.substr(from, to - from), eof, parsed);
      if (!step || step->kind == InputStep::Kind::kEnd) break;
      if (step->kind == InputStep::Kind::kNeedMore) {
        if (eof) break;
        to = std::min(text.size(), to + piece);
        continue;
      }
      CHECK(step->consumed <= to - from);
      if (step->consumed == 0) break;
      from += step->consumed;
      ++records;
    }
    return records;
  };
  CHECK(count(text.size() + 1) == count(1));
}

void fuzz_json(std::string_view input) {
  JsonRecordParser parser;
  ParsedRecord parsed;
  (void)parser.parse(input, parsed);
  // Whatever the bytes are, they come back.
  const std::vector<HeaderView> headers{{"name", input}};
  RecordView record;
  record.key = input;
  record.value = input;
  record.headers = &headers;
  record.timestamp = kNow;
  RecordContext context;
  context.topic = "t";
  context.record = &record;
  std::string line;
  append_json_record(context, line);
  CHECK(parser.parse(line, parsed).has_value());
  CHECK(parsed.key == input && parsed.value == input && parsed.headers.size() == 1 &&
        parsed.headers.front().value == input);
}

void fuzz_frame(std::string_view input) {
  const auto request = kafka::read_request(as_bytes(input));
  if (!request || !request->served()) return;
  const wire::Case* message = wire::find_case(std::string(request->api->name) + "Request");
  CHECK(message != nullptr);
  wire::Output out;
  const std::int16_t version = request->header.api_version;
  if (!message->rewrite(request->body, version, out)) return;
  CHECK(message->check(out.bytes.bytes(), version).has_value());
  (void)message->show(out.bytes.bytes(), version);
}

/// Each request in its oldest and its newest version.
FuzzSeeds frame_seeds() {
  FuzzSeeds seeds;
  for (const wire::Case& message : wire::all_cases()) {
    if (!message.name.ends_with("Request")) continue;
    for (const std::int16_t version : {message.api.versions.first, message.api.versions.last}) {
      wire::Output out;
      CHECK(kafka::begin_request({static_cast<kafka::ApiKey>(message.api.key), version}, out));
      CHECK(message.write_default_elements(version, out));
      seeds.emplace_back(out.bytes.text().substr(kafka::kFrameLengthBytes));
    }
  }
  return seeds;
}

/// What another node sends: chunks, what they come to, and the quorum's messages in it.
void fuzz_peer(std::string_view input) {
  Buffer in;
  in.append(as_bytes(input));
  peer::Inbox inbox(kOutMax);
  (void)inbox.take(in, [](const peer::Frame& frame) {
    (void)peer::decode_hello(frame.body);
    const auto message = quorum::decode(frame.body);
    if (message) {
      CHECK(quorum::encode(message->envelope, message->message).size() == frame.body.size());
    }
    (void)quorum::decode_question(frame.body);
    (void)quorum::decode_answer(frame.body);
    (void)quorum::decode_application(frame.body);
    (void)quorum::decode_verdict(frame.body);
    (void)quorum::decode_order(frame.body);
    (void)quorum::decode_outcome(frame.body);
    return true;
  });
}

void fuzz_values(std::string_view input) {
  (void)parse_duration_ms(input);
  (void)parse_size_bytes(input);
  (void)parse_time(input, kNow);
  (void)parse_delimiter(input);
  (void)parse_partitions(input);
  (void)parse_header(input);
  (void)parse_offset_spec(input, kNow);
}

constexpr std::array kTargets = std::to_array<FuzzTarget>({
    {"avro", fuzz_avro, avro_seeds},
    {"batch", fuzz_batch},
    {"catalogue", fuzz_catalogue},
    {"checkpoint", fuzz_checkpoint},
    {"csv_input", fuzz_csv_input},
    {"csv_rows", fuzz_csv_rows, csv_rows_seeds},
    {"format", fuzz_format},
    {"frame", fuzz_frame, frame_seeds},
    {"framing", fuzz_framing},
    {"http", fuzz_http, http_seeds},
    {"jq", fuzz_jq, jq_seeds},
    {"index", fuzz_index},
    {"json", fuzz_json},
    {"json_input", fuzz_json_input},
    {"json_shapes", fuzz_json_shapes, json_shapes_seeds},
    {"json_stream", fuzz_json_stream},
    {"manifest", fuzz_manifest, manifest_seeds},
    {"offsets", fuzz_offsets},
    {"peer", fuzz_peer},
    {"pgoutput", fuzz_pgoutput, pgoutput_seeds},
    {"properties", fuzz_properties},
    {"protobuf", fuzz_protobuf, protobuf_seeds},
    {"resume", fuzz_resume, resume_seeds},
    {"sasl", fuzz_sasl},
    {"values", fuzz_values},
    {"xml", fuzz_xml, xml_seeds},
});

}  // namespace

const FuzzTarget* find_fuzz_target(std::string_view name) {
  const auto* const found = std::ranges::find(kTargets, name, &FuzzTarget::name);
  return found == kTargets.end() ? nullptr : found;
}

}  // namespace spool::test
