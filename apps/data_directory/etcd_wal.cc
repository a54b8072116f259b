#include "apps/data_directory/etcd_wal.h"

#include <fmt/format.h>

#include "core/base/hash.h"
#include "net/address/urls.h"
#include "net/etcd_messages/fields.h"

namespace vesper {

namespace {

using net::etcd::field_of;

// The protobuf fields that this file reads, from etcd's packages walpb, raftpb and etcdserverpb.
constexpr net::etcd::Field kRecordType{1, "type"};
constexpr net::etcd::Field kRecordChecksum{2, "crc"};
constexpr net::etcd::Field kRecordData{3, "data"};
constexpr net::etcd::Field kMetadataMember{1, "NodeID"};
constexpr net::etcd::Field kMetadataCluster{2, "ClusterID"};
constexpr net::etcd::Field kEntryType{1, "Type"};
constexpr net::etcd::Field kEntryTerm{2, "Term"};
constexpr net::etcd::Field kEntryIndex{3, "Index"};
constexpr net::etcd::Field kEntryData{4, "Data"};
constexpr net::etcd::Field kChangeType{2, "type"};
constexpr net::etcd::Field kChangeMember{3, "node_id"};
constexpr net::etcd::Field kChangeContext{4, "context"};
constexpr net::etcd::Field kStateTerm{1, "term"};
constexpr net::etcd::Field kStateVote{2, "vote"};
constexpr net::etcd::Field kStateCommit{3, "commit"};
constexpr net::etcd::Field kSnapshotIndex{1, "index"};
constexpr std::int64_t kConfChangeEntry = 1;
constexpr std::int64_t kAddNodeChange = 0;

// Parses the `context` field of a configuration change, which describes the added member in JSON.
Result<node::InitialMember> member_in(std::string_view json) {
  node::InitialMember member;
  net::JsonReader in(json);
  in.begin_object();
  for (std::string name; in.next_member(name);) {
    if (name == "name") {
      in.string(member.name);
    } else if (name == "peerURLs") {
      in.begin_array();
      while (in.next_element()) in.string(member.peer_urls.emplace_back());
    } else {
      in.skip_value();
    }
  }
  if (!in.end()) return Error{ErrorCode::kCorruption, "a member is not valid JSON: " + in.error()};
  auto urls = net::parse_urls(raft::joined(member.peer_urls));
  if (!urls.ok()) {
    return Error{ErrorCode::kMismatch,
                 fmt::format("the peer URLs of {}: {}", member.name, urls.error().message)};
  }
  member.peer_urls = std::move(urls.value());
  return member;
}

class RestoredWalReader {
 public:
  using Found = Result<std::optional<RestoredWal>>;

  explicit RestoredWalReader(const storage::FileSource& file) : file_(file) {}

  Found run() {
    try {
      for (next_ = Next::kSeed; next_ != Next::kOther;) {
        const Result<bool> has_record = read_record();
        if (!has_record.ok()) return has_record.error();
        if (!has_record.value()) return next_ == Next::kEnd ? restored() : damage("it ends early");
        next_ = after_record();
      }
      return std::optional<RestoredWal>();
    } catch (const protozero::exception&) {
      return damage("a record is not valid protobuf");
    }
  }

 private:
  enum class Type : std::uint8_t { kMetadata = 1, kEntry, kState, kSeed, kSnapshot };
  enum class Next : std::uint8_t {
    kSeed,
    kMetadata,
    kEmptySnapshot,
    kEntryOrState,
    kSnapshot,
    kEnd,
    kOther,  // a record did not match what etcdutl writes
  };
  struct Added {
    std::int64_t id = 0;
    std::string json;
  };
  // This limit is far above the size of any record that a restore writes.
  static constexpr std::uint64_t kRecordBytesMax = std::uint64_t{16} * 1024 * 1024;

