// Keeps the faults and the clients' operations of a real run. Its picture is drawn afterwards, from
// these and the nodes' recordings.
#pragma once

#include <string>
#include <vector>

#include "apps/vesper-sim/report/picture.h"

namespace vesper::app::real {

class Tape final : public sim::WorldObserver {
 public:
  std::vector<Surroundings::Told> told;

  void on_fault(Instant at, const sim::Fault& fault) override {
    keep<&WorldObserver::on_fault>(at, fault);
  }
  void on_pause(Instant at, NodeId node) override { keep<&WorldObserver::on_pause>(at, node); }
  void on_crash(Instant at, NodeId node) override { keep<&WorldObserver::on_crash>(at, node); }
  void on_wipe(Instant at, NodeId node) override { keep<&WorldObserver::on_wipe>(at, node); }
  void on_invoke(Instant at, const sim::Operation& operation) override {
    told.push_back({at, [at, copy = operation, key = std::string(operation.key),
                         value = std::string(operation.value)](WorldObserver& observer) mutable {
                      copy.key = key;
                      copy.value = value;
                      observer.on_invoke(at, copy);
                    }});
  }
  void on_retry(Instant at, sim::OperationId id, NodeId node) override {
    keep<&WorldObserver::on_retry>(at, id, node);
  }
  void on_redirect(Instant at, sim::OperationId id, NodeId node) override {
    keep<&WorldObserver::on_redirect>(at, id, node);
  }
  void on_answer(Instant at, sim::OperationId id, const node::Answer& answer) override {
    keep<&WorldObserver::on_answer>(at, id, answer);
  }
  void on_give_up(Instant at, sim::OperationId id) override {
    keep<&WorldObserver::on_give_up>(at, id);
  }

 private:
  template <auto kCall>
  void keep(Instant at, const auto&... arguments) {
    told.push_back({at, [=](WorldObserver& observer) { (observer.*kCall)(at, arguments...); }});
  }
};

}  // namespace vesper::app::real
