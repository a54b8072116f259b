// Remembers which recent calls have won a lock or an election at this member, so that no write is
// needed if the holder asks for the same lock again. Calls with the same name and lease share one
// key. A call that is still waiting may give up and delete that key, and a second call prevents the
// deletion by putting the key again. A call that has won no longer gives up, so the second call can
// then skip its put. Each call is identified by the revision at which it put its key. Service owns
// this class.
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
