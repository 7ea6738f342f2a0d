"""What only Symfony Messenger has."""

from suite import only, scenario, until

MESSENGER = only("symfony_messenger", because="it has a failure transport in the same table, and a trigger of its own")


@scenario(MESSENGER, no_watcher=True)
def failure_transport_is_no_backlog(site):
    site.supervise()
    site.hold("survivor", "kept")
    site.sql("""INSERT INTO messenger_messages (body, headers, queue_name, created_at, available_at)
                VALUES ('', '[]', 'failed', '2020-01-01', '2020-01-01')""")
    site.same(site.json("status")["jobs"][0]["waiting"], 0, "its messages do not count as waiting")


@scenario(MESSENGER, no_watcher=True)
def requeue_notifies_without_the_librarys_trigger(site):
    site.sql("DROP TRIGGER notify_trigger ON messenger_messages")
    site.supervise()
    victim, listener = site.hold("victim", "lost"), site.connect()
    listener.rows("LISTEN messenger_messages")
    victim.kill()
    site.await_state("lost", "waiting")
    until(lambda: listener.rows("SELECT 1") and listener.connection.notifies, "the notification")
    site.same(listener.connection.notifies[0].payload, "default", "it names the queue, as an idle worker expects")


@scenario(MESSENGER, only("no_watcher", because="nothing is recovered"), no_watcher=True)
def unused_table_is_only_a_warning(site):
    def level():
        findings = site.json("doctor", codes=(0, 1))["findings"]
        return [each["level"] for each in findings if each["check"] == "not_set_up"]

    site.same(level(), ["fail"], "as the only queue, the table must be set up")
    site.sql("CREATE TABLE tasks (id int PRIMARY KEY, status text)")
    site.ql3("setup", "--yes", "--table", "tasks", "--running", "status = 'running'", "--requeue", "status = 'queued'")
    site.same(level(), ["warn"], "beside another queue, it is a warning")
    site.ql3("doctor")
    site.sql("INSERT INTO messenger_messages (id, body, headers, queue_name, created_at, available_at) VALUES (7, '', '[]', 'failed', now(), now())")
    site.same(level(), ["fail"], "a message makes it a failure")
    site.add("sent")
    site.sql("DELETE FROM messenger_messages")
    site.same(level(), ["fail"], "and so does one that is gone")
