// Lets a long command end early with the results that it has, after Ctrl-C or SIGTERM.
#pragma once

namespace vesper::app {

// From now on, SIGINT and SIGTERM only set a flag, and a second signal ends the process at once.
// Forked workers inherit this, so a signal to the whole process group does not end them: their
// parent does. A signal that the process was started to ignore stays ignored.
void catch_interrupts();
bool is_interrupted();

}  // namespace vesper::app
