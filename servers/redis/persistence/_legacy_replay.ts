/** Replays a log that may lack deletions. `_missing_deletions.ts` says why, and infers most. */
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { type Clock, systemClock } from "../../../_internal/time.ts";
import { type Command, type CommandTable, keyPositions } from "../_command.ts";
import type { Db } from "../_db.ts";
import { type Deletion, type ExpiredKey, MissingDeletions } from "./_missing_deletions.ts";
import { isWellFormed, type Mender, requestsOf } from "./aof_reader.ts";

/** The parts of the engine that the replay needs. */
export interface LegacyHost {
  readonly now: number;
  readonly clock: Clock;
  loading: boolean;
  readonly commands: CommandTable;
  readonly dbs: readonly Db[];
}

function expiredKeysOf({ dbs, now }: LegacyHost): ExpiredKey[] {
  return dbs.flatMap(({ index, expires }) =>
    expires.keys.map((key) => ({ db: index, key, deadlineMs: expires.get(key)! }))
      .filter(({ deadlineMs }) => deadlineMs <= now)
  );
}

/** Returns a time after the last write to a log whose base was written at `baseMs`. */
export function endOfLog({ clock, now }: LegacyHost, path: string, baseMs: number): number {
  const modifiedMs = Deno.statSync(path).mtime?.getTime() ?? now;
  // An archive may have reset the file's time, and a test's clock has nothing to do with it.
  const isPlausible = clock === systemClock && modifiedMs >= baseMs && modifiedMs < now;
  return (isPlausible ? modifiedMs : now) + 1;
}

function* commandsOf(engine: LegacyHost, log: Uint8Array): Generator<[Command, string[]]> {
  const { commands } = engine;
  // The commands of later versions are found only during a load.
  engine.loading = true;
  try {
    for (const args of requestsOf(log)) {
      const command = commands.lookup(commands.resolveStored(args));
      if (command === undefined || !isWellFormed(command, args)) return;
      if (command.name !== "multi" && command.name !== "exec") yield [command, args];
    }
  } finally {
    engine.loading = false;
  }
}

function keysOf(command: Command, args: string[]): string[] {
  return (keyPositions(command, args) ?? []).map((position) => args[position]!);
}

/** Runs a command without some keys, and puts them back if it still fails. */
function succeedsWithout(db: Db, keys: readonly string[], run: () => boolean): boolean {
  const entries = keys.map((key) => ({ key, value: db.dict.get(key)!, expiry: db.expiry(key) }));
  for (const key of keys) db.remove(key);
  if (run()) return true;

  for (const { key, value, expiry } of entries) {
    db.put(key, value);
    if (expiry !== -1) db.setExpiry(key, expiry);
  }
  return false;
}

/** Deletes expired keys of the base where the server that wrote the log had dropped them. */
export class LegacyReplay implements Mender {
  /** The keys that were deleted, and the commands that were skipped. */
  corrections = 0;
  /** Whether the result can differ from the data that the log's writer had. */
  usesExpiredKeys = false;
  readonly #dbs: readonly Db[];
  readonly #deletions = new Map<number, Deletion[]>();
  /** The names of the expired keys, and of the keys that may derive from them. */
  readonly #suspects: Set<string>;
  #position = 0;

  /**
   * @param engine A server that has loaded the base.
   * @param logs The commands of each file.
   * @param endMs A time after the last write to them.
   */
  constructor(engine: LegacyHost, logs: readonly Uint8Array[], endMs: number) {
    const expired = expiredKeysOf(engine);
    this.#dbs = engine.dbs;
    this.#suspects = new Set(expired.map(({ key }) => key));

    const missing = new MissingDeletions(expired);
    for (const log of logs) {
      missing.beginFile();
      for (const [command, args] of commandsOf(engine, log)) {
        missing.read(command, args, keysOf(command, args));
      }
    }

    for (const deletion of missing.conclude(endMs)) {
      getOrInsert(this.#deletions, deletion.position, () => []).push(deletion);
    }
  }

  replay(db: Db, command: Command, args: string[], run: () => boolean): boolean {
    for (const deletion of this.#deletions.get(this.#position++) ?? []) {
      if (this.#dbs[deletion.db]?.remove(deletion.key)) this.corrections++;
    }

    const keys = keysOf(command, args);
    const suspects = keys.filter((key) => this.#suspects.has(key));
    if (suspects.length === 0) return run();

    this.usesExpiredKeys = true;
    for (const key of keys) this.#suspects.add(key);
    if (run()) return true;

    // The command once succeeded, so a key that is in its way had been dropped.
    const present = suspects.filter((key) => db.dict.has(key));
    const choices = [...present.map((key) => [key]), present];
    const isMended = choices.some((choice) => succeedsWithout(db, choice, run));
    // Otherwise it may need data that an earlier correction has deleted.
    if (!isMended && this.corrections === 0) return false;

    this.corrections++;
    return true;
  }
}
