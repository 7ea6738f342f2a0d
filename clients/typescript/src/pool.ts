// pg.Pool serves requests in order, so a burst of claims would delay the heartbeats and outcomes of running actions.
import type { Connection } from "./connection";

const IDLE_MS = 10_000;
const GROWTH_PAUSE_MS = 1000;

interface Waiter {
  resolve: (connection: Connection) => void;
  reject: (error: unknown) => void;
  timer: NodeJS.Timeout;
}

export class Pool {
  readonly #open = new Set<Connection>();
  readonly #idle: Connection[] = [];
  readonly #urgent = new Set<Waiter>();
  readonly #ordinary = new Set<Waiter>();
  #opening = 0;
  #growsAt = 0;
  #keepsIdle = true;

  constructor(private readonly connect: () => Promise<Connection>, private readonly size: number) {}

  acquire(isUrgent: boolean, timeoutMs: number): Connection | Promise<Connection> {
    const idle = this.#idle.pop();
    if (idle) {
      idle.socket.ref();
      return idle;
    }
    return new Promise((resolve, reject) => {
      const queue = isUrgent ? this.#urgent : this.#ordinary;
      const expire = (): void => {
        queue.delete(waiter);
        reject(new Error("no database connection became available in time"));
      };
      const waiter = { resolve, reject, timer: setTimeout(expire, timeoutMs) };
      queue.add(waiter);
      this.#grow();
    });
  }

  release(connection: Connection): void {
    if (connection.socket.destroyed) return this.discard(connection);
    const waiter = this.#nextWaiter();
    if (waiter) return waiter.resolve(connection);
    if (!this.#keepsIdle) return this.discard(connection);
    connection.socket.unref();
    this.#idle.push(connection);
  }

  discard(connection: Connection): void {
    if (!this.#open.delete(connection)) return;
    const index = this.#idle.indexOf(connection);
    if (index >= 0) this.#idle.splice(index, 1);
    connection.close();
    this.#growsAt = 0;
    this.#grow();
  }

  /** Calls in progress can still connect, so no outcome is lost. */
  close(): void {
    this.#keepsIdle = false;
    for (const connection of [...this.#idle]) this.discard(connection);
  }

  #nextWaiter(): Waiter | undefined {
    const queue = this.#urgent.size > 0 ? this.#urgent : this.#ordinary;
    const [waiter] = queue;
    if (!waiter) return undefined;
    queue.delete(waiter);
    clearTimeout(waiter.timer);
    return waiter;
  }

  #grow(): void {
    const isNeeded = this.#urgent.size + this.#ordinary.size > this.#opening;
    if (isNeeded && this.#open.size + this.#opening < this.size && performance.now() >= this.#growsAt) void this.#add();
  }

  async #add(): Promise<void> {
    this.#opening++;
    try {
      const connection = await this.connect();
      this.#open.add(connection);
      connection.socket.on("close", () => this.discard(connection));
      connection.socket.setTimeout(IDLE_MS).on("timeout", () => {
        if (this.#idle.includes(connection)) this.discard(connection);
      });
      this.release(connection);
    } catch (error) {
      if (this.#open.size > 0 || this.#opening > 1) {
        // At a connection limit, the waiters share the connections that the server has allowed.
        this.#growsAt = performance.now() + GROWTH_PAUSE_MS;
      } else {
        this.#growsAt = 0;
        for (let waiter = this.#nextWaiter(); waiter; waiter = this.#nextWaiter()) waiter.reject(error);
      }
    }
    this.#opening--;
    this.#grow();
  }
}
