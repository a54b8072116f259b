#include "apps/vesperctl/undo/past.h"

#include <algorithm>
#include <deque>
#include <protozero/pbf_writer.hpp>
#include <utility>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/import/import_messages.h"
#include "apps/vesperctl/progress.h"

namespace vesper::ctl::undoing {

using namespace importing;

namespace {

constexpr const char* kRangeMethod = "/etcdserverpb.KV/Range";

Error compacted_in(const std::string& source, kv::Revision at) {
  return {
      ErrorCode::kMismatch,
      fmt::format(
          "revision {} is compacted in {}, so its values need a backup from before that compaction",
          at, source)};
}

class BackupPast final : public Past {
 public:
  BackupPast(std::string path, VerifiedBackup backup)
      : path_(std::move(path)), backup_(std::move(backup)) {}

  Result<kv::Revision> revision(kv::KeyRange /*keys*/) override { return table().revision(); }
  std::int64_t id() const override {
    return static_cast<std::int64_t>(backup_.header.cluster.value());
  }

  Result<Page> page(kv::KeyRange keys, kv::Revision at) override {
    if (at == kNewest) at = table().revision();
    if (at < table().compacted()) return compacted_in(path_, at);
    Page all;
    for (auto place = table().tree().find(keys.key);
         place.get() != nullptr && keys.reaches(place.get()->key()); place.advance()) {
      if (const kv::Record* record = table().get(*place.get(), at)) all.records.push_back(*record);
    }
    return all;
  }

  Result<kv::Revision> read_changes(const kv::Interest& interest, Revisions wanted,
                                    const TakeEvent& take) override {
    if (wanted.first < table().compacted()) return table().compacted();
    kv::Work work = kv::Work::unlimited();
    for (kv::ChangeReader reader(wanted.first, table().compacted());
         reader.next() <= wanted.last;) {
      reader.run(table(), interest, work);
      for (const kv::Event& event : reader.take_events()) {
        if (event.revision() <= wanted.last) take(event);
      }
    }
    return kv::Revision{0};
  }

 private:
  const kv::Table& table() const { return backup_.machine.store().keys(); }

