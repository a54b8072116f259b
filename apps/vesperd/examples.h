// The examples at the top of vesperd's two --help pages.
#pragma once

#include "apps/help.h"

namespace vesper {

inline const app::Examples kHelpExamples{
    {"vesperd",
     {"echo 127.0.0.1:23790 > ip_list.txt    # one line for each node", "vesperd 0 ip_list.txt"}}};

inline const app::Help kHelpAsEtcd{
    .usage = "vesperd [FLAGS OF ETCD] [OPTIONS]",
    .example = {
        "clients=http://127.0.0.1:23790 peers=http://127.0.0.1:23800",
        "vesperd --name one --listen-client-urls $clients --advertise-client-urls $clients \\",
        "    --listen-peer-urls $peers --initial-advertise-peer-urls $peers"}};

}  // namespace vesper
