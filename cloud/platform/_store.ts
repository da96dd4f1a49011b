import { Mutex } from "../../_internal/sync/mutex.ts";
import { WaitList } from "../../_internal/sync/wait_list.ts";
import { immediate, sleep, systemClock, timeoutSignal } from "../../_internal/time.ts";
import type { Comparison, EtcdClient, KeyValue, Step } from "../../servers/etcd/client.ts";
import type { Member } from "./contract.ts";
import { type Action, type Change, put, State, STATE_FORMAT } from "./control/state.ts";
import { PlatformError } from "./platform_error.ts";

export const RETRY_MS = 100;
const WRITE_TIMEOUT_MS = 3_000;
const UPDATE_TIMEOUT_MS = 15_000;

/** A node's copy of the cluster's state, which follows etcd, and the writes that are guarded by it. */
export class Store {
  /** It changes between turns of the event loop only, and never shows half a transaction. */
  state: State = new State();
  /** Whether the state has been confirmed by a quorum since this node started. */
  isFresh = false;
  readonly #etcd: EtcdClient;
  readonly #prefix: string;
  readonly #name: string;
  readonly #member: Pick<Member, "vanished">;
  readonly #closed: AbortSignal;
  readonly #waiting = new WaitList<void>();
  readonly #updates = new Mutex();
  #arrived: [Change, number][] = [];

  constructor(member: Member, closed: AbortSignal) {
    this.#etcd = member.etcd;
    this.#prefix = member.prefix;
    this.#name = member.name;
    this.#member = member;
    this.#closed = closed;
  }

  #changeOf(kv: KeyValue, isDeleted = false): [Change, number] {
    const key = kv.name.slice(this.#prefix.length);
    return [
      isDeleted || !State.holds(key) ? { key } : { key, value: kv.json() },
      Number(kv.modRevision),
    ];
  }

  /** Reads the whole state: from a quorum, or else as the nearest member of etcd has it. */
  async load(from: "quorum" | "member"): Promise<void> {
    const range = { prefix: this.#prefix },
      bounds = { signal: this.#closed, timeoutMs: WRITE_TIMEOUT_MS };
    const state = new State();
    if (from === "member") {
      for (const kv of await this.#etcd.list(range, { ...bounds, serializable: true })) {
        state.apply(...this.#changeOf(kv));
      }
    } else {
      const { results, revision } = await this.#etcd.transaction({
        then: [{ type: "get", key: range }],
      }, bounds);
      for (const kv of results[0]!) state.apply(...this.#changeOf(kv));
      state.shapeRevision = state.revision = Number(revision);
    }
    const format = state.cluster.get("")?.format ?? STATE_FORMAT;
    if (format !== STATE_FORMAT) {
      throw new PlatformError(
        "unsupported",
        `The cluster's state has format ${format}: upgrade this node`,
      );
    }
    this.state = state;
    this.#arrived = [];
    this.isFresh = from === "quorum";
    this.wake();
  }

  /** Reads the state, and applies changes until the watch fails or the node closes. */
  async follow(): Promise<void> {
    await this.load("quorum");
    const options = { revision: BigInt(this.state.revision + 1), signal: this.#closed };
    for await (const { type, kv } of this.#etcd.watch({ prefix: this.#prefix }, options)) {
      if (this.#arrived.push(this.#changeOf(kv, type === "delete")) > 1) continue;
      immediate(() => {
        for (const change of this.#arrived.splice(0)) this.state.apply(...change);
        this.wake();
      });
    }
  }

  /** Ends every `changed()`, as a change of the state does. */
  wake(): void {
    for (let waiter; (waiter = this.#waiting.shift());) waiter.resolve();
  }

  /** Waits for the next change, or at most for a time. Rejects when the signal aborts or the node closes. */
  async changed(signal?: AbortSignal, timeoutMs = Infinity): Promise<void> {
    const timer = timeoutMs < Infinity
      ? systemClock.after(timeoutMs, () => this.wake())
      : undefined;
    try {
      this.#closed.throwIfAborted();
      await this.#waiting.wait(undefined, signal);
      this.#closed.throwIfAborted();
    } finally {
      timer?.cancel();
    }
  }

  /** Waits until the state has reached a revision. */
  async reach(revision: number): Promise<void> {
    using timeout = timeoutSignal(WRITE_TIMEOUT_MS);
    while (!this.isFresh || this.state.revision < revision) await this.changed(timeout.signal);
  }

  /** Writes without a guard. Every heartbeat and request begins with this, so they end when the folder vanishes. */
  async write({ key, value }: Change, timeoutMs = WRITE_TIMEOUT_MS): Promise<number> {
    const vanished = this.#member.vanished();
    if (vanished) throw vanished;
    return Number(
      await this.#etcd.put(this.#prefix + key, JSON.stringify(value), {
        signal: this.#closed,
        timeoutMs,
      }),
    );
  }

  /** Waits until the state has every write that was acknowledged before the call. */
  async sync(): Promise<void> {
    await this.reach(await this.write({ key: "barrier", value: 0 }));
  }

  /**
   * Writes actions that were planned on the present state, unless a key of theirs has changed since, and waits until
   * the state shows the outcome. Tells whether they were written.
   */
  async commit(actions: readonly Action[], ...conditions: Comparison[]): Promise<boolean> {
    const { guards, changes } = this.state.transaction(actions, this.#name, systemClock.now());
    const { succeeded, revision } = await this.#etcd.transaction({
      if: [
        ...conditions,
        ...guards.map(([key, to]): Comparison => ({
          key: this.#prefix + key,
          target: "mod",
          is: "=",
          to: BigInt(to),
        })),
      ],
      then: changes.map(({ key, value }): Step =>
        value === undefined
          ? { type: "delete", key: this.#prefix + key }
          : { type: "put", key: this.#prefix + key, value: JSON.stringify(value) }
      ),
    }, { signal: this.#closed, timeoutMs: WRITE_TIMEOUT_MS });
    await (succeeded ? this.reach(Number(revision)) : this.sync());
    return succeeded;
  }

  /**
   * Makes a request's change. Requests are ordered across the cluster, since each writes the key `cluster`. `decide`
   * is called again after a conflict or an unknown outcome, so it must return nothing once its change is there.
   */
  update(decide: (state: State) => Action[]): Promise<void> {
    const endMs = systemClock.monotonic() + UPDATE_TIMEOUT_MS;
    return this.#updates.run(async () => {
      for (let mayHaveWritten = false;;) {
        try {
          await this.sync();
          const actions = decide(this.state), cluster = this.state.cluster.get("");
          if (actions.length === 0) return;
          const isOrdered = actions.some(({ changes }) =>
            changes.some(({ key }) => key === "cluster")
          );
          const order = cluster && !isOrdered ? [{ changes: [put("cluster", "", cluster)] }] : [];
          mayHaveWritten = true;
          if (await this.commit([...actions, ...order])) return;
        } catch (cause) {
          this.#closed.throwIfAborted();
          if (cause instanceof PlatformError || cause instanceof TypeError) throw cause;
          if (systemClock.monotonic() < endMs) {
            await sleep(RETRY_MS, { signal: this.#closed });
            continue;
          }
          const outcome = mayHaveWritten
            ? "The change may still take effect"
            : "Nothing was changed";
          const message = `Cannot write to etcd (${
            (cause as Error).message
          }): are most nodes running? ${outcome}`;
          throw new PlatformError("unavailable", message, { cause });
        }
      }
    });
  }
}
