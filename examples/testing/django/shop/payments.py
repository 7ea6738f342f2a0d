"""The payment under test."""
from ql3 import once_or_raise

charges: list[int] = []  # stands in for the provider


@once_or_raise("default", request="order-{order}", item="payment", action="charge")
def charge(order: int) -> str:
    charges.append(order)
    return "ch_71"
