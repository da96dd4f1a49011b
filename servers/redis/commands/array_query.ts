/** Commands that search and summarize arrays. */
import { Re2, Re2Error } from "../../../parser/regexp/mod.ts";
import { type Caller, type CommandRow, ONE_KEY } from "./caller.ts";
import { arrayIndex, positiveLimit } from "./args.ts";
import { replyElements, replyIndex } from "./array.ts";
import { globMatch } from "../_glob.ts";
import { type ArrayValue, MAX_INDEX } from "../data/array.ts";
import { LongDouble } from "../data/long_double.ts";
import { formatDouble, parseDouble } from "../data/numbers.ts";
import { CommandError, NO_SUCH_KEY, SYNTAX_ERROR } from "../data/values.ts";

/** The slices that Redis' directory holds before it needs a second level. */
const DIRECTORY_SLICES = 2_048n;
/** The least room that Redis makes for a sparse slice, and for a directory's second level. */
const MIN_CAPACITY = 4;
const MAX_PREDICATES = 250;
const MAX_PATTERN_BYTES = 2_048;

/** The sum, least or greatest of the numbers among some texts. */
function numericResult(operation: string, values: readonly string[]): string | undefined {
  let result: LongDouble | undefined;
  const infinities: number[] = [];
  for (const text of values) {
    const value = LongDouble.parse(text);
    if (value === undefined) {
      const rough = parseDouble(text);
      if (rough !== undefined) infinities.push(rough);
    } else if (result === undefined) result = value;
    else if (operation === "sum") result = result.plus(value);
    else if (value.isLess(result) === (operation === "min")) result = value;
  }
  if (infinities.length === 0) return result?.toGeneral();

  if (operation === "sum") return formatDouble(infinities.reduce((sum, each) => sum + each));
  const extreme = operation === "min" ? -Infinity : Infinity;
  if (infinities.includes(extreme)) return formatDouble(extreme);
  return result?.toGeneral() ?? formatDouble(-extreme);
}

/** Combines the bits of the numbers whose whole parts have at most 64 of them. */
function bitwiseResult(operation: string, values: readonly string[]): bigint | undefined {
  let result: bigint | undefined;
  for (const text of values) {
    const value = LongDouble.parse(text)?.truncated();
    if (value === undefined || BigInt.asIntN(64, value) !== value) continue;
    if (result === undefined) result = value;
    else if (operation === "and") result &= value;
    else if (operation === "or") result |= value;
    else result ^= value;
  }
  return result;
}

function arop(client: Caller, args: string[]): void {
  const [start, end] = [arrayIndex(args[2]!), arrayIndex(args[3]!)];
  const operation = args[4]!.toLowerCase();
  if (!/^(?:sum|min|max|and|or|xor|match|used)$/.test(operation)) {
    throw new CommandError("ERR unknown operation");
  }
  if (operation === "match" && args.length !== 6) {
    throw new CommandError("ERR MATCH requires a value argument");
  }
  if (operation !== "match" && args.length !== 5) {
    throw new CommandError("ERR wrong number of arguments for 'arop' command");
  }

  const [low, high] = start < end ? [start, end] : [end, start];
  const elements = client.db.readArray(args[1]!)?.between(low, high) ?? [];
  const values = Array.from(elements, ([, value]) => value);
  if (operation === "used") return client.int(values.length);
  if (operation === "match") return client.int(values.filter((each) => each === args[5]).length);
  if (/^(?:sum|min|max)$/.test(operation)) {
    return client.bulkOrNull(numericResult(operation, values));
  }
  const bits = bitwiseResult(operation, values);
  if (bits === undefined) client.null();
  else client.int(bits);
}

function compileRegExp(pattern: string, ignoresCase: boolean): Re2 {
  if (pattern === "") throw new CommandError("ERR regular expression is empty");
  if (pattern.length > MAX_PATTERN_BYTES) {
    throw new CommandError(
      `ERR regular expression is too long, maximum is ${MAX_PATTERN_BYTES} bytes`,
    );
  }
  if (/\\[1-9]/.test(pattern.replaceAll("\\\\", ""))) {
    throw new CommandError("ERR regular expression backreferences are not supported");
  }
  try {
    return new Re2(`(?s${ignoresCase ? "i" : ""})${pattern}`);
  } catch (error) {
    if (!(error instanceof Re2Error)) throw error;
    const reason = error.message.replace(/^.*?: | at offset \d+$/g, "");
    throw new CommandError(`ERR invalid regular expression: ${reason}`);
  }
}

