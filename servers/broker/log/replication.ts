import type { WritableLog } from "./log.ts";
import { BrokerLogError } from "./log_error.ts";
import type { LogStore } from "./log_store.ts";

/** Answers another broker's call. The caller sees only the message of an error. */
export type CallHandler = (request: Uint8Array, from: number) => Promise<Uint8Array>;

/**
 * The logs of a cluster, as one of its brokers sees them. Every broker has a copy of every log, and
 * one of them leads it. Logs whose names are equal up to a `#` form a group, with one leader and one
 * order of appends: `queue:7` and `queue:7#acks`. The name of a removed group is never used again.
 */
export interface Replication {
  /** This broker's copies, to read. A follower's copy has committed records only, and may lag. */
  readonly store: LogStore;
  /** This broker's id. */
  readonly self: number;
  /** The ids of all brokers. */
  readonly members: readonly number[];
  /**
   * Takes part in a log's group. Every broker calls it for each log it learns of, at every start.
   * `firstLeader` leads a new group if it is up; by default the name decides.
   */
  join(name: string, firstLeader?: number): void;
  /** Leaves a log's group, and deletes this broker's copies of its logs. Every broker calls it. */
  remove(name: string): Promise<void>;
  /** Returns the id of the broker that leads a log, if one is known. */
  leader(name: string): number | undefined;
  /**
   * Returns a log if this broker leads it and has all that earlier leaders wrote. It is the same
   * object until its `signal` aborts.
   */
  writable(name: string): WritableLog | undefined;
  /**
   * Resolves when this broker's copies of a log's group have all that was acknowledged before the
   * call. A leader that has been replaced knows so by then. Rejects if no majority answers.
   */
  catchUp(name: string): Promise<void>;
  /**
   * Calls `listener` with a group's name when `leader()` or `writable()` has changed for it, which
   * never happens on a single broker. Returns the function that stops that.
   */
  onLeader(listener: (group: string) => void): () => void;
  /** Answers the calls to a service. */
  handle(service: string, handler: CallHandler): void;
  /** Calls a service of a broker, which may be this one. After a rejection it may have run or not. */
  call(member: number, service: string, request: Uint8Array): Promise<Uint8Array>;
}

/** Returns the name of a log's group. */
export function groupOf(name: string): string {
  return name.split("#", 1)[0]!;
}

/** The {@linkcode Replication} of a single broker, which has the id 1 and leads every log. */
export function standalone(store: LogStore): Replication {
  const handlers = new Map<string, CallHandler>();
  return {
    store,
    self: 1,
    members: [1],
    join() {},
    // deno-lint-ignore require-await
    remove: async (name) => store.deleteGroup(groupOf(name)),
    leader: () => 1,
    writable: (name) => store.log(name),
    catchUp: () => Promise.resolve(),
    onLeader: () => () => {},
    handle: (service, handler) => void handlers.set(service, handler),
    call: (_member, service, request) =>
      handlers.get(service)?.(request, 1) ??
        Promise.reject(new BrokerLogError("unsupported", `Cannot call ${service}: it is unknown`)),
  };
}
