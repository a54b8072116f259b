#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "apps/vesperctl/api.h"
#include "apps/vesperctl/commands.h"
#include "core/node/divergence_note.h"
#include "core/node/events.h"
#include "core/snapshot/loader.h"
#include "core/storage/doubt.h"
#include "core/storage/snapshot_format.h"
#include "core/storage/wal.h"
#include "core/storage/wal_format.h"
#include "core/store/command.h"
#include "net/disk/posix_disk.h"

namespace vesper::ctl {

namespace {

using storage::LogRecord;

// The entries that are in the log after the records so far.
class EntryRange final : public storage::LogVisitor {
 public:
  void on_record(const LogRecord& record) override {
    if (const auto* entry = std::get_if<raft::Entry>(&record.content)) {
      if (!first_) first_ = entry->index();
      last_ = entry->index();
    } else if (const auto* cut = std::get_if<LogRecord::Truncation>(&record.content)) {
      if (first_ && cut->from <= *first_) first_.reset();
      if (first_) last_ = cut->from.previous();
    } else if (std::holds_alternative<LogRecord::Restart>(record.content)) {
      first_.reset();
    }
  }
  std::string text() const {
    if (!first_) return "no entries";
    return fmt::format("entries {} to {}", first_->value(), last_.value());
  }

 private:
  std::optional<Index> first_;
  Index last_;
};

// --- One record, one line ---

std::string text_of_bytes(ByteView bytes) {
  const std::string_view text(reinterpret_cast<const char*>(bytes.data()), bytes.size());
  return is_utf8(text) ? json_string(text) : fmt::format("\"{} bytes, no UTF-8\"", bytes.size());
}

std::string vote_text(const raft::HardState& state) {
  return state.vote ? fmt::format("n{}", state.vote->value()) : "none";
}

class Dumper final : public storage::LogVisitor {
 public:
  explicit Dumper(bool as_json) : as_json_(as_json) {}

  void on_record(const LogRecord& record) override {
    const auto text =
        std::visit([this](const auto& what) { return text_of(what); }, record.content);
    fmt::print("{}\n", form(R"({{"file":"{}","offset":{},"group":{},{}}})", "{} +{} group {} {}",
                            storage::format::segment_name(record.segment), record.offset,
                            record.group, text));
  }

 private:
  // Formats the same values as JSON or as text.
  template <class... Values>
  std::string form(const char* json, const char* text, const Values&... values) const {
    return fmt::format(fmt::runtime(as_json_ ? json : text), values...);
  }

  std::string text_of(const raft::HardState& state) const {
    const std::string number = state.vote ? std::to_string(state.vote->value()) : "null";
    return form(R"("record":"hard state","term":{},"vote":{})", "hard state: term {}, vote {}",
                state.term.value(), as_json_ ? number : vote_text(state));
  }
  std::string text_of(const LogRecord::Truncation& cut) const {
    return form(R"("record":"truncation","from":{})", "truncation: entries from {} on are removed",
                cut.from.value());
  }
  std::string text_of(const LogRecord::Restart& restart) const {
    return form(R"("record":"restart","term":{},"index":{})",
                "restart: the log continues after {}/{}", restart.after.term.value(),
                restart.after.index.value());
  }
  std::string text_of(const LogRecord::LogEnd& end) const {
    return form(R"("record":"log end","last":{})", "the segment begins after entry {}",
                end.last.value());
  }
  std::string text_of(const LogRecord::Commit& commit) const {
    return form(R"("record":"commit","index":{0},"fence":{1})", "commit: entries up to {0}{2}",
                commit.index.value(), commit.is_fence, commit.is_fence ? ", as a fence" : "");
  }
  std::string text_of(const raft::Entry& entry) const {
    return form(R"("record":"entry","term":{},"index":{},{})", "entry {}/{}: {}",
                entry.term().value(), entry.index().value(), content_text(entry));
  }
  std::string content_text(const raft::Entry& entry) const {
    const ByteView payload = entry.payload();
    const int kind = static_cast<int>(entry.kind());
    if (entry.kind() == raft::EntryKind::kNoop) return form(R"("kind":{})", "no command", kind);
    if (entry.kind() == raft::EntryKind::kConfiguration) {
      const node::MembersInForce members{raft::Configuration::decode(payload).value()};
      return form(R"("kind":{0},"members":{1})", "members {1}", kind,
                  json_string(node::describe(members)));
    }
    const auto command = kv::decode_command(payload);
    if (!command.ok()) {
      return form(R"("command":"unknown","bytes":{})", "unknown command", payload.size());
    }
    return std::visit([&](const auto& each) { return command_text(each, payload); },
                      command.value());
  }
  std::string command_text(kv::RegisterCommand command, ByteView /*payload*/) const {
    return form(R"("command":"register","owner":{})", "register a session for owner {}",
                command.owner.value());
  }
  std::string command_text(kv::CheckPointCommand /*command*/, ByteView /*payload*/) const {
    return form(R"("command":"check point")", "check point");
  }
  std::string command_text(kv::RaiseCommand command, ByteView /*payload*/) const {
    return form(R"("command":"raise","version":{})", "raise the cluster version to {}",
                command.to.value());
  }
  std::string command_text(const kv::DecodedCall& decoded, ByteView /*payload*/) const {
    const std::string text = kv::describe(decoded.call);
    return as_json_ ? R"("command":"call","operation":)" + json_string(text) : text;
  }
  std::string command_text(const kv::PutCommand& put, ByteView payload) const {
    // Always as JSON text, as the client sent it.
    const ByteView stored = payload.subspan(put.value_offset);
    const std::string value =
        put.form == kv::Form::kText ? text_of_bytes(stored) : std::string(as_text(stored));
    const std::string_view user = put.caller.user;
    const std::string text =
        form(R"("command":"put","key":{},"value":{})", "put {} {}", text_of_bytes(put.key),
             text_of_bytes(as_bytes(value))) +
        (user.empty() ? "" : form(R"(,"user":{})", " as {}", text_of_bytes(as_bytes(user))));
    const auto& once = put.once;
    if (!once) return text;
    return text + form(R"(,"session":{},"number":{})", " in session {}, number {}",
                       once->session.value(), once->number.value());
  }

