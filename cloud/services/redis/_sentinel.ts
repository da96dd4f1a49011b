/**
 * A Sentinel that polls a primary and its replicas, and replaces a primary that stays silent.
 *
 * It holds no election with other Sentinels. They agree all the same: each picks the same replica, and each follows
 * a change of roles that it finds. As in Redis, each subscribes to a channel of every server, so the number of
 * subscribers tells whether enough of them are running.
 */
import { messageOf } from "../../../_internal/message_of.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import { deadline, sleep, systemClock } from "../../../_internal/time.ts";
import {
  announceSwitch,
  becomeSentinel,
  ENGINES,
  type SentinelView,
  type Watched,
} from "../../../servers/redis/internal.ts";
import { type RedisServer, RespErrorReply } from "../../../servers/redis/mod.ts";
import { utf8ByteString } from "../../../servers/redis/internal.ts";
import type { WatchedPrimary } from "./definition.ts";
import { OwnUse, RedisSession } from "./_session.ts";

interface Address {
  readonly hostname: string;
  readonly port: number;
}

/** The parts of its service that a Sentinel needs. */
export interface SentinelHost {
  /** Returns where a `host:port` of the settings is dialled. */
  locate(address: string): Address;
  log(message: string): void;
}

const DEFAULT_DOWN_AFTER_MS = 30_000;
const POLL_MS = 500;
const TIMEOUT_MS = 2_000;
const HELLO_CHANNEL = "__sentinel__:hello";
/** The polls for which a server is left in a wrong role, since another Sentinel may be changing the roles. */
const PATIENCE_POLLS = 6;

/** A server of a set, as its last reply to `INFO` describes it. */
class Node implements Watched {
  readonly hostname: string;
  /** The port on which it listens. It may be dialled through another. */
  port: number;
  readonly dialled: Address;
  info: ReadonlyMap<string, string> = new Map();
  /** Whether it has answered the last poll. */
  isUp = false;
  isDown = false;
  lastGoodMs: number = systemClock.monotonic();
  pollsInWrongRole = 0;
  /** This Sentinel's subscription. */
  presence: RedisSession | undefined;
  /** The Sentinels that it has, this one included. */
  sentinelCount = 0;

  constructor(address: Address) {
    this.hostname = address.hostname;
    this.port = address.port;
    this.dialled = address;
  }

  get runId(): string {
    return this.info.get("run_id") ?? "";
  }

  get isPrimary(): boolean {
    return this.isUp && this.info.get("role") === "master";
  }

  get isLinked(): boolean {
    return this.isUp && this.info.get("master_link_status") === "up";
  }

  get priority(): number {
    return Number(this.info.get("slave_priority") ?? 100);
  }

  get offset(): number {
    return Number(this.info.get("slave_repl_offset") ?? 0);
  }

  /** The address of its primary. */
  get followed(): Address {
    return {
      hostname: this.info.get("master_host") ?? "",
      port: Number(this.info.get("master_port")),
    };
  }

  isAt({ hostname, port }: Address): boolean {
    return hostname === this.hostname && (port === this.port || port === this.dialled.port);
  }
}

/** Redis' order: the lowest priority, then the most data, then the lowest run ID. */
function byFitness(a: Node, b: Node): number {
  return a.priority - b.priority || b.offset - a.offset || (a.runId < b.runId ? -1 : 1);
}

/** A primary and its replicas. */
class WatchedSet implements SentinelView {
  readonly name: string;
  readonly quorum: number;
  /** The most Sentinels that have run at once. Like Redis, it forgets none. */
  knownSentinels = 1;
  readonly #settings: WatchedPrimary;
  readonly #nodes: Node[];
  readonly #log: (message: string) => void;
  readonly #onSwitch: (from: Node, to: Node) => void;
  readonly #turns = new Mutex();
  #primary: Node;

  constructor(
    settings: WatchedPrimary,
    host: SentinelHost,
    onSwitch: (from: Node, to: Node) => void,
  ) {
    this.name = utf8ByteString(settings.name);
    this.quorum = settings.quorum ?? 1;
    this.#settings = settings;
    this.#primary = new Node(host.locate(settings.address));
    this.#nodes = [this.#primary];
    this.#log = host.log;
    this.#onSwitch = onSwitch;
  }

  primary(): Node {
    return this.#primary;
  }

  replicas(): Node[] {
    return this.#nodes.filter((node) => node !== this.#primary);
  }

  get usableSentinels(): number {
    return Math.max(1, ...this.#nodes.filter(({ isUp }) => isUp).map((node) => node.sentinelCount));
  }

  get hasQuorum(): boolean {
    return this.usableSentinels >= this.quorum && this.usableSentinels > this.knownSentinels / 2;
  }

  failover(): void {
    this.#turns.run(() => this.#promoteFittest());
  }

  /** Polls until the signal aborts. */
  async watch(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#turns.run(() => this.#poll());
      await sleep(POLL_MS, { signal });
    }
    await this.#turns.run(() => {});
    for (const { presence } of this.#nodes) presence?.[Symbol.dispose]();
  }

  async #open({ dialled }: Node, timeoutMs = TIMEOUT_MS): Promise<RedisSession> {
    const { username, password } = this.#settings;
    const login = { ...username && { username }, ...password && { password } };
    return await RedisSession.to({ ...dialled, ...login, ownUse: new OwnUse() }, timeoutMs);
  }

