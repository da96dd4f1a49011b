/**
 * Infers the deletions that are missing from a log whose base has no version field.
 *
 * That format does not record the expired keys of the base that were dropped at each start. If a
 * client then created such a key again, a plain replay would apply its writes to the old value,
 * under the old deadline. The log does not say when the server started, but it gives bounds:
 *
 * - Every run begins with a SELECT. One that does not change the database is certainly a restart.
 * - A run started before every deadline that it, or a later run, has set.
 * - Only commands that had an effect are logged. One that needs its key to exist shows that the run
 *   started before that key's deadline in the base.
 *
 * Where the bounds leave it open, the later writes win, as they did when the log was written.
 */
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import type { Command } from "../_command.ts";
import { keyFlags } from "../_key_flags.ts";

/** A key of the base whose deadline has passed. */
export interface ExpiredKey {
  readonly db: number;
  readonly key: string;
  readonly deadlineMs: number;
}

/** A key to delete before the command at a position of the log. */
export interface Deletion {
  readonly position: number;
  readonly db: number;
  readonly key: string;
}

/** The commands from one SELECT to the next. */
interface Section {
  /** The certain restarts so far. */
  readonly restarts: number;
  /** The server that wrote it started before this time. */
  startedBeforeMs: number;
}

/** A command that works with or without the key. If it writes, it creates a missing key. */
interface Use extends Deletion {
  readonly isWrite: boolean;
  readonly section: Section;
  /** The key's deadline at that point, and the certain restarts before it was set. */
  readonly deadlineMs: number;
  readonly restarts: number;
}

/** An expired key of the base, followed through the log. */
interface Trail {
  readonly baseDeadlineMs: number;
  deadlineMs: number;
  restarts: number;
  readonly uses: Use[];
  /** Whether a renewal or a deletion follows the writes, as is normal for a live key. */
  isExplained: boolean;
}

const NEEDS_ITS_KEY = new Set([
  ...["pexpireat", "persist", "rename", "renamenx", "copy", "move", "del", "unlink", "getdel"],
  ...["lpop", "rpop", "lmove", "rpoplpush", "lpushx", "rpushx", "linsert", "lrem", "lset", "ltrim"],
  ...["hdel", "hpexpireat", "hpersist", "srem", "smove", "xdel", "xack", "xclaim", "xsetid"],
  ...["zrem", "zpopmin", "zpopmax", "zremrangebyrank", "zremrangebyscore", "zremrangebylex"],
]);
const REMOVES_ITS_KEYS = new Set(["del", "unlink", "getdel", "mset"]);
const TRANSFERS = new Set(["rename", "renamenx", "copy", "move"]);

/** The word after an option of SET or COPY: empty at the end, undefined without the option. */
function optionOf(args: readonly string[], name: string): string | undefined {
  const at = args.findIndex((word, index) => index > 2 && word.toLowerCase() === name);
  return at < 0 ? undefined : args[at + 1] ?? "";
}

function isWritten({ uses }: Trail): boolean {
  return uses.some((use) => use.isWrite);
}

/** Reads the commands of a log in order, and then tells which deletions it lacks. */
export class MissingDeletions {
  readonly #trails: Trail[] = [];
  readonly #followed = new Map<number, Map<string, Trail>>();
  readonly #sections: Section[] = [{ restarts: 0, startedBeforeMs: Infinity }];
  readonly #certain: Deletion[] = [];
  #db = 0;
  #hasSelected = false;
  #position = -1;

  constructor(expired: readonly ExpiredKey[]) {
    for (const { db, key, deadlineMs } of expired) {
      const trail = { baseDeadlineMs: deadlineMs, deadlineMs, restarts: 0 };
      this.#follow(db, key, { ...trail, uses: [], isExplained: false });
    }
  }

  /** A new file begins with a SELECT even if the server has not restarted. */
  beginFile(): void {
    this.#db = 0;
    this.#hasSelected = false;
  }

