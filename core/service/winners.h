// Remembers the latest campaigns for a lock or an election that have won at this member, by the
// revision of their put. Such a call is over, so it can no longer give up and delete its key.
// Service owns it.
#pragma once

#include <set>

#include "core/store/record.h"

namespace vesper::service {

class Winners {
 public:
  void add(kv::Revision put) {
    puts_.insert(put);
    if (puts_.size() > kKept) puts_.erase(puts_.begin());
  }
  void remove(kv::Revision put) { puts_.erase(put); }
  bool contains(kv::Revision put) const { return puts_.contains(put); }

 private:
  static constexpr std::size_t kKept = 1024;
  std::set<kv::Revision> puts_;
};

}  // namespace vesper::service
