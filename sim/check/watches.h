// Judges what watchers get, against the changes of StoreModel. CallChecker owns it.
//   watch-events     a watcher gets each change of its keys once, in order and without a gap, all
//                    of one revision together, and with the previous value if it wants that
//   watch-progress   no watcher of the stream lacks an event up to a progress. It is not before the
//                    node's revision at the poll, nor before anything that a watcher has passed
//   watch-compacted  a watcher ends only if it needs a compacted revision, and always if it began
//                    at one
//   watch-rights     a watcher that may not read its keys ends, without an event or a progress
//   watch-silent     a node with nothing else to do answers a poll with events or the progress
// So a client that continues at another node, after the last revision that it has heard of, misses
// and repeats nothing.
#pragma once

#include "sim/check/evidence.h"

namespace vesper::sim {

// An event may lack a previous value that is compacted.
bool are_same_events(const std::vector<kv::Event>& got, const std::vector<kv::Event>& wanted,
                     kv::Revision compacted);

class WatchChecker {
 public:
  // Both must outlive this. `is_prompt`: one turn of a node is enough for all its watchers.
  WatchChecker(const StoreModel& model, Violations& violations, bool is_prompt)
      : model_(model), violations_(violations), is_prompt_(is_prompt) {}

  // `state`: that of the node at this time.
  void on_taken(RequestId id, const node::Request& request, StoreModel::Moment state);
  void on_answer(NodeId node, RequestId id, const node::Answer& answer, StoreModel::Moment state);

 private:
  struct Watcher {
    std::string key;
    std::string end;
    kv::Interest interest;  // without the keys
    kv::Revision next = 0;
    bool must_end = false;
    kv::KeptCaller caller;
    std::optional<RequestId> request;  // that made it
  };
  using Stream = std::map<node::WatchId, Watcher>;
  struct Asked {
    RequestId stream;
    kv::Revision revision = 0;
  };

  std::vector<kv::Event> owed(const Watcher& watcher, kv::Revision until) const;
  // True: it has ended. `told`: the reason that it was given.
  bool judge_rights(NodeId node, const Watcher& watcher, std::optional<kv::Failure> told,
                    StoreModel::Moment state);
  void judge(NodeId node, Stream& stream, const node::Delivery& delivery, StoreModel::Moment state);
  void judge_silence(NodeId node, const Stream& stream, kv::Revision asked_at,
                     StoreModel::Moment state);
  void report(const char* invariant, NodeId node, const Watcher& watcher, const std::string& what,
              const Witnesses& others = {});

  const StoreModel& model_;
  Violations& violations_;
  const bool is_prompt_;
  std::map<RequestId, Stream> streams_;
  std::map<RequestId, Asked> asked_;  // Poll and Watch
  RequestId judged_;                  // the one of them that is being answered
};

}  // namespace vesper::sim
