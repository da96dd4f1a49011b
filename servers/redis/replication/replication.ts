/** A server's role: following a primary, promotion, `FAILOVER`, and clients that wait for replicas. */
import { sleep, systemClock } from "../../../_internal/time.ts";
import { outsideTrace } from "../../../_internal/trace/tracer.ts";
import type { Blocking } from "../_blocking.ts";
import type { Blocked, Client } from "../_client.ts";
import type { Effect, Effects } from "../_effects.ts";
import type { Pause } from "../_pause.ts";
import { randomId } from "./history.ts";
import { type LinkHost, type PrimaryAddress, PrimaryLink } from "./primary_link.ts";

const UNBLOCKED =
  "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)";

/** The arguments of `FAILOVER`. */
export interface Failover {
  /** The replica that takes over; by default the first that has everything. */
  target: PrimaryAddress | undefined;
  /** When to give up, by the monotonic clock. */
  deadlineMs: number;
  /** Whether the target takes over at the deadline even if it lacks writes. */
  force: boolean;
}

/** The parts of the engine that a change of role needs. */
export interface ReplicationHost extends LinkHost {
  isReplica: boolean;
  readonly blocking: Pick<Blocking, "block" | "release">;
  readonly effects: Pick<Effects, "feed" | "flush" | "pending" | "sink">;
  readonly pause: Pick<Pause, "holdsWrites" | "isActive" | "isRequested">;
}

/** The role of a server. */
export class Replication {
  /** The link to the primary, on a replica. */
  link: PrimaryLink | undefined;
  #failover: Failover | undefined;
  /** The database that the stream had selected in the snapshot that was loaded at the start. */
  #restoredDb = 0;
  #stopped: Promise<unknown> = Promise.resolve();
  readonly #waiting = new Map<Client, { blocked: Blocked; isDone(): boolean }>();

  /** @param engine The server's state. */
  constructor(readonly engine: ReplicationHost) {}

  /** The state of `FAILOVER`, by the names of `INFO`. */
  get failoverState(): "no-failover" | "waiting-for-sync" | "failover-in-progress" {
    if (this.#failover === undefined) return "no-failover";
    return this.link === undefined ? "waiting-for-sync" : "failover-in-progress";
  }

  /** Whether this is a replica that has lost its primary and may not serve its data meanwhile. */
  get isStale(): boolean {
    return this.link !== undefined && this.link.state !== "connected" &&
      !this.engine.config.yes("replica-serve-stale-data");
  }

  /** Starts to follow the primary that the configuration names, if any. */
  start(): void {
    const [hostname, port] = this.engine.config.text("replicaof").split(" ");
    if (hostname) this.follow({ hostname, port: Number(port) });
  }

  /** Makes this server a replica. It keeps its history, in case the new primary can continue it. */
  follow(address: PrimaryAddress, onHandover?: (isDone: boolean) => void): void {
    const { engine } = this;
    const db = this.link?.db ?? this.#restoredDb;
    this.#stopLink();
    // A transaction that has written and then changes the role: the stream must not lack those writes.
    engine.effects.flush();
    engine.followers.flush();
    engine.effects.feed = null;
    engine.isReplica = true;
    engine.config.set("replicaof", `${address.hostname} ${address.port}`);
    for (const client of engine.clients.values()) {
      if (client.blocked === null) continue;
      client.blocked.command.failed++;
      engine.blocking.release(client);
      client.error(UNBLOCKED);
      client.closing = true;
    }
    engine.log("notice", `Connecting to the primary at ${address.hostname}:${address.port}`);
    this.link = outsideTrace(() => new PrimaryLink(engine, address, db, onHandover));
  }

  /** Makes this server a primary. */
  promote(): void {
    const { engine } = this;
    if (this.link === undefined) return;
    this.#stopLink();
    engine.isReplica = false;
    engine.config.set("replicaof", "");
    engine.followers.history.shift(randomId());
    engine.followers.disconnect();
    engine.followers.produce();
    engine.log("notice", "No longer following a primary");
  }

  #stopLink(): void {
    this.link?.stop();
    this.#stopped = Promise.all([this.#stopped, this.link?.finished]).then(() => {});
    this.link = undefined;
  }