  // Reads the next record, or returns false at the end of the WAL. On disk, a record has a u64
  // before it and padding after it. The top byte of the u64 holds the padding's length, and the
  // other bytes hold the record's length. The file's unused space is zeros.
  Result<bool> read_record() {
    begins_ = ends_;
    if (begins_ == file_.size) return false;
    if (file_.size - begins_ < 8) return damage("it is cut short");
    const auto head = file_.read({begins_, 8});
    if (!head.ok()) return head.error();
    const std::uint64_t lengths = ByteReader(head.value().view()).u64();
    if (lengths == 0) return false;
    const std::uint64_t length = lengths << 8 >> 8;
    ends_ = begins_ + 8 + length + (lengths >> 56 & 7);
    if (length > kRecordBytesMax) return damage("a record has an invalid length");
    if (ends_ > file_.size) return damage("it is cut short");
    const auto record = file_.read({begins_ + 8, length});
    if (!record.ok()) return record.error();
    type_ = field_of(record.value().text(), kRecordType);
    data_ = field_of<std::string>(record.value().text(), kRecordData);
    checksum_ = crc32c(as_bytes(data_), checksum_);
    if (field_of(record.value().text(), kRecordChecksum) != checksum_)
      return damage("a record has a wrong checksum");
    return true;
  }

  bool is(Type type) const { return type_ == static_cast<std::int64_t>(type); }
  std::int64_t number(const net::etcd::Field& field) const { return field_of(data_, field); }

  Next after_record() {
    const auto then = [](bool fits, Next next) { return fits ? next : Next::kOther; };
    const std::int64_t entries = std::ssize(added_);
    switch (next_) {
      case Next::kSeed:
        return then(is(Type::kSeed), Next::kMetadata);
      case Next::kMetadata:
        metadata_ = data_;
        return then(is(Type::kMetadata), Next::kEmptySnapshot);
      case Next::kEmptySnapshot:
        return then(is(Type::kSnapshot) && number(kSnapshotIndex) == 0, Next::kEntryOrState);
      case Next::kEntryOrState:
        if (is(Type::kEntry)) return then(take_member(), Next::kEntryOrState);
        return then(is(Type::kState) && number(kStateTerm) == 1 && number(kStateVote) != 0 &&
                        number(kStateCommit) == entries,
                    Next::kSnapshot);
      case Next::kSnapshot:
        return then(is(Type::kSnapshot) && number(kSnapshotIndex) == entries, Next::kEnd);
      case Next::kEnd:
      case Next::kOther:
        break;
    }
    return Next::kOther;
  }

  bool take_member() {
    if (number(kEntryType) != kConfChangeEntry || number(kEntryTerm) != 1 ||
        number(kEntryIndex) != std::ssize(added_) + 1)
      return false;
    const auto change = field_of<std::string_view>(data_, kEntryData);
    added_.push_back(
        {field_of(change, kChangeMember), field_of<std::string>(change, kChangeContext)});
    return field_of(change, kChangeType) == kAddNodeChange;
  }

  Found restored() const {
    std::vector<node::InitialMember> members;
    node::InitialMember own;
    for (const Added& each : added_) {
      auto member = member_in(each.json);
      if (!member.ok()) return member.error();
      if (each.id == field_of(metadata_, kMetadataMember)) own = member.value();
      members.push_back(std::move(member.value()));
    }
    const auto token = static_cast<std::uint64_t>(field_of(metadata_, kMetadataCluster));
    auto cluster = node::InitialCluster::make(members, fmt::format("{:x}", token));
    if (!cluster.ok()) return Error{ErrorCode::kMismatch, cluster.error().message};
    const Result<NodeId> id = cluster.value().id_of(own);
    if (!id.ok()) return Error{ErrorCode::kCorruption, "its own member is not among the members"};
    return std::optional(RestoredWal{std::move(cluster.value()), id.value()});
  }

  Error damage(std::string_view what) const {
    return {ErrorCode::kCorruption, fmt::format("at offset {}: {}", begins_, what)};
  }

  const storage::FileSource& file_;
  Next next_ = Next::kSeed;
  std::string metadata_;
  std::vector<Added> added_;

  // The current record:
  std::uint64_t begins_ = 0;
  std::uint64_t ends_ = 0;
  std::int64_t type_ = 0;
  std::string data_;
  std::uint32_t checksum_ = 0;  // a running CRC over the data of this and all earlier records
};

}  // namespace

Result<std::optional<RestoredWal>> read_restored_wal(const storage::FileSource& file) {
  return RestoredWalReader(file).run();
}

}  // namespace vesper
