// Remembers which recent calls have won a lock or an election at this member, so that a holder that
// asks again causes no write. A call that is still waiting may give up and delete its key, so a
// second call with that key must put the key again. Once the first call has won, that put is not
// needed. Each call is identified by the revision at which it put its key. Service owns this class.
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
