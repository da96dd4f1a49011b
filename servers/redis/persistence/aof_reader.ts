/** Reads the files of an append-only set: commands, after an image where there is one. */
import { Client, type ClientHost } from "../_client.ts";
import { readRdb } from "../rdb/file.ts";
import { RdbError } from "../rdb/reader.ts";
import { RequestParser, RespProtocolError } from "../resp.ts";
import { CommandError, toByteString } from "../data/values.ts";
import { type Memory, sizeOfRequest } from "../_memory.ts";
import type { RedisLogEntry } from "../_log.ts";
import { type Command, type CommandTable, fitsArity } from "../_command.ts";
import type { Config } from "../_config.ts";
import type { Blocking } from "../_blocking.ts";
import type { Db } from "../_db.ts";
import type { Dispatcher } from "../_dispatcher.ts";

/** Whether a file starts with an image. */
export function hasPreamble(bytes: Uint8Array): boolean {
  return bytes.length >= 5 && toByteString(bytes.subarray(0, 5)) === "REDIS";
}

/** A file that ends in the middle of a command, where that is not allowed, or that holds none. */
export class AofError extends Error {
  /** Always `"AofError"`. */
  override readonly name = "AofError";
}

/** A file that is whole, with a command that fails on this server. A repair would not help. */
export class ReplayError extends Error {
  /** Always `"ReplayError"`. */
  override readonly name = "ReplayError";
}

/** Redis' own parameter. Its only value is its default, but only a user who names it gets failures skipped. */
export const SKIP_PARAMETER = "propagation-error-behavior";
const DATABASE_INDEX = /^(?:0|[1-9]\d{0,9})$/;

/** The parts of the engine that replaying a file needs. */
export interface ReplayHost extends ClientHost {
  loading: boolean;
  readonly commands: CommandTable;
  readonly config: Config;
  readonly blocking: Pick<Blocking, "readyKeys">;
  readonly dispatcher: Pick<Dispatcher, "call">;
  readonly memory: Pick<Memory, "checkLoad">;
  log(level: RedisLogEntry["level"], message: string): void;
}

/** Corrects the replay of a log that lacks some changes. */
export interface Mender {
  /** Is given each command in turn. Like `run`, it returns whether the command has succeeded. */
  replay(db: Db, command: Command, args: string[], run: () => boolean): boolean;
}

/** Whether a server can have written this request for a command. */
export function isWellFormed(command: Command, args: readonly string[]): boolean {
  return fitsArity(command, args) && (command.name !== "select" || DATABASE_INDEX.test(args[1]!));
}

/** Returns the way out for data of a database that the server lacks. */
export function adviseDatabases(config: Config, index: number): string {
  const setting = config.yes("cluster-enabled")
    ? 'without "cluster-enabled"'
    : `with the "databases" that it was written with (--databases ${index + 1} or more)`;
  return `it has data of database ${index}, which this server lacks. Start the server ${setting}`;
}

function describeFailure(name: string, reply: string, offset: number): string {
  const reason = reply.slice(0, 200);
  return `'${name}' after byte ${offset} fails with "${reason}". Start the server with the ` +
    "settings that the file was written with. If they are the same, the file may lack a write, as " +
    "after DEBUG POPULATE or a script under REPL_NONE: skip what fails with " +
    `--${SKIP_PARAMETER} ignore, and then run BGREWRITEAOF`;
}

/**
 * Runs the commands of a file from an offset; returns how many bytes are whole.
 *
 * @param mayBeCut Whether the file may end in the middle of a command or of a transaction.
 * @throws {AofError} for damage.
 * @throws {ReplayError} for a command that fails, since all that follow it may then do something else.
 */
