// Writes a key and its value as the members of a JSON object, for the items of /kv and /txn and the
// events of /watch. A long key or value is written in steps. The text has no line end, which would
// split an event.
#pragma once

#include <string>

#include "core/store/record.h"
#include "net/api/rest/utf8_scan.h"

namespace vesper::net::api {

class ItemText {
 public:
  // Appends the next part of "key":K,"value":V, where bytes that are not UTF-8 get the names
  // key_base64 and value_base64. A deletion has "deleted":true instead of a value. `work` is as in
  // kStepWork. False: call append() again with the same record. True: the next record may follow.
  bool append(const kv::Record& record, bool is_deletion, kv::Work& work, std::string& out);

 private:
  // The progress in the key, or in the value.
  struct Member {
    enum class Form : std::uint8_t { kUnknown, kJson, kText, kBase64 };

    bool append(std::string_view name, std::string_view bytes, bool is_json, kv::Work& work,
                std::string& out);
    void append_slice(std::string_view rest, std::string& out);

    Form form = Form::kUnknown;
    Utf8Scan scan;
    std::size_t written = 0;
  };

  Member member_;
  bool has_key_ = false;
};

}  // namespace vesper::net::api
