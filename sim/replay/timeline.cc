#include "sim/replay/timeline.h"

#include <algorithm>
#include <deque>

#include "core/node/node.h"
#include "sim/picture/picture.h"
#include "sim/replay/alignment.h"
#include "sim/replay/diagnosis.h"

namespace vesper::sim {

namespace {

using Told = Surroundings::Told;

// What the players of all nodes share.
struct Drawing {
  Picture& picture;
  const ReplayOptions& options;
  // False: the surroundings tell them.
  bool tells_faults_and_requests = true;
  // The events of a single recording keep their numbers, which `replay --until` takes.
  bool counts_records = false;
  Instant end;
  Instant now;
  std::uint64_t event = 0;  // the last one that is over
  std::uint64_t first_detailed_event = 0;
  std::uint64_t frames = 0;
  std::uint64_t operations = 0;
};

// Replays the lives of one node into the picture, one step at a time.
class Player final : public Narrator {
 public:
  Player(Drawing& drawing, NodeId node, std::vector<Survey*> lives)
      : drawing_(drawing), node_(node), lives_(std::move(lives)) {
    observer_ = &drawing.picture;
  }

  bool is_done() const { return life_ == lives_.size(); }
  Instant next_time() const { return has_steps() ? life().steps[step_] : life().end; }
  // Whether the next step receives a frame that has not been sent yet.
  bool must_wait() const {
    if (received_ == life().received.size()) return false;
    const FrameEnd& frame = life().received[received_];
    return frame.step == step_ && frame.other != nullptr && frame.other->number == 0;
  }
  void go_on() {
    now_ = drawing_.now;
    if (!has_steps()) return end_life();
    if (step_ == 0) begin_life();
    if (step_ > 0 && stalls_after(step_ - 1)) tell_fault(ProcessFault::Kind::kResumed);
    const bool had_stopped = step_ > 0 && replay_->node().stopped();
    VESPER_CHECK(replay_->step());
    if (!had_stopped && replay_->node().stopped())
      drawing_.picture.on_stopped(now_, node_, replay_->node().stop_reason());
    if (stalls_after(step_))
      drawing_.picture.on_stall(now_, node_, life().steps[step_ + 1] - life().steps[step_]);
    if (drawing_.counts_records) drawing_.event = replay_->so_far().events - 1;
    ++step_;
  }

  void sent(NodeId to, ByteView bytes) override {
    FrameEnd& frame = life().sent.at(sent_++);
    frame.number = ++drawing_.frames;
    FrameStep step{.number = frame.number, .from = node_, .to = to, .bytes = bytes};
    tell<&WorldObserver::on_frame>(step);
    if (!frame.loss) return;
    step.kind = *frame.loss;
    tell<&WorldObserver::on_frame>(step);
  }
  // A frame that no recording has sent is drawn as sent at this instant.
  void received(NodeId from, ByteView bytes) override {
    const FrameEnd* const sent = life().received.at(received_++).other;
    const bool is_drawn = sent != nullptr && sent->number != 0;
    FrameStep step{.from = from, .to = node_, .bytes = bytes};
    step.number = is_drawn ? sent->number : ++drawing_.frames;
    if (!is_drawn) tell<&WorldObserver::on_frame>(step);
    step.kind = FrameStep::Kind::kArrived;
    tell<&WorldObserver::on_frame>(step);
  }
  void asked(RequestId id, const node::Request& request) override;
  void answered(RequestId id, const node::Answer& answer) override {
    if (const auto open = operations_.extract(id))
      tell<&WorldObserver::on_answer>(open.mapped(), answer);
  }

 private:
  Survey& life() const { return *lives_[life_]; }
  bool has_steps() const { return step_ < life().steps.size(); }
  bool stalls_after(std::size_t step) const {
    return std::ranges::binary_search(life().stalls, step);
  }
  void tell_fault(ProcessFault::Kind kind) const {
    tell<&WorldObserver::on_fault>(Fault(ProcessFault{kind, node_}));
  }
  void begin_life();
  void end_life();

