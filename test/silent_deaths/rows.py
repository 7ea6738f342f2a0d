"""The events of the matrix, each with its required result. The sleeps are the events' durations."""

import functools
import itertools
import signal
import socket
import subprocess
import time
import types
from pathlib import Path

from probe_server import make_certificate
from release import build_cli, lacks_cli, listed_commits
from rig import INCARNATIONS, RENEWED, T, new_server, servers_lock, until
from tap import DEADLINE
from wrapped import PROGRAM, Logged, Session, send

ROWS = {}


def row(*durations):
    """Registers a row, once for each duration if there are any."""
    def register(function):
        for seconds in durations:
            ROWS[f"{function.__name__}_{seconds}s"] = lambda rig, seconds=seconds: function(rig, seconds)
        if not durations:
            ROWS[function.__name__] = function
        return function
    return register


# Deaths

@row()
def container_killed(rig):
    rig.open().cast().vanish()
    rig.event()
    rig.expect_rerun("closed")


@row()
def container_killed_without_presume_closed(rig):
    rig.open().cast(options=("--presume-dead", f"{T}s"), sign=f"tag_seen AND {RENEWED}").vanish()
    rig.event()
    rig.expect_rerun("silent")


@row(20)
def reset_without_presume_closed(rig, seconds):
    victim = rig.open().cast(options=("--presume-dead", "60s"), sign=f"tag_seen AND {RENEWED}")
    victim.route.refuse()
    victim.lose_sessions()
    rig.event()
    time.sleep(seconds)
    victim.route.restore()
    rig.expect_unharmed()


@row()
def container_killed_behind_pooler(rig):
    pooler = rig.open().pooler()
    rig.cast(route=pooler, peer_route=pooler).vanish()
    rig.event()
    rig.expect_rerun("silent")


@row()
def container_killed_behind_proxy(rig):
    rig.open().cast(route=rig.proxy()).vanish()
    rig.event()
    rig.expect_rerun("silent")


@row()
def container_killed_during_outage(rig):
    victim = rig.open(new_server()).cast()
    rig.server.kill()
    victim.vanish()
    rig.server.restart()
    rig.event()
    rig.expect_rerun("silent")


@row()
def container_killed_with_tls(rig):
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    certificate = rig.folder / "server"
    make_certificate(str(certificate), "IP:127.0.0.1")
    server = new_server()
    for suffix, name in ((".pem", "server.crt"), (".key", "server.key")):
        subprocess.run(["install", "-m600", "-o", Path(server.data).owner(), f"{certificate}{suffix}", f"{server.data}/{name}"], check=True)
    server.kill()
    with Path(server.data, "postgresql.auto.conf").open("a") as settings:
        settings.write(f"ssl = on\nlisten_addresses = '127.0.0.1'\nport = {port}\n")
    server.port = str(port)
    server.restart()
    route = types.SimpleNamespace(host="127.0.0.1", port=port, settings="sslmode=require")
    rig.open(server).cast(route=route, peer_route=route, sign="backend IS NOT NULL").vanish()
    rig.event()
    rig.expect_rerun("closed")


def log_in_through_set_role(rig):
    rig.login = f"{rig.name}_login"
    rig.value(f"CREATE USER {rig.login} PASSWORD '{rig.password}' IN ROLE {rig.name} NOINHERIT;"
              f"ALTER ROLE {rig.login} SET role = {rig.name}")


@row()
def container_killed_with_set_role(rig):
    log_in_through_set_role(rig.open())
    rig.cast().vanish()
    rig.event()
    rig.expect_rerun("closed")


@row()
def host_lost_with_set_role(rig):
    log_in_through_set_role(rig.open())
    rig.cast("locks").pause()
    rig.event()
    rig.expect_rerun("silent")


@row()
def host_lost(rig):
    rig.open().cast().pause()
    rig.event()
    rig.expect_rerun("silent")


