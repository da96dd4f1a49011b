/** Commands: what is known of each, and the table that finds them. */
import { CATEGORIES, categoriesOf, JSON_CATEGORY } from "./_categories.ts";
import type { Client } from "./_client.ts";
import { FLAG } from "./_flags.ts";

/** A command or a subcommand. */
export interface Command {
  /** Name in lower case. */
  name: string;
  /** Name with the container's, `config|get`. */
  fullName: string;
  /** Name of the command that it is a subcommand of. */
  container: string | undefined;
  /** ACL categories, such as `@read`. */
  categories: string[];
  /** Arguments with the name; negative for a minimum. */
  arity: number;
  /** {@linkcode FLAG} bits. */
  flags: number;
  /** Position of the first key, or 0. */
  first: number;
  /** Position of the last key; negative from the end. */
  last: number;
  /** Distance of keys. */
  step: number;
  /** Group in the documentation. */
  group: string;
  /** One sentence. */
  summary: string;
  /** Runs it. */
  run: (client: Client, args: string[]) => void;
  /** Finds keys where positions do not say it. */
  keys: ((args: string[]) => number[] | undefined) | undefined;
  /** Subcommands. */
  children: Map<string, Command> | undefined;
  /** Statistics. */
  calls: number;
  /** Microseconds spent. */
  usec: number;
  /** Refused before it ran. */
  rejected: number;
  /** Replied with an error. */
  failed: number;
  /** Whether it is so short that its time is measured together with that of others. */
  quick: boolean;
  /** Whether it may store as much as its keys hold. */
  copies: boolean;
  /** Counts by power of two of microseconds. */
  histogram: number[] | undefined;
}

/** Where a command's keys are among its arguments, as `COMMAND INFO` reports it. */
export type KeyPositions = readonly [first: number, last: number, step: number];

/** How a module lists a command. `keys` finds the keys that have no fixed positions. */
export type Row<Caller extends Client> = [
  name: string,
  arity: number,
  flags: string,
  positions: KeyPositions,
  run: (client: Caller, args: string[]) => void,
  summary: string,
  keys?: (args: string[]) => number[] | undefined,
];

const FLAG_LETTERS: Record<string, number> = {
  w: FLAG.write,
  r: FLAG.readonly,
  m: FLAG.denyoom,
  a: FLAG.admin | FLAG.dangerous,
  p: FLAG.pubsub,
  s: FLAG.noscript,
  b: FLAG.blocking,
  l: FLAG.loading,
  t: FLAG.stale,
  F: FLAG.fast,
  A: FLAG.noAuth,
  k: FLAG.movableKeys,
  x: FLAG.noMulti,
  M: FLAG.skipMonitor,
  d: FLAG.dangerous,
  L: FLAG.skipSlowlog,
  B: FLAG.allowBusy,
};

/** Commands whose time does not grow with what is stored. */
const QUICK = new Set(
  ("get set setex psetex setnx getset getdel incr decr incrby decrby append strlen exists ttl pttl " +
    "expire pexpire type lpush rpush lpop rpop llen hset hget hdel hexists hlen hincrby sadd srem " +
    "sismember scard zadd zscore zincrby zcard zrem ping echo publish xadd").split(" "),
);

/** Commands that store up to as much as their keys hold. */
const COPYING = new Set(
  ("copy sort sdiffstore sinterstore sunionstore zdiffstore zinterstore zunionstore zrangestore " +
    "geosearchstore").split(" "),
);

/** The commands of a server. */
export class CommandTable {
  /** Commands by name, in lower and in upper case. */
  readonly #byName: Map<string, Command> = new Map<string, Command>();
  /** The command behind each name that `rename-command` has touched; empty for none. */
  readonly #renamed: Map<string, string> = new Map<string, string>();
  /** The commands of later versions, which only files and primaries can use. */
  #later: { table: CommandTable; host: { readonly isReplaying: boolean } } | undefined;
  /** Registers the `JSON.*` commands, once their code has loaded. */
  #registerJson: (() => void) | undefined;
  /** Whether the `JSON.*` commands are there. */
  hasJson = false;
  /** Whether a file or a primary has used one of them before their code had loaded. */
  missesJson = false;

