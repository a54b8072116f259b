// Fuzzes POST /txn. The input's first byte sets the size of the pieces of a reply, and the rest is
// the request's body. The puts of an accepted body are written as items, which RapidJSON reads
// back.
#include "net/api/rest/item_list.h"
#include "net/api/rest/txn_request.h"
#include "net/json/base64.h"
#include "net/json/fields.h"
#include "tests/fuzz/targets.h"

namespace vesper::fuzz {

namespace {

// Several slices of the item's writer, so that a slice may end within any character.
std::string lengthened(std::string_view value) {
  std::string all(value);
  while (!value.empty() && all.size() < 4000) all += value;
  return all;
}

std::string text_of_items(const std::vector<kv::Record>& records, std::size_t piece) {
  const auto outcome = std::make_shared<kv::Outcome>();
  auto& ranged = std::get<kv::Ranged>(outcome->parts.emplace_back(kv::Ranged{.records = records}));
  net::api::ItemList list("[]", {{1, ranged.records}}, outcome);
  while (!list.measure()) continue;
  const std::size_t length = list.left();
  std::string text;
  while (list.left() > 0) list.write(piece, text);
  require(text.size() == length, "a reply has the length that was measured");
  require(list.shared_memory() == 0U, "a reply releases its records");
  return text;
}

std::string bytes_in(net::JsonFields item, const std::string& name) {
  const rapidjson::Value& text = item[name.c_str()];
  if (text.IsString()) return {text.GetString(), text.GetStringLength()};
  return net::from_base64(item.text((name + "_base64").c_str())).value();
}

void check_items(const std::vector<kv::Record>& records, std::size_t piece) {
  const auto items =
      net::parse_json<rapidjson::kParseValidateEncodingFlag>(text_of_items(records, piece));
  require(items.IsArray() && items.Size() == records.size(), "the items are JSON in UTF-8");
  for (rapidjson::SizeType index = 0; index < items.Size(); ++index) {
    require(bytes_in(items[index], "key") == records[index].key(), "an item has its key");
    require(bytes_in(items[index], "value") == records[index].value(), "an item has its value");
  }
}

bool check_rest(std::string_view bytes) {
  constexpr RequestLimits kLimits{.operations = 4};
  const std::size_t piece = 1 + take_byte(bytes);
  const net::HttpRequest request{.method = "POST", .target = "/txn", .body = std::string(bytes)};
  auto parsed = net::api::KeyTransaction::parse(request, kLimits);
  if (!parsed.ok()) return false;
  const service::Execute call = parsed.value().call(request);
  kv::Operation operation;
  require(!kv::decode_operation(call.operation, operation, kLimits), "the store takes the call");
  std::vector<kv::Record> records;
  for (const kv::Operation& each : std::get<kv::Transaction>(operation.what).success) {
    const auto* const put = std::get_if<kv::Put>(&each.what);
    if (put == nullptr) continue;
    const std::string value = lengthened(put->value);
    records.emplace_back(
        kv::KeyValue{.key = put->key, .value = value, .created = 2, .revision = 2, .version = 1});
  }
  check_items(records, piece);
  return true;
}

}  // namespace

Target rest_target() {
  return {
      check_rest,
      {R"(a{"if":[{"key":"a","revision":2},{"key_base64":"/w==","exists":false}],"then":[]})",
       R"(!{"then":[{"put":"k\n","value":"語é\u0000\"x","ttl":5},{"delete":"d"},{"get":"g"}]})",
       R"(z{"then":[{"put_base64":"/2E=","value_base64":"6Kqe/w"},{"put":"j","value":[{}]}]})"}};
}

}  // namespace vesper::fuzz
