/**
 * Reads of different callers that share one write to one connection. Each has its own Sync, and so
 * its own transaction, snapshot, settings and error.
 *
 * A group that is late is broken up. The read that the server is running stays, and the others are
 * displaced: their callers send them again, alone. The server still comes to the first copies,
 * whose results are dropped, which is why only reads without any effect may join.
 */
import { immediate, systemClock, type Timer } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/active_trace.ts";
import { abortedError } from "../base/deadline.ts";
import type { BasicConnection, QueryOptions } from "./basic_connection.ts";
import { ConnectionLostError, PostgresError } from "./errors.ts";
import type { Operation, QueryResult } from "./operations.ts";
import { QUICK_MS, type ReadHistory } from "./_quick_reads.ts";

/** How often the groups in progress are looked at. */
const WATCH_MS = 5;
/** The age at which a group is broken up even if its answers keep coming. */
const MAX_GROUP_MS = 40;
/** How long dropped reads may keep their connection before they are cancelled. */
export const CANCEL_DROPPED_AFTER_MS = 100;

/** Stands for the result of a read that its caller has to send again. */
export const DISPLACED = Symbol("displaced");

interface Member {
  readonly history: ReadHistory;
  readonly operation: Operation | undefined;
  /** Missing once its caller has stopped waiting for it. */
  displace: (() => void) | undefined;
}

/** One group, which holds its connection until the server has answered all of its reads. */
export class ReadGroup {
  readonly #connection: BasicConnection;
  readonly #onEnd: () => void;
  readonly #members: Member[] = [];
  #size = 0;
  #expectedMs = 0;
  /** The reads without an answer. The group itself counts as one until it is sent. */
  #unanswered = 1;
  #sentMs: number | undefined;
  /** The operation that was running when it was last found to be late. */
  #suspect: Operation | undefined;
  #isBrokenUp = false;
  /** The dropped read that is being waited for or cancelled, once no caller is left. */
  #obstacle: { member: Member; sinceMs: number; cancelAtMs: number } | undefined;
  #isLost = false;

  /** Starts a group, which is sent at the end of this turn of the event loop. */
  constructor(connection: BasicConnection, onEnd: () => void) {
    this.#connection = connection;
    this.#onEnd = onEnd;
    connection.hold();
    immediate(() => {
      this.#sentMs = systemClock.now();
      connection.sendHeld();
      this.#countAnswer();
    });
  }