@row()
def host_lost_with_lock(rig):
    rig.open().cast("locks").pause()
    rig.event()
    rig.expect_rerun("silent")


@row()
def failover_loses_the_exit(rig):
    victim = rig.open(new_server()).cast("polls")
    for peer in rig.peers:
        peer.end()
    rig.peers = []
    standby = new_server(rig.server)
    rig.cleanup.callback(standby.stop)
    sender = until(lambda: rig.value("SELECT pid FROM pg_stat_replication WHERE state = 'streaming'"), "the standby")
    send([sender], signal.SIGSTOP)
    send(victim.tree()[2:3], signal.SIGKILL)
    until(lambda: rig.value("SELECT status = 'queued' FROM jobs"), "the first requeue")
    rig.supervisor.expect("was killed by signal 9")
    send([sender], signal.SIGKILL)
    rig.server.kill()
    rig.fail_over(standby)
    rig.check(rig.value("SELECT status = 'running' FROM jobs"), "the new primary has lost the requeue")
    rig.event()
    until(lambda: "presumed dead" in rig.supervisor.output(), "the second requeue")
    rig.expect_rerun("silent")


# Disturbances that must cost nothing

@row(0, 45)
def pooler_down(rig, seconds):
    pooler = rig.open().pooler()
    rig.cast(route=pooler)
    pooler.kill()
    rig.event()
    time.sleep(seconds)
    pooler.start()
    rig.expect_unharmed()


@row(45)
def pool_full(rig, seconds):
    pooler = rig.open().pooler(sessions=2)
    rig.cast(route=pooler)
    holders = [Session(rig.dsn(pooler)) for _ in range(2)]
    for holder in holders:
        holder.rows("BEGIN; SELECT")
    rig.event()
    time.sleep(seconds)
    for holder in holders:
        holder.connection.close()
    rig.expect_unharmed()


@row()
def sessions_terminated(rig):
    victim = rig.open().cast()
    rig.event()
    for _ in range(4):
        victim.lose_sessions()
        time.sleep(4)
    rig.expect_unharmed()


@row(5, 30, 90)
def outage(rig, seconds):
    victim = rig.open(new_server()).cast("sleeps")
    rig.server.kill()
    victim.route.refuse()
    rig.event()
    time.sleep(seconds)
    rig.server.restart()
    time.sleep(3)  # another wrapper is back first
    victim.route.restore()
    rig.expect_unharmed()


@row()
def failover(rig):
    rig.open(new_server()).cast()
    standby = new_server(rig.server)
    rig.cleanup.callback(standby.stop)
    rig.server.kill()
    rig.event()
    time.sleep(10)
    rig.fail_over(standby)
    rig.expect_unharmed()


@row(45)
def worker_stalls(rig, seconds):
    worker = rig.open().cast().tree()[2:]
    send(worker, signal.SIGSTOP)
    rig.event()
    time.sleep(seconds)
    send(worker, signal.SIGCONT)
    rig.expect_unharmed()


@row(20, 45)
def partition(rig, seconds):
    victim = rig.open().cast()
    victim.partition()
    rig.event()
    if seconds > T:
        rig.expect_rerun("silent")
    time.sleep(max(rig.began + seconds - time.monotonic(), 0))
    victim.heal()
    if seconds > T:
        rig.expect_killed()
    else:
        rig.expect_unharmed()


@row(20, 45)
def pause(rig, seconds):
    victim = rig.open().cast()
    victim.pause()
    rig.event()
    if seconds > T:
        rig.expect_rerun("silent")
    time.sleep(max(rig.began + seconds - time.monotonic(), 0))
    victim.resume()
    if seconds > T:
        rig.expect_killed()
    else:
        rig.expect_unharmed()


@row(45)
def idle_worker_cut_off(rig, seconds):
    victim = rig.open().cast("idle")
    victim.partition()
    rig.event()
    until(lambda: victim.column("presumed_at IS NOT NULL"), "the presumption")
    time.sleep(max(rig.began + seconds - time.monotonic(), 0))
    victim.heal()
    rig.expect_unharmed()
    rig.check(victim.column("presumed_at IS NULL"), "its renewal revokes the presumption")


