// Finds the large convergent keys to which lost rows belonged, and rebuilds each from its sound slots
// (docs/internals/damage.md, "Large convergent keys").
#pragma once

#include "actors/replica/convergent_keys.hpp"

namespace crema {

/// Replaces the lost rows of the vnode by lost keys and their remnants. It can be repeated after a crash.
result<void> recover_large_keys(held_vnode& at, vnode_table& vnodes, convergent_keys& keys, group_commit& commit);

} // namespace crema
