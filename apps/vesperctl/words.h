// Parses the command line of a get or a put: [get|put] ADDRESS KEY [VALUE] [--timeout N]. KEY and
// VALUE are recognized by position, whatever they contain: otherwise a put of the value `--help` or
// `--timeout=5` would never be sent. Pure.
#pragma once

#include <span>
#include <string>

#include "apps/vesperctl/request.h"
#include "core/base/result.h"

namespace vesper::ctl {

enum class Form { kAny, kGet, kPut };  // kAny: a put if there is a VALUE

inline constexpr const char* kRequestUsage =
    "usage: vesperctl ADDRESS KEY [VALUE] [--timeout N]\n"
    "       vesperctl get [--follower] ADDRESS KEY [--timeout N]\n"
    "       vesperctl get ADDRESS KEY [--prefix] [--rev N] [--limit N] [--keys-only]\n"
    "                                 [--count-only] [--json]\n"
    "       vesperctl put ADDRESS KEY VALUE [--timeout N]\n"
    "\n"
    "ADDRESS is any node, as http://host:port. KEY and VALUE may be any UTF-8 text; VALUE is\n"
    "stored as a JSON string. Except after get, a single word after KEY is always the VALUE,\n"
    "even if it looks like an option.\n"
    "--follower   Allow the node at ADDRESS to answer even if it is a follower. It first asks\n"
    "             the leader how far it must have applied the log, so that the answer is as up\n"
    "             to date as the leader's.\n"
    "--timeout N  Retry, for example during an election, for at most N ms (default 5000).\n"
    "For the other options, see vesperctl get --prefix --help.\n";

// Whether these words, without the program's name, are a get or a put of this form.
bool is_request(std::span<const std::string> words);

// Whether the words ask for the usage: exactly `ADDRESS --help`, `get --help`, and so on.
bool is_request_help(std::span<const std::string> words);

// Requires: is_request(words). Errors: kInvalid, saying what is missing, wrong or too much.
Result<RequestOptions> parse_request(std::span<const std::string> words);

}  // namespace vesper::ctl