  /** Takes a place if one is left. Nothing joins a group that has been sent. */
  reserve(expectedMs: number, maxSize: number): boolean {
    if (this.#sentMs !== undefined || this.#connection.closed) return false;
    if (this.#size >= maxSize || this.#expectedMs + expectedMs > QUICK_MS) return false;

    this.#size++;
    this.#expectedMs += expectedMs;
    return true;
  }

  /** Runs a read that has a place, in the turn in which it took it. Its signal only drops it. */
  query<Row>(
    history: ReadHistory,
    parameters: readonly unknown[] | undefined,
    options: QueryOptions | undefined,
  ): Promise<QueryResult<Row> | typeof DISPLACED> {
    return new Promise((resolve, reject) => {
      const { text } = history;
      const signal = options?.signal;
      if (signal?.aborted) return reject(abortedError("The query", signal.reason, text));

      const abort = () => {
        leave();
        reject(abortedError("The query", signal!.reason, text));
      };
      const leave = () => {
        member.displace = undefined;
        signal?.removeEventListener("abort", abort);
      };
      const displace = () => {
        leave();
        resolve(DISPLACED);
      };
      signal?.addEventListener("abort", abort);

      const connection = this.#connection;
      const before = connection.lastQueued;
      const how = signal === undefined ? options : { ...options, signal: undefined };
      const result = connection.asLast(connection.query<Row>(text, parameters, how));
      // A read whose options are refused queues nothing.
      const operation = connection.lastQueued === before ? undefined : connection.lastQueued;
      const member: Member = { history, operation, displace };
      this.#members.push(member);
      this.#unanswered++;

      result.then((value) => {
        leave();
        this.#countAnswer();
        resolve(value);
      }, (error) => {
        leave();
        this.#countAnswer();
        if (this.#isBystander(error)) resolve(DISPLACED);
        else reject(error);
      });
    });
  }

  /** The end of a connection is the error of the read that was running, which fails first. */
  #isBystander(error: unknown): boolean {
    const isLoss = error instanceof ConnectionLostError;
    const isBystander = isLoss && this.#isLost;
    this.#isLost ||= isLoss || (error instanceof PostgresError && error.severity === "FATAL");
    return isBystander;
  }

  #countAnswer(): void {
    if (--this.#unanswered > 0) return;

    const eachMs = (systemClock.now() - this.#sentMs!) / this.#members.length;
    if (!this.#isBrokenUp) { for (const { history } of this.#members) history.record(eachMs); }
    this.#onEnd();
  }

  /** Breaks the group up if it is late. */
  check(nowMs: number): void {
    const { running } = this.#connection;
    const ageMs = Math.abs(nowMs - (this.#sentMs ?? nowMs));
    if (running === undefined || ageMs < QUICK_MS) return;

    // The program may have been too busy to read the answers, so one look proves nothing.
    const suspect = this.#suspect;
    this.#suspect = running;
    if (suspect !== running && (suspect === undefined || ageMs < MAX_GROUP_MS)) return;

    this.#isBrokenUp = true;
    // A read whose statement was out of date goes to the back, so the order tells nothing.
    const leader = this.#members.find(({ operation }) => operation === running);
    leader?.history.forget();
    for (const member of this.#members) if (member !== leader) member.displace?.();
    if (leader !== undefined && leader.displace === undefined) this.#remove(leader, nowMs);
  }

  /** Cancels a dropped read. Only such reads are left, so a late request cannot hit a caller's. */
  #remove(member: Member, nowMs: number): void {
    if (this.#obstacle?.member !== member) {
      const patienceMs = this.#obstacle === undefined ? CANCEL_DROPPED_AFTER_MS : 0;
      this.#obstacle = { member, sinceMs: nowMs + patienceMs, cancelAtMs: nowMs + patienceMs };
    }
    if (nowMs < this.#obstacle.cancelAtMs) return;

    // On a connection that the network has dropped, a cancellation gets no response either.
    const connection = this.#connection;
    if (nowMs - this.#obstacle.sinceMs > connection.cancelTimeoutMs) return connection.destroy();
    if (connection.cancelling !== undefined) return;

    // The server ignores a request that overtakes the statement, as in a pooler's queue.
    this.#obstacle.cancelAtMs = nowMs + CANCEL_DROPPED_AFTER_MS;
    connection.cancelRunning();
  }
}

/** The groups of a pool. One timer watches them all, and runs only while there are any. */
export class ReadGroups {
  readonly #maxSize: number;
  readonly #groups = new Set<ReadGroup>();
  #newest: ReadGroup | undefined;
  #timer: Timer | undefined;

  constructor(maxSize: number) {
    this.#maxSize = maxSize;
  }

  /** How many groups are in progress. */
  get size(): number {
    return this.#groups.size;
  }

  /** Takes a place in this turn's group, if it has room and the read still counts as quick. */
  join({ expectedMs = Infinity }: ReadHistory): ReadGroup | undefined {
    return this.#newest?.reserve(expectedMs, this.#maxSize) ? this.#newest : undefined;
  }

  /** Starts a group on a connection that nobody uses, until `onEnd` is called. */
  start(connection: BasicConnection, onEnd: () => void): void {
    const group = new ReadGroup(connection, () => {
      this.#groups.delete(group);
      if (this.#newest === group) this.#newest = undefined;
      onEnd();
    });
    this.#groups.add(group);
    this.#newest = group;
    if (this.#timer === undefined) this.#watch();
  }

  #watch(): void {
    this.#timer = outsideTrace(() =>
      systemClock.after(WATCH_MS, () => {
        this.#timer = undefined;
        const nowMs = systemClock.now();
        for (const group of this.#groups) group.check(nowMs);
        if (this.#groups.size > 0) this.#watch();
      })
    );
  }

  /** Stops the timer. */
  close(): void {
    this.#timer?.cancel();
  }
}
