#include "apps/vesper-sim/serve/trial.h"

#include <fmt/format.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <cctype>
#include <climits>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <list>

#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/hunt/jobs.h"
#include "apps/vesper-sim/report/result.h"
#include "apps/vesper-sim/serve/account.h"
#include "apps/vesper-sim/serve/messages.h"
#include "apps/vesper-sim/serve/program.h"
#include "apps/vesper-sim/serve/test_overlap.h"
#include "apps/vesper-sim/serve/variables.h"
#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "net/json/json.h"

namespace vesper::app {

namespace {

constexpr int kEndingSignals[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};
volatile sig_atomic_t ending_signal = 0;

// When a long output is cut, at least this many bytes are kept at each of its two ends.
constexpr std::size_t kTextKept = 512 * 1024;
// After this many seconds, a note says that the command is still running.
constexpr double kQuietSeconds = 20;
// The faults of one test extend a default timeout by at most this many seconds.
constexpr double kExtensionMost = 600;
constexpr std::size_t kTestsKept = 100'000;
// The default timeout of a run, until the duration of a run without faults is known.
constexpr double kDefaultSeconds = 120;
// The part of --max-time that is reserved for ending and reporting a first run that hangs.
constexpr double kReportSeconds = 5;
// A command that only repeats an injected error fails within this time after the fault.
constexpr double kSoonSeconds = 2;
// Even a fault that lasts longer gives a call its error within this time.
constexpr double kErrorSecondsMost = 20;

double limit_after(const TrialResult& usual) {
  return 20 + 3 * usual.seconds;
}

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
  Trial(const ServeCommand& command, const TrialPlan& plan, const TrialLimits& limits)
      : command_(command),
        is_shown_(plan.is_shown),
        limits_(limits),
        result_{.scenario = plan.scenario} {
    result_.scenario.call_faults.clear();
    LiveOptions options{.scenario = plan.scenario,
                        .first_port = command.port,
                        .recording_bytes_max = command.recording_bytes_max,
                        .stop_descriptor = channel_.child.get()};
    if (!command.words.empty() || !command.recording.empty() || !command.picture_file.empty())
      options.recording = create_recording();
    if (command.has_stand_in)
      options.stand_in_folder = folder_ =
          create_temporary([](char* path) { return mkdtemp(path) != nullptr; });
    if (!command.timeout && !command.words.empty()) options.usual_pause = limits.usual_pause;
    options.grace = limits.grace;
    options.ends_at_failed_test = !command.keep_going;
    if (command.run_seconds) {
      options.usual_pause.reset();
      options.run_for = Duration::milliseconds(std::llround(*command.run_seconds * 1000));
    }
    if (error_.empty()) {
      cluster_.emplace([&](WatchedProcess::Shared& shared) {
        options.observers.add(shared.last);
        for (const int each : kEndingSignals) signal(each, SIG_IGN);  // the parent stops the run
        serve_cluster(options, plan.source);
        return 0;
      });
      if (!cluster_->has_started()) error_ = "the system refuses a process: lower --jobs";
    }
    channel_.child.close();
  }

  ~Trial() {
    if (std::error_code ignored; !folder_.empty()) std::filesystem::remove_all(folder_, ignored);
  }

  void add_files(std::vector<pollfd>& polled) const {
    polled.push_back({channel_.parent.get(), POLLIN, 0});
    if (program_) program_->add_files(polled);
  }

