// Reads what put and txn take from the standard input.
#pragma once

#include <chrono>
#include <string>

#include "apps/vesperctl/keys/transaction_text.h"
#include "core/base/result.h"

namespace vesper::ctl {

// All of the input, unchanged. Errors: kInvalid, also for a terminal or an empty input, because the
// user has then probably forgotten VALUE.
Result<std::string> read_value_from_input();

// A blank line ends each list. After the third list, a terminal is not read any further. Any other
// input has `patience` to end, so that a fourth list is noticed. Errors: kInvalid, also if the
// input ends before the third blank line, because its producer may have died.
Result<TransactionLists> read_lists_from_input(std::chrono::milliseconds patience);

}  // namespace vesper::ctl
