#include "apps/vesper-sim/serve/trial.h"

#include <fmt/format.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <cctype>
#include <climits>
#include <cstring>
#include <list>

#include "apps/shell_word.h"
#include "apps/vesper-sim/jobs.h"
#include "apps/vesper-sim/result.h"
#include "apps/vesper-sim/serve/live.h"
#include "apps/vesper-sim/serve/program.h"
#include "apps/vesper-sim/serve/reduce.h"
#include "net/json/json.h"

namespace vesper::app {

namespace {

constexpr int kEndingSignals[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
volatile sig_atomic_t ending_signal = 0;

constexpr std::size_t kTextKept = 512 * 1024;  // of the output's beginning, and of its end
constexpr double kFirstTimeout = 120;
constexpr double kQuietSeconds = 20;  // then a note tells what the run waits for
// A default timeout is extended by the first faults, up to so many seconds.
constexpr int kFaultsThatExtend = 16;
constexpr double kExtensionMost = 600;

double in_seconds(Duration time) {
  return static_cast<double>(time.nanoseconds()) * 1e-9;
}

// --- The cluster's process. It sends one JSON object in each line ---

void add_call_fault(const sim::CallFault& fault, JsonObject& json) {
  json.add("kind", static_cast<unsigned>(fault.kind)).add("method", fault.aim.method);
  json.add("key", fault.aim.key).add("nth", fault.aim.nth).add("client", fault.aim.client);
  if (fault.length) json.add("length", fault.length->nanoseconds());
}

sim::CallFault call_fault_in(JsonMembers& in) {
  sim::CallFault fault{static_cast<sim::CallFault::Kind>(in.number("kind")),
                       {in.text("method"), in.text("key"), in.number("nth"), in.text("client")}};
  if (in.has("length"))
    fault.length = Duration::nanoseconds(static_cast<std::int64_t>(in.number("length")));
  return fault;
}

void add_live_result(const sim::Scenario& scenario, const LiveResult& live, JsonObject& json) {
  std::string notes;
  const auto never = [&](const std::string& what, std::uint32_t line) {
    // Drawn steps have no line, and most lie beyond the end of the run.
    if (line != 0) notes += fmt::format("never fired: {} (line {})\n", what, line);
  };
  json.array("steps");
  for (std::size_t i = 0; i < scenario.steps.size(); ++i) {
    const sim::Step& step = scenario.steps[i];
    if (!live.steps_run.contains(i)) {
      never(fmt::format("the step {}", sim::word_of(step.action).name), step.line.value);
    } else if (is_fault(step)) {
      json.element(i);
    }
  }
  for (const sim::CallFault& fault : live.unfired) never(describe(fault), fault.line);
  for (const sim::Remark& remark : live.run.remarks) {
    const auto is_its = [&](const sim::CallFault& fault) { return fault.line == remark.line; };
    if (std::none_of(live.unfired.begin(), live.unfired.end(), is_its))
      notes += remark_line(remark) + '\n';
  }
  if (live.worst_lag > Duration::milliseconds(500)) {
    notes +=
        fmt::format("note: the cluster fell {:.1f} s behind the wall clock, so calls were slow\n",
                    in_seconds(live.worst_lag));
  }
  json.end().add("notes", notes).add("connections", live.connections).add("calls", live.calls);
  add_result(live.run, json);
}

void serve_cluster(const TrialPlan& plan, LiveOptions options) {
  for (const int each : kEndingSignals) signal(each, SIG_IGN);  // the parent stops the run
  const auto tell = [&](JsonObject& json) {
    write_all(options.stop_descriptor, json.finish() + '\n');
  };
  Duration lease;  // the longest so far
  options.chooser = [&](const sim::Target& target) {
    lease = std::max(lease, target.lease_time);
    return plan.chooser ? plan.chooser(target) : std::nullopt;
  };
  options.on_ready = [&](const std::vector<std::string>& urls) {
    tell(JsonObject().add("endpoints", fmt::format("{}", fmt::join(urls, ","))));
  };
  options.on_fault = [&](Instant at, const std::string& sentence) {
    const std::string line = fmt::format("at {:.3f}s: {}\n", in_seconds(at - Instant()), sentence);
    tell(JsonObject().add("story", line).add("lease", with_decimals(in_seconds(lease), 0)));
  };
  const Result<LiveResult> live = run_live(options);
  if (!live.ok()) return tell(JsonObject().add("error", live.error().message));
  for (const sim::FiredFault& fired : live.value().fired) {
    JsonObject json;
    add_call_fault(fired.fault, json);
    tell(json);
  }
  JsonObject json;
  add_live_result(plan.scenario, live.value(), json);
  tell(json);
}

// --- This process ---

std::string why_not_started(const std::string& name, int error) {
  const char* const advice =
      error == ENOENT    ? ". Check its name, PATH and its #! line; a line for a shell needs sh -c"
      : error == EACCES  ? ". It must be an executable file: see chmod +x"
      : error == ENOEXEC ? ". A script needs a #! line"
                         : "";
  return fmt::format("cannot run {}: {}{}", shell_word(name),
                     error == ENOENT ? "not found" : std::strerror(error), advice);
}

class Trial {
 public:
  Trial(const ServeCommand& command, const TrialPlan& plan, double timeout)
      : command_(command),
        is_shown_(plan.is_shown),
        timeout_(timeout),
        result_{.scenario = plan.scenario} {
    result_.scenario.call_faults.clear();
    LiveOptions options{.scenario = plan.scenario,
                        .seed = plan.scenario.seed,
                        .first_port = command.port,
                        .stop_descriptor = channel_.child.get()};
    if (!command.words.empty() || !command.recording.empty() || !command.picture_file.empty())
      options.recording = create_recording();
    if (error_.empty()) {
      cluster_.emplace([&](WatchedProcess::Shared& shared) {
        options.observers.add(shared.last);
        serve_cluster(plan, options);
        return 0;
      });
      if (!cluster_->has_started()) error_ = "the system refuses a process: lower --jobs";
    }
    channel_.child.close();
  }

  void add_files(std::vector<pollfd>& polled) const {
    polled.push_back({channel_.parent.get(), POLLIN, 0});
    if (program_) program_->add_files(polled);
  }

  // Takes what has arrived. Gives the result once all processes of the run are gone.
  std::optional<TrialResult> advance() {
    const bool is_serving = read_some(channel_.parent.get(), lines_);
    for (std::size_t end; (end = lines_.find('\n')) != std::string::npos; lines_.erase(0, end + 1))
      take_line(std::string_view(lines_).substr(0, end));
    if (program_) {
      take_output();
      if (elapsed() > kQuietSeconds && !std::exchange(is_slow_, true)) {
        print_as_text(
            fmt::format("note: the command still runs, and has {:.0f} s in all (--timeout)\n",
                        timeout_ + extension_),
            STDERR_FILENO);
      }
      const bool has_ended = program_->has_ended();
      is_late_ = !has_ended && elapsed() > timeout_ + extension_;
      is_cut_ = !has_ended && !is_serving;
      if (has_ended || is_late_ || is_cut_ || ending_signal != 0) stop();
    } else if (ending_signal != 0 ||
               (command_.words.empty() &&
                (!is_serving || (command_.timeout && elapsed() > timeout_)))) {
      stop();
    }
    if (is_serving) return std::nullopt;
    judge();
    result_.run.seed = result_.scenario.seed;
    if (left_out_ > 0)
      result_.output.insert(kTextKept, fmt::format("\n[{} bytes are left out]\n", left_out_));
    return std::move(result_);
  }

 private:
  double elapsed() const { return wall_seconds() - start_; }

  std::string create_recording() {
    const char* const wanted = std::getenv("TMPDIR");
    const std::string folder = wanted != nullptr && *wanted != '\0' ? wanted : "/tmp";
    std::string path = folder + "/vesper-XXXXXX";
    result_.recording = net::FileDescriptor(mkstemp(path.data()));
    if (!result_.recording.is_open() || unlink(path.c_str()) != 0)
      error_ =
          fmt::format("cannot create a file in {}: {}. Set TMPDIR", folder, std::strerror(errno));
    return path_of(result_.recording);
  }

  void take_line(std::string_view line) {
    JsonMembers in(line);
    if (in.has("endpoints")) return begin(in.text("endpoints"));
    if (in.has("kind")) return result_.scenario.call_faults.push_back(call_fault_in(in));
    if (in.has("error")) {
      error_ = in.text("error");
    } else if (in.has("story")) {
      if (is_shown_) print_as_text(in.text("story"));
      if (result_.story.size() < kTextKept) result_.story += in.text("story");
      // The fault may outlast a lease, and a correct program may then wait for another to expire.
      if (!command_.timeout && ++told_ <= kFaultsThatExtend)
        extension_ = std::min((told_ + 1) * (in.seconds("lease") + 1), kExtensionMost);
    } else {
      result_.run = read_result(in);
      result_.notes = in.text("notes");
      result_.calls = in.number("calls");
      has_connected_ = in.number("connections") > 0;
      for (const auto& step : in.list("steps", "a list"))
        result_.steps_run.push_back(step.GetUint64());
    }
  }

  void begin(const std::string& endpoints) {
    start_ = wall_seconds();
    if (command_.words.empty())
      return print_as_text(fmt::format("ETCD_ENDPOINTS={0}\nETCDCTL_ENDPOINTS={0}\n", endpoints));
    const std::string first = endpoints.substr(0, endpoints.find(','));
    const std::size_t host = first.rfind('/') + 1;
    const std::size_t colon = first.rfind(':');
    program_.emplace(command_.words,
                     Program::Variables{{"ETCD_ENDPOINTS", endpoints},
                                        {"ETCDCTL_ENDPOINTS", endpoints},
                                        {"ETCD_HOST", first.substr(host, colon - host)},
                                        {"ETCD_PORT", first.substr(colon + 1)},
                                        {"VESPER_SEED", std::to_string(result_.scenario.seed)}});
  }

  void take_output() {
    const std::string part = program_->read();
    std::string& output = result_.output;
    if (is_shown_ && output.size() < kTextKept) {
      print_as_text(part);
      if (output.size() + part.size() >= kTextKept)
        print_as_text("\n[further output is not shown]\n");
    }
    output += part;
    if (output.size() < 3 * kTextKept) return;
    output.erase(kTextKept, kTextKept);
    left_out_ += kTextKept;
  }

  // The command ends first, so that it does not see the cluster go.
  void stop() {
    result_.seconds = elapsed();
    if (program_) {
      end_ = program_->stop();
      take_output();
      if (is_shown_ && !result_.output.empty() && result_.output.back() != '\n')
        print_as_text("\n");
      program_.reset();
    }
    shutdown(channel_.parent.get(), SHUT_WR);
  }

  void fail(std::string_view violation, std::string detail) {
    result_.run = {.violation = std::string(violation),
                   .detail = std::move(detail),
                   .at = result_.run.at,
                   .event = result_.run.event,
                   .hash = result_.run.hash};
  }

  void judge() {
    if (!error_.empty() || !cluster_->wait()) {
      result_.recording.close();
      if (!error_.empty()) return fail(kNotTested, error_);
      result_.run = cluster_->failure();
      result_.run.detail.insert(0, "in the simulator, not in the command: ");
      return;
    }
    if (command_.words.empty()) return;
    if (ending_signal != 0) return fail(kInterrupted, "the command was ended");
    if (end_.start_error != 0)
      return fail(kNotTested, why_not_started(command_.words[0], end_.start_error));
    if (!is_cut_) judge_command(end_.wait_status);
  }

  void judge_command(int status) {
    const bool is_absent = !has_connected_ && result_.faults() == 0;
    std::string how = fmt::format("the command exited with status {}", WEXITSTATUS(status));
    if (WIFSIGNALED(status)) how = signal_text(WTERMSIG(status)) + " ended the command";
    if (is_late_)
      how = fmt::format(
          "the command still ran after {:.1f} s, and was ended. If it does not hang, raise "
          "--timeout",
          result_.seconds);
    if (is_absent) how += ". It never connected: it must use ETCD_ENDPOINTS, or see --port";
    if (is_late_) return fail(kCommandHangs, how);
    if (status == 0) {
      if (is_absent) fail(kNotTested, how + ". go test needs -count=1 against cached results");
    } else if (result_.run.passed || is_absent) {
      fail(kCommandFailed, how);
    } else {
      result_.story += how + '\n';  // maybe only because the failed cluster was gone
    }
  }

  const ServeCommand& command_;
  const bool is_shown_;
  const double timeout_;
  double extension_ = 0;
  int told_ = 0;  // faults
  double start_ = wall_seconds();
  TrialResult result_;
  Channel channel_;
  std::string lines_;
  std::optional<WatchedProcess> cluster_;
  std::optional<Program> program_;
  Program::End end_;
  std::string error_;
  std::size_t left_out_ = 0;  // of the output
  bool has_connected_ = false;
  bool is_slow_ = false;
  bool is_late_ = false;
  bool is_cut_ = false;  // the cluster's side failed while the command ran
};

}  // namespace

Trials::Trials(const ServeCommand& command)
    : command_(command), timeout_(command.timeout.value_or(kFirstTimeout)) {
  struct sigaction action {};
  action.sa_flags = SA_RESTART;
  action.sa_handler = [](int number) { ending_signal = number; };
  const bool is_under_nohup = signal(SIGHUP, SIG_IGN) == SIG_IGN;
  for (const int each : kEndingSignals) {
    if (each != SIGHUP || !is_under_nohup) sigaction(each, &action, nullptr);
  }
  signal(SIGCHLD, SIG_DFL);  // if it is ignored, exit statuses are lost
}

int Trials::interruption() {
  return ending_signal;
}

void Trials::expect_seconds(double seconds) {
  timeout_ = command_.timeout.value_or(20 + 3 * seconds);
}

void Trials::run(const std::function<std::optional<TrialPlan>()>& next,
                 const std::function<bool(TrialResult)>& take) const {
  std::list<Trial> running;
  while (true) {
    while (running.size() < command_.jobs && ending_signal == 0) {
      const std::optional<TrialPlan> plan = next();
      if (!plan) break;
      running.emplace_back(command_, *plan, timeout_);
    }
    if (running.empty()) return;
    std::vector<pollfd> polled;
    for (const Trial& each : running) each.add_files(polled);
    poll(polled.data(), polled.size(), 100);
    for (auto each = running.begin(); each != running.end();) {
      std::optional<TrialResult> result = each->advance();
      each = result ? running.erase(each) : std::next(each);
      if (result && !take(std::move(*result))) return;
    }
  }
}

std::string path_of(const net::FileDescriptor& file) {
  return fmt::format("/proc/self/fd/{}", file.get());
}

void print_as_text(std::string_view bytes, int file) {
  std::string text;
  bool is_utf8 = false;  // the line
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    if (i == 0 || bytes[i - 1] == '\n')
      is_utf8 = net::is_utf8(bytes.substr(i, bytes.find('\n', i) - i));
    const auto code = static_cast<unsigned char>(bytes[i]);
    const bool is_text =
        code > 127 ? is_utf8 : std::isprint(code) != 0 || code == '\n' || code == '\t';
    text += is_text ? std::string(1, bytes[i]) : fmt::format("\\x{:02x}", code);
  }
  // After a signal, it does not wait for a reader.
  for (std::size_t done = 0; done < text.size();) {
    pollfd out{file, POLLOUT, 0};
    if (poll(&out, 1, 100) > 0) {
      write_all(file, std::string_view(text).substr(done, PIPE_BUF));
      done += PIPE_BUF;
    } else if (ending_signal != 0) {
      return;
    }
  }
}

}  // namespace vesper::app
