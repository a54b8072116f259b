// Passes a backup through standard output and standard input.
#pragma once

#include <string>
#include <string_view>

#include "core/base/result.h"
#include "net/loop/file_descriptor.h"

namespace vesper::ctl {

// The file name that stands for standard output or standard input.
inline constexpr std::string_view kStandardStream = "-";

// Checks that standard output can take a backup. Call this before opening any file or socket: if
// standard output is closed, the new file would get descriptor 1 and be mistaken for it.
// Errors: kInvalid (the output is a terminal), kIo.
Status check_standard_output();
// Errors: kIo.
Status write_standard_output(std::string_view bytes);
// Makes the output durable if it is a file. Errors: kIo.
Status sync_standard_output();

// Copies standard input to a nameless file in TMPDIR, because a restore reads a backup more than
// once. Errors: kInvalid (a terminal, or no input), kIo.
Result<net::FileDescriptor> save_standard_input();

}  // namespace vesper::ctl