  Drawing& drawing_;
  NodeId node_;
  std::vector<Survey*> lives_;
  std::size_t life_ = 0;
  // The next ones of this life.
  std::size_t step_ = 0;
  std::size_t sent_ = 0;
  std::size_t received_ = 0;
  // Lives until the next start, because the picture may still look at its node.
  std::unique_ptr<NodeReplay> replay_;
  std::map<RequestId, OperationId> operations_;  // without an answer
};

void Player::asked(RequestId id, const node::Request& request) {
  const bool is_thinned = drawing_.event < drawing_.first_detailed_event;
  if (!drawing_.tells_faults_and_requests || (is_thinned && !node::is_any_of<node::Watch>(request)))
    return;
  Operation operation{.id = OperationId(++drawing_.operations), .node = node_};
  if (node::is_any_of<node::Call, node::KeepAlive, node::Watch, node::Poll>(request)) {
    operation.kind = OperationKind::kCall;
    operation.call = &request;
  } else if (const auto* get = std::get_if<node::Get>(&request)) {
    operation.key = get->key;
  } else if (const auto* put = std::get_if<node::Put>(&request)) {
    operation.kind = OperationKind::kPut;
    operation.key = put->key;
    operation.value = put->value;
  } else {
    return;
  }
  operations_[id] = operation.id;
  tell<&WorldObserver::on_invoke>(operation);
}

void Player::begin_life() {
  if (drawing_.tells_faults_and_requests && (life_ > 0 || now_ > Instant() + life().patience()))
    tell_fault(life_ > 0 ? ProcessFault::Kind::kRestarted : ProcessFault::Kind::kStarted);
  drawing_.picture.on_start(now_, node_, life_ + 1);
  replay_ = std::move(NodeReplay::open(life().file, drawing_.options, *this).value());
}

// Every recording ends somewhere, so an end together with the last recording is not news.
void Player::end_life() {
  const bool is_news = life_ + 1 < lives_.size() || now_ + life().patience() < drawing_.end;
  if (drawing_.tells_faults_and_requests && is_news &&
      (life().has_exited || !life().is_heard_later)) {
    tell_fault(life().has_exited ? ProcessFault::Kind::kExited : ProcessFault::Kind::kCrashed);
    drawing_.picture.on_crash(now_, node_);
    for (const auto& [request, operation] : operations_)
      tell<&WorldObserver::on_answer>(operation, node::Answer(node::Unknown{}));
  }
  if (life().is_heard_later) drawing_.picture.on_unrecorded(now_, node_);
  operations_.clear();
  step_ = sent_ = received_ = 0;
  ++life_;
}

// Removes the stalls that a pause explains, and those before the run.
class PauseFilter final : public WorldObserver {
 public:
  explicit PauseFilter(std::span<Survey> lives) : lives_(lives) {
    for (Survey& life : lives_)
      std::erase_if(life.stalls, [&](std::size_t step) { return life.steps[step] < Instant(); });
  }
  void on_pause(Instant at, NodeId node) override {
    for (Survey& life : lives_) {
      if (life.config.id != node) continue;
      std::erase_if(life.stalls, [&](std::size_t step) {
        return life.steps[step] - life.patience() < at && at < life.steps[step + 1];
      });
    }
  }

