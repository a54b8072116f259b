#include "core/node/api/wire.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/hash.h"
#include "core/base/limits.h"
#include "core/migration/versions.h"
#include "core/node/api/lane.h"
#include "core/raft/codec.h"

namespace vesper::node {

namespace {

constexpr std::uint32_t kMagic = 0x30505356;  // "VSP0"
constexpr std::uint32_t kMagicDigits = 0xff000000;
constexpr std::size_t kKindOffset = 4;
constexpr std::size_t kTermsOffset = 6;
constexpr std::size_t kLengthOffset = 8;
constexpr std::size_t kChecksumOffset = 12;
constexpr std::size_t kFromOffset = 32;
constexpr std::size_t kToOffset = 36;

enum class Kind : std::uint8_t {
  kRaft = 1,
  kHello = 2,
  kForm = 3,
  kRefusal = 4,
  kForward = 5,
  kLeaseRequest = 6,
  kLeaseReply = 7,
  kVersionRequest = 8,
  kVersionReply = 9,
  kMemoryLimit = 10,
  kPublish = 11,
  kDiskLimit = 12,
  kLinkProbe = 15,
  kFingerprint = 16,
  kLastEntry = 17,
  kForkNotice = 18,
  kForkNoted = 19,
  kLeaderHistory = 20,
};

struct Header {
  Kind kind;
  FrameHead head;
  NodeId from;
  NodeId to;
};

constexpr std::uint32_t magic_of(ClusterVersion version) {
  return kMagic + (version.value() << 24);
}

// Nullopt: this program does not speak the frame's version. Requires: `frame` includes the kind.
std::optional<ClusterVersion> version_of(ByteView frame) {
  const auto magic = load_little<std::uint32_t>(frame.data());
  const ClusterVersion version((magic - kMagic) >> 24);
  if (magic != magic_of(version)) return std::nullopt;
  if (version >= kOldestLiveVersion && version <= kNewestVersion) return version;
  const auto kind = static_cast<Kind>(frame[kKindOffset]);
  if (version == migration::kVersionOfJoiningGreetings &&
      (kind == Kind::kHello || kind == Kind::kPublish))
    return kOldestLiveVersion;
  return std::nullopt;
}

// Returns where the frame begins. end_frame adds the length and the checksum after the body.
std::size_t begin_frame(const Header& header, ByteWriter& out) {
  const std::size_t start = out.size();
  FieldWriter<kFrameHeaderBytes> fields;
  fields.u32(magic_of(header.head.version));
  fields.u32(static_cast<std::uint32_t>(header.kind));  // with three zeros
  fields.u32(0);                                        // length
  fields.u32(0);                                        // checksum
  fields.u64(header.head.cluster.value());
  fields.u64(header.head.incarnation.value());
  fields.u32(header.from.value());
  fields.u32(header.to.value());
  out.bytes(fields.view());
  VESPER_CHECK(out.size() - start == kFrameHeaderBytes);
  return start;
}

std::uint32_t frame_checksum(ByteView frame) {
  const std::uint32_t head = crc32c(frame.first(kChecksumOffset));
  return crc32c(frame.subspan(kChecksumOffset + sizeof(std::uint32_t)), head);
}

void end_frame(std::size_t start, std::vector<std::byte>& out) {
  const std::size_t size = out.size() - start;
  VESPER_CHECK(size <= limits::kFrameBytes);
  ByteWriter writer(out);
  writer.patch_u32(start + kLengthOffset, static_cast<std::uint32_t>(size - kFrameHeaderBytes));
  writer.patch_u32(start + kChecksumOffset, frame_checksum(ByteView(out).subspan(start)));
}

[[gnu::cold]] Error invalid(const char* what) {
  return Error{ErrorCode::kInvalid, fmt::format("frame: {}", what)};
}

// Of a frame in another version, only the place of the version digit is known.
[[gnu::cold]] Error other_magic(std::uint32_t magic) {
  const auto digit = static_cast<char>(magic >> 24);
  if (((magic ^ kMagic) & ~kMagicDigits) != 0 || digit < '0' || digit > '9') {
    return invalid("it does not begin like a frame");
  }
  const bool is_older = magic < magic_of(kOldestLiveVersion);
  return Error{ErrorCode::kMismatch,
               fmt::format("frame: format version {}, this program reads none {} {}; {}", digit,
                           is_older ? "below" : "above",
                           (is_older ? kOldestLiveVersion : kNewestVersion).value(),
                           is_older ? "upgrade the other members too: the cluster is migrated when "
                                      "a majority runs this release"
                                    : "upgrade this node")};
}

Status decode_body(ByteReader in, Hello& hello) {
  hello.cluster_size = in.u32();
  hello.heard = Incarnation(in.u64());
  const bool is_named = in.remaining() > 1;
  if (is_named) hello.initial_cluster = in.u64();
  hello.asks_to_bootstrap = in.remaining() == 1;
  if (hello.asks_to_bootstrap && in.u8() != 1) return invalid("a Hello with an unknown request");
  if (!in.ok() || in.remaining() > 0 || (is_named && hello.initial_cluster == 0))
    return invalid("a Hello of the wrong length");
  if (hello.cluster_size > limits::kNodes) return invalid("a Hello with an invalid cluster size");
  return {};
}

Status decode_body(ByteReader in, ClusterVersion version, Form& form) {
  const std::uint32_t count = in.u32();
  if (count == 0 || count > limits::kNodes) return invalid("a Form with an invalid cluster size");
  for (std::uint32_t i = 0; i < count; ++i) form.founders.emplace_back(in.u64());
  const bool was_raised = in.remaining() % sizeof(std::uint64_t) != 0;
  form.founding_version = was_raised ? ClusterVersion(in.u32()) : version;
  const bool has_lineage = in.remaining() > 0;
  for (std::uint32_t i = 0; has_lineage && i < count; ++i) form.lineage.emplace_back(in.u64());
  if (!in.ok() || in.remaining() > 0) return invalid("a Form of the wrong length");
  if (was_raised &&
      (form.founding_version < migration::kOldestFormat || form.founding_version >= version)) {
    return invalid("a Form with an invalid version");
  }
  return {};
}

Status decode_body(ByteReader in, VersionRequest& request) {
  request.poll = in.u64();
  if (!in.ok() || in.remaining() > 0) return invalid("a VersionRequest of the wrong length");
  return {};
}

Status decode_body(ByteReader in, VersionReply& reply) {
  reply = {in.u64(), ClusterVersion(in.u32())};
  if (!in.ok() || in.remaining() > 0) return invalid("a VersionReply of the wrong length");
  return {};
}

Status decode_body(ByteReader in, DiskLimit& limit) {
  const std::uint64_t bytes = in.u64();
  const std::uint8_t flags = in.u8();
  if (flags > 3) return invalid("a DiskLimit with unknown flags");
  limit = {.bytes = bytes, .is_crowded = (flags & 1) != 0, .is_stuck = (flags & 2) != 0};
  if (!in.ok() || in.remaining() > 0) return invalid("a DiskLimit of the wrong length");
  return {};
}

Status decode_body(ByteReader in, MemoryLimit& limit) {
  limit.bytes = in.u64();
  if (!in.ok() || in.remaining() > 0) return invalid("a MemoryLimit of the wrong length");
  if (limit.bytes == 0) return invalid("a MemoryLimit of 0");
  return {};
}

Status decode_body(ByteReader in, Publish& publish) {
  if (!raft::decode_profile(in, publish.profile) || in.remaining() > 0)
    return invalid("a Publish with an invalid name or URL");
  return {};
}

Status decode_body(ByteReader in, Refusal& refusal) {
  refusal.reason = static_cast<Refusal::Reason>(in.u8());
  refusal.refused = Incarnation(in.u64());
  if (!in.ok() || in.remaining() > 0) return invalid("a Refusal of the wrong length");
  if (refusal.reason != Refusal::Reason::kRemoved &&
      refusal.reason != Refusal::Reason::kOtherDirectory) {
    return invalid("a Refusal with an unknown reason");
  }
  return {};
}

void encode_body(const Fingerprint& fingerprint, ByteWriter& out) {
  out.u64(fingerprint.index.value());
  out.u64(fingerprint.state_hash);
  if (fingerprint.writer != 0) out.u64(fingerprint.writer);
}

Status decode_body(ByteReader in, Fingerprint& fingerprint) {
  fingerprint.index = Index(in.u64());
  fingerprint.state_hash = in.u64();
  if (in.remaining() > 0) {
    fingerprint.writer = in.u64();
    if (fingerprint.writer == 0) return invalid("a Fingerprint with the writer 0");
  }
  if (!in.ok() || in.remaining() > 0) return invalid("a Fingerprint of the wrong length");
  if (fingerprint.index == Index(0)) return invalid("a Fingerprint with index 0");
  return {};
}

Status decode_body(ByteReader in, LeaseRequest& request) {
  request.batch = in.u64();
  while (in.ok() && in.remaining() > 0 && request.questions.size() < limits::kLeaseBatch) {
    const auto lease = static_cast<kv::LeaseId>(in.u64());
    const std::uint8_t renews = in.u8();
    if (renews > 1) return invalid("a LeaseRequest of an unknown kind");
    request.questions.push_back({lease, renews == 1});
  }
  if (!in.ok() || in.remaining() > 0) return invalid("a LeaseRequest of the wrong length");
  return {};
}

Status decode_body(ByteReader in, LeaseReply& reply) {
  reply.batch = in.u64();
  while (in.ok() && in.remaining() > 0 && reply.times.size() < limits::kLeaseBatch) {
    const std::uint8_t is_decided = in.u8();
    if (is_decided > 1) return invalid("a LeaseReply with an unknown answer");
    auto& time = reply.times.emplace_back();
    if (is_decided == 0) continue;
    time = LeaseTime{static_cast<std::int64_t>(in.u64()), static_cast<std::int64_t>(in.u64())};
  }
  if (!in.ok() || in.remaining() > 0) return invalid("a LeaseReply of the wrong length");
  return {};
}

std::size_t padding_of(const LinkProbe& probe) {
  return probe.step == LinkProbe::Step::kBulkPing ? probe.bytes : 0;
}

Status decode_body(ByteReader in, LinkProbe& probe) {
  probe = {static_cast<LinkProbe::Step>(in.u8()), in.u64(),
           Duration::nanoseconds(static_cast<std::int64_t>(in.u64()))};
  const bool has_bytes = in.remaining() > 0;
  if (has_bytes) probe.bytes = in.u64();
  const ByteView padding = in.bytes(in.remaining());
  if (!in.ok() || has_bytes != (probe.bytes > 0) || padding.size() != padding_of(probe))
    return invalid("a LinkProbe of the wrong length");
  if (std::ranges::count(padding, std::byte()) != std::ssize(padding) ||
      (probe.step != LinkProbe::Step::kComplaint && probe.bytes > LinkProbe::kBytesMax))
    return invalid("a LinkProbe with wrong padding");
  if (probe.step < LinkProbe::Step::kAsk || probe.step > LinkProbe::Step::kAskForAll)
    return invalid("a LinkProbe with an unknown step");
  return {};
}

void encode_body(const LinkProbe& probe, ByteWriter& out) {
  out.u8(static_cast<std::uint8_t>(probe.step));
  out.u64(probe.id);
  out.u64(static_cast<std::uint64_t>(probe.within.nanoseconds()));
  if (probe.bytes > 0) out.u64(probe.bytes);
  out.zeros(padding_of(probe));
}

void encode_body(const LeaseReply& reply, ByteWriter& out) {
  out.u64(reply.batch);
  for (const std::optional<LeaseTime>& time : reply.times) {
    out.u8(time ? 1 : 0);
    if (!time) continue;
    out.u64(static_cast<std::uint64_t>(time->granted));
    out.u64(static_cast<std::uint64_t>(time->left));
  }
}

void encode_body(const Form& form, ClusterVersion version, ByteWriter& out) {
  VESPER_CHECK(form.founders.size() <= limits::kNodes);
  out.u32(static_cast<std::uint32_t>(form.founders.size()));
  for (const Incarnation founder : form.founders) out.u64(founder.value());
  if (form.founding_version < version) out.u32(form.founding_version.value());
  for (const Incarnation founder : form.lineage) out.u64(founder.value());
}

void encode_body(const LeaseRequest& request, ByteWriter& out) {
  out.u64(request.batch);
  for (const KeepAlive& each : request.questions) {
    out.u64(static_cast<std::uint64_t>(each.lease));
    out.u8(each.renews ? 1 : 0);
  }
}

void encode_body(const LastEntry& last, ByteWriter& out) {
  out.u64(last.position.term.value());
  out.u64(last.position.index.value());
  out.u8(static_cast<std::uint8_t>((last.may_lead ? 1 : 0) | (last.has_had_leader ? 2 : 0) |
                                   (last.asks ? 4 : 0)));
}

Status decode_body(ByteReader in, LastEntry& last) {
  last.position = {Term(in.u64()), Index(in.u64())};
  const std::uint8_t flags = in.u8();
  if (!in.ok() || in.remaining() > 0 || flags > 7) return invalid("an invalid LastEntry");
  last.may_lead = (flags & 1) != 0;
  last.has_had_leader = (flags & 2) != 0;
  last.asks = (flags & 4) != 0;
  return {};
}

Status decode_terms(ByteReader in, std::vector<kv::TermStart>& terms) {
  while (in.ok() && in.remaining() > 0 && terms.size() < limits::kTermStarts)
    terms.push_back(kv::read_term_start(in));
  if (in.ok() && in.remaining() == 0 && std::ranges::is_sorted(terms, {}, &kv::TermStart::first))
    return {};
  return invalid("an invalid list of terms");
}

Status decode_body(ByteReader in, ForkNotice& notice) {
  notice.last = Index(in.u64());
  return decode_terms(in, notice.terms);
}

Status decode_body(ByteReader in, LeaderHistory& history) {
  history.commit = Index(in.u64());
  return decode_terms(in, history.terms);
}

void encode_history(Index end, kv::TermStarts terms, ByteWriter& out) {
  out.u64(end.value());
  kv::encode_term_starts(terms, out);
}

void encode_raft(const raft::Message& message, kv::TermStarts terms, std::size_t start,
                 std::vector<std::byte>& out) {
  raft::encode_message(message, out);
  const std::size_t before = out.size();
  ByteWriter writer(out);
  kv::encode_term_starts(terms, writer);
  VESPER_CHECK(out.size() - before <= UINT16_MAX);
  store_little(out.data() + start + kTermsOffset, static_cast<std::uint16_t>(out.size() - before));
}

Status decode_raft(const SharedBytes& bytes, std::size_t terms_bytes, Frame& frame) {
  // A new frame already holds a Raft message: it is filled in place.
  auto& message = std::get<raft::Message>(frame.body);
  message.from = frame.from;
  message.to = frame.to;
  if (terms_bytes == 0) return raft::decode_message(bytes, kFrameHeaderBytes, message);
  if (terms_bytes > bytes.size() - kFrameHeaderBytes) return invalid("its terms are cut short");
  VESPER_TRY(decode_terms(ByteReader(bytes.view().last(terms_bytes)), frame.terms));
  return raft::decode_message(bytes.slice(0, bytes.size() - terms_bytes), kFrameHeaderBytes,
                              message);
}

Status decode_other(std::uint8_t kind, const SharedBytes& bytes, Frame& frame) {
  FrameBody& body = frame.body;
  const ByteReader in(bytes.view());
  switch (static_cast<Kind>(kind)) {
    case Kind::kRaft:
      break;
    case Kind::kLeaseRequest:
      return decode_body(in, body.emplace<LeaseRequest>());
    case Kind::kLeaseReply:
      return decode_body(in, body.emplace<LeaseReply>());
    case Kind::kHello:
      return decode_body(in, body.emplace<Hello>());
    case Kind::kForm:
      return decode_body(in, frame.version, body.emplace<Form>());
    case Kind::kVersionRequest:
      return decode_body(in, body.emplace<VersionRequest>());
    case Kind::kVersionReply:
      return decode_body(in, body.emplace<VersionReply>());
    case Kind::kDiskLimit:
      return decode_body(in, body.emplace<DiskLimit>());
    case Kind::kMemoryLimit:
      return decode_body(in, body.emplace<MemoryLimit>());
    case Kind::kPublish:
      return decode_body(in, body.emplace<Publish>());
    case Kind::kRefusal:
      return decode_body(in, body.emplace<Refusal>());
    case Kind::kForward:
      body = Forward{bytes};
      return {};
    case Kind::kLinkProbe:
      return decode_body(in, body.emplace<LinkProbe>());
    case Kind::kFingerprint:
      return decode_body(in, body.emplace<Fingerprint>());
    case Kind::kLastEntry:
      return decode_body(in, body.emplace<LastEntry>());
    case Kind::kForkNotice:
      return decode_body(in, body.emplace<ForkNotice>());
    case Kind::kLeaderHistory:
      return decode_body(in, body.emplace<LeaderHistory>());
    case Kind::kForkNoted:
      body = ForkNoted();
      return bytes.empty() ? Status() : invalid("a ForkNoted with a body");
  }
  return invalid("unknown kind");
}

}  // namespace

void encode_frame(const Frame& frame, std::vector<std::byte>& out) {
  ByteWriter writer(out);
  const auto begin = [&](Kind kind) {
    return begin_frame(
        {kind, {frame.cluster, frame.incarnation, frame.version}, frame.from, frame.to}, writer);
  };
  std::size_t start = 0;
  if (const auto* message = std::get_if<raft::Message>(&frame.body)) {
    start = begin(Kind::kRaft);
    encode_raft(*message, frame.terms, start, out);
  } else if (const auto* last = std::get_if<LastEntry>(&frame.body)) {
    start = begin(Kind::kLastEntry);
    encode_body(*last, writer);
  } else if (const auto* notice = std::get_if<ForkNotice>(&frame.body)) {
    start = begin(Kind::kForkNotice);
    encode_history(notice->last, notice->terms, writer);
  } else if (const auto* history = std::get_if<LeaderHistory>(&frame.body)) {
    start = begin(Kind::kLeaderHistory);
    encode_history(history->commit, history->terms, writer);
  } else if (std::holds_alternative<ForkNoted>(frame.body)) {
    start = begin(Kind::kForkNoted);
  } else if (const auto* hello = std::get_if<Hello>(&frame.body)) {
    start = begin(Kind::kHello);
    writer.u32(hello->cluster_size);
    writer.u64(hello->heard.value());
    if (hello->initial_cluster != 0) writer.u64(hello->initial_cluster);
    if (hello->asks_to_bootstrap) writer.u8(1);
  } else if (const auto* refusal = std::get_if<Refusal>(&frame.body)) {
    start = begin(Kind::kRefusal);
    writer.u8(static_cast<std::uint8_t>(refusal->reason));
    writer.u64(refusal->refused.value());
  } else if (const auto* fingerprint = std::get_if<Fingerprint>(&frame.body)) {
    start = begin(Kind::kFingerprint);
    encode_body(*fingerprint, writer);
  } else if (const auto* forward = std::get_if<Forward>(&frame.body)) {
    start = begin(Kind::kForward);
    writer.bytes(forward->command.view());
  } else if (const auto* request = std::get_if<LeaseRequest>(&frame.body)) {
    start = begin(Kind::kLeaseRequest);
    encode_body(*request, writer);
  } else if (const auto* reply = std::get_if<LeaseReply>(&frame.body)) {
    start = begin(Kind::kLeaseReply);
    encode_body(*reply, writer);
  } else if (const auto* probe = std::get_if<LinkProbe>(&frame.body)) {
    start = begin(Kind::kLinkProbe);
    encode_body(*probe, writer);
  } else if (const auto* question = std::get_if<VersionRequest>(&frame.body)) {
    start = begin(Kind::kVersionRequest);
    writer.u64(question->poll);
  } else if (const auto* answer = std::get_if<VersionReply>(&frame.body)) {
    start = begin(Kind::kVersionReply);
    writer.u64(answer->poll);
    writer.u32(answer->highest.value());
  } else if (const auto* limit = std::get_if<MemoryLimit>(&frame.body)) {
    start = begin(Kind::kMemoryLimit);
    writer.u64(limit->bytes);
  } else if (const auto* disk = std::get_if<DiskLimit>(&frame.body)) {
    start = begin(Kind::kDiskLimit);
    writer.u64(disk->bytes);
    writer.u8(static_cast<std::uint8_t>((disk->is_crowded ? 1 : 0) | (disk->is_stuck ? 2 : 0)));
  } else if (const auto* publish = std::get_if<Publish>(&frame.body)) {
    start = begin(Kind::kPublish);
    raft::encode_profile(publish->profile, writer);
  } else {
    start = begin(Kind::kForm);
    encode_body(std::get<Form>(frame.body), frame.version, writer);
  }
  end_frame(start, out);
}

void encode_raft_frame(const FrameHead& head, const raft::Message& message,
                       std::vector<std::byte>& out, kv::TermStarts terms) {
  ByteWriter writer(out);
  const std::size_t start = begin_frame({Kind::kRaft, head, message.from, message.to}, writer);
  encode_raft(message, terms, start, out);
  end_frame(start, out);
}

Result<std::optional<std::size_t>> frame_size(ByteView bytes) {
  ByteReader in(bytes);
  const std::uint32_t magic = in.u32();
  in.u32();
  const std::uint32_t length = in.u32();
  if (!in.ok()) return std::optional<std::size_t>();
  if (!version_of(bytes)) return other_magic(magic);
  if (length > limits::kFrameBytes - kFrameHeaderBytes) {
    return Error{ErrorCode::kLimit,
                 fmt::format("frame: a body of {} bytes is over the limit", length)};
  }
  return std::optional<std::size_t>(kFrameHeaderBytes + length);
}

FrameEnds frame_ends(ByteView frame) {
  VESPER_CHECK(frame.size() >= kFrameHeaderBytes);
  return {.from = NodeId(load_little<std::uint32_t>(frame.data() + kFromOffset)),
          .to = NodeId(load_little<std::uint32_t>(frame.data() + kToOffset))};
}

Lane lane_of(ByteView frame) {
  if (frame.size() <= kFrameHeaderBytes) return Lane::kControl;
  const auto kind = static_cast<Kind>(frame[kKindOffset]);
  if (kind == Kind::kLinkProbe &&
      static_cast<LinkProbe::Step>(frame[kFrameHeaderBytes]) == LinkProbe::Step::kBulkPing)
    return Lane::kBulk;
  const bool is_bulk =
      kind == Kind::kRaft ? raft::carries_data(frame[kFrameHeaderBytes]) : kind == Kind::kForward;
  return is_bulk ? Lane::kBulk : Lane::kControl;
}

namespace {

bool is_one_frame(ByteView bytes) {
  if (bytes.size() < kFrameHeaderBytes || bytes.size() > limits::kFrameBytes) return false;
  return version_of(bytes) && load_little<std::uint32_t>(bytes.data() + kLengthOffset) ==
                                  bytes.size() - kFrameHeaderBytes;
}

bool is_of_joining_node(const Frame& frame) {
  const auto* const hello = std::get_if<Hello>(&frame.body);
  return frame.cluster == ClusterId() && (hello == nullptr || hello->cluster_size == 0);
}

// The reason why it is not exactly one frame.
[[gnu::cold]] Error not_one_frame(ByteView bytes) {
  const auto size = frame_size(bytes);
  return size.ok() ? invalid("not exactly one frame") : size.error();
}

}  // namespace

Result<Frame> decode_frame(const SharedBytes& bytes) {
  Frame frame;
  VESPER_TRY(decode_frame(bytes, frame));
  return frame;
}

Status decode_frame(const SharedBytes& bytes, Frame& frame) {
  if (!is_one_frame(bytes.view())) return not_one_frame(bytes.view());

  ByteReader in(bytes.view());
  const std::uint32_t magic = in.u32();
  frame.version = *version_of(bytes.view());  // as is_one_frame verified
  const std::uint8_t kind = in.u8();
  const std::uint8_t zero = in.u8();
  const std::uint16_t terms_bytes = in.u16();
  in.u32();  // length, as is_one_frame verified
  if (in.u32() != frame_checksum(bytes.view())) return invalid("checksum differs");
  const bool is_raft = kind == static_cast<std::uint8_t>(Kind::kRaft);
  if (zero != 0 || (terms_bytes != 0 && (!is_raft || frame.version < kVersion6)))
    return invalid("a reserved byte is set");

  frame.cluster = ClusterId(in.u64());
  frame.incarnation = Incarnation(in.u64());
  frame.from = NodeId(in.u32());
  frame.to = NodeId(in.u32());
  if (frame.from.value() >= limits::kNodeIds || frame.to.value() >= limits::kNodeIds) {
    return invalid("a node id beyond the limit");
  }
  if (is_raft) return decode_raft(bytes, terms_bytes, frame);
  VESPER_TRY(decode_other(kind, bytes.slice(kFrameHeaderBytes, in.remaining()), frame));
  if (magic != magic_of(frame.version) && !is_of_joining_node(frame)) return other_magic(magic);
  return {};
}

VESPER_DEFINE_LARGE_VARIANT(FrameBody);

}  // namespace vesper::node
