#include "core/raft/configuration.h"

#include "core/base/limits.h"

namespace vesper::raft {

namespace {

Error impossible(std::string why) {
  return {ErrorCode::kInvalid, std::move(why)};
}

Error invalid(const char* what) {
  return {ErrorCode::kInvalid, std::string("configuration: ") + what};
}

constexpr std::uint8_t kBecomesVoter = 128;
constexpr std::uint8_t kHasProfile = 64;

using IsVoter = bool (*)(Standing);

std::vector<NodeId> those(const Configuration& configuration, IsVoter is_voter) {
  std::vector<NodeId> ids;
  for (const Member& member : configuration.members()) {
    if (is_voter(member.standing)) ids.push_back(member.id);
  }
  return ids;
}

bool decode_urls_and_profile(ByteReader& in, Member& member) {
  if (!decode_urls(in, member.more_addresses) || !decode_profile(in, member.profile)) return false;
  if (member.more_addresses.empty()) return member.profile.is_named();
  return !member.address.empty() && check_urls(member.peer_urls()).ok();
}

}  // namespace

const char* standing_name(Standing standing) {
  constexpr const char* kNames[] = {"voter", "learner", "incoming", "outgoing"};
  return kNames[static_cast<std::size_t>(standing)];
}

Urls Member::peer_urls() const {
  Urls urls = more_addresses;
  if (!address.empty()) urls.insert(urls.begin(), address);
  return urls;
}

bool Member::has_peer_url(const std::string& url) const {
  const Urls urls = peer_urls();
  return std::find(urls.begin(), urls.end(), url) != urls.end();
}

void Member::set_peer_urls(const Urls& urls) {
  address = urls.empty() ? std::string() : urls.front();
  more_addresses.assign(urls.begin() + (urls.empty() ? 0 : 1), urls.end());
}

Configuration Configuration::of_founders(const std::vector<Incarnation>& incarnations) {
  VESPER_CHECK(!incarnations.empty() && incarnations.size() <= limits::kNodes);
  Configuration configuration;
  for (const Incarnation incarnation : incarnations) {
    configuration.members_.push_back(
        {configuration.next_id_, Standing::kVoter, incarnation, std::string()});
    configuration.next_id_ = configuration.next_id_.next();
  }
  return configuration;
}

Configuration Configuration::of_one(Member only, NodeId next_id) {
  VESPER_CHECK(only.standing == Standing::kVoter && only.id < next_id);
  Configuration configuration;
  configuration.members_.push_back(std::move(only));
  configuration.next_id_ = next_id;
  return configuration;
}

const Member* Configuration::search(NodeId id) const {
  const auto at =
      std::lower_bound(members_.begin(), members_.end(), id,
                       [](const Member& member, NodeId wanted) { return member.id < wanted; });
  return at == members_.end() || at->id != id ? nullptr : &*at;
}

Member* Configuration::find(NodeId id) {
  return const_cast<Member*>(std::as_const(*this).find(id));
}

bool Configuration::is_voter(NodeId id) const {
  const Member* member = find(id);
  return member != nullptr && member->standing != Standing::kLearner;
}

std::optional<Replacement> Configuration::replacement() const {
  for (auto later = members_.begin(); later != members_.end(); ++later) {
    const auto first = std::ranges::find(members_.begin(), later, later->address, &Member::address);
    if (first != later && !later->address.empty()) return Replacement{first->id, later->id};
  }
  return std::nullopt;
}

void Configuration::settle_flags() {
  joint_ = std::any_of(members_.begin(), members_.end(), [](const Member& member) {
    return member.standing == Standing::kIncoming || member.standing == Standing::kOutgoing;
  });
}

// --- Changes ---

Status Configuration::check_address(NodeId id, std::string_view address) const {
  const Urls wanted = split_urls(address);
  for (const std::string& url : wanted) {
    if (url.size() > limits::kAddressBytes)
      return Error{ErrorCode::kLimit, "the address is too long"};
    for (const Member& member : members_) {
      if (member.id != id && member.has_peer_url(url))
        return impossible(name_of(member.id) + " already has the address " + url);
    }
  }
  return check_urls(wanted);
}

Result<Configuration> Configuration::with_address(NodeId id, std::string_view address) const {
  VESPER_CHECK(!joint_);
  if (find(id) == nullptr) return impossible(name_of(id) + " is not a member of this cluster");
  if (const auto running = replacement();
      running && (running->lost == id || running->substitute == id))
    return impossible(name_of(id) + " cannot move during an automatic replacement");
  VESPER_TRY(check_address(id, address));
  Configuration next = *this;
  next.find(id)->set_peer_urls(split_urls(address));
  return next;
}

Result<Configuration> Configuration::with_learner(std::string_view address,
                                                  bool becomes_voter) const {
  VESPER_CHECK(!joint_);
  if (members_.size() >= limits::kNodes) {
    return Error{ErrorCode::kLimit, "the cluster already has the maximum number of members"};
  }
  if (next_id_.value() >= limits::kNodeIds) {
    return Error{ErrorCode::kLimit, "the cluster has used all its node ids"};
  }
  VESPER_TRY(check_address(next_id_, address));
  Configuration next = *this;
  next.members_.push_back({next_id_, Standing::kLearner, Incarnation(), {}, becomes_voter});
  next.members_.back().set_peer_urls(split_urls(address));
  next.next_id_ = next_id_.next();
  return next;
}

Result<Configuration> Configuration::with_substitute(NodeId lost, std::string_view url) const {
  const Member& old = *find(lost);
  const Urls urls = old.has_peer_url(std::string(url)) ? old.peer_urls() : Urls{std::string(url)};
  // The voter that the substitute will replace. If `lost` is an earlier substitute, that is the
  // voter which `lost` was to replace.
  const std::optional<Replacement> running = replacement();
  const NodeId voter = running && running->substitute == lost ? running->lost : lost;
  Configuration vacated = *this;
  vacated.find(voter)->set_peer_urls({});
  if (!is_voter(lost))
    std::erase_if(vacated.members_, [lost](const Member& each) { return each.id == lost; });
  auto next = vacated.with_learner(joined(urls), is_voter(lost) || old.becomes_voter);
  if (next.ok() && is_voter(voter)) next.value().find(voter)->set_peer_urls(urls);
  return next;
}

Result<Configuration> Configuration::with_incarnation(NodeId id, Incarnation incarnation) const {
  VESPER_CHECK(!joint_ && incarnation != Incarnation());
  Configuration next = *this;
  Member* member = next.find(id);
  if (member == nullptr || member->standing != Standing::kLearner) {
    return impossible(name_of(id) + " is not a learner of this cluster");
  }
  if (member->incarnation != Incarnation()) return impossible(name_of(id) + " has already joined");
  member->incarnation = incarnation;
  return next;
}

Status Configuration::check_change(const Change& change) const {
  if (change.promote.empty() && change.remove.empty())
    return impossible("the request names no member to promote or remove");
  for (const NodeId id : change.promote) {
    const Member* member = find(id);
    if (member == nullptr) return impossible(name_of(id) + " is not a member of this cluster");
    if (member->standing != Standing::kLearner)
      return impossible(name_of(id) + " is already a voter");
    if (member->incarnation == Incarnation())
      return impossible(name_of(id) + " has not joined yet");
    if (has(change.remove, id))
      return impossible(name_of(id) + " cannot be both promoted and removed");
  }
  for (const NodeId id : change.remove) {
    if (find(id) == nullptr) return impossible(name_of(id) + " is not a member of this cluster");
  }
  return {};
}

Result<Configuration> Configuration::with_change(const Change& change) const {
  VESPER_CHECK(!joint_);
  VESPER_TRY(check_change(change));
  Configuration next = *this;
  std::erase_if(next.members_, [&](const Member& member) {
    return member.standing == Standing::kLearner && has(change.remove, member.id);
  });
  for (Member& member : next.members_) {
    if (has(change.promote, member.id)) member.standing = Standing::kIncoming;
    if (has(change.remove, member.id)) member.standing = Standing::kOutgoing;
    if (member.standing != Standing::kLearner) member.becomes_voter = false;
  }
  if (those(next, is_new_voter).empty())
    return impossible("the cluster would be left without voters");
  next.settle_flags();
  return next;
}

Configuration Configuration::settled() const {
  VESPER_CHECK(joint_);
  Configuration next = *this;
  std::erase_if(next.members_,
                [](const Member& member) { return member.standing == Standing::kOutgoing; });
  for (Member& member : next.members_) {
    if (member.standing == Standing::kIncoming) member.standing = Standing::kVoter;
  }
  next.joint_ = false;
  return next;
}

void Configuration::fill_addresses(const std::vector<std::string>& addresses) {
  for (Member& member : members_) {
    if (member.address.empty() && member.id.value() < addresses.size()) {
      member.address = addresses[member.id.value()];
    }
  }
}

void Configuration::name_founder(NodeId id, const std::string& name, const Urls& peer_urls) {
  Member* const member = find(id);
  if (member == nullptr || !member->address.empty()) return;
  member->set_peer_urls(peer_urls);
  if (!member->profile.is_named()) member->profile.name = name;
}

void Configuration::publish(NodeId id, Incarnation incarnation, const Profile& profile) {
  Member* const member = find(id);
  if (member == nullptr) return;
  if (member->incarnation == Incarnation()) member->incarnation = incarnation;
  if (member->incarnation == incarnation) member->profile = profile;
}

void Configuration::take_addresses(const Configuration& later) {
  for (Member& member : members_) {
    const Member* const same = later.find(member.id);
    if (same == nullptr) continue;
    member.set_peer_urls(same->peer_urls());
    member.profile = same->profile;
  }
}

bool Configuration::may_precede(const Configuration& next) const {
  if (next.next_id_ < next_id_ || (joint_ && next.joint_)) return false;
  // Every majority of one must overlap every majority of the other. So a joint configuration keeps
  // the old voters, and only after a joint one may the voters differ.
  const IsVoter before = joint_ ? is_new_voter : is_old_voter;
  if (those(*this, before) != those(next, is_old_voter)) return false;
  return next.joint_ || those(next, is_old_voter) == those(next, is_new_voter);
}

// --- Bytes ---

void Configuration::encode(std::vector<std::byte>& out) const {
  ByteWriter writer(out);
  writer.u32(next_id_.value());
  writer.u32(static_cast<std::uint32_t>(members_.size()));
  for (const Member& member : members_) {
    writer.u32(member.id.value());
    const bool has_profile = member.profile.is_named() || !member.more_addresses.empty();
    auto standing = static_cast<std::uint8_t>(member.standing);
    if (has_profile) standing |= kHasProfile;
    writer.u8(member.becomes_voter ? standing | kBecomesVoter : standing);
    writer.u64(member.incarnation.value());
    writer.u16(static_cast<std::uint16_t>(member.address.size()));
    writer.bytes(as_bytes(member.address));
    if (!has_profile) continue;
    encode_urls(member.more_addresses, writer);
    encode_profile(member.profile, writer);
  }
}

Result<Configuration> Configuration::decode(ByteView bytes) {
  ByteReader in(bytes);
  Configuration configuration;
  configuration.next_id_ = NodeId(in.u32());
  const std::uint32_t count = in.u32();
  if (!in.ok() || count == 0 || count > limits::kNodes)
    return invalid("the number of members is invalid");
  for (std::uint32_t i = 0; i < count; ++i) {
    Member member;
    member.id = NodeId(in.u32());
    std::uint8_t standing = in.u8();
    const bool has_profile = (standing & kHasProfile) != 0;
    if (has_profile) standing -= kHasProfile;
    member.becomes_voter = standing == kBecomesVoter + static_cast<int>(Standing::kLearner);
    if (member.becomes_voter) standing -= kBecomesVoter;
    member.incarnation = Incarnation(in.u64());
    const std::uint16_t length = in.u16();
    if (!in.ok() || length > limits::kAddressBytes) return invalid("a member cut short");
    const ByteView address = in.bytes(length);
    if (!in.ok()) return invalid("an address cut short");
    if (standing > static_cast<std::uint8_t>(Standing::kOutgoing)) {
      return invalid("an unknown kind of member");
    }
    if (member.id >= configuration.next_id_) return invalid("an id that was never issued");
    if (!configuration.members_.empty() && configuration.members_.back().id >= member.id) {
      return invalid("the ids are not in ascending order");
    }
    member.standing = static_cast<Standing>(standing);
    member.address = as_text(address);
    if (has_profile && !decode_urls_and_profile(in, member))
      return invalid("an invalid name or URL");
    configuration.members_.push_back(std::move(member));
  }
  if (in.remaining() != 0) return invalid("bytes left over");
  if (those(configuration, is_old_voter).empty() || those(configuration, is_new_voter).empty()) {
    return invalid("no voters");
  }
  configuration.settle_flags();
  return configuration;
}

// --- The stack ---

const Configuration& Configurations::search(Index index) const {
  const auto after =
      std::upper_bound(stack_.begin(), stack_.end(), index,
                       [](Index wanted, const Placed& at) { return wanted < at.index; });
  return std::prev(after)->configuration;
}

void Configurations::append(Index index, Configuration configuration) {
  VESPER_CHECK(stack_.back().index < index);
  stack_.push_back({index, std::move(configuration)});
}

void Configurations::truncate_from(Index from) {
  while (stack_.back().index >= from) stack_.pop_back();
  VESPER_CHECK(!stack_.empty());
}

void Configurations::compact(Index to) {
  while (stack_.size() > 1 && stack_[1].index <= to) stack_.pop_front();
}

}  // namespace vesper::raft