 private:
  std::span<Survey> lives_;
};

std::vector<Survey> survey_all(std::span<const ByteView> recordings, const ReplayOptions& options) {
  std::vector<Survey> lives;
  for (const ByteView file : recordings) {
    Result<Survey> life = survey(file, options);
    if (life.ok() && !life.value().steps.empty()) lives.push_back(std::move(life.value()));
  }
  std::ranges::stable_sort(lives, {}, [](const Survey& life) {
    return std::pair(life.config.id, life.steps.front() + life.config.clock_origin);
  });
  return lives;
}

std::uint64_t steps_until(std::span<const Survey> lives, Instant end) {
  std::ptrdiff_t steps = 0;
  for (const Survey& life : lives)
    steps += std::ranges::upper_bound(life.steps, end) - life.steps.begin();
  return static_cast<std::uint64_t>(steps);
}

std::uint64_t thinned_part_of(std::uint64_t events) {
  return events - std::min(events, Picture::kEventsMost);
}

// If all players wait for each other, identical frames were matched wrongly. One then goes on.
Player* next_of(std::deque<Player>& players) {
  const auto order = [](const Player& each) {
    return std::pair(each.must_wait(), each.next_time());
  };
  Player* next = nullptr;
  for (Player& each : players) {
    if (!each.is_done() && (next == nullptr || order(each) < order(*next))) next = &each;
  }
  return next;
}

void play(Drawing drawing, const Diagnosis& found, std::span<const Told> told) {
  std::deque<Player> players;
  for (const auto& [id, node] : found.nodes) {
    if (node.begins_unrecorded) drawing.picture.on_unrecorded(Instant(), id);
    players.emplace_back(drawing, id, node.lives);
  }
  while (true) {
    Player* const player = next_of(players);
    const Instant next = player == nullptr ? Instant::never() : player->next_time();
    if (!told.empty() && told.front().at <= next) {
      // The faults of one instant are one event, so that they share a label.
      const Instant at = told.front().at;
      for (; !told.empty() && told.front().at == at; told = told.subspan(1))
        told.front().tell(drawing.picture);
      drawing.now = std::max(drawing.now, at);
    } else if (next <= drawing.end) {
      drawing.now = std::max(drawing.now, next);
      player->go_on();
    } else {
      return;
    }
    drawing.picture.on_event_end(drawing.now, ++drawing.event);
  }
}

}  // namespace

std::string picture_of_recordings(std::span<const ByteView> recordings, ReplayOptions options,
                                  std::string_view name, const RunResult& result) {
  options.trace = nullptr;
  std::vector<Survey> lives = survey_all(recordings, options);
  align(lives);
  const Diagnosis found = diagnose(lives);
  std::vector<Told> told;
  for (const auto& [at, fault] : found.links)
    told.push_back({at, [=](WorldObserver& observer) { observer.on_fault(at, Fault(fault)); }});
  const bool is_single = lives.size() == 1;
  const std::uint64_t thinned =
      thinned_part_of(is_single ? lives[0].records : told.size() + steps_until(lives, found.end));
  Picture picture(thinned);
  picture.set_real();
  play({.picture = picture,
        .options = options,
        .counts_records = is_single,
        .end = found.end,
        .first_detailed_event = thinned},
       found, told);
  return picture.json(name, result);
}

std::string picture_of_real_run(std::span<const ByteView> recordings, ReplayOptions options,
                                const Surroundings& around) {
  options.trace = nullptr;
  std::vector<Survey> lives = survey_all(recordings, options);
  align(lives, around.origin);
  Diagnosis found = diagnose(lives);
  const WorldConfig world = world_config_of(around.scenario);
  for (std::uint32_t id = 0; id < world.nodes; ++id)
    found.nodes.try_emplace(NodeId(id), Diagnosis::Node{.begins_unrecorded = true});
  PauseFilter filter(lives);
  for (const Told& each : around.told) each.tell(filter);
  const Instant end =
      std::max(around.result.at, around.told.empty() ? Instant() : around.told.back().at);
  Picture picture(thinned_part_of(around.told.size() + steps_until(lives, end)));
  picture.set_real();
  picture.set_scenario(around.scenario);
  picture.keep_states_of(around.result.story);
  picture.on_world(world);
  play({.picture = picture, .options = options, .tells_faults_and_requests = false, .end = end},
       found, around.told);
  return picture.json(around.scenario.name, around.result);
}

}  // namespace vesper::sim