  // Handles the messages and output that have arrived. Returns the result once all processes of the
  // run have ended.
  // `copies`: the runs in progress. `overlap`: as TrialResult::overlap, from an earlier run.
  std::optional<TrialResult> advance(std::size_t copies, const std::string& overlap) {
    result_.copies = std::max(result_.copies, copies);
    const bool is_serving = read_some(channel_.parent.get(), arrived_);
    while (const auto message = take_message<ClusterMessage>(arrived_)) take(*message);
    if (program_) {
      take_output();
      const bool must_exit = !command_.run_seconds;
      if (must_exit && elapsed() > kQuietSeconds + extension_ && !std::exchange(is_slow_, true)) {
        print_as_text(
            fmt::format("note: the command still runs, and has {:.0f} s in all (--timeout)\n",
                        timeout() + extension_),
            STDERR_FILENO);
      }
      const bool has_ended = program_->has_ended();
      is_late_ = must_exit && !has_ended && (is_quiet_ || elapsed() > timeout() + extension_);
      is_cut_ = !has_ended && !is_serving;
      has_outlived_ = !has_ended && has_run_enough_;
      if (has_ended || is_late_ || is_cut_ || has_outlived_ || ending_signal != 0) stop();
    } else if (ending_signal != 0 ||
               (command_.words.empty() &&
                (!is_serving || (command_.timeout && elapsed() > *command_.timeout)))) {
      stop();
    }
    if (is_serving) return std::nullopt;
    judge();
    result_.overlap = overlap.empty() ? overlap_.warning() : overlap;
    if (!result_.overlap.empty()) forget_tests();
    result_.run.seed = result_.scenario.seed;
    if (left_out_ > 0)
      result_.output.insert(kTextKept, fmt::format("\n[{} bytes are left out]\n", left_out_));
    return std::move(result_);
  }

 private:
  double elapsed() const { return wall_seconds() - start_; }

  // Returns the command's timeout in seconds. The first run may use nearly all of --max-time,
  // because the command may first have to download and compile code. Once a fault has fired, the
  // compilation is assumed to be over, and at most kDefaultSeconds remain.
  double timeout() const {
    if (command_.timeout) return *command_.timeout;
    if (limits_.seconds) return *limits_.seconds;
    const double most =
        std::max(kDefaultSeconds, command_.max_seconds.value_or(0) - kReportSeconds);
    return first_fault_at_ ? std::min(most, *first_fault_at_ + kDefaultSeconds) : most;
  }

  // Creates a temporary file or folder and returns its path. On failure, sets error_ and returns
  // "".
  std::string create_temporary(const std::function<bool(char*)>& create) {
    const char* const wanted = std::getenv("TMPDIR");
    const std::string folder =
        std::filesystem::absolute(wanted != nullptr && *wanted != '\0' ? wanted : "/tmp");
    std::string path = folder + "/vesper-XXXXXX";
    if (create(path.data())) return path;
    error_ =
        fmt::format("cannot create a file in {}: {}. Set TMPDIR", folder, std::strerror(errno));
    return {};
  }

  std::string create_recording() {
    create_temporary([&](char* path) {
      result_.recording = net::FileDescriptor(mkstemp(path));
      return result_.recording.is_open() && unlink(path) == 0;
    });
    return path_of(result_.recording);
  }

  template <class... Each>
  void take(const std::variant<Each...>& message) {
    std::visit([this](const auto& each) { this->take(each); }, message);
  }

  void take(const news::Ready& ready) {
    start_ = wall_seconds();
    if (command_.prints_control) print_as_text("VESPER_CONTROL=" + ready.control + '\n');
    if (command_.words.empty()) return print_as_text(lines_of_endpoints(ready));
    program_.emplace(command_.words, variables_of(command_, ready, result_.scenario.seed, folder_));
  }

  void take(const news::Fault& fault) {
    const std::string line = fmt::format("at {:.3f}s: {}\n", in_seconds(fault.at), fault.sentence);
    if (is_shown_) print_as_text(line);
    if (!first_fault_at_) first_fault_at_ = elapsed();
    if (result_.story.size() >= kTextKept) return;
    faults_.push_back({elapsed() + std::min(in_seconds(fault.lasts), kErrorSecondsMost),
                       result_.output.size() + left_out_});
    result_.story += line;
    if (!result_.tests.empty()) result_.tests.back().story += line;
    // Extend the timeout: a correct program must reconnect, and may then wait for a lease to
    // expire.
    fault_seconds_ += 2.5 * in_seconds(fault.lasts) + 1;
    if (!command_.timeout)
      extension_ = in_seconds(limits_.grace) + of_earlier_tests_ +
                   std::min(fault_seconds_ + in_seconds(fault.lease), kExtensionMost);
  }

