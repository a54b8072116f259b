// Reads what put and txn take from the standard input.
#pragma once

#include <chrono>
#include <string>

#include "apps/vesperctl/keys/transaction_text.h"
#include "core/base/result.h"

namespace vesper::ctl {

// Whether bytes are waiting in a file or a pipe that was given to this command.
bool has_own_input();

// All of the input, unchanged. Errors: kInvalid, also for a terminal, an empty input, or the input
// of the calling shell, because the user has then probably forgotten VALUE.
Result<std::string> read_value_from_input();

// A blank line ends each list. After the third list, a terminal is not read any further. Any other
// input has `patience` to end, so that a fourth list is noticed. Errors: kInvalid, also if the
// input ends before the third blank line, because its producer may have died.
Result<TransactionLists> read_lists_from_input(std::chrono::milliseconds patience);

}  // namespace vesper::ctl