  std::string path_;
  VerifiedBackup backup_;
};

kv::Record decode_record(std::string_view message, kv::Form form = kv::Form::kText) {
  kv::KeyValue fields = read_key_value(message);
  fields.form = field_of(message, kIsJsonField) != 0 ? kv::Form::kJson : form;
  return kv::Record(fields);
}

kv::Event decode_event(std::string_view message) {
  std::int64_t type = 0;
  std::string_view current, previous;
  for (FieldReader in(message); in.next();) {
    in.read(kEvent["type"], type);
    in.read(kEvent["kv"], current);
    in.read(kEvent["prev_kv"], previous);
  }
  if (previous.empty())
    return {{decode_record(current, type == 0 ? kv::Form::kText : kv::Form::kTombstone)}};
  const kv::Record before = decode_record(previous);
  if (type == 0) return {{decode_record(current)}, before};
  return {{before, field_of(current, kKeyValue["mod_revision"])}, before};
}

// Returns two requests: one creates a watcher, and one asks for the watcher's progress. The member
// answers the progress request only after it has sent all stored events, so that answer marks the
// end of the history.
std::vector<std::string> watch_requests(const kv::Interest& interest, kv::Revision from) {
  Protobuf create;
  create.with(kWatchCreate["key"], interest.keys.key)
      .with(kWatchCreate["range_end"], interest.keys.end)
      .with(kWatchCreate["start_revision"], from)
      .with(kWatchCreate["prev_kv"], interest.wants_previous ? 1 : 0)
      .with(kWatchCreate["fragment"], 1);
  static_assert(kFilters[0] == "NOPUT");
  if (interest.skips_puts) create.with(kWatchCreate["filters"], std::string(1, '\0'));
  std::string progress;  // encoded directly, because the class Protobuf omits an empty message
  protozero::pbf_writer(progress).add_message(kWatchRequest["progress_request"].number, "", 0);
  return {Protobuf().with(kWatchRequest["create_request"], create.text).text, progress};
}

}  // namespace

Selection::Selection(const PastOptions& options) : key_(options.key) {
  if (!options.is_prefix) return;
  end_ = kv::prefix_end(key_);
  if (key_.empty()) key_ = kv::kNoEnd;
}

Status Past::read_keys(kv::KeyRange keys, kv::Revision at,
                       const std::function<void(const kv::Record&)>& take) {
  Progress progress("reading", 0, Progress::Unit::kKeys);
  for (std::string next(keys.key);;) {
    const Result<Page> read = page({next, keys.end}, at);
    if (!read.ok()) return read.error();
    std::ranges::for_each(read.value().records, take);
    if (!read.value().has_more) return {};
    progress.add(read.value().records.size());
    next = std::string(read.value().records.back().key()) + '\0';
  }
}

Result<std::unique_ptr<Past>> open_backup(const BackupFile& file) {
  auto backup = read_backup(file);
  if (!backup.ok()) return backup.error();
  return std::unique_ptr<Past>(std::make_unique<BackupPast>(file.path, std::move(backup.value())));
}

LiveCluster::LiveCluster(const std::vector<std::string>& members, std::chrono::milliseconds timeout)
    : client_(members, Api::tls_for(members), {.silence = timeout / 3, .patience = timeout}),
      timeout_(timeout) {
  client_.use(Api::authorization());
}

Result<kv::Revision> LiveCluster::revision(kv::KeyRange keys) {
  Protobuf request;
  request.with(kRangeRequest["key"], keys.key).with(kRangeRequest["count_only"], 1);
  const auto reply = client_.ask(kRangeMethod, request.text);
  if (!reply.ok()) return reply.error();
  id_ = field_of(bytes_at(reply.value(), kHeaderField), kHeader["cluster_id"]);
  return revision_of(reply.value());
}

Result<Page> LiveCluster::page(kv::KeyRange keys, kv::Revision at) {
  Protobuf request;
  request.with(kRangeRequest["key"], keys.key).with(kRangeRequest["range_end"], keys.end);
  request.with(kRangeRequest["revision"], at).with(kRangeRequest["limit"], page_size_.keys());
  const auto reply = client_.ask(kRangeMethod, request.text, net::GrpcCode::kOutOfRange);
  if (!reply.ok()) return reply.error();
  if (reply.value().empty()) return compacted_in("the cluster", at);
  Page read;
  const auto listed = list_at(reply.value(), kRangeResponse["kvs"]);
  for (const std::string_view each : listed) read.records.push_back(decode_record(each));
  read.has_more = !read.records.empty() && field_of(reply.value(), kRangeResponse["more"]) != 0;
  if (read.has_more) page_size_.adapt(reply.value().size());
  return read;
}

Result<kv::Revision> LiveCluster::read_changes(const kv::Interest& interest, Revisions wanted,
                                               const TakeEvent& take) {
  for (auto gives_up = GrpcClient::Clock::now() + timeout_; wanted.first <= wanted.last;) {
    const kv::Revision began = wanted.first;
    auto oldest = watch(interest, wanted, take);
    client_.disconnect({});
    if (!oldest.ok() || oldest.value() != 0 || wanted.first > wanted.last) return oldest;
    if (wanted.first > began) gives_up = GrpcClient::Clock::now() + timeout_;
    if (GrpcClient::Clock::now() >= gives_up) {
      return Error{ErrorCode::kUnavailable,
                   fmt::format("no member has sent the changes of revision {} in time", began)};
    }
    client_.wait();
    // This linearizable read finds a working member, and waits until that member has caught up.
    if (const auto found = revision(interest.keys); !found.ok()) return found.error();
  }
  return kv::Revision{0};
}

// Reads changes from one member and advances left.first, until `left` is empty, the member has no
// more changes, or the stream breaks. The result has the same meaning as for read_changes().
Result<kv::Revision> LiveCluster::watch(const kv::Interest& interest, Revisions& left,
                                        const TakeEvent& take) {
  const auto stream =
      client_.open_stream("/etcdserverpb.Watch/Watch", watch_requests(interest, left.first));
  for (std::deque<kv::Event> events; left.first <= left.last;) {
    const auto message = client_.next_message(*stream);
    if (!message) break;
    if (const kv::Revision oldest = field_of(*message, kWatchResponse["compact_revision"]))
      return oldest;
    if (field_of(*message, kWatchResponse["canceled"]) != 0) {
      return Error{ErrorCode::kInvalid,
                   std::string(bytes_at(*message, kWatchResponse["cancel_reason"]))};
    }
    if (field_of(*message, kWatchResponse["created"]) != 0) continue;
    const auto listed = list_at(*message, kWatchResponse["events"]);
    for (const std::string_view each : listed) events.push_back(decode_event(each));
    if (field_of(*message, kWatchResponse["fragment"]) != 0) continue;
    if (events.empty()) {
      left.first = std::max(left.first, revision_of(*message) + 1);
      break;
    }
    left.first = events.back().revision() + 1;
    for (; !events.empty(); events.pop_front()) {
      if (events.front().revision() <= left.last) take(events.front());
    }
  }
  return kv::Revision{0};
}

}  // namespace vesper::ctl::undoing