  // The command's output at the first fault that still lasts or has just ended, in bytes.
  std::optional<std::size_t> output_at_recent_fault() const {
    for (const PastFault& each : faults_) {
      if (elapsed() <= each.ends_at + kSoonSeconds) return each.output_bytes;
    }
    return std::nullopt;
  }

  void take(const news::Waits& waits) {
    if (program_) waits_ = waits.lines;
  }
  void take(const news::Hangs& /*news*/) { is_quiet_ = true; }
  void take(const news::RanEnough& /*news*/) { has_run_enough_ = true; }

  // Ignores updates once the trial is killing the command, because the command's cleanup at exit
  // could hide a mistake that was already found.
  void take(const news::Judged& judged) {
    if (!is_late_ && !has_outlived_) result_.remarks = judged.remarks;
  }

  void take(const sim::inputs::Control& request) {
    using enum sim::inputs::Control::Kind;
    overlap_.take(request);
    if (request.kind == kFail && !result_.tests.empty()) {
      result_.tests.back().failure = request.text;
      result_.tests.back().has_failed_soon = output_at_recent_fault().has_value();
    }
    if (request.kind == kCalm && !result_.tests.empty()) result_.tests.back().has_calmed = true;
    if (request.kind != kTest || result_.tests.size() == kTestsKept) return;
    end_test();
    of_earlier_tests_ += std::min(std::exchange(fault_seconds_, 0), kExtensionMost);
    result_.tests.push_back({request.text});
  }

  void take(const ClusterReport& report) {
    error_ = report.error;
    if (!error_.empty()) return;
    JsonMembers in(report.run);
    result_.run = read_result(in);
    result_.scenario.call_faults = report.faults.fired;
    result_.report = report;
    result_.report.notes += lines_of_remarks(result_.remarks);
    end_test();
  }