export function replayAof(
  engine: ReplayHost,
  bytes: Uint8Array,
  from: number,
  mayBeCut: boolean,
  mender?: Mender,
): number {
  const client = new Client(engine, null);
  let good = from;
  let queue: string[][] | null = null;
  const failures = new Map<string, number>();
  const step = (args: string[]): void => {
    const command = engine.commands.lookup(engine.commands.resolveStored(args));
    if (command === undefined) {
      throw new CommandError(`unknown command '${args[0]!.slice(0, 64)}'`);
    }
    if (!isWellFormed(command, args)) {
      throw new CommandError(`wrong arguments for '${command.fullName}'`);
    }

    engine.memory.checkLoad(sizeOfRequest(args));
    const run = (): boolean => {
      client.errors = 0;
      engine.dispatcher.call(client, command, args);
      return client.errors === 0;
    };
    if (mender ? mender.replay(client.db, command, args, run) : run()) return;

    const { name, fullName } = command;
    if (name === "select") throw new ReplayError(adviseDatabases(engine.config, Number(args[1])));
    if (!engine.config.isGiven(SKIP_PARAMETER)) {
      throw new ReplayError(describeFailure(fullName, client.lastError, good));
    }
    failures.set(fullName, (failures.get(fullName) ?? 0) + 1);
  };
  engine.loading = true;
  try {
    const cursor = new AofCursor(bytes, from);
    for (let args = cursor.next(); args !== null; args = cursor.next()) {
      const name = args[0]!.toLowerCase();
      if (name === "multi") queue = [];
      else if (name === "exec" && queue !== null) {
        for (const each of queue) step(each);
        queue = null;
        good = cursor.at;
      } else if (queue !== null) queue.push(args);
      else {
        step(args);
        good = cursor.at;
      }
    }
    if (good < bytes.length && !mayBeCut) throw new CommandError("unexpected end of file");
    for (const [name, count] of failures) {
      engine.log(
        "warning",
        `The data may be incomplete: '${name}' of the append-only file failed ${count} time(s)`,
      );
    }
    return good;
  } catch (error) {
    if (!(error instanceof RespProtocolError) && !(error instanceof CommandError)) throw error;
    throw new AofError(
      `${error.message} after byte ${good}; repair a copy with redis-check-aof --fix, which drops everything from there`,
      { cause: error },
    );
  } finally {
    engine.loading = false;
    engine.blocking.readyKeys = [];
  }
}

/** Requests of a file of commands, with the offset after each. */
class AofCursor {
  /** Offset after the last request. */
  at: number;
  readonly #bytes: Uint8Array;
  readonly #parser: RequestParser = new RequestParser();
  #fed: number;

  constructor(bytes: Uint8Array, from: number) {
    this.#bytes = bytes;
    this.at = from;
    this.#fed = from;
  }

  /** The next request, or null at the end or in the middle of the last one. */
  next(): string[] | null {
    for (;;) {
      const args = this.#parser.next();
      if (args !== null) {
        this.at = this.#fed - this.#parser.pendingBytes;
        // Redis may leave timestamps: lines that start with "#".
        if (args[0]!.startsWith("#")) continue;
        return args;
      }
      if (this.#fed === this.#bytes.length) return null;
      const part = this.#bytes.subarray(this.#fed, this.#fed + 65_536);
      if (this.at === this.#fed && part[0] !== 42 && part[0] !== 35) {
        throw new RespProtocolError("expected a command");
      }
      this.#parser.feed(part);
      this.#fed += part.length;
    }
  }
}

/** The requests of a file without an image, up to any damage, which its replay reports. */
export function* requestsOf(bytes: Uint8Array): Generator<string[]> {
  const cursor = new AofCursor(bytes, 0);
  try {
    for (let args = cursor.next(); args !== null; args = cursor.next()) yield args;
  } catch (error) {
    if (!(error instanceof RespProtocolError)) throw error;
  }
}

/** Number of commands of a file, by its headers; keys of an image do not count. */
export function countCommands(bytes: Uint8Array): number {
  let from = 0;
  if (hasPreamble(bytes)) {
    try {
      from = readRdb(bytes, { key: () => {} }, false);
    } catch {
      return 0;
    }
  }
  let count = 0;
  for (const _ of requestsOf(bytes.subarray(from))) count++;
  return count;
}

/** The length of the part of a file that is well-formed: a whole image, then whole, known commands and transactions. */
export function wholeBytes(bytes: Uint8Array, isKnown: (args: string[]) => boolean): number {
  let good = 0;
  try {
    if (hasPreamble(bytes)) good = readRdb(bytes, { key: () => {} }, true);
    const cursor = new AofCursor(bytes, good);
    let isQueued = false;
    for (let args = cursor.next(); args !== null; args = cursor.next()) {
      const name = args[0]!.toLowerCase();
      if (!isKnown(args)) break;
      if (name === "multi" || name === "exec") isQueued = name === "multi";
      if (!isQueued) good = cursor.at;
    }
  } catch (error) {
    if (!(error instanceof RdbError) && !(error instanceof RespProtocolError)) throw error;
  }
  return good;
}