  bool as_json_;
};

// --- Files ---

struct SnapshotFile {
  std::string name;
  std::uint64_t bytes = 0;
  std::optional<storage::SnapshotHeader> header;  // nullopt: not even the header is valid
  std::optional<Error> damage;
  // Its last entry; if it is damaged, only the index, from its name.
  LogPosition last;
};

SnapshotFile look_at_snapshot(storage::Disk& directory, const storage::FileInfo& info,
                              ClusterId cluster) {
  const std::string& name = info.name;
  SnapshotFile file{
      .name = name, .bytes = info.size, .last = {Term(), *storage::snapshot_of(name)}};
  node::SnapshotLoader loader(file.bytes, cluster, kv::SessionBounds());
  Status read = loader.load(storage::source_of(directory, info), name);
  if (loader.fed() > 0 && loader.header().cluster == cluster) file.header = loader.header();
  if (read.ok() && loader.header().last.index != file.last.index) {
    read = Error{ErrorCode::kCorruption,
                 name + " at offset 0: the snapshot ends at another entry than its name says"};
  }
  if (!read.ok()) file.damage = read.error();
  if (read.ok()) file.last = loader.header().last;
  return file;
}

std::vector<SnapshotFile> look_at_snapshots(storage::Disk& directory, ClusterId cluster) {
  const auto files = directory.list();
  if (!files.ok()) return {};
  std::vector<SnapshotFile> found;
  for (const storage::FileInfo& file : files.value()) {
    if (storage::snapshot_of(file.name))
      found.push_back(look_at_snapshot(directory, file, cluster));
  }
  std::sort(found.begin(), found.end(),
            [](const auto& a, const auto& b) { return a.name < b.name; });
  return found;
}

struct Opened {
  std::unique_ptr<net::PosixDisk> directory;
  storage::Identity identity;
};

// Errors: why the directory cannot be checked.
Result<Opened> open_directory(const std::string& path) {
  auto directory = net::PosixDisk::open({.directory = path, .writes = false});
  if (!directory.ok()) return directory.error();
  auto identity = storage::read_identity(*directory.value());
  if (!identity.ok()) return identity.error();
  if (!identity.value()) {
    return Error{ErrorCode::kInvalid, path + " contains neither an identity nor a log"};
  }
  return Opened{std::move(directory.value()), *identity.value()};
}

std::string identity_text(const storage::Identity& identity) {
  if (!identity.formed()) {
    return fmt::format("n{}, incarnation {:016x}, of no cluster yet", identity.node.value(),
                       identity.incarnation.value());
  }
  return fmt::format("n{}, incarnation {:016x}, of cluster {:016x} of {} nodes",
                     identity.node.value(), identity.incarnation.value(), identity.cluster.value(),
                     identity.founders.size());
}

// What earlier runs of the node noted: unrepaired damage, or a state unlike the majority's.
int verify_notes(storage::Disk& directory, Incarnation incarnation) {
  int verdict = kWhole;
  const auto doubt = storage::read_doubt(directory, incarnation);
  if (!doubt.ok() || doubt.value()) {
    fmt::print("damaged: {}\n",
               doubt.ok() ? storage::describe(*doubt.value()) : doubt.error().message);
    verdict = kDamaged;
  }
  if (const Status noted = node::refuse_divergence_note(directory); !noted.ok()) {
    fmt::print("damaged: {}\n", noted.error().message);
    verdict = kDamaged;
  }
  return verdict;
}

}  // namespace

int run_wal_verify(const WalCommand& command) {
  const auto opened = open_directory(command.directory);
  if (!opened.ok()) {
    const bool is_damaged = opened.error().code == ErrorCode::kCorruption;
    fmt::print("{}: {}\n", is_damaged ? "damaged" : "cannot be read", opened.error().message);
    return kDamaged;
  }
  const auto& [directory, identity] = opened.value();
  fmt::print("whole: identity: {}\n", identity_text(identity));
  if (!identity.formed()) return kWhole;
  int verdict = verify_notes(*directory, identity.incarnation);
  LogPosition snapshot;
  for (const SnapshotFile& file : look_at_snapshots(*directory, identity.cluster)) {
    snapshot = file.last;
    if (file.damage) {
      fmt::print("damaged: {}; this snapshot covers entries 1 to {}\n", file.damage->message,
                 file.last.index.value());
      verdict = kDamaged;
    } else {
      fmt::print("whole: {}: entries 1 to {}, {} bytes\n", file.name, file.last.index.value(),
                 file.bytes);
    }
  }
  EntryRange range;
  const auto log =
      storage::Wal::recover(*directory, identity, storage::kBoundedCache, snapshot, &range);
  if (!log.ok()) {
    fmt::print("damaged: {}; before the damage, the log has {}\n", log.error().message,
               range.text());
    return kDamaged;
  }
  for (const std::string& note : log.value().notes) {
    fmt::print("torn: {}\n", note);
    verdict = std::max<int>(verdict, kTorn);
  }
  fmt::print("whole: log: {}, term {}, vote {}\n", range.text(),
             log.value().hard_state.term.value(), vote_text(log.value().hard_state));
  return verdict;
}

int run_wal_dump(const WalCommand& command) {
  const auto opened = open_directory(command.directory);
  if (!opened.ok()) {
    fmt::print(stderr, "vesperctl: {}\n", opened.error().message);
    return kDamaged;
  }
  const auto& [directory, identity] = opened.value();
  if (!command.as_json) fmt::print("identity {}\n", identity_text(identity));
  if (!identity.formed()) return kWhole;
  int verdict = kWhole;
  LogPosition snapshot;
  for (const SnapshotFile& file : look_at_snapshots(*directory, identity.cluster)) {
    snapshot = file.last;
    if (file.damage) {
      fmt::print(stderr, "vesperctl: {}\n", file.damage->message);
      verdict = kDamaged;
    }
    if (!file.header) continue;
    const storage::SnapshotHeader& header = *file.header;
    const char* const form =
        command.as_json ? "{{\"file\":\"{}\",\"record\":\"snapshot\",\"term\":{},\"index\":{},"
                          "\"bytes\":{},\"session_bytes\":{},\"store_bytes\":{},"
                          "\"state_hash\":\"{:016x}\",\"pair_bytes\":{}}}\n"
                        : "{} snapshot to {}/{}: {} bytes, {} of sessions, {} of pairs, state "
                          "{:016x}\n";
    fmt::print(fmt::runtime(form), file.name, header.last.term.value(), header.last.index.value(),
               file.bytes, header.session_bytes, header.store_bytes, header.state_hash,
               header.store_bytes);  // again, under its name in the first release
  }
  Dumper dumper(command.as_json);
  const auto log =
      storage::Wal::recover(*directory, identity, storage::kBoundedCache, snapshot, &dumper);
  if (!log.ok()) {
    fmt::print(stderr, "vesperctl: {}\n", log.error().message);
    return kDamaged;
  }
  for (const std::string& note : log.value().notes) {
    fmt::print(stderr, "vesperctl: {}\n", note);
    verdict = std::max<int>(verdict, kTorn);
  }
  return verdict;
}

}  // namespace vesper::ctl