@row(45)
def connection_limit(rig, seconds):
    victim = rig.open().cast()
    rig.event()
    rig.settle(rig.peers[0])
    others = rig.value("SELECT count(*) FROM pg_stat_activity WHERE usename = %s", rig.name) - len(victim.sessions())
    rig.value(f"ALTER ROLE {rig.name} CONNECTION LIMIT {others}")
    victim.lose_sessions()
    time.sleep(seconds)
    rig.value(f"ALTER ROLE {rig.name} CONNECTION LIMIT -1")
    rig.expect_unharmed()


@row(20)
def remote_proxy_down(rig, seconds):
    proxy = rig.open().proxy()
    rig.cast(route=proxy)
    time.sleep(3)  # by now, a direct wrapper would have seen its worker's session last
    proxy.refuse = True
    proxy.cut()
    rig.event()
    time.sleep(seconds)
    proxy.refuse = False
    rig.expect_unharmed()


@row(20)
def local_proxy_down(rig, seconds):
    """A sidecar with a Unix socket at both ends."""
    proxy = rig.open().proxy()
    route = types.SimpleNamespace(host=rig.folder, port=5432)
    proxy.listen_at(f"{route.host}/.s.PGSQL.{route.port}")
    rig.cast(route=route)
    time.sleep(3)
    proxy.refuse = True
    proxy.cut()
    rig.event()
    time.sleep(seconds)
    proxy.refuse = False
    rig.expect_unharmed()


def rotate_password(rig):
    rig.password = "second"
    rig.value(f"GRANT has_password TO {rig.login}; ALTER ROLE {rig.login} PASSWORD '{rig.password}'")


def outlast_rotation(rig):
    victim = rig.cast()
    rotate_password(rig)
    victim.lose_sessions(of_worker=False)
    rig.event()
    time.sleep(T + 15)
    rig.value(f"REVOKE has_password FROM {rig.login}")
    rig.expect_unharmed()


@row()
def password_rotated(rig):
    outlast_rotation(rig.open())


@row()
def password_rotated_with_set_role(rig):
    log_in_through_set_role(rig.open())
    outlast_rotation(rig)


@row()
def password_rotated_and_sessions_lost(rig):
    """The price of the rule "closed": once a wrapper has the new password, the job runs twice."""
    victim = rig.open().cast()
    rotate_password(rig)
    victim.lose_sessions()
    rig.event()
    rig.host("fresh", "idle")
    rig.expect_rerun("closed")
    rig.check(victim.poll() is None, "the wrapper cannot learn of it")
    # The database has no sign of the first run, so the label is all that ql3 can show.
    rig.check("presumed dead" in rig.world().run("explain", "jobs", "1")[1], "explain says that the requeue rests on a presumption")
    victim.vanish()


@row(20)
def brief_connections(rig, seconds):
    """The worker has no session most of the time, and only its wrapper is locked out."""
    rig.open()
    victim = rig.cast("brief", wrapper_route=rig.route(), sign="renewed_at > started_at + interval '4 s'")
    victim.wrapper_route.refuse()
    victim.lose_sessions(of_worker=False)
    rig.event()
    time.sleep(seconds)
    victim.wrapper_route.restore()
    rig.expect_unharmed()


@row(20)
def slow_return_after_restart(rig, seconds):
    victim = rig.open(new_server()).cast()
    victim.route.refuse()
    rig.server.crash()
    rig.event()
    time.sleep(seconds)
    victim.route.restore()
    rig.expect_unharmed()


@row(20)
def slow_return_after_shared_break(rig, seconds):
    """A gateway that all workers share drops their connections, and the server stays up."""
    victim = rig.open().cast()
    rig.event()
    rig.settle(rig.peers[0], "renewed_at > started_at + interval '6 s'")
    victim.route.refuse()
    for host in (*rig.peers, victim):
        host.lose_sessions()
    time.sleep(seconds)
    victim.route.restore()
    rig.expect_unharmed()