  async #refresh(node: Node): Promise<void> {
    try {
      using session = await this.#open(node);
      node.info = new Map([...await session.info("server"), ...await session.info("replication")]);
      node.isUp = node.info.has("role");
      const [reply] = await session.ask([["PUBSUB", "NUMSUB", HELLO_CHANNEL]]);
      node.sentinelCount = Array.isArray(reply) ? Number(reply[1]) : 0;
    } catch {
      // A server that cannot be asked is down, whatever the reason.
      node.isUp = false;
    }
    if (node.isUp && node.hostname === "127.0.0.1") node.port = Number(node.info.get("tcp_port"));

    const nowMs = systemClock.monotonic();
    if (node === this.#primary ? node.isPrimary : node.isUp) node.lastGoodMs = nowMs;
    node.isDown = nowMs - node.lastGoodMs > (this.#settings.downAfterMs ?? DEFAULT_DOWN_AFTER_MS);
  }

  /** Subscribes again, which finds a connection that has ended. The next poll then opens another. */
  async #showPresence(node: Node): Promise<void> {
    const subscribe = async () => {
      node.presence ??= await this.#open(node, Infinity);
      await node.presence.ask([["SUBSCRIBE", HELLO_CHANNEL]]);
      return true;
    };
    if (await deadline(subscribe().catch(() => false), TIMEOUT_MS, () => false)) return;
    node.presence?.[Symbol.dispose]();
    node.presence = undefined;
  }

  async #discover(address: Address): Promise<void> {
    if (this.#nodes.some((node) => node.isAt(address))) return;
    const found = new Node(address);
    await this.#refresh(found);
    if (found.isUp && !this.#nodes.some(({ runId }) => runId === found.runId)) {
      this.#nodes.push(found);
    }
  }

  async #poll(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => this.#refresh(node)));
    await Promise.all(
      this.#nodes.filter(({ isUp }) => isUp).map((node) => this.#showPresence(node)),
    );
    this.knownSentinels = Math.max(this.knownSentinels, this.usableSentinels);

    const primary = this.#primary;
    if (primary.isPrimary) {
      for (const text of primary.info.values()) {
        const { hostname, port } = /^ip=(?<hostname>[^,]+),port=(?<port>\d+)/.exec(text)?.groups ??
          {};
        if (hostname !== undefined) await this.#discover({ hostname, port: Number(port) });
      }
      return await this.#correctRoles();
    }

    if (primary.isUp) await this.#discover(primary.followed);
    const successor = this.replicas().find(({ isPrimary }) => isPrimary);
    if (successor !== undefined) this.#switchTo(successor);
    else if (primary.isDown && this.hasQuorum) await this.#promoteFittest();
  }

  /** An old primary that comes back, and a replica that has missed a failover, follow the new primary. */
  async #correctRoles(): Promise<void> {
    for (const node of this.replicas()) {
      const isRight = !node.isUp || !node.isPrimary && this.#primary.isAt(node.followed);
      node.pollsInWrongRole = isRight ? 0 : node.pollsInWrongRole + 1;
      if (node.pollsInWrongRole > PATIENCE_POLLS) await this.#assign(node, this.#primary);
    }
  }

  async #promoteFittest(): Promise<void> {
    const [heir] = this.replicas().filter(({ isUp, priority }) => isUp && priority > 0).sort(
      byFitness,
    );
    if (heir === undefined || !await this.#assign(heir, undefined)) return;
    this.#switchTo(heir);
    await Promise.all(
      this.replicas().filter(({ isUp }) => isUp).map((node) => this.#assign(node, heir)),
    );
  }

  #switchTo(node: Node): void {
    const old = this.#primary;
    this.#primary = node;
    this.#log(`The primary of ${this.#settings.name} is now at ${node.hostname}:${node.port}`);
    this.#onSwitch(old, node);
  }

  /** Gives a server a primary or none, and returns whether that has worked. Its clients must then ask again. */
  async #assign(node: Node, primary: Address | undefined): Promise<boolean> {
    const target = primary ? [primary.hostname, String(primary.port)] : ["NO", "ONE"];
    try {
      using session = await this.#open(node);
      const [reply] = await session.ask([
        ["REPLICAOF", ...target],
        ["CLIENT", "KILL", "TYPE", "normal"],
        ["CLIENT", "KILL", "TYPE", "pubsub"],
      ]);
      if (reply instanceof RespErrorReply) throw new Error(reply.message);
      return true;
    } catch (error) {
      this.#log(`Cannot change the role of ${node.hostname}:${node.port}: ${messageOf(error)}`);
      return false;
    }
  }
}

/** Turns a server into a Sentinel, which watches until it is disposed of. */
export function startSentinel(
  server: RedisServer,
  primaries: readonly WatchedPrimary[],
  host: SentinelHost,
): AsyncDisposable {
  const engine = ENGINES.get(server)!;
  const sets = primaries.map((settings) =>
    new WatchedSet(
      settings,
      host,
      (from, to) => announceSwitch(engine, utf8ByteString(settings.name), from, to),
    )
  );
  becomeSentinel(engine, sets);

  const stop = new AbortController();
  const watching = Promise.all(sets.map((set) => set.watch(stop.signal)));
  return {
    async [Symbol.asyncDispose](): Promise<void> {
      stop.abort();
      await watching;
    },
  };
}
