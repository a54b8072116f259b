// Lets a long command end early with the results that it has, after Ctrl-C or SIGTERM.
#pragma once

namespace vesper::app {

// From now on, SIGINT and SIGTERM only set a flag, and a second signal ends the process at once.
// Forked workers inherit this, so a signal to the whole process group does not end them: their
// parent does. A signal that the process was started to ignore stays ignored.
void catch_interrupts();
bool is_interrupted();

// The exit status of a command that was interrupted before it had a verdict: 128 and the number of
// the signal, as a shell reports it. Requires: is_interrupted().
int interrupted_status();
// If `status` is interrupted_status(), ends the process by that signal, so that a shell's loop ends
// too. Otherwise returns `status`.
int end_if_interrupted(int status);

}  // namespace vesper::app