  void end_test() {
    const double began = std::exchange(test_began_, elapsed());
    if (!result_.tests.empty()) result_.tests.back().seconds = test_began_ - began;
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

  // Stops the command before the cluster, so that the command never sees the cluster disappear.
  void stop() {
    result_.seconds = elapsed();
    if (program_) {
      const std::optional<std::size_t> before_fault = output_at_recent_fault();
      end_ = program_->stop();
      take_output();
      if (before_fault)
        result_.bytes_after_fault = result_.output.size() + left_out_ - *before_fault;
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
    if (!is_cut_) {
      judge_command(has_outlived_ ? 0 : end_.wait_status);
      return judge_remarks();
    }
    if (!result_.tests.empty() && !result_.run.passed)
      result_.tests.back().cut_off = result_.run.violation + ": " + result_.run.detail;
  }

  // Marks the last test as cut off if the command, which has failed with this wait status, may have
  // died during that test. The status alone does not tell: a suite that runs to its end also fails
  // if an earlier test failed.
  void blame_last_test(int status, const std::string& how) {
    std::vector<TestResult>& tests = result_.tests;
    if (tests.empty()) return;
    // A shell reports a child's death by a signal as 128 plus the signal's number.
    const bool is_killed = WIFSIGNALED(status) || WEXITSTATUS(status) > 128;
    if (!is_killed && tests.back().has_calmed) return;
    const bool is_sure = is_killed || (tests.size() > 1 && tests[tests.size() - 2].has_calmed);
    if (!is_sure && has_failed_test()) return;
    tests.back().cut_off = how;
    tests.back().may_be_innocent = !is_sure && tests.size() > 1;
  }

  // Keeps the messages of overlapping tests, but not their names, which would be guesses.
  void forget_tests() {
    for (const TestResult& test : std::exchange(result_.tests, {})) {
      if (test.failure && !test.failure->empty() && !is_late_)
        result_.run.explanation += "a test has reported:\n" + tail_of(*test.failure);
    }
  }

  bool has_failed_test() const {
    return std::ranges::any_of(result_.tests,
                               [](const TestResult& each) { return each.failure.has_value(); });
  }

  // Returns advice if the command could not reach the cluster. `is_absent` means that the command
  // never connected.
  std::string advice(bool is_absent) const {
    if (result_.report.traffic.has_met_tls)
      return ". It spoke TLS to a port for plain text: use http://, or pass --etcd and let it "
             "start etcd with its certificates";
    if (result_.output.contains("conflicting environment variable"))
      return ". etcdctl refuses --endpoints beside its variable: pass --unset ETCDCTL_ENDPOINTS";
    if (!is_absent) return {};
    if (command_.has_stand_in) return ". It never connected: it must take etcd from its PATH";
    return ". It never connected. If it does not read ETCD_ENDPOINTS, name its variable with --env "
           "or its port with --port; if it starts etcd itself, pass --etcd";
  }

  bool has_remark() const {
    return std::ranges::any_of(result_.remarks, &sim::CallRemark::is_certain);
  }

  // Without --allow-remarks, a remark (a mistake found in the command's calls) fails the run. The
  // remark replaces a failure of the command, because that failure is only the symptom.
  void judge_remarks() {
    const sim::RunResult& run = result_.run;
    if (!command_.fails_on_remarks || command_.words.empty() || !has_remark()) return;
    if (run.passed) return fail(kHasRemark, "the calls of the command show a mistake");
    if (run.violation == kCommandFailed || run.violation == kCommandHangs)
      fail(kHasRemark, run.detail);
  }

  void judge_command(int status) {
    const bool is_absent = result_.report.traffic.connections == 0 &&
                           (result_.story.empty() || (status == 0 && result_.faults() == 0));
    std::string how = fmt::format("the command exited with status {}", WEXITSTATUS(status));
    if (WIFSIGNALED(status)) how = signal_text(WTERMSIG(status)) + " ended the command";
    if (is_late_)
      how = fmt::format("the command {} after {:.1f} s, and was ended. {}",
                        is_quiet_ ? "had long stopped calling" : "still ran", result_.seconds,
                        has_remark() ? "Its calls show a mistake: see the remark"
                                     : "If it does not hang, raise --timeout");
    how += advice(is_absent);
    if (is_late_ && !result_.tests.empty()) result_.tests.back().failure = how;
    if (is_late_) {
      fail(kCommandHangs, how);
      result_.run.explanation = waits_;
      return;
    }
    if (status != 0) blame_last_test(status, how);
    if (status == 0 && !has_failed_test()) {
      if (is_absent) fail(kNotTested, how + ". go test needs -count=1 against cached results");
    } else if (result_.run.passed || is_absent) {
      fail(kCommandFailed, status == 0 ? "a test has reported a failure" : how);
    } else {
      result_.story += how + '\n';  // the command may have failed only because the cluster did
    }
  }

  struct PastFault {
    double ends_at = 0;
    std::size_t output_bytes = 0;  // that the command had written when the fault fired
  };

  const ServeCommand& command_;
  const bool is_shown_;
  const TrialLimits& limits_;
  std::optional<double> first_fault_at_;
  std::vector<PastFault> faults_;
  TestOverlap overlap_;
  std::string waits_;  // the latest news::Waits while the command was running
  double extension_ = 0;
  double fault_seconds_ = 0;  // the extension for the faults of the current test
  double of_earlier_tests_ = 0;
  double test_began_ = 0;
  double start_ = wall_seconds();
  TrialResult result_;
  Channel channel_;
  std::string arrived_;
  std::string folder_;  // the temporary folder of the substitute `etcd` (stand_in.h)
  std::optional<WatchedProcess> cluster_;
  std::optional<Program> program_;
  Program::End end_;
  std::string error_;
  std::size_t left_out_ = 0;  // the number of bytes cut from the output
  bool is_quiet_ = false;
  bool has_run_enough_ = false;  // the time of --run-for is over
  bool has_outlived_ = false;    // the command ran beyond --run-for, so its exit status is ignored
  bool is_slow_ = false;
  bool is_late_ = false;
  bool is_cut_ = false;  // the simulation failed while the command was running
};

}  // namespace

const TestResult* TrialResult::failed_test() const {
  auto found =
      std::ranges::find_if(tests, [](const auto& each) { return each.failure.has_value(); });
  if (found == tests.end() && !tests.empty() && tests.back().cut_off &&
      !tests.back().may_be_innocent)
    --found;
  return found == tests.end() ? nullptr : &*found;
}

Trials::Trials(const ServeCommand& command)
    : command_(command),
      deadline_(wall_seconds() + command.max_seconds.value_or(1e9)),
      pace_(std::make_shared<Pace>(command.jobs)) {
  struct sigaction action {};
  action.sa_flags = SA_RESTART;
  action.sa_handler = [](int number) { ending_signal = number; };
  const bool is_under_nohup = signal(SIGHUP, SIG_IGN) == SIG_IGN;
  for (const int each : kEndingSignals) {
    if (each != SIGHUP || !is_under_nohup) sigaction(each, &action, nullptr);
  }
  signal(SIGCHLD, SIG_DFL);  // an ignored SIGCHLD would discard the children's exit statuses
}

int Trials::interruption() {
  return ending_signal;
}

void Trials::expect(const TrialResult& usual) {
  limits_ = {limit_after(usual), usual.report.traffic.longest_pause};
}

Trials Trials::without_grace() const {
  Trials copy = *this;
  copy.limits_.grace = Duration();
  return copy;
}

Trials Trials::with_jobs(std::size_t jobs) const {
  Trials copy = *this;
  copy.pace_ = std::make_shared<Pace>(jobs);
  return copy;
}

void Trials::run(const std::function<std::optional<TrialPlan>()>& next,
                 const std::function<bool(TrialResult)>& take) const {
  std::list<Trial> running;
  while (!is_out_of_time()) {
    while (pace_->admits_another(running.size()) && ending_signal == 0) {
      const std::optional<TrialPlan> plan = next();
      if (!plan) break;
      running.emplace_back(command_, *plan, limits_);
      pace_->on_start();
    }
    if (running.empty()) return;
    std::vector<pollfd> polled;
    for (const Trial& each : running) each.add_files(polled);
    poll(polled.data(), polled.size(), 100);
    pace_->on_wait(running.size());
    for (auto each = running.begin(); each != running.end();) {
      std::optional<TrialResult> result = each->advance(running.size(), overlap_);
      each = result ? running.erase(each) : std::next(each);
      if (!result) continue;
      pace_->on_end();
      overlap_ = result->overlap;
      if (!limits_.seconds)
        limits_.seconds = std::max(kDefaultSeconds, result->run.passed ? limit_after(*result) : 0);
      if (!take(std::move(*result))) return;
    }
  }
}

std::optional<Duration> time_for_faults(const ServeCommand& command) {
  constexpr double kDaySeconds = 24 * 3600;
  if (command.no_faults) return std::nullopt;
  const double usual = command.words.empty()
                           ? kDaySeconds
                           : std::max(kDefaultSeconds, command.max_seconds.value_or(0)) +
                                 kExtensionMost + in_seconds(TrialLimits().grace);
  const double seconds = command.run_seconds.value_or(command.timeout.value_or(usual));
  return Duration::milliseconds(std::llround(std::ceil(std::min(seconds, kDaySeconds) * 1000)));
}

std::string path_of(const net::FileDescriptor& file) {
  return fmt::format("/proc/self/fd/{}", file.get());
}

void print_as_text(std::string_view bytes, int file) {
  const std::string text = escape_controls(bytes, "\n\t");
  // Poll before each write, so that a stalled reader cannot block the process after a signal.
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
