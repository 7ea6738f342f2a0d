"""Sessions that keep the library that was installed when they were opened."""

import uuid

import psycopg2

ENDED = "ended"


class Caller:
    def __init__(self, dsn):
        self.connection = psycopg2.connect(dsn)
        self.connection.autocommit = True

    def ask(self, statement, *values):
        """The first value, or an error's SQLSTATE, or ENDED if the server has ended the session."""
        try:
            with self.connection.cursor() as cursor:
                cursor.execute(statement, values or None)
                return (cursor.fetchone() or [None])[0] if cursor.description else None
        except psycopg2.Error as error:
            return ENDED if self.connection.closed else error.pgcode

    def claim(self, request=None, token=None):
        return self.ask("SELECT verdict FROM ql3.ql3_dispatch_claim(%s, 'card', 'charge', '{}', 'shop', %s)",
                        request or new_token(), token or new_token())

    def permit(self, request, token):
        return self.ask("SELECT ql3.ql3_dispatch_permit(%s, 'card', 'shop', %s, %s)", request, token, new_token())

    def settle(self, request, token):
        return self.ask("SELECT ql3.ql3_dispatch_settle(%s, 'card', 'shop', %s, 'succeeded')", request, token)


def new_token():
    return str(uuid.uuid4())


def loaded(dsn):
    caller = Caller(dsn)
    assert caller.ask("SELECT ql3.may_see(NULL)") is True
    return caller
