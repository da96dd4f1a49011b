/**
 * Checks at the entrance of the module: `deno run` checks no types, and an option that nobody reads
 * would mean "everything" or "for ever". An option that is `undefined` counts as absent.
 */
import { DatabaseOptionsError } from "./errors.ts";
import type { Operation, PutOperation } from "./operation.ts";

/** What other stores call an option, and its name here. */
const ELSEWHERE: Readonly<Record<string, string>> = {
  start: "from",
  end: "to",
  min: "gte",
  max: "lte",
  expireIn: "ttl",
  expiresIn: "ttl",
  expiresAt: "expires",
  cacheSize: "cacheBytes",
  writeBufferSize: "memtableBytes",
  blockSize: "blockBytes",
  maxOpenFiles: "maxOpenTables",
  readonly: "readOnly",
  fs: "fileSystem",
};

const RANGE = ["from", "to", "gt", "gte", "lt", "lte", "prefix"] as const;

/** The names of options that calls have in common. */
export const OPTIONS = {
  read: new Set(["snapshot"]),
  write: new Set(["sync"]),
  put: new Set(["sync", "ttl", "ttlMs", "expires"]),
  range: new Set<string>(RANGE),
  watch: new Set([...RANGE, "signal"]),
  iterator: new Set([...RANGE, "snapshot", "reverse", "limit", "signal"]),
  signal: new Set(["signal"]),
} as const;

function quote(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, 40));
  if (typeof value === "object" && value !== null) {
    return `an object of type ${value.constructor?.name ?? "Object"}`;
  }
  return typeof value === "bigint" ? `${value}n` : String(value);
}

/** Refuses options that the call doesn't have, and what isn't an object of options. */
export function checkNames(
  what: string,
  options: object | undefined,
  known: ReadonlySet<string>,
): void {
  if (options === undefined) return;
  if (
    typeof options !== "object" || options === null || ArrayBuffer.isView(options) ||
    Array.isArray(options)
  ) throw new DatabaseOptionsError(`The options of ${what} are an object, not ${quote(options)}`);
  for (const name in options) {
    if (!known.has(name) && (options as Record<string, unknown>)[name] !== undefined) {
      throw unknownName(what, name, known);
    }
  }
}

function unknownName(what: string, name: string, known: ReadonlySet<string>): Error {
  const here = Object.hasOwn(ELSEWHERE, name) ? ELSEWHERE[name]! : undefined;
  return new DatabaseOptionsError(
    here !== undefined && known.has(here)
      ? `Unknown option \`${name}\` of ${what}: it is called \`${here}\` here`
      : /Encoding$/.test(name)
      ? `Unknown option \`${name}\` of ${what}: \`namespace()\` and \`sublevel()\` take encodings`
      : `Unknown option \`${name}\` of ${what}; there are ${[...known].join(", ")}`,
  );
}

/** Refuses a switch that is neither on nor off. */
export function checkFlag(name: string, value: unknown): void {
  if (value === undefined || typeof value === "boolean") return;
  throw new DatabaseOptionsError(`\`${name}\` is true or false, not ${quote(value)}`);
}

/** Refuses what is not one of the choices. */
export function checkChoice(name: string, value: unknown, choices: readonly string[]): void {
  if (value === undefined || choices.includes(value as string)) return;
  const all = choices.map((choice) => `"${choice}"`).join(" or ");
  throw new DatabaseOptionsError(`\`${name}\` is ${all}, not ${quote(value)}`);
}

/** Refuses an `AbortController`, which people hand over in the place of its signal. */
export function checkSignal(signal: unknown): void {
  if (signal === undefined || signal instanceof AbortSignal) return;
  throw new DatabaseOptionsError(`\`signal\` is an AbortSignal, not ${quote(signal)}`);
}

/** Refuses a time that is not a number: the string "1000", added to the clock, would mean for ever. */
function checkMilliseconds(name: string, value: unknown): void {
  if (value === undefined || typeof value === "number") return;
  throw new DatabaseOptionsError(`\`${name}\` is a number of milliseconds, not ${quote(value)}`);
}

/** The greatest number of entries: all for a negative one, as in level. */
export function limitOf(limit: unknown): number {
  if (limit === undefined) return Infinity;
  if (typeof limit === "number" && (Number.isInteger(limit) || limit === Infinity)) {
    return limit < 0 ? Infinity : limit;
  }
  throw new DatabaseOptionsError(`\`limit\` is a whole number, not ${quote(limit)}`);
}

/** The error for something in the place of bytes. */
export function notBytes(what: string, value: unknown): DatabaseOptionsError {
  return new DatabaseOptionsError(
    `The ${what} is a Uint8Array, not ${quote(value)}` +
      (typeof value === "string" ? "; `namespace()` takes texts, with `utf8` as its encoding" : ""),
  );
}

/** Refuses everything but bytes; another typed array would lose some of its own. */
export function checkBytes(what: string, value: unknown): asserts value is Uint8Array {
  if (!(value instanceof Uint8Array)) throw notBytes(what, value);
}

/** Refuses operations that would do something else than they say. */
export function checkOperations(operations: readonly Operation[]): void {
  if (!Array.isArray(operations)) {
    throw new DatabaseOptionsError(`A batch is a list of operations, not ${quote(operations)}`);
  }
  for (let i = 0; i < operations.length; i++) checkOperation(operations[i]!);
}

function checkOperation(operation: Operation): void {
  const type = operation?.type;
  if (type === "put") {
    if (!(operation.key instanceof Uint8Array)) throw notBytes("key", operation.key);
    if (!(operation.value instanceof Uint8Array)) throw notBytes("value", operation.value);
  } else if (type === "delete") {
    if (!(operation.key instanceof Uint8Array)) throw notBytes("key", operation.key);
  } else if (type === "deleteRange") {
    checkBytes("beginning of the range", operation.from);
    checkBytes("end of the range", operation.to);
  } else throw unknownOperation(type);
  for (const name in operation) {
    switch (name) {
      case "type":
      case "key":
      case "value":
      case "from":
      case "to":
      case "sequence": // events of `watch()` can be written as they are
        break;
      case "ttl":
      case "ttlMs":
      case "expires":
        checkMilliseconds(name, (operation as PutOperation)[name]);
        break;
      default:
        checkNames("an operation", operation, OPERATION);
    }
  }
}

const OPERATION: ReadonlySet<string> = new Set([
  ..."type key value ttl ttlMs expires from to sequence".split(" "),
]);
const TYPES: Readonly<Record<string, string>> = { del: "delete", remove: "delete", set: "put" };

function unknownOperation(type: unknown): DatabaseOptionsError {
  const here = typeof type === "string" && Object.hasOwn(TYPES, type) ? TYPES[type] : undefined;
  return new DatabaseOptionsError(
    `Unknown operation ${quote(type)}` +
      (here ? `: it is called "${here}" here` : '; there are "put", "delete" and "deleteRange"'),
  );
}
