"""How the system's scheduler treats the threads of a node."""

import os
from unittest import mock

import harness
from harness import ClusterCase


def policies(node):
    return {os.sched_getscheduler(int(thread)) for thread in os.listdir(f"/proc/{node.process.pid}/task")}


class Scheduling(ClusterCase):
    SERIAL = True  # Under SCHED_IDLE a node gets no core while another test is busy.

    def test_threads_that_wake_up_do_not_interrupt_others(self):
        self.assertEqual(policies(self.cluster(size=1)["n1"]), {os.SCHED_BATCH})

    def test_a_policy_that_somebody_chose_stays(self):
        setup = harness.child_setup

        def idle(namespace=None):
            def run():
                setup(namespace)()
                os.sched_setscheduler(0, os.SCHED_IDLE, os.sched_param(0))
            return run
        with mock.patch.object(harness, "child_setup", idle):
            self.assertEqual(policies(self.cluster(size=1)["n1"]), {os.SCHED_IDLE})