/** Only ASCII letters have cases, since the texts are bytes. */
function lowerCase(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

function predicateOf(
  kind: string,
  operand: string,
  ignoresCase: boolean,
): (text: string) => boolean {
  if (kind === "glob") return (text) => globMatch(operand, text, ignoresCase);
  if (kind === "re") {
    const regExp = compileRegExp(operand, ignoresCase);
    return (text) => regExp.test(text);
  }

  const fold = ignoresCase ? lowerCase : String;
  const wanted = fold(operand);
  return kind === "exact" ? (text) => fold(text) === wanted : (text) => fold(text).includes(wanted);
}

function readSearch(
  words: readonly string[],
): { matches(text: string): boolean; limit: number; withValues: boolean } {
  const given: [kind: string, operand: string][] = [];
  const flags = new Set<string>();
  let needsAll = false;
  let limit = Infinity;
  for (let at = 0; at < words.length; at++) {
    const word = words[at]!.toLowerCase();
    const hasValue = at + 1 < words.length;
    if (word === "and" || word === "or") needsAll = word === "and";
    else if (word === "nocase" || word === "withvalues") flags.add(word);
    else if (word === "limit" && hasValue) limit = positiveLimit(words[++at]!);
    else if (/^(?:exact|match|glob|re)$/.test(word) && hasValue) given.push([word, words[++at]!]);
    else throw SYNTAX_ERROR;
  }
  if (given.length === 0) throw SYNTAX_ERROR;
  if (given.length > MAX_PREDICATES) {
    throw new CommandError(`ERR too many predicates, maximum is ${MAX_PREDICATES}`);
  }

  const predicates = given.map(([kind, operand]) =>
    predicateOf(kind, operand, flags.has("nocase"))
  );
  return {
    matches: (text) => predicates[needsAll ? "every" : "some"]((predicate) => predicate(text)),
    limit,
    withValues: flags.has("withvalues"),
  };
}

function argrep(client: Caller, args: string[]): void {
  const boundOf = (text: string) => text === "-" ? 0n : text === "+" ? MAX_INDEX : arrayIndex(text);
  const [start, end] = [boundOf(args[2]!), boundOf(args[3]!)];
  const { matches, limit, withValues } = readSearch(args.slice(4));

  const found: [bigint, string][] = [];
  for (const element of client.db.readArray(args[1]!)?.between(start, end) ?? []) {
    if (matches(element[1]) && found.push(element) === limit) break;
  }
  if (withValues) return replyElements(client, found);
  client.array(found.length);
  for (const [index] of found) replyIndex(client, index);
}

/** A run of indexes that Redis stores together, with the lowest and highest that are in use. */
interface Slice {
  readonly number: bigint;
  readonly first: bigint;
  last: bigint;
  count: number;
}

function slicesOf(array: ArrayValue, size: bigint): Slice[] {
  const slices: Slice[] = [];
  for (const [index] of array.elements) {
    const number = index / size;
    if (slices.at(-1)?.number !== number) {
      slices.push({ number, first: index, last: index, count: 0 });
    }
    slices.at(-1)!.last = index;
    slices.at(-1)!.count++;
  }
  return slices;
}

function capacityFor(count: number | bigint, least = 1): number {
  return Math.max(least, 2 ** Math.ceil(Math.log2(Number(count))));
}

function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, each) => sum + each, 0);
}

function describeSlices(client: Caller, slices: readonly Slice[]): void {
  const maxSparse = client.engine.config.number("array-sparse-kmax");
  const dense = slices.filter(({ count }) => count > maxSparse);
  const sparse = slices.filter(({ count }) => count <= maxSparse);
  const denseRoom = sumOf(dense.map(({ first, last }) => capacityFor(last - first + 1n)));
  const averages = {
    "avg-dense-size": denseRoom / dense.length,
    "avg-dense-fill": sumOf(dense.map(({ count }) => count)) / denseRoom,
    "avg-sparse-size": sumOf(sparse.map(({ count }) => capacityFor(count, MIN_CAPACITY))) /
      sparse.length,
  };

  client.field("dense-slices", dense.length);
  client.field("sparse-slices", sparse.length);
  for (const [name, average] of Object.entries(averages)) {
    client.bulk(name);
    client.double(average || 0);
  }
}

/** Describes the slices in which Redis would store the elements, as OBJECT ENCODING does for other types. */
function arinfo(client: Caller, args: string[]): void {
  const isFull = args.length > 2;
  if (args.length > 3 || isFull && args[2]!.toLowerCase() !== "full") throw SYNTAX_ERROR;
  const array = client.db.readArray(args[1]!);
  if (array === undefined) throw NO_SUCH_KEY;

  const sliceSize = client.engine.config.number("array-slice-size");
  const slices = slicesOf(array, BigInt(sliceSize));
  const highest = slices.at(-1)!.number;
  const blocks = highest < DIRECTORY_SLICES
    ? 0
    : new Set(slices.map(({ number }) => number / DIRECTORY_SLICES)).size;
  const fields = {
    "count": array.elements.size,
    "len": array.length,
    "next-insert-index": array.nextIndex > MAX_INDEX ? 0 : array.nextIndex,
    "slices": slices.length,
    "directory-size": blocks === 0 ? capacityFor(highest + 1n) : capacityFor(blocks, MIN_CAPACITY),
    "super-dir-entries": blocks,
    "slice-size": sliceSize,
  };

  client.map(isFull ? 12 : 7);
  for (const [name, value] of Object.entries(fields)) {
    client.bulk(name);
    replyIndex(client, value);
  }
  if (isFull) describeSlices(client, slices);
}

/** The table. */
export const ARRAY_QUERIES: readonly CommandRow[] = [
  ["arop", -5, "r", ONE_KEY, arop, "Aggregates a range of an array"],
  ["argrep", -6, "r", ONE_KEY, argrep, "Searches a range of an array"],
  ["arinfo", -2, "r", ONE_KEY, arinfo, "State of an array"],
];