  read(command: Command, args: readonly string[], keys: readonly string[]): void {
    const { name } = command;
    this.#position++;
    if (name === "select") return this.#select(Number(args[1]));
    if (name === "flushall") return [...this.#followed.keys()].forEach((db) => this.#flush(db));
    if (name === "flushdb") return this.#flush(this.#db);
    if (name === "swapdb") return this.#swap(Number(args[1]), Number(args[2]));

    const key = keys[0];
    if (key === undefined) return;
    const needsKey = NEEDS_ITS_KEY.has(name);
    // A DEL of several keys is logged if any of them exists.
    if (needsKey && (keys.length === 1 || !REMOVES_ITS_KEYS.has(name))) this.#noteExistence(key);

    if (name === "pexpireat") this.#renew(key, Number(args[2]));
    else if (name === "persist") this.#renew(key, Infinity);
    else if (name === "set") this.#set(key, args);
    else if (name === "setnx" || name === "msetnx") keys.forEach((each) => this.#noteAbsence(each));
    else if (TRANSFERS.has(name)) this.#transfer(name, args);
    else if (REMOVES_ITS_KEYS.has(name)) keys.forEach((each) => this.#end(each));
    else {
      const replaced: string[] = [];
      for (let nth = needsKey ? 1 : 0; nth < keys.length; nth++) {
        const flags = keyFlags(command, nth, args);
        if (flags.includes("OW")) replaced.push(keys[nth]!);
        else this.#noteUse(keys[nth]!, !flags.includes("RO"));
      }
      for (const each of replaced) this.#end(each);
    }
  }

  /** Returns the deletions, given a time after the last write to the log. */
  conclude(endMs: number): Deletion[] {
    let boundMs = endMs;
    for (const section of this.#sections.toReversed()) {
      boundMs = Math.min(boundMs, section.startedBeforeMs);
      section.startedBeforeMs = boundMs;
    }

    const likely = this.#trails.flatMap(({ uses, isExplained }) => {
      const possible = uses.filter((use) => use.deadlineMs < use.section.startedBeforeMs);
      return possible.find((use) => use.section.restarts > use.restarts) ??
        possible.find((use) => use.isWrite && !isExplained) ?? [];
    });
    return [...this.#certain, ...likely];
  }

  get #section(): Section {
    return this.#sections.at(-1)!;
  }

  #trailsIn(db = this.#db): Map<string, Trail> {
    return getOrInsert(this.#followed, db, () => new Map());
  }

  #follow(db: number, key: string, trail: Trail): void {
    this.#trails.push(trail);
    this.#trailsIn(db).set(key, trail);
  }

  #select(db: number): void {
    const restarts = this.#section.restarts + Number(this.#hasSelected && db === this.#db);
    this.#sections.push({ restarts, startedBeforeMs: Infinity });
    this.#db = db;
    this.#hasSelected = true;
  }

  #flush(db: number): void {
    for (const key of this.#trailsIn(db).keys()) this.#end(key, db);
  }

  #swap(first: number, second: number): void {
    const trails = this.#trailsIn(first);
    this.#followed.set(first, this.#trailsIn(second));
    this.#followed.set(second, trails);
  }

  #noteStartBefore(timeMs: number): void {
    if (timeMs < this.#section.startedBeforeMs) this.#section.startedBeforeMs = timeMs;
  }

  /** After a write, the key exists whether or not it was dropped, so that shows nothing. */
  #noteExistence(key: string): void {
    const trail = this.#trailsIn().get(key);
    if (trail && !isWritten(trail)) this.#noteStartBefore(trail.baseDeadlineMs);
  }

  /** Any key can be in the way, since it may have been computed from a dropped one. */
  #noteAbsence(key: string, db = this.#db): void {
    if (this.#trails.length > 0) this.#certain.push({ position: this.#position, db, key });
    this.#end(key, db);
  }

  #noteUse(key: string, isWrite: boolean): void {
    const trail = this.#trailsIn().get(key);
    const section = this.#section;
    const last = trail?.uses.at(-1);
    if (trail === undefined || (last?.section === section && (last.isWrite || !isWrite))) return;

    const { deadlineMs, restarts } = trail;
    const place = { position: this.#position, db: this.#db, key };
    trail.uses.push({ ...place, isWrite, section, deadlineMs, restarts });
  }

  #renew(key: string, deadlineMs: number): void {
    this.#noteStartBefore(deadlineMs);
    const trail = this.#trailsIn().get(key);
    if (trail === undefined) return;
    // Every replay has created the key again by now, so the server has logged its expiry.
    if (isWritten(trail)) return this.#end(key);

    trail.deadlineMs = deadlineMs;
    trail.restarts = this.#section.restarts;
  }

  #set(key: string, args: readonly string[]): void {
    this.#noteStartBefore(Number(optionOf(args, "pxat") ?? Infinity));
    if (optionOf(args, "nx") !== undefined) this.#noteAbsence(key);
    else if (optionOf(args, "keepttl") !== undefined) this.#noteUse(key, true);
    else this.#end(key);
  }

  #transfer(name: string, args: readonly string[]): void {
    const source = args[1]!;
    const target = name === "move" ? source : args[2]!;
    const db = Number(name === "move" ? args[2] : optionOf(args, "db") ?? this.#db);
    if (target === source && db === this.#db) return;

    if (name === "rename" || optionOf(args, "replace") !== undefined) this.#end(target, db);
    else this.#noteAbsence(target, db);

    const trail = this.#trailsIn().get(source);
    if (trail === undefined) return;
    if (name !== "copy") this.#end(source);
    this.#follow(db, target, { ...trail, uses: [...trail.uses], isExplained: false });
  }

  /** Stops following a key that no longer has a deadline from the base. */
  #end(key: string, db = this.#db): void {
    const trail = this.#trailsIn(db).get(key);
    if (trail === undefined) return;

    trail.isExplained = true;
    this.#trailsIn(db).delete(key);
  }
}
