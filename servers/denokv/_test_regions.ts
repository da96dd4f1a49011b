/** A cluster without replicas or a network, for tests of transactions. */
import { randomFractions } from "../../_internal/testing/random.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import { COMMANDS } from "./_commands.ts";
import { compare, EMPTY, holds, textOf } from "./_keys.ts";
import type {
  RegionReadOptions,
  Regions,
  RegionWriteOptions,
  RegionWriter,
  Route,
  RowIterator,
  Timestamp,
} from "./store/contract.ts";
import { rowsOf } from "./store/row_keys.ts";
import { ShardedError } from "./store/sharded_error.ts";

type Row = [row: Uint8Array, value: Uint8Array];

export class MemoryRegions implements Regions {
  readonly clock: Clock;
  readonly rows = new Map<string, Row>();
  /** The commands that were written, by their numbers. */
  readonly written: number[] = [];
  /** Runs in place of a write, which it may delay, repeat, lose or leave unanswered. */
  onWrite: (command: number, apply: () => Uint8Array) => Uint8Array | Promise<Uint8Array> = (
    _,
    apply,
  ) => apply();
  #routes: Route[] = [{ id: 1, version: 1, start: EMPTY, end: EMPTY }];
  #lastTs = 0;
  #safePoint = 0;

  constructor(splits: readonly Uint8Array[] = [], clock: Clock = systemClock) {
    this.clock = clock;
    for (const key of splits) this.split(key);
  }

  split(key: Uint8Array): void {
    this.#routes = this.#routes.flatMap((route) => {
      if (!holds(route, key) || compare(route.start, key) === 0) return route;
      const version = route.version + 1;
      return [{ ...route, version, end: key }, {
        ...route,
        id: this.#routes.length + 1,
        version,
        start: key,
      }];
    });
  }

  readonly random: () => number = randomFractions(1);

  #nextTs(): Timestamp {
    return this.#lastTs = Math.max(this.#lastTs + 1, this.clock.now() * 1_000);
  }

  timestamp(): Promise<Timestamp> {
    return Promise.resolve(this.#nextTs());
  }

  recentTimestamp(maxAgeMs: number): Promise<Timestamp> {
    const isRecent = this.#lastTs > (this.clock.now() - maxAgeMs) * 1_000;
    return isRecent ? Promise.resolve(this.#lastTs) : this.timestamp();
  }

  locate(key: Uint8Array): Promise<Route> {
    return Promise.resolve(this.#routes.find((route) => holds(route, key))!);
  }

  locateBefore(end: Uint8Array): Promise<Route> {
    return Promise.resolve(
      this.#routes.findLast(({ start }) => end.length === 0 || compare(start, end) < 0)!,
    );
  }

  #iterator(
    route: Route,
    from: Uint8Array,
    to: Uint8Array | undefined,
    reverse = false,
  ): RowIterator {
    const own = rowsOf(route);
    const rows = [...this.rows.values()]
      .filter(([row]) =>
        holds({ start: from, end: to ?? EMPTY }, row) &&
        holds({ start: own.from, end: own.to }, row)
      )
      .sort(([a], [b]) => reverse ? compare(b, a) : compare(a, b));
    let at = 0;
    return {
      nextSync: () => rows[at++],
      seek: (target) =>
        at = rows.filter(([row]) => compare(row, target) * (reverse ? -1 : 1) < 0).length,
      [Symbol.dispose]() {},
    };
  }

  #open(route: Route, changes: (() => void)[]): RegionWriter {
    if (!this.#routes.includes(route)) {
      throw new ShardedError("stale_route", "The region was split");
    }
    return {
      span: route,
      safePoint: this.#safePoint,
      get: (row) => this.rows.get(textOf(row))?.[1],
      rows: (from, to, reverse) => this.#iterator(route, from, to, reverse),
      put: (row, value) => changes.push(() => this.rows.set(textOf(row), [row, value])),
      delete: (row) => changes.push(() => this.rows.delete(textOf(row))),
      raiseSafePoint: (ts) => changes.push(() => this.#safePoint = Math.max(this.#safePoint, ts)),
    };
  }

  /** Runs a command on the first region, and keeps its writes. */
  within<Result>(command: (region: RegionWriter) => Result): Result {
    const changes: (() => void)[] = [];
    const result = command(this.#open(this.#routes[0]!, changes));
    for (const change of changes) change();
    return result;
  }

  async read(
    route: Route,
    request: Uint8Array,
    _?: RegionReadOptions,
  ): Promise<{ response: Uint8Array; index: number }> {
    await undefined;
    return { response: COMMANDS.read(this.#open(route, []), request), index: this.written.length };
  }

  async write(
    route: Route,
    request: Uint8Array,
    options?: RegionWriteOptions,
  ): Promise<Uint8Array> {
    return await this.onWrite(request[0]!, () => {
      const changes: (() => void)[] = [];
      const response = COMMANDS.apply(
        this.#open(route, changes),
        request,
        options?.stamp ? this.#nextTs() : 0,
      );
      for (const change of changes) change();
      this.written.push(request[0]!);
      return response;
    });
  }

  holdSafePoint(): Promise<boolean> {
    return Promise.reject(new Error("A cluster in memory takes no holds"));
  }

  advanceSafePoint(timestamp: Timestamp): Promise<Timestamp> {
    return Promise.resolve(timestamp);
  }
}
