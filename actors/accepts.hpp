// Holds an actor to its list of messages in interfaces.hpp: a handler that is not listed does not compile, nor a
// message that nobody handles. The handles themselves are dynamic, since nodes address each other's actors.
#pragma once

#include <caf/behavior.hpp>

#include <type_traits>
#include <utility>

namespace crema {

template <class... Messages>
struct accepts {};

template <class Handler>
struct message_of : message_of<decltype(&Handler::operator())> {};
template <class Result, class Handler, class Message>
struct message_of<Result (Handler::*)(Message)> {
  using type = std::decay_t<Message>;
};
template <class Result, class Handler, class Message>
struct message_of<Result (Handler::*)(Message) const> {
  using type = std::decay_t<Message>;
};

template <class Message, class... Others>
constexpr size_t times_in = (size_t{0} + ... + (std::is_same_v<Message, Others> ? 1 : 0));

template <class List, class... Handled>
constexpr bool is_as_listed = false;
template <class... Listed, class... Handled>
constexpr bool is_as_listed<accepts<Listed...>, Handled...> =
    sizeof...(Listed) == sizeof...(Handled) && ((times_in<Listed, Handled...> == 1) && ...);

template <class List, class... Handlers>
caf::behavior behavior_of(Handlers... handlers) {
  static_assert(is_as_listed<List, typename message_of<Handlers>::type...>,
                "the handlers and the actor's list in actors/interfaces.hpp differ");
  return caf::behavior{std::move(handlers)...};
}

} // namespace crema
