#include "net/api/etcd/requests.h"

#include "core/base/limits.h"
#include "net/etcd_messages/fields.h"

namespace vesper::net::etcd {

namespace {

// Takes the parts of a transaction from `room`, before any memory is allocated for them.
bool has_room_for(std::string_view transaction, std::size_t& room, std::size_t depth = 0) {
  if (depth == limits::kTransactionDepth) return false;
  std::string_view part, inner;
  for (FieldReader in(transaction); in.next();) {
    if (room-- == 0) return false;
    if (!in.read(kTxnRequest["success"], part) && !in.read(kTxnRequest["failure"], part)) continue;
    for (FieldReader operation(part); operation.next();) {
      if (operation.read(kRequestOp["request_txn"], inner) && !has_room_for(inner, room, depth + 1))
        return false;
    }
  }
  return true;
}

class RequestReader {
 public:
  using Read = kv::Operation (RequestReader::*)(std::string_view);
  kv::Operation range(std::string_view bytes);
  kv::Operation streamed_range(std::string_view bytes);
  kv::Operation put(std::string_view bytes);
  kv::Operation erase(std::string_view bytes);
  kv::Operation transaction(std::string_view bytes);
  kv::Operation compact(std::string_view bytes);
  kv::Operation skip(std::string_view bytes);
  // A transaction whose puts may raise the versions of their keys, and may have JSON values.
  kv::Operation import_keys(std::string_view bytes);
  // A transaction whose puts may have JSON values.
  kv::Operation restore(std::string_view bytes);

  std::optional<RpcError> error;

 private:
  kv::Compare compare(std::string_view bytes);
  kv::Operation nested(std::string_view bytes);