  /** Pauses writes, and swaps roles with a replica once it has caught up. */
  beginFailover(failover: Failover): void {
    this.#failover = failover;
    this.engine.pause.holdsWrites = true;
    this.engine.followers.requestAcks();
  }

  /** Ends a `FAILOVER`; unless it is done, this server is the primary again. */
  endFailover(isDone: boolean): void {
    this.#failover = undefined;
    this.engine.pause.holdsWrites = false;
    if (!isDone) this.promote();
    this.engine.log("notice", isDone ? "FAILOVER succeeded" : "FAILOVER aborted");
  }

  #advanceFailover(): void {
    if (this.#failover === undefined || this.link !== undefined) return;
    const { target, deadlineMs, force } = this.#failover;
    const { followers } = this.engine;
    const ready = followers.list().find(({ ip, port, state, offset }) =>
      state === "online" && offset >= followers.offset &&
      (target === undefined || (ip === target.hostname && port === target.port))
    );
    if (ready === undefined && systemClock.monotonic() < deadlineMs) return;
    if (ready === undefined && !force) return this.endFailover(false);
    const address = target ?? { hostname: ready!.ip, port: ready!.port };
    this.follow(address, (isDone) => this.endFailover(isDone));
  }

  /** Blocks a client until a condition on the replicas holds or the time is over, and then replies. */
  wait(client: Client, timeoutMs: number, isDone: () => boolean, reply: () => void): void {
    if (isDone() || client.inExec) return reply();
    this.engine.blocking.block(client, [], timeoutMs, () => false, reply);
    this.#waiting.set(client, { blocked: client.blocked!, isDone });
    this.engine.followers.requestAcks();
  }

  /** Goes on with what waits for replicas. */
  advance(): void {
    for (const [client, { blocked, isDone }] of this.#waiting) {
      if (client.blocked === blocked) {
        if (!isDone()) continue;
        this.engine.blocking.release(client);
        blocked.timedOut();
      }
      this.#waiting.delete(client);
    }
    this.#advanceFailover();
  }

  /** Runs the periodic work. */
  tick(): void {
    this.link?.tick();
    // A ping would move the offset that a failover or a shutdown waits for.
    this.engine.followers.tick(!this.engine.pause.isActive);
    this.advance();
  }

  /** Returns the fields with which a snapshot records its place in the stream. */
  snapshotFields(): [string, string][] {
    const { followers, running, effects, applying } = this.engine;
    // In the middle of a write, as with FLUSHALL, the data is ahead of the offset.
    const isBetweenWrites = !applying && !running.writes && effects.pending.length === 0;
    if (!followers.history.isActive || !isBetweenWrites) return [];
    return [
      ["repl-stream-db", String(this.link?.db ?? followers.selectedDb)],
      ["repl-id", followers.history.id],
      ["repl-offset", String(followers.offset)],
    ];
  }

  /** Takes up the stream where the snapshot that was loaded at the start left it. */
  restore(fields: ReadonlyMap<string, string>, deletions: readonly Effect[]): void {
    const { followers, isReplica } = this.engine;
    const id = fields.get("repl-id") ?? "";
    const offset = Number(fields.get("repl-offset"));
    if (!/^\w{40}$/.test(id) || !Number.isSafeInteger(offset)) return;
    followers.history.begin(id, offset);
    this.#restoredDb = Number(fields.get("repl-stream-db") ?? 0);
    if (isReplica) return;
    followers.history.shift(randomId());
    followers.produce();
    for (const deletion of deletions) followers.append([deletion]);
  }

  /** Gives replicas up to `shutdown-timeout` to catch up, while writes are paused. */
  async drain(): Promise<void> {
    const { followers, config, pause } = this.engine;
    const untilMs = systemClock.monotonic() + config.number("shutdown-timeout") * 1000;
    const mustWait = (): boolean =>
      systemClock.monotonic() < untilMs &&
      followers.count((each) => each.acknowledges && each.offset < followers.writtenOffset) > 0;
    if (mustWait()) followers.requestAcks();
    followers.flush();
    while (mustWait()) {
      pause.holdsWrites = true;
      await sleep(5);
    }
    pause.holdsWrites = this.#failover !== undefined;
  }

  /** Ends the link at once, and resolves when that and the sending of snapshots have stopped. */
  async close(): Promise<void> {
    this.#stopLink();
    await Promise.all([this.#stopped, this.engine.followers.sending]);
  }
}
