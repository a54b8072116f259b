#include "sim/check/service/identity.h"

#include "sim/service/crypto.h"

namespace vesper::sim {

Identity::Identity(const Facts& facts, Tokens& tokens, const Attempt& attempt)
    : facts_(facts),
      tokens_(tokens),
      member_(attempt.member),
      said_(attempt.options.credentials.authorization),
      user_(attempt.options.credentials.certificate) {
  if (const auto* given = std::get_if<service::Password>(&said_)) user_ = given->user;
  const auto* token = std::get_if<service::Token>(&said_);
  const bool is_issued =
      token && (tokens.verifiers.contains(*token) || tokens.unjudged.contains(*token));
  is_invalid_ = token ? !is_issued && !attempt.is_relayed : is_any_of<service::Garbled>(said_);
  is_invalid_ |= !facts.spec.accepts_passwords(member_) && !is_any_of<std::monostate>(said_);
  if (token == nullptr) return;
  user_ = token->user;
  if (tokens.verifiers.contains(*token)) verifier_ = tokens.verifiers.at(*token);
  life_ = &tokens.lives[member_]
               .try_emplace(*token, Tokens::Life{token->expires, token->expires})
               .first->second;
  has_expired_ =
      (life_->open_calls == 0 || !facts.spec.renews_tokens) && life_->expired_at <= wall_now();
  const Tokens::Epoch epoch = own_or(tokens.epochs, *token, {});
  const std::uint64_t seen = facts.model.rules(facts.state_of(member_)).disablings();
  disablings_ = std::min(epoch.least, seen);
  has_expired_ |= seen > epoch.most;
  if (!has_expired_) ++life_->open_calls;
}

void Identity::close() {
  if (life_ == nullptr || has_expired_) return;
  --life_->open_calls;
  if (!facts_.spec.renews_tokens) return;
  const std::uint64_t time = facts_.spec.token_seconds.value();
  life_->expired_at = std::max(life_->expired_at, wall_now() + time + time / 100 + 1);
}

bool Identity::is_proved(const RulesModel& rules) const {
  const auto known = rules.verifiers().find(user_);
  if (is_invalid_ || known == rules.verifiers().end()) return false;
  if (const auto* given = std::get_if<service::Password>(&said_))
    return is_password_of(given->password, known->second);
  return !has_expired_ && (!verifier_ || verifier_ == known->second);
}

bool Identity::may(const kv::Operation& operation, Moment at) const {
  const RulesModel& rules = facts_.model.rules(at);
  return !rules.is_enabled() || (is_proved(rules) && user_may(operation, at));
}

bool Identity::is_proved_since(Index entry) const {
  // A token from no judged login is unjudged, forged, or made by a member to relay a call.
  if (life_ != nullptr && !verifier_) return false;
  const Moment first = facts_.calls.state_after(entry);
  for (Moment at = first; at.rules <= facts_.model.now().rules; ++at.rules) {
    const RulesModel& rules = facts_.model.rules(at);
    if (!rules.is_enabled() || !is_proved(rules)) return false;
    if (rules.verifiers().at(user_) != facts_.model.rules(first).verifiers().at(user_))
      return false;
  }
  return true;
}

Witnesses Identity::witnesses(const kv::Operation& operation) const {
  Witnesses all;
  if (!has_expired_)
    all = deciding_rule(facts_.model.now(), [&](Moment at) { return may(operation, at); });
  const auto* token = std::get_if<service::Token>(&said_);
  if (token && tokens_.logins.contains(*token))
    all.push_back({tokens_.logins.at(*token), "gets the token"});
  return all;
}

bool Identity::may_have_expired() const {
  if (life_ == nullptr) return false;
  if (facts_.model.rules(facts_.model.now()).disablings() > disablings_) return true;
  // Nothing promises that a token outlives a restore.
  if (own_or(tokens_.epochs, std::get<service::Token>(said_), {}).is_foreign_to(facts_.model))
    return true;
  // A member with too many tokens forgets renewals. A token may then expire at the time that was
  // set at its login.
  const bool is_renewed = facts_.spec.renews_tokens &&
                          tokens_.lives.at(member_).size() <= facts_.spec.tokens_max.value();
  return (is_renewed ? life_->valid_before : std::get<service::Token>(said_).expires) <= wall_now();
}

void Identity::on_used(std::uint64_t wall) {
  if (life_ == nullptr) return;
  if (wall >= std::get<service::Token>(said_).expires)
    facts_.marks.hit("token outlived its first time");
  life_->valid_before = std::max(life_->valid_before, wall + facts_.spec.token_seconds.value());
}

}  // namespace vesper::sim
