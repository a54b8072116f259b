// Carries out the plan of an undo (plan.h) with ordinary transactions. A transaction succeeds only
// if all its keys still have the revisions that the plan found, so it is safe to repeat after a
// lost reply.
//
// No comparison in a transaction can detect that another client has created a missing key and
// deleted it again. So the writer checks the history between rounds of transactions, and removes
// any key that the writer has restored after such a deletion.
#pragma once

#include "apps/vesperctl/undo/plan.h"
#include "core/base/limits.h"

namespace vesper::ctl::undoing {

class Writer {
 public:
  Writer(GrpcClient& cluster, Plan& plan) : cluster_(cluster), plan_(plan) {}

  // Writes or skips every pending repair. Errors: those of GrpcClient.
  Status run();

 private:
  struct Transaction {
    std::vector<Repair*> batch;
    std::string request;

    const char* method() const;
  };

  Status write_round(Repairs round);
  Transaction take_transaction(Repairs& rest) const;
  void write_at_once(Repairs round);
  Status write(const Transaction& transaction);
  bool note_reply(Repairs batch, std::string_view reply);
  Status retract(Repair& repair);
  Status on_refused(Repairs batch, std::size_t bytes, const Error& error);

  GrpcClient& cluster_;
  Plan& plan_;
  // The limits of one transaction. They shrink until the cluster accepts the transactions.
  std::size_t keys_max_ = limits::kTransactionOperations;
  std::size_t bytes_max_ = 1024 * 1024;
  bool separates_leases_ = false;  // if true, a transaction never mixes keys with different leases
};

}  // namespace vesper::ctl::undoing
