/** The option rules that calls share, and the checks of keys, values and operations. */
import {
  checkOptions,
  checkValue,
  type CustomRule,
  describeValue,
  type OptionPolicy,
  type OptionRules,
} from "../_internal/options.ts";
import { toEpochMs } from "./_expiry.ts";
import { DatabaseOptionsError } from "./errors.ts";
import type { WatchOptions } from "./changes.ts";
import type { IteratorOptions, KeyRange } from "./iterator.ts";
import type { Operation, PutOperation, PutOptions, WriteOptions } from "./operation.ts";

/** The names of options in other stores, each with its name here. */
const ELSEWHERE: Readonly<Record<string, string>> = {
  start: "from",
  end: "to",
  min: "gte",
  max: "lte",
  expireIn: "ttlMs",
  expiresIn: "ttlMs",
  expiresAt: "expires",
  cacheSize: "cacheBytes",
  writeBufferSize: "memtableBytes",
  blockSize: "blockBytes",
  maxOpenFiles: "maxOpenTables",
  readonly: "readOnly",
  fs: "fileSystem",
};

/** Makes every refusal a `DatabaseOptionsError`. */
export const POLICY: OptionPolicy = {
  aliases: ELSEWHERE,
  error: (message) =>
    new DatabaseOptionsError(
      /unknown option "\w*Encoding"/.test(message) && !/namespace\(|sublevel\(/.test(message)
        ? `${message} Encodings are options of namespace() and sublevel().`
        : message,
    ),
};

/** For deletions, where a prefix from a missing variable would delete the keys of every tenant. */
export const DELETION_POLICY: OptionPolicy = { ...POLICY, guards: ["prefix"] };

/**
 * For bounds, lifetimes and snapshots, whose values are checked where they are read. A rule would
 * take `null` as absent, and an absent one means "everything", "for ever" or "now".
 */
const CHECKED_LATER = "any";

const LIMIT: CustomRule = {
  expected: "a whole number",
  test: (value) => Number.isInteger(value) || value === Infinity,
};

/** The rules of a range of keys. */
export const RANGE_RULES: OptionRules<KeyRange> = {
  from: CHECKED_LATER,
  to: CHECKED_LATER,
  gt: CHECKED_LATER,
  gte: CHECKED_LATER,
  lt: CHECKED_LATER,
  lte: CHECKED_LATER,
  prefix: CHECKED_LATER,
};

/** The rules of a range with a signal. */
export const WATCH_RULES: OptionRules<WatchOptions> = { ...RANGE_RULES, signal: "signal" };

/** The rules of an iterator. A read takes them too, so that one object serves both. */
export const ITERATOR_RULES: OptionRules<IteratorOptions> = {
  ...WATCH_RULES,
  snapshot: CHECKED_LATER,
  reverse: "boolean",
  limit: LIMIT,
};

/** The rules of a write. */
export const WRITE_RULES: OptionRules<WriteOptions> = { sync: "boolean" };

const CLEAR_RULES: OptionRules<KeyRange & WriteOptions> = { ...RANGE_RULES, ...WRITE_RULES };

/**
 * Checks the options of a namespace's `clear()`, and returns their range, if they have more than `sync`.
 * A bound that is `undefined` stays in the range, so that the deletion can refuse it.
 */
export function findRangeToClear<Range extends object>(
  options: (Range & WriteOptions) | undefined,
): Range | undefined {
  checkOptions<object | undefined>("clear()", options, CLEAR_RULES, DELETION_POLICY);
  if (options === undefined) return undefined;

  const bounds = Object.keys(RANGE_RULES).filter((name) => name in options);
  const names = [...bounds, ...Object.keys(options).filter((name) => name !== "sync")];
  if (names.length === 0) return undefined;
  return Object.fromEntries(names.map((name) => [name, options[name as keyof Range]])) as Range;
}

const LIFETIME_RULES = {
  ttlMs: CHECKED_LATER,
  expires: CHECKED_LATER,
} as const;

/** The rules of a `put()`. */
export const PUT_RULES: OptionRules<PutOptions> = { ...WRITE_RULES, ...LIFETIME_RULES };

const OPERATION_RULES = {
  type: "any",
  key: "any",
  value: "any",
  from: "any",
  to: "any",
  sequence: "any",
  ...LIFETIME_RULES,
} as const;

/** The error for something in the place of bytes. */
export function notBytes(what: string, value: unknown): DatabaseOptionsError {
  return new DatabaseOptionsError(
    `The ${what} is a Uint8Array, not ${describeValue(value)}` +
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
    throw new DatabaseOptionsError(
      `A batch is a list of operations, not ${describeValue(operations)}`,
    );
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
      case "ttlMs":
      case "expires": {
        const { ttlMs, expires } = operation as PutOperation;
        const time = name === "ttlMs" ? ttlMs : toEpochMs(expires);
        if (time !== undefined) checkValue("an operation", name, time, "number", POLICY);
        break;
      }
      default:
        checkOptions<object>("an operation", operation, OPERATION_RULES, POLICY);
    }
  }
}

const TYPES: Readonly<Record<string, string>> = { del: "delete", remove: "delete", set: "put" };

function unknownOperation(type: unknown): DatabaseOptionsError {
  const here = typeof type === "string" && Object.hasOwn(TYPES, type) ? TYPES[type] : undefined;
  return new DatabaseOptionsError(
    `Unknown operation ${describeValue(type)}` +
      (here ? `: it is called "${here}" here` : '; there are "put", "delete" and "deleteRange"'),
  );
}