@row()
def others_are_still_returning(rig):
    victim = rig.open(new_server()).cast()
    stragglers = [rig.settle(rig.host(f"straggler{number}", "idle")) for number in range(2)]
    for host in (*stragglers, victim):
        host.route.refuse()
    rig.server.crash()
    rig.event()
    for host in (*stragglers, victim):
        time.sleep(T * 0.6)
        host.route.restore()
    rig.expect_unharmed()


@row()
def clock_steps(rig):
    from server_clock import set_clock, settable_clock  # noqa: PLC0415 (it ends a test that cannot fake clocks)
    with servers_lock, settable_clock():
        server = new_server()
    victim = rig.open(server).cast("sleeps")
    rig.event()
    for step in ("+4h", "+2h"):
        rig.settle(rig.peers[0], "renewed_at > steady_since + interval '3 s'")
        victim.pause()
        set_clock(step)
        time.sleep(6)
        victim.resume()
        rig.expect_unharmed()
    victim.vanish()
    rig.event()
    rig.expect_rerun("closed")


# After a presumption

@row()
def revoked_while_paused(rig):
    victim = rig.open().cast()
    rig.ql3("pause", "jobs", "--reason", "a test")
    victim.pause()
    rig.event()
    until(lambda: victim.column("presumed_at IS NOT NULL"), "the presumption")
    attempt = rig.value("SELECT ARRAY[id::text, run_id::text, lost_at::text] FROM ql3_queue_jobs.ql3_jobs_source")
    victim.resume()
    rig.await_return(victim)
    late_verdict = rig.value("""SELECT ql3_queue_jobs.ql3_jobs_requeue(%s, %s, %s, 'not_running', '{"ended": "presumed"}')""", *attempt)
    rig.check(late_verdict is False, "a verdict that arrives after the wrapper's return changes nothing")
    rig.ql3("resume", "jobs", "--reason", "a test")
    rig.expect_unharmed()


@row()
def worker_returns_before_wrapper(rig):
    rig.open()
    victim = rig.cast("greedy", wrapper_route=rig.route())
    rig.ql3("pause", "jobs", "--reason", "a test")
    victim.route.refuse()
    victim.wrapper_route.refuse()
    victim.lose_sessions()
    rig.event()
    until(lambda: victim.column("presumed_at IS NOT NULL"), "the presumption")
    for peer in rig.peers:
        peer.vanish()
    until(lambda: not any(peer.sessions() for peer in rig.peers), "the peers' last polls, which could take the second job")
    rig.value("INSERT INTO jobs VALUES (2, 'queued')")
    victim.route.restore()
    until(lambda: rig.runs(2), "the second job")
    rig.ql3("resume", "jobs", "--reason", "a test")
    until(lambda: rig.value("SELECT forfeited FROM " + INCARNATIONS + " WHERE pid = %s", victim.pid), "the requeue of the first job")
    state = rig.value("SELECT incarnation_state FROM ql3_queue_jobs.ql3_jobs_source WHERE id = 2")
    rig.check(state == "lapsed", "a job that was taken after the presumption is not covered by it")


@row()
def worker_returns_after_the_requeue(rig):
    """Its wrapper stays away, so nothing ends the first run. The check against the truth expects a failure."""
    rig.open()
    victim = rig.cast(wrapper_route=rig.route())
    victim.route.refuse()
    victim.wrapper_route.refuse()
    victim.lose_sessions()
    rig.event()
    rig.expect_rerun("closed")
    victim.route.restore()
    until(lambda: victim.column("worker_active_at > renewed_at + interval '6 s'"), "the worker's return")


