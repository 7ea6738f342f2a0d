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
