// The body and the Content-Type of GET /kv/KEY. Whether a value is text depends on all its bytes,
// so a long value is scanned in steps, and only once for all its readers.
#pragma once

#include <memory>
#include <vector>

#include "core/store/record.h"
#include "net/api/rest/utf8_scan.h"
#include "net/http/long_reply.h"

namespace vesper::net::api {

// Remembers the scans of long values that were read lately. It keeps no value alive.
class ValueTypes {
 public:
  // Returns the record's Content-Type. Null: one step was not enough, so call find() again with the
  // same `scan`.
  const char* find(const kv::Record& record, Utf8Scan& scan);

 private:
  struct Slot {
    std::uint64_t hash = 0;  // of the record
    Utf8Scan scan;
  };
  std::vector<Slot> slots_;  // empty until the first long value
};

// The body of a value for which find() has returned null. `types` must outlive the body.
std::unique_ptr<LongReply> value_of_unknown_type(kv::Record record, ValueTypes& types);

}  // namespace vesper::net::api
