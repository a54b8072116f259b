#include "apps/vesperctl/backup/schedule.h"

#include <fmt/format.h>

#include <map>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/client/own_cluster.h"
#include "net/api/backup/backup_schedule.h"

namespace vesper::ctl {

namespace {

constexpr std::chrono::milliseconds kScheduleTimeout{5000};

std::string why_not_recorded(const Reply& reply) {
  if (reply.delivery != Delivery::kAnswered) return "the node does not answer at that address";
  const std::string error = text_of(reply.body, "error");
  return error.empty() ? "the node cannot serve now" : error;
}

}  // namespace

void announce_backup(const NodeStatus& source, std::chrono::seconds interval) {
  const std::string target =
      fmt::format("{}?cluster={}&interval={}", net::api::BackupSchedule::kPath, source.cluster,
                  interval.count());
  std::map<std::string, bool> is_own{{source.address, true}};
  for (const SeenMember& each : see_members(source, kScheduleTimeout)) {
    if (each.id != source.id) is_own.emplace(each.direct.address, each.is_direct);
  }
  for (const auto& [address, may_be_told] : is_own) {
    const Reply reply =
        may_be_told ? Api(kScheduleTimeout).send(address, "POST", target.c_str(), "") : Reply();
    if (reply.is_success) continue;
    fmt::print(stderr,
               "vesperctl: warning: the backup is complete, but {} has not recorded its time: {}\n",
               address, why_not_recorded(reply));
  }
}

}  // namespace vesper::ctl
