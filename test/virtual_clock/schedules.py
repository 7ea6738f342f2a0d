"""Random disturbances and deaths, checked against the rules in docs/6-reference/presumed-dead.md and lease.md."""

import os

from database import HOME
from simulation import T, case

SEEDS = range(int(os.environ.get("QL3_SEED", "0")), 10**9)[:300 if os.environ.get("QL3_STRESS") == "full" else 12]
RETRY = 4.5  # the longest pause between a wrapper's attempts to connect
PROMISE = T + 5


class Schedule:
    def __init__(self, world):
        self.world, self.chance = world, world.chance
        self.dead, self.presumed, self.history = set(), set(), []
        self.cut_off_until = {}  # the hosts that have trouble of their own
        self.witness = world.start(patience=T, route=self.chance.choice(["direct", "pooler"]))
        routes = ["direct", "proxy", self.witness.route]
        self.jobs = {world.start(self.chance.choice(["polls", "sleeps", "locks"]), T, route=self.chance.choice(routes)).take(job): job
                     for job in range(self.chance.randint(2, 4))}
        world.on_news = self.check_presumptions

    def require(self, condition, rule):
        assert condition, f"{rule}; after {', '.join(self.history)}"

    def check_presumptions(self):
        world = self.world
        standing = set(world.rows(f"SELECT host, presumed_by, presumed_at FROM {HOME}_incarnations WHERE presumed_at IS NOT NULL"))
        for tag, rule, _ in standing - self.presumed:
            host = next(each for each in world.hosts if each.tag == tag)
            self.require(host.is_paused or world.now < self.cut_off_until.get(host, 0), "trouble that the witness shares is no death")
            if rule == "closed":
                self.require(host.route == "direct" and not host.session and not host.worker_sessions and world.now - host.reported_at >= 7,
                             "closed needs direct sessions that have been gone for 7 s")
            else:
                last_sign = max([host.reported_at, *(each["used"] for each in host.worker_sessions)])
                self.require(world.now - last_sign >= T - 0.01, "silent needs the whole time without a report or a statement")
        self.presumed |= standing

    # Each event lasts until it is resumed after its yield.

    def outage(self, _):
        self.world.close(self.world.sessions)
        self.world.refusal = "connection"
        yield
        self.world.refusal = None
        self.world.restart()

    def reset(self, _):
        self.world.close(self.world.sessions)
        yield

    def full_server(self, host):
        host.lose_sessions(of_worker=self.chance.random() < 0.5)
        others = self.world.fill()
        yield
        self.world.close(others)

    def logins_rejected(self, host):
        host.lose_sessions()
        self.world.refusal = "login"
        yield
        self.world.refusal = None

    def pooler_down(self, _):
        self.world.is_pooler_down = True
        for host in self.world.hosts:
            if host.route == "pooler":
                host.lose_sessions()
        yield
        self.world.is_pooler_down = False

    def pause(self, host):
        host.pause()
        yield
        host.resume()
        self.cut_off_until[host] = self.world.now + RETRY

    def cut_off(self, host):
        host.refuse()
        host.lose_sessions(of_worker=self.chance.random() < 0.5)
        self.cut_off_until[host] = float("inf")
        yield
        host.refuse(None)
        self.cut_off_until[host] = self.world.now + RETRY

    def death(self, host):
        self.chance.choice([host.vanish, host.pause])()
        self.dead.add(host)
        yield

    def play(self):
        world, chance = self.world, self.chance
        events = chance.choices([self.outage, self.reset, self.full_server, self.logins_rejected, self.pooler_down, self.pause, self.cut_off], k=4)
        events.insert(chance.randint(0, 4), self.death)
        for event in events:
            host = chance.choice([each for each in self.jobs if each not in self.dead])
            seconds = chance.choice([1, 5, 12, 25, 45]) * chance.uniform(0.8, 1.2)
            self.history.append(f"{event.__name__} (host {self.jobs[host]}, {host.route}, {seconds:.0f} s)")
            for _ in event(host):
                world.wait(seconds)
            world.wait(chance.choice([0, 1, 6]))

        # A host that is lost after its worker has outlived its wrapper waits until the server closes its sessions.
        for host in self.dead:
            if any(each["used"] > host.reported_at + 10 or host.reported_at < world.started for each in host.worker_sessions):
                host.lose_sessions()

        def is_recovered():
            return all(self.jobs[host] in world.requeued for host in self.dead)
        world.wait(RETRY + PROMISE, is_recovered)
        self.require(is_recovered(), "a dead worker's job is requeued in the promised time once the trouble is over")
        world.wait(RETRY)
        for host, job in self.jobs.items():
            self.require(host in self.dead or host.is_killed == (job in world.requeued), "a worker is killed exactly if it has lost its job")


@case(variants=[(seed,) for seed in SEEDS])
def random_events(world, seed):
    world.chance.seed(seed)
    Schedule(world).play()