  /** The ACL categories, in the order of ACL CAT. */
  get categories(): readonly string[] {
    const own = CATEGORIES.filter((name) => name !== "@array" || this.#byName.has("arget"));
    return this.hasJson ? [...own, JSON_CATEGORY] : own;
  }

  /** Returns the table for commands that are found only while `host` replays a file or a primary's stream. */
  later(host: { readonly isReplaying: boolean }): CommandTable {
    return (this.#later ??= { table: new CommandTable(), host }).table;
  }

  /** Keeps the `JSON.*` commands for {@linkcode CommandTable.enableJson}. */
  keepJson<Caller extends Client>(rows: readonly Row<Caller>[]): void {
    this.#registerJson = () => this.register("module", rows);
  }

  /** Adds the `JSON.*` commands, or notes that their code is missing. */
  enableJson(): void {
    if (this.hasJson) return;
    this.#registerJson?.();
    this.hasJson = this.#registerJson !== undefined;
    this.missesJson = !this.hasJson;
  }

  /** Adds commands of a group. */
  register<Caller extends Client>(
    group: string,
    rows: readonly Row<Caller>[],
    container?: string,
  ): void {
    for (const [name, arity, letters, [first, last, step], run, summary, keys] of rows) {
      let flags = 0;
      for (const letter of letters) flags |= FLAG_LETTERS[letter] ?? 0;
      const fullName = container === undefined ? name : `${container}|${name}`;
      const command: Command = {
        name,
        fullName,
        container,
        categories: categoriesOf(fullName, group, flags),
        arity,
        flags,
        first,
        last,
        step,
        group,
        summary,
        // Every client is made with the engine itself, whichever interface of it its maker declares.
        run: run as Command["run"],
        keys,
        children: undefined,
        calls: 0,
        usec: 0,
        rejected: 0,
        failed: 0,
        quick: QUICK.has(name) && container === undefined,
        copies: COPYING.has(name),
        histogram: undefined,
      };
      if (container !== undefined) {
        const parent = this.#byName.get(container)!;
        parent.children ??= new Map<string, Command>();
        parent.children.set(name, command);
      } else {
        this.#byName.set(name, command);
        this.#byName.set(name.toUpperCase(), command);
      }
    }
  }

  /** Gives a command another name in requests, or none. @throws {Error} as `rename-command` does. */
  rename(from: string, to: string): void {
    const find = (name: string) => this.get(this.resolve([name])[0]!)?.name;
    const name = find(from);
    if (name === undefined) throw new Error(`rename-command ${from}: no such command`);
    this.#renamed.set(from.toLowerCase(), "");
    if (find(to) !== undefined) throw new Error(`rename-command ${from}: the new name is taken`);
    if (to !== "") this.#renamed.set(to.toLowerCase(), name);
  }

  /**
   * Puts the command's own name into a request, so that no file, replica or log gets a secret one. A name
   * that was taken away gets a zero byte, which makes it unknown and which errors leave out.
   */
  resolve<Args extends string[] | null>(args: Args): Args {
    if (this.#renamed.size === 0 || args === null) return args;
    const name = this.#renamed.get(args[0]!.toLowerCase());
    if (name !== undefined) args[0] = name || `${args[0]}\0`;
    return args;
  }

  /** The same for a request of a file or a primary, which may use either name, and turns JSON on by using it. */
  resolveStored(args: string[]): string[] {
    if (args[0]![4] === "." && /^json/i.test(args[0]!)) this.enableJson();
    return this.#renamed.size > 0 && this.get(args[0]!) === undefined ? this.resolve(args) : args;
  }

  /** Removes all other commands. */
  keepOnly(names: readonly string[]): void {
    for (const [key, { name }] of this.#byName) if (!names.includes(name)) this.#byName.delete(key);
  }

  /** The command of a request, a subcommand where there are some; undefined when unknown. */
  lookup(args: readonly string[]): Command | undefined {
    const command = this.get(args[0]!);
    if (command !== undefined && command.children !== undefined && args.length > 1) {
      return command.children.get(args[1]!.toLowerCase());
    }
    return command;
  }

  /** A command by its name, in any case; subcommands are found by {@linkcode CommandTable.lookup}. */
  get(name: string): Command | undefined {
    return this.#byName.get(name) ?? this.#byName.get(name.toLowerCase()) ?? this.#getLater(name);
  }

  #getLater(name: string): Command | undefined {
    return this.#later?.host.isReplaying ? this.#later.table.get(name) : undefined;
  }

  /** A command or subcommand by its full name, such as `config|get`. */
  find(fullName: string): Command | undefined {
    const names = fullName.toLowerCase().split("|", 3);
    const command = this.lookup(names);
    return command?.fullName === names.join("|") ? command : undefined;
  }

  /** All commands, without subcommands. */
  all(): Command[] {
    return [...new Set<Command>(this.#byName.values())];
  }

  /** All commands and subcommands. */
  everything(): Command[] {
    return this.all().flatMap((command) => [command, ...(command.children?.values() ?? [])]);
  }
}

/** Positions of keys in a request, or undefined when they cannot be found. */
export function keyPositions(command: Command, args: string[]): number[] | undefined {
  if (command.keys !== undefined) return command.keys(args);
  if (command.first === 0) return [];
  const last = command.last < 0 ? args.length + command.last : command.last;
  const positions: number[] = [];
  for (let i = command.first; i <= last && i < args.length; i += command.step) positions.push(i);
  return positions;
}

/** Whether a request has a number of arguments that its command takes. */
export function fitsArity({ arity }: Command, args: readonly string[]): boolean {
  return arity > 0 ? args.length === arity : args.length >= -arity;
}

/** The error reply for a request that has not. */
export function wrongArity(command: Command): string {
  return `ERR wrong number of arguments for '${command.fullName}' command`;
}