@row()
def several_queues(rig):
    rig.open().add_queue("mails")
    rig.excused.add("no_watcher")  # the supervisor is older than that queue
    victim = rig.cast()
    victim.pause()
    rig.event()
    rig.expect_rerun("silent")
    mails = "SELECT {} FROM ql3_queue_mails.ql3_mails_incarnations WHERE pid = %s"
    until(lambda: rig.value(mails.format("presumed_at IS NOT NULL"), victim.pid), "the presumption in the other queue")
    victim.resume()
    rig.expect_killed()
    rig.check(rig.value(mails.format("how"), victim.pid) == "exited", "the other queue gets an ordinary exit")


@row()
def handed_to_a_daemon(rig):
    rig.open()
    daemon = rig.start(Logged(["sh", "-c", 'read -r tag <fifo && PGAPPNAME=$tag sh -c "touch started; exec sleep 600"; :'],
                              cwd=rig.folder, preexec_fn=lambda: subprocess.run(["mkfifo", "fifo"], check=True)))
    rig.victim = rig.start(Logged(
        [PROGRAM, "run", "--presume-dead", f"{T}s", "--dsn", rig.dsn(rig.own_route), "--",
         "sh", "-c", 'echo "$PGAPPNAME" >fifo; until [ -e started ]; do sleep 0.1; done'], cwd=rig.folder))
    rig.peers = [daemon]
    rig.victim.wait(DEADLINE)
    rig.check(rig.value(f"SELECT presume_after IS NULL AND ended_at IS NULL FROM {INCARNATIONS}"), "the wrapper withdraws its consent")


# Earlier releases

@row()
def other_modes_are_never_presumed(rig):
    rig.open().cast(options=("--no-freeze",), sign="tag_seen")
    old = rig.host("released", "idle", program=build_cli(listed_commits()[-1]), options=("--no-freeze",))
    rig.settle(old, "server_started IS NOT NULL")
    for host in rig.victim, old:
        host.vanish()
    rig.event()
    rig.settle(rig.peers[0], f"steady_since < now() - interval '{T + 5} s'")
    until(lambda: time.monotonic() > rig.began + T + 5, "the time of a presumption")
    rig.check(rig.runs() == ["victim"] and not rig.value(f"SELECT count(presumed_at) FROM {INCARNATIONS}"), "nothing is presumed")


def old_preset_and_upgrade(rig):
    rig.open(attacher=build_cli("dcc9155"))
    rig.value("INSERT INTO jobs VALUES (1, 'queued')")
    rig.victim, rig.peers, rig.peer_route = rig.host("victim"), [], None
    rig.check(rig.victim.expect('recovers no job; run "ql3 setup"'), "the wrapper warns")
    until(rig.runs, "the job to start")
    rig.ql3("attach", "--kind", "jobs", "--yes", QL3_DSN=rig.dsn(rig.own_route))
    rig.settle(rig.victim).vanish()
    rig.event()
    rig.expect_rerun("closed")


if not lacks_cli("dcc9155"):
    row()(old_preset_and_upgrade)


def killed_beside_the_previous_release(rig, victim_is_old, is_upgraded):
    previous = build_cli(listed_commits()[-1])
    rig.open(attacher=previous)
    rig.peer_program = PROGRAM if victim_is_old else previous
    victim = rig.cast(program=previous if victim_is_old else PROGRAM)
    if is_upgraded:
        rig.ql3("attach", "--kind", "jobs", "--yes", QL3_DSN=rig.dsn(rig.own_route))
        rig.await_return(victim)
    else:
        rig.excused.add("preset_outdated")
    victim.vanish()
    rig.event()
    rig.expect_rerun("closed")


for victim_is_old, is_upgraded in itertools.product((True, False), repeat=2):
    ROWS[f"{'old' if victim_is_old else 'new'}_wrapper_killed_{'after' if is_upgraded else 'before'}_the_upgrade"] = functools.partial(
        killed_beside_the_previous_release, victim_is_old=victim_is_old, is_upgraded=is_upgraded)
