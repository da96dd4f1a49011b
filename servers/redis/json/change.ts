/** The commands that change values of one type: numbers, booleans, strings and arrays. */
import type { Caller } from "../commands/caller.ts";
import { isInt64 } from "../data/numbers.ts";
import { CommandError } from "../data/values.ts";
import { changed, checkDepth, type Document, NO_DOCUMENT, writeDocument } from "./document.ts";
import { copyOf, isLong, isNumber, type JsonNode, needRoom, sizeOfAll } from "./node.ts";
import { parseJson } from "./parse.ts";
import { compareForChange, type Match, Path } from "./path.ts";
import {
  type Format,
  FORMAT_NEEDS_RESP3,
  formatOf,
  noPath,
  replyEach,
  replyNumber,
  replyValue,
  wrongType,
} from "./replies.ts";
import { stringify } from "./stringify.ts";

/** Reads an index of an array. @throws the reply. */
export function indexArgument(text: string): number {
  if (!isInt64(text)) throw new CommandError("Couldn't parse as integer");
  return Number(text);
}

/** The values that a path selects in a key, of which a command changes those of one type. */
class Targets<Node extends JsonNode> {
  readonly document: Document;
  /** The matches of the type, in the order in which they are changed. */
  readonly fitting: Match<Node>[];
  readonly #all: Match[];

  /** @throws the reply to a missing key. */
  constructor(
    readonly client: Caller,
    readonly key: string,
    readonly path: Path,
    fits: (node: JsonNode) => node is Node,
  ) {
    const document = writeDocument(client, key);
    if (document === undefined) throw NO_DOCUMENT;
    this.document = document;
    this.#all = path.matches(document.root);
    this.fitting = this.#all.filter((match): match is Match<Node> => fits(match.value));
  }

  /** Refuses a legacy path without a match of the type. */
  orFail(problem: string, shown: string = this.path.query): this {
    if (this.path.isLegacy && this.fitting.length === 0) throw noPath(this.client, shown, problem);
    return this;
  }

  /**
   * Makes a change at each match of the type, which must not fail.
   *
   * @returns A result for each match, undefined for another type; and the result of the last change.
   */
  change<Result>(
    apply: (match: Match<Node>) => Result,
    isChange = this.fitting.length > 0,
  ): { results: (Result | undefined)[]; last: Result } {
    const results = new Map<Match, Result>(this.fitting.map((match) => [match, apply(match)]));
    if (isChange) changed(this.client, this.key, this.path);
    return {
      results: this.#all.map((match) => results.get(match)),
      last: results.get(this.fitting.at(-1)!)!,
    };
  }

  /** Makes changes that each give a length, and replies with those. */
  resize(apply: (match: Match<Node>) => number): void {
    const { results, last } = this.change(apply);
    if (this.path.isLegacy) this.client.int(last);
    else replyEach(this.client, results, (length) => this.client.int(length));
  }
}

/** An operation on two integers, which wraps around at 64 bits, and on two doubles. */
interface Arithmetic {
  integers(left: bigint, right: bigint): bigint;
  doubles(left: number, right: number): number;
}

function calculate(
  { integers, doubles }: Arithmetic,
  left: bigint | number,
  right: bigint | number,
): bigint | number {
  if (isLong(left) && isLong(right)) return BigInt.asIntN(64, integers(left, right));
  const result = doubles(Number(left), Number(right));
  if (!Number.isFinite(result)) throw new CommandError("result is not a number");
  return result;
}

function calculating(arithmetic: Arithmetic): (client: Caller, args: string[]) => void {
  return (client, args) => {
    const path = new Path(args[2]);
    const targets = new Targets(client, args[1]!, path, isNumber);
    if (client.resp === 2) targets.orFail("does not contains a number");
    const operand = targets.fitting.length === 0 ? 0 : parseJson(args[3]!);
    if (!isNumber(operand)) throw new CommandError("bad input number");

    // All results come first, since one may be an error. A path can select a place twice.
    const latest = new Map<string, bigint | number>();
    const numbers = new Map(targets.fitting.map((match) => {
      const place = JSON.stringify(match.keys);
      latest.set(place, calculate(arithmetic, latest.get(place) ?? match.value, operand));
      return [match, latest.get(place)!];
    }));
    const { results, last } = targets.change((match) => {
      targets.document.set(match.keys, numbers.get(match)!);
      return numbers.get(match)!;
    });

    if (client.resp === 3) replyEach(client, results, (value) => replyNumber(client, value));
    else client.bulk(stringify(path.isLegacy ? last : results.map((value) => value ?? null)));
  };
}

/** Raises to a power modulo 2^64, by squaring. As in RedisJSON, the exponent is taken as 32 bits without a sign. */
function power(base: bigint, exponent: bigint): bigint {
  let result = 1n;
  for (const bit of BigInt.asUintN(32, exponent).toString(2)) {
    result = BigInt.asIntN(64, result * result * (bit === "1" ? base : 1n));
  }
  return result;
}

