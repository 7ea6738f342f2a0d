"""Tests of the payment."""
from contextlib import closing

import ql3
from django.db import connections
from django.test import TestCase

from .payments import charge, charges


def commit(statement: str) -> None:
    """Runs a statement outside the test's transaction, as once does."""
    with closing(connections.create_connection("default")) as connection:
        connection.cursor().execute(statement)


class Payments(TestCase):
    def setUp(self) -> None:
        commit("SELECT ql3.ql3_test_reset()")
        charges.clear()

    def test_retry_charges_once(self) -> None:
        self.assertEqual([charge(17), charge(17)], ["ch_71", "ch_71"])
        self.assertEqual(charges, [17])

    def test_dead_caller(self) -> None:
        charge(17)
        commit("SELECT ql3.ql3_test_lose_outcome('order-17', 'payment')")
        self.assertRaises(ql3.Busy, charge, 17)
        commit("SELECT ql3.ql3_test_advance('5 min')")
        self.assertRaises(ql3.OutcomeUnknown, charge, 17)
        self.assertEqual(charges, [17])

    def test_halt(self) -> None:
        commit("SELECT ql3.ql3_halt_dispatch('test')")
        self.assertRaises(ql3.Halted, charge, 17)
        self.assertEqual(charges, [])
