// The observers of a world. Each call goes only to observers whose class overrides it. The compiler
// finds the overridden calls, so that no observer has to register for them, and calls that no
// observer overrides cost nothing. World owns one.
#pragma once

#include <type_traits>
#include <vector>

#include "sim/world/observer.h"

namespace vesper::sim {

namespace detail {

template <auto... kCalls>
struct CallList {};

// All calls of WorldObserver, as members of class `Of`. This is the only list of them; a call that
// is not in it cannot be passed to tell().
template <class Of>
using CallsOf =
    CallList<&Of::on_start, &Of::on_opened, &Of::on_crash, &Of::on_stopped, &Of::on_wipe,
             &Of::on_altered, &Of::on_pause, &Of::on_ready, &Of::on_send, &Of::on_log_submitted,
             &Of::on_log_durable, &Of::on_applied, &Of::on_restored, &Of::on_configuration,
             &Of::on_node_event, &Of::on_request_taken, &Of::on_request_answered, &Of::on_damage,
             &Of::on_disk_error, &Of::on_clock_jumped, &Of::on_clock_stopped, &Of::on_frame,
             &Of::on_corrupted, &Of::on_invoke, &Of::on_retry, &Of::on_register, &Of::on_answer,
             &Of::on_give_up, &Of::on_try_end, &Of::on_note, &Of::on_submitted, &Of::on_client_turn,
             &Of::on_call_step, &Of::on_store_change, &Of::on_directory_restored, &Of::on_reply,
             &Of::on_fault, &Of::on_event_end, &Of::on_turn_end, &Of::on_world, &Of::on_busy,
             &Of::on_client_step, &Of::on_renamed, &Of::on_volume, &Of::on_swapped,
             &Of::on_namesake, &Of::on_redirect, &Of::on_skipped_turn, &Of::on_refused_connection>;

// The observers of one call.
template <auto kCall>
struct Audience {
  std::vector<WorldObserver*> observers;
};

template <class Calls>
class Audiences;

template <auto... kCalls>
class Audiences<CallList<kCalls...>> : Audience<kCalls>... {
 public:
  template <auto kCall>
  bool is_heard() const {
    return !Audience<kCall>::observers.empty();
  }
  // Calls all of them, in the order in which they were added.
  template <auto kCall, class... Arguments>
  void tell(const Arguments&... arguments) const {
    for (WorldObserver* const observer : Audience<kCall>::observers) {
      (observer->*kCall)(arguments...);
    }
  }
  void add_all(const Audiences& others) {
    (append(Audience<kCalls>::observers, others.Audience<kCalls>::observers), ...);
  }
  // Not from within a call.
  void remove_all(const Audiences& others) {
    (remove(Audience<kCalls>::observers, others.Audience<kCalls>::observers), ...);
  }

 protected:
  template <class Predicate>
  void remove_if(Predicate predicate) {
    (std::erase_if(Audience<kCalls>::observers, predicate), ...);
  }
  void add_to_all(WorldObserver& observer) {
    (Audience<kCalls>::observers.push_back(&observer), ...);
  }
  // `kOwns` are the same calls as members of the observer's class. Their type differs from kCalls
  // if that class, or a class between it and WorldObserver, overrides the call.
  template <auto... kOwns>
  void add_to_own(WorldObserver& observer, CallList<kOwns...>) {
    (add_if_own<kCalls, kOwns>(observer), ...);
  }

 private:
  using List = std::vector<WorldObserver*>;
  static void append(List& to, const List& from) { to.insert(to.end(), from.begin(), from.end()); }
  static void remove(List& from, const List& those) {
    for (WorldObserver* const each : those) std::erase(from, each);
  }
  template <auto kCall, auto kOwn>
  void add_if_own(WorldObserver& observer) {
    if constexpr (!std::is_same_v<decltype(kCall), decltype(kOwn)>) {
      Audience<kCall>::observers.push_back(&observer);
    }
  }
};

}  // namespace detail

class Observers : public detail::Audiences<detail::CallsOf<WorldObserver>> {
 public:
  Observers() = default;
  template <class... Each>
  requires(sizeof...(Each) > 0)
      Observers(Each*... observers) {  // NOLINT: a list of observers is Observers
    (add(*observers), ...);
  }

  // The observer must outlive this object. If its class is not final, it gets every call, because
  // the overrides of a derived class are not visible here.
  template <class Observer>
  void add(Observer& observer) {
    if constexpr (std::is_final_v<Observer>) {
      add_to_own(observer, detail::CallsOf<Observer>());
    } else {
      add_to_all(observer);
    }
  }
  // The observers whose WorldObserver::follows_machines returns `follows`.
  Observers following_machines(bool follows) const {
    Observers those = *this;
    those.remove_if([&](const WorldObserver* each) { return each->follows_machines() != follows; });
    return those;
  }
};

}  // namespace vesper::sim