/** JSON.NUMINCRBY */
export const numincrby = calculating({ integers: (a, b) => a + b, doubles: (a, b) => a + b });
/** JSON.NUMMULTBY */
export const nummultby = calculating({ integers: (a, b) => a * b, doubles: (a, b) => a * b });
/** JSON.NUMPOWBY */
export const numpowby = calculating({ integers: power, doubles: Math.pow });

/** JSON.TOGGLE */
export function toggle(client: Caller, args: string[]): void {
  const path = new Path(args[2]);
  const targets = new Targets(client, args[1]!, path, (node) => typeof node === "boolean");
  const { results, last } = targets.orFail("not a bool").change(({ keys }) => {
    const value = !targets.document.get(keys);
    targets.document.set(keys, value);
    return value;
  });

  if (path.isLegacy) client.bulk(String(last));
  else replyEach(client, results, (value) => client.int(Number(value)));
}

/** JSON.STRAPPEND */
export function strappend(client: Caller, args: string[]): void {
  const hasPath = args.length > 3;
  const path = new Path(hasPath ? args[2] : undefined);
  const targets = new Targets(client, args[1]!, path, (node) => typeof node === "string");
  const { document, fitting } = targets.orFail("not a string");
  const source = args[hasPath ? 3 : 2]!;
  const suffix = fitting.length === 0 ? "" : parseJson(source);
  if (typeof suffix !== "string") throw wrongType(client, "string", source);

  const addedBytes = fitting.length * suffix.length;
  if (fitting.some(({ value }) => value.length + addedBytes > client.engine.maxBulkBytes)) {
    throw new CommandError("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  }
  needRoom(addedBytes);
  targets.resize(({ keys }) => {
    const text = document.get(keys) + suffix;
    document.set(keys, text);
    return text.length;
  });
}

function arraysAt(client: Caller, key: string, path: Path): Targets<JsonNode[]> {
  return new Targets(client, key, path, (node) => Array.isArray(node));
}

/** The same, inner arrays first: a change of an outer one may remove them. */
function innerArraysFirst(client: Caller, key: string, path: Path): Targets<JsonNode[]> {
  const targets = arraysAt(client, key, path).orFail("not an array");
  targets.fitting.sort(compareForChange);
  return targets;
}

/** Inserts items before an index, or at the end without one. */
function insert(targets: Targets<JsonNode[]>, items: JsonNode[], index?: number): void {
  const { document, fitting } = targets;
  for (const { keys, value } of fitting) {
    checkDepth(keys);
    if (Math.abs(index ?? 0) > value.length) throw new CommandError("ERR index out of bounds");
  }
  needRoom(fitting.length * sizeOfAll(items));

  targets.resize(({ value: array }) => {
    const start = index === undefined ? array.length : index < 0 ? array.length + index : index;
    document.splice(array, start, 0, fitting.length > 1 ? items.map(copyOf) : items);
    return array.length;
  });
}

/** JSON.ARRAPPEND */
export function arrappend(client: Caller, args: string[]): void {
  const items = args.slice(3).map((text) => parseJson(text));
  insert(arraysAt(client, args[1]!, new Path(args[2])).orFail("not an array", args[2]), items);
}

/** JSON.ARRINSERT */
export function arrinsert(client: Caller, args: string[]): void {
  const index = indexArgument(args[3]!);
  const items = args.slice(4).map((text) => parseJson(text));
  insert(innerArraysFirst(client, args[1]!, new Path(args[2])), items, index);
}

/** Returns the index of an array that is nearest to one that may count from the end. */
function nearest(index: number, { length }: JsonNode[]): number {
  return Math.max(index < 0 ? length + index : Math.min(index, length - 1), 0);
}

/** JSON.ARRTRIM */
export function arrtrim(client: Caller, args: string[]): void {
  const start = indexArgument(args[3]!);
  const stop = indexArgument(args[4]!);
  const targets = innerArraysFirst(client, args[1]!, new Path(args[2]));
  targets.resize(({ value: array }) => {
    const from = start < 0 ? nearest(start, array) : start;
    targets.document.splice(array, nearest(stop, array) + 1, Infinity);
    targets.document.splice(array, 0, from);
    return array.length;
  });
}

/** JSON.ARRPOP */
export function arrpop(client: Caller, args: string[]): void {
  const hasFormat = args.length > 3 && args[2]!.toLowerCase() === "format";
  const format: Format = hasFormat ? formatOf(args[3]!, "STRINGS") : "STRINGS";
  if (hasFormat && client.resp === 2) throw FORMAT_NEEDS_RESP3;
  const [source, position = ""] = args.slice(hasFormat ? 4 : 2);
  const path = new Path(source);
  const index = isInt64(position) ? Number(position) : -1;
  if (path.isLegacy && format !== "STRINGS") {
    throw new CommandError("Legacy paths are supported only with FORMAT STRINGS");
  }

  const targets = innerArraysFirst(client, args[1]!, path);
  const { results, last } = targets.change(
    ({ value: array }) => targets.document.splice(array, nearest(index, array), 1).at(0),
    path.isLegacy || targets.fitting.some(({ value }) => value.length > 0),
  );
  if (!path.isLegacy) replyEach(client, results, (item) => replyValue(client, item, format));
  else client.bulkOrNull(last === undefined ? null : stringify(last));
}
