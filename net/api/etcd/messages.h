// The messages of etcd's API: the name, number and type of each field. This one table serves
// protobuf and JSON, in both directions. Code names a field as kRangeRequest["limit"], and the
// compiler looks it up.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace vesper::net::etcd {

struct Message;

enum class Type : std::uint8_t { kInt, kUnsigned, kBool, kEnum, kBytes, kMessage, kList };

struct Field {
  std::uint32_t number = 0;
  std::string_view name;
  Type type = Type::kInt;
  const Message* message = nullptr;          // of a request's kMessage or kList
  std::span<const std::string_view> values;  // of a kEnum, from 0
};

struct Message {
  std::span<const Field> fields;

  consteval const Field& operator[](std::string_view name) const {
    std::size_t at = 0;
    while (fields[at].name != name) ++at;  // an unknown name does not compile
    return fields[at];
  }
};

// --- Requests ---

inline constexpr std::string_view kSortOrders[] = {"NONE", "ASCEND", "DESCEND"};
inline constexpr std::string_view kSortTargets[] = {"KEY", "VERSION", "CREATE", "MOD", "VALUE"};
inline constexpr std::string_view kRelations[] = {"EQUAL", "GREATER", "LESS", "NOT_EQUAL"};
inline constexpr std::string_view kTargets[] = {"VERSION", "CREATE", "MOD", "VALUE", "LEASE"};

// clang-format off
inline constexpr Field kRangeRequestFields[] = {
    {1, "key", Type::kBytes},
    {2, "range_end", Type::kBytes},
    {3, "limit"},
    {4, "revision"},
    {5, "sort_order", Type::kEnum, nullptr, kSortOrders},
    {6, "sort_target", Type::kEnum, nullptr, kSortTargets},
    {7, "serializable", Type::kBool},
    {8, "keys_only", Type::kBool},
    {9, "count_only", Type::kBool},
    {10, "min_mod_revision"},
    {11, "max_mod_revision"},
    {12, "min_create_revision"},
    {13, "max_create_revision"},
};
inline constexpr Message kRangeRequest{kRangeRequestFields};

inline constexpr Field kPutRequestFields[] = {
    {1, "key", Type::kBytes},
    {2, "value", Type::kBytes},
    {3, "lease"},
    {4, "prev_kv", Type::kBool},
    {5, "ignore_value", Type::kBool},
    {6, "ignore_lease", Type::kBool},
};
inline constexpr Message kPutRequest{kPutRequestFields};

inline constexpr Field kDeleteRequestFields[] = {
    {1, "key", Type::kBytes},
    {2, "range_end", Type::kBytes},
    {3, "prev_kv", Type::kBool},
};
inline constexpr Message kDeleteRequest{kDeleteRequestFields};

inline constexpr Field kCompareFields[] = {
    {1, "result", Type::kEnum, nullptr, kRelations},
    {2, "target", Type::kEnum, nullptr, kTargets},
    {3, "key", Type::kBytes},
    {4, "version"},
    {5, "create_revision"},
    {6, "mod_revision"},
    {7, "value", Type::kBytes},
    {8, "lease"},
    {64, "range_end", Type::kBytes},
};
inline constexpr Message kCompare{kCompareFields};

extern const Message kTxnRequest;
inline constexpr Field kRequestOpFields[] = {
    {1, "request_range", Type::kMessage, &kRangeRequest},
    {2, "request_put", Type::kMessage, &kPutRequest},
    {3, "request_delete_range", Type::kMessage, &kDeleteRequest},
    {4, "request_txn", Type::kMessage, &kTxnRequest},
};
inline constexpr Message kRequestOp{kRequestOpFields};

inline constexpr Field kTxnRequestFields[] = {
    {1, "compare", Type::kList, &kCompare},
    {2, "success", Type::kList, &kRequestOp},
    {3, "failure", Type::kList, &kRequestOp},
};
inline constexpr Message kTxnRequest{kTxnRequestFields};

inline constexpr Field kCompactionRequestFields[] = {
    {1, "revision"},
    {2, "physical", Type::kBool},
};
inline constexpr Message kCompactionRequest{kCompactionRequestFields};

inline constexpr Field kGrantRequestFields[] = {
    {1, "TTL"},
    {2, "ID"},
};
inline constexpr Message kGrantRequest{kGrantRequestFields};

inline constexpr Field kRevokeRequestFields[] = {
    {1, "ID"},
};
inline constexpr Message kRevokeRequest{kRevokeRequestFields};

// --- Responses. Each begins with the header ---

inline constexpr Field kHeaderField{1, "header", Type::kMessage};
inline constexpr Field kHeaderFields[] = {
    {1, "cluster_id", Type::kUnsigned},
    {2, "member_id", Type::kUnsigned},
    {3, "revision"},
    {4, "raft_term", Type::kUnsigned},
};
inline constexpr Message kHeader{kHeaderFields};

inline constexpr Field kKeyValueFields[] = {
    {1, "key", Type::kBytes},
    {2, "create_revision"},
    {3, "mod_revision"},
    {4, "version"},
    {5, "value", Type::kBytes},
    {6, "lease"},
};
inline constexpr Message kKeyValue{kKeyValueFields};

inline constexpr Field kRangeResponseFields[] = {
    {2, "kvs", Type::kList},
    {3, "more", Type::kBool},
    {4, "count"},
};
inline constexpr Message kRangeResponse{kRangeResponseFields};

inline constexpr Field kPutResponseFields[] = {
    {2, "prev_kv", Type::kMessage},
};
inline constexpr Message kPutResponse{kPutResponseFields};

inline constexpr Field kDeleteResponseFields[] = {
    {2, "deleted"},
    {3, "prev_kvs", Type::kList},
};
inline constexpr Message kDeleteResponse{kDeleteResponseFields};

inline constexpr Field kTxnResponseFields[] = {
    {2, "succeeded", Type::kBool},
    {3, "responses", Type::kList},
};
inline constexpr Message kTxnResponse{kTxnResponseFields};

inline constexpr Field kResponseOpFields[] = {
    {1, "response_range", Type::kMessage},
    {2, "response_put", Type::kMessage},
    {3, "response_delete_range", Type::kMessage},
    {4, "response_txn", Type::kMessage},
};
inline constexpr Message kResponseOp{kResponseOpFields};

inline constexpr Field kGrantResponseFields[] = {
    {2, "ID"},
    {3, "TTL"},
};
inline constexpr Message kGrantResponse{kGrantResponseFields};

// clang-format on

}  // namespace vesper::net::etcd
