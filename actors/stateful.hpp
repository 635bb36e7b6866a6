// CAF 0.17 passes the actor's pointer to the constructor of its state if that compiles. Since C++20 it also compiles
// for a plain struct, whose first member then gets the pointer: a bool becomes true.
#pragma once

#include <caf/event_based_actor.hpp>
#include <caf/stateful_actor.hpp>

namespace crema {

/// Has only the constructors that State declares.
template <class State>
struct actor_state : State {
  actor_state() = default;
  using State::State;
};

template <class State, class Base = caf::event_based_actor>
using stateful = caf::stateful_actor<actor_state<State>, Base>;

} // namespace crema
