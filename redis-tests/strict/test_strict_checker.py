"""The checker of linearizability, on made-up histories."""

import dataclasses
import itertools
import random
import unittest

from strict.checker import UNKNOWN, Operation, find_anomaly
from strict.models import MODELS, READ, Bank, Counter, List, Lock, Register

SET_A, SET_B = ("SET", "a"), ("SET", "b")
POP = ("LPOP",)


def fits(model, *operations):
    """Each operation is (began, ended, action, reply)."""
    return find_anomaly(model, [Operation(0, *fields) for fields in operations]) is None


def fits_in_turn(model, *steps):
    """Each step is (action, reply), and ends before the next begins."""
    return fits(model, *((time, time + 0.5, *step) for time, step in enumerate(steps)))


class Time(unittest.TestCase):

    def test_a_read_during_a_write_sees_either_value_and_no_other(self):
        for value, right in ((None, True), ("a", True), ("b", False)):
            self.assertEqual(fits(Register(), (0, 3, SET_A, "OK"), (1, 2, READ, value)), right)

    def test_a_read_after_a_write_sees_it(self):
        self.assertFalse(fits_in_turn(Register(), (SET_A, "OK"), (SET_B, "OK"), (READ, "a")))

    def test_reads_do_not_go_back_during_a_write(self):
        self.assertFalse(
            fits(Register(), (0, 9, SET_A, "OK"), (1, 2, READ, "a"), (3, 4, READ, None)))

    def test_equal_times_give_no_order(self):
        self.assertTrue(fits(Register(), (0, 1, SET_A, "OK"), (1, 2, READ, None)))


class UnknownOutcomes(unittest.TestCase):

    def test_a_write_takes_effect_late_or_never(self):
        for value in "ab":
            self.assertTrue(
                fits_in_turn(Register(), (SET_A, UNKNOWN), (SET_B, "OK"), (READ, value)))

    def test_a_write_has_no_effect_before_it_began(self):
        self.assertFalse(fits_in_turn(Register(), (READ, "a"), (SET_A, UNKNOWN)))

    def test_a_write_that_was_seen_is_neither_undone_nor_repeated(self):
        for later in (0, 5, 10):
            self.assertEqual(fits_in_turn(Counter(), (("INCRBY", 5), UNKNOWN), (READ, 5),
                                          (READ, later)), later == 5)

    def test_failed_reads_cost_nothing(self):
        self.assertTrue(fits_in_turn(Counter(), *[(READ, UNKNOWN)] * 1000, (READ, 0)))


class Models(unittest.TestCase):

    def test_two_increments_give_two_numbers(self):
        for reply in (1, 2):
            self.assertEqual(fits(Counter(), (0, 2, ("INCRBY", 1), reply),
                                  (1, 3, ("INCRBY", 1), 1)), reply == 2)

    def test_a_lock_is_granted_again_only_after_its_owners_release(self):
        for who in "ab":
            self.assertEqual(fits_in_turn(Lock(), (("acquire", "a"), "OK"),
                                          (("release", who), UNKNOWN),
                                          (("acquire", "b"), "OK")), who == "a")

    def test_a_list_gives_each_element_once_and_in_order(self):
        pushes = (("RPUSH", "a"), 1), (("RPUSH", "b"), 2)
        for first, second, right in (("a", "b", True), (UNKNOWN, "b", True), ("b", "a", False),
                                     ("a", "a", False), (UNKNOWN, None, False)):
            self.assertEqual(fits_in_turn(List(), *pushes, (POP, first), (POP, second)), right)

    def test_a_transfer_is_whole_or_absent(self):
        for verb in ("EXEC", "EVAL"):
            for seen in ((0, 0, 0), (-7, 7, 0), (-7, 0, 0)):
                self.assertEqual(fits_in_turn(Bank(), ((verb, 0, 1, 7), UNKNOWN), (READ, seen)),
                                 sum(seen) == 0)

    def test_a_script_keeps_the_credit(self):
        transfer = ("EVAL", 0, 1, 60)
        self.assertTrue(fits_in_turn(Bank(), (transfer, [-60, 60]), (transfer, None)))
        self.assertFalse(fits_in_turn(Bank(), (transfer, [-60, 60]), (transfer, [-120, 120])))


def right_history(model, chance, length, unknown):
    """Overlapping operations, of which each takes effect at a whole time."""
    state, history = model.initial, []
    unanswered = chance.sample(range(length), unknown)
    for time in range(length):
        action = chance.choice([READ, model.choose(chance, b"%d" % (time % 2), b"%d" % time)])
        next_state, reply = model.apply(state, action)
        if time not in unanswered or chance.random() < 0.5:
            state = next_state
        history.append(Operation(0, time - chance.uniform(0, 2), time + chance.uniform(0, 2),
                                 action, UNKNOWN if time in unanswered else reply))
    return history


def explains(model, order):
    state = model.initial
    for operation in order:
        state, reply = model.apply(state, operation.action)
        if operation.reply not in (UNKNOWN, reply):
            return False
    return not any(second.reply != UNKNOWN and second.ended < first.began
                   for first, second in itertools.combinations(order, 2))


class RandomHistories(unittest.TestCase):

    def test_the_checker_agrees_with_a_trial_of_all_orders(self):
        chance = random.Random(0)
        for model in MODELS:
            verdicts = set()
            for _ in range(100):
                history = right_history(model, chance, 6, chance.randrange(3))
                moved, time = history.pop(chance.randrange(6)), chance.uniform(-2, 8)
                history.append(dataclasses.replace(moved, began=time, ended=time))
                right = any(explains(model, order) for order in itertools.permutations(history))
                self.assertEqual(find_anomaly(model, history) is None, right, history)
                verdicts.add(right)
            self.assertEqual(verdicts, {True, False})

    def test_the_report_names_the_one_wrong_reply_of_a_long_history(self):
        for model in MODELS:
            history = right_history(model, random.Random(0), 2000, 5)
            self.assertIsNone(find_anomaly(model, history))
            wrong = Operation(1, 1500, 1501, READ, "invented")
            self.assertIn(f"no order explains {wrong}", find_anomaly(model, [*history, wrong]))


if __name__ == "__main__":
    unittest.main()