  bool takes_json_ = false;
  bool takes_versions_ = false;
};

kv::Operation RequestReader::range(std::string_view bytes) {
  kv::Range range;
  std::int64_t order = 0;
  std::int64_t target = 0;
  for (FieldReader in(bytes); in.next();) {
    in.read(kRangeRequest["key"], range.keys.key);
    in.read(kRangeRequest["range_end"], range.keys.end);
    in.read(kRangeRequest["limit"], range.limit);
    in.read(kRangeRequest["revision"], range.revision);
    in.read(kRangeRequest["sort_order"], order);
    in.read(kRangeRequest["sort_target"], target);
    in.read(kRangeRequest["serializable"], range.serializable);
    in.read(kRangeRequest["keys_only"], range.keys_only);
    in.read(kRangeRequest["count_only"], range.count_only);
    in.read(kRangeRequest["min_mod_revision"], range.modified.least);
    in.read(kRangeRequest["max_mod_revision"], range.modified.most);
    in.read(kRangeRequest["min_create_revision"], range.created.least);
    in.read(kRangeRequest["max_create_revision"], range.created.most);
  }
  if (!kRangeRequest["sort_order"].has_value(order) ||
      !kRangeRequest["sort_target"].has_value(target)) {
    error = {Code::kInvalidArgument, "etcdserver: invalid sort option"};
    return {};
  }
  range.descending = kSortOrders[order] == "DESCEND";
  range.sort_by = static_cast<kv::Target>(target);  // in the same order
  return {range};
}

// With etcd's limits, so that a client that works here can go back.
kv::Operation RequestReader::streamed_range(std::string_view bytes) {
  kv::Operation operation = range(bytes);
  const auto& asked = std::get<kv::Range>(operation.what);
  if (asked.needs_sorting()) {
    error = {Code::kUnimplemented, "RangeStream does not support custom sort orders"};
  } else if ((asked.modified.least | asked.modified.most | asked.created.least |
              asked.created.most) != 0) {
    error = {Code::kUnimplemented, "RangeStream does not support revision filters"};
  }
  return operation;
}

kv::Operation RequestReader::put(std::string_view bytes) {
  kv::Put put;
  for (FieldReader in(bytes); in.next();) {
    in.read(kPutRequest["key"], put.key);
    in.read(kPutRequest["value"], put.value);
    in.read(kPutRequest["lease"], put.lease);
    in.read(kPutRequest["prev_kv"], put.wants_previous);
    in.read(kPutRequest["ignore_value"], put.keeps_value);
    in.read(kPutRequest["ignore_lease"], put.keeps_lease);
    if (takes_json_) in.read(kIsJsonField, put.is_json);
    if (takes_versions_) in.read(kLeastVersionField, put.least_version);
  }
  if (put.is_json) {  // GET /request sends such a value as it is
    JsonReader json(put.value);
    if (std::string_view value; !json.value(value) || !json.end())
      error = service::error_of(kv::Failure::kMalformed);
  }
  return {put};
}

kv::Operation RequestReader::erase(std::string_view bytes) {
  kv::Delete erase;
  for (FieldReader in(bytes); in.next();) {
    in.read(kDeleteRequest["key"], erase.keys.key);
    in.read(kDeleteRequest["range_end"], erase.keys.end);
    in.read(kDeleteRequest["prev_kv"], erase.wants_previous);
  }
  return {erase};
}

kv::Compare RequestReader::compare(std::string_view bytes) {
  kv::Compare compare;
  std::int64_t relation = 0;
  std::int64_t target = 0;
  std::int64_t operand_of = -1;  // the target to which the operand belongs
  for (FieldReader in(bytes); in.next();) {
    const std::int64_t field = in.number();  // a read may reset it
    in.read(kCompare["result"], relation);
    in.read(kCompare["target"], target);
    in.read(kCompare["key"], compare.keys.key);
    in.read(kCompare["range_end"], compare.keys.end);
    std::int64_t number = 0;
    std::string_view value;
    in.read(kCompare["version"], number);
    in.read(kCompare["create_revision"], number);
    in.read(kCompare["mod_revision"], number);
    in.read(kCompare["value"], value);
    in.read(kCompare["lease"], number);
    // These five are a oneof, so the last counts. But some clients send zeros for all the others.
    if (number == 0 && value.empty()) continue;
    operand_of = field - kCompare["version"].number;
    compare.number = number;
    compare.value = value;
  }
  if (!kCompare["result"].has_value(relation) || !kCompare["target"].has_value(target)) {
    error = {Code::kInvalidArgument, "etcdserver: invalid result or target of a compare"};
    return {};
  }
  compare.relation = static_cast<kv::Compare::Relation>(relation);  // in the same order
  compare.target = static_cast<kv::Target>(target + 1);             // the same, after kKey
  if (operand_of != target) {
    compare.number = 0;
    compare.value = {};
  }
  return compare;
}

kv::Operation RequestReader::nested(std::string_view bytes) {
  std::string_view inner;
  Read read = nullptr;
  for (FieldReader in(bytes); in.next();) {
    if (in.read(kRequestOp["request_range"], inner)) read = &RequestReader::range;
    if (in.read(kRequestOp["request_put"], inner)) read = &RequestReader::put;
    if (in.read(kRequestOp["request_delete_range"], inner)) read = &RequestReader::erase;
    if (in.read(kRequestOp["request_txn"], inner)) read = &RequestReader::transaction;
  }
  if (read != nullptr) return (this->*read)(inner);
  error = service::error_of(kv::Failure::kKeyNotFound);  // etcd's answer to an empty operation
  return {};
}

kv::Operation RequestReader::transaction(std::string_view bytes) {
  kv::Transaction all;
  std::string_view inner;
  for (FieldReader in(bytes); !error && in.next();) {
    if (in.read(kTxnRequest["compare"], inner)) all.compares.push_back(compare(inner));
    if (in.read(kTxnRequest["success"], inner)) all.success.push_back(nested(inner));
    if (in.read(kTxnRequest["failure"], inner)) all.failure.push_back(nested(inner));
  }
  return {std::move(all)};
}

kv::Operation RequestReader::import_keys(std::string_view bytes) {
  takes_versions_ = true;
  takes_json_ = true;
  return transaction(bytes);
}

kv::Operation RequestReader::restore(std::string_view bytes) {
  takes_json_ = true;
  return transaction(bytes);
}

kv::Operation RequestReader::compact(std::string_view bytes) {
  return {kv::Compact{.revision = field_of(bytes, kCompactionRequest["revision"])}};
}

kv::Operation RequestReader::skip(std::string_view bytes) {
  return {kv::Skip{std::get<kv::Compact>(compact(bytes).what).revision}};
}

// --- The methods ---

template <RequestReader::Read kRead>
Parsed read_by(std::string_view protobuf) {
  RequestReader reader;
  kv::Operation operation = (reader.*kRead)(protobuf);
  if (reader.error) return std::move(*reader.error);
  return service::Execute(operation);
}

constexpr Method kMethods[] = {
    {"/etcdserverpb.KV/Range", "kv/range", &kRangeRequest, read_by<&RequestReader::range>},
    {"/etcdserverpb.KV/Put", "kv/put", &kPutRequest, read_by<&RequestReader::put>},
    {"/etcdserverpb.KV/DeleteRange", "kv/deleterange", &kDeleteRequest,
     read_by<&RequestReader::erase>},
    {"/etcdserverpb.KV/Txn", "kv/txn", &kTxnRequest, read_by<&RequestReader::transaction>},
    {"/etcdserverpb.KV/RangeStream",
     {},
     &kRangeRequest,
     read_by<&RequestReader::streamed_range>,
     Shape::kServerStream},
    {"/etcdserverpb.KV/Compact", "kv/compaction", &kCompactionRequest,
     read_by<&RequestReader::compact>},
    {"/vesper.KV/Skip", "vesper/skip", &kCompactionRequest, read_by<&RequestReader::skip>},
    {.grpc_path = "/vesper.KV/Import",
     .json_path = "vesper/import",
     .request = &kTxnRequest,
     .read = read_by<&RequestReader::import_keys>,
     .extra_bytes = 256},
    {.grpc_path = "/vesper.KV/Restore",
     .json_path = "vesper/restore",
     .request = &kTxnRequest,
     .read = read_by<&RequestReader::restore>,
     .extra_bytes = 256},
};

const Method* find_method(std::string_view Method::*by, std::string_view path) {
  for (const Method* const method : all_methods()) {
    if (method->*by == path && !path.empty()) return method;
  }
  return nullptr;
}

}  // namespace

const std::vector<const Method*>& all_methods() {
  static const std::vector<const Method*> all = [] {
    std::vector<const Method*> methods;
    for (const auto service : {std::span<const Method>(kMethods), coordination_methods(),
                               cluster_methods(), auth_methods()}) {
      for (const Method& each : service) methods.push_back(&each);
    }
    return methods;
  }();
  return all;
}

const Method* find_grpc_method(std::string_view path) {
  return find_method(&Method::grpc_path, path);
}

const Method* find_json_method(std::string_view path) {
  for (const std::string_view prefix : {"/v3/", "/v3beta/"}) {
    if (!path.starts_with(prefix)) continue;
    path.remove_prefix(prefix.size());
    return find_method(&Method::json_path, path.substr(path.starts_with("kv/lease/") ? 3 : 0));
  }
  return nullptr;
}

Parsed read_request(const Method& method, std::string_view protobuf, RequestLimits most) {
  if (protobuf.size() > most.bytes + method.extra_bytes && method.shape != Shape::kBidiStream)
    return service::error_of(kv::Failure::kTooLarge);
  try {
    if (std::size_t room = most.parts();
        method.request == &kTxnRequest && !has_room_for(protobuf, room))
      return service::error_of(kv::Failure::kTooManyOperations);
    return method.read(protobuf);
  } catch (const protozero::exception& error) {
    return RpcError{Code::kInternal,
                    std::string("grpc: error unmarshalling request: ") + error.what()};
  }
}

}  // namespace vesper::net::etcd
