"""Fixtures of the preset tests."""
