/**
 * The paths of `JSON.*` commands: JSONPath in the dialect of RedisJSON, and the legacy paths of its
 * version 1.
 *
 * Paths may also use the rest of RFC 9535, such as `!` and `length()`, which RedisJSON lacks.
 */
import {
  JsonPathError,
  type PathDialect,
  PathEvaluator,
  type PathOperator,
} from "../../../parser/json/internal.ts";
import { Re2, Re2Error } from "../../../parser/regexp/mod.ts";
import { CommandError, toBytes } from "../data/values.ts";
import { isEqual, isNumber, type JsonNode } from "./node.ts";
import { checkUtf8 } from "./parse.ts";

/** The names and indexes that lead from the root to a value. */
export type Keys = readonly (string | number)[];

/** A value that a path has selected. */
export interface Match<Node extends JsonNode = JsonNode> {
  value: Node;
  keys: Keys;
}

/** A path that is an argument of a command. It is compiled at its first use. */
export class Path {
  /** Whether it lacks the `$`. Such a path has one result, and its command fails if there is none. */
  readonly isLegacy: boolean;
  /** The same as a JSONPath. */
  readonly query: string;
  #compiled: PathEvaluator | undefined;

  /** @param source The argument; the root as a legacy path by default. */
  constructor(readonly source: string = ".") {
    this.isLegacy = !/^\$(?:$|[.[])/.test(checkUtf8(source));
    if (!this.isLegacy) this.query = source;
    else if (source === ".") this.query = "$";
    else this.query = source.startsWith(".") ? `$${source}` : `$.${source}`;
  }

  /** Whether it names the whole document. */
  get isRoot(): boolean {
    return this.query === "$";
  }

  /** Whether it is well-formed. */
  get isValid(): boolean {
    try {
      return this.#evaluator !== undefined;
    } catch (error) {
      if (error instanceof CommandError) return false;
      throw error;
    }
  }

  /** Whether one of its matches can lie inside another. */
  get descends(): boolean {
    return this.#evaluator.segments.some((segment) => segment.descendant);
  }

  /** Its steps, if each is one name or one index. */
  get staticKeys(): Keys | undefined {
    const keys = this.#evaluator.segments.map(({ descendant, selectors: [first, second] }) => {
      if (descendant || second !== undefined) return undefined;
      return first!.kind === "name"
        ? first!.name
        : first!.kind === "index"
        ? first!.index
        : undefined;
    });
    return keys.every((key) => key !== undefined) ? keys : undefined;
  }

  get #evaluator(): PathEvaluator {
    return this.#compiled ??= replying(() =>
      new PathEvaluator(this.query, undefined, new Dialect())
    );
  }

  /** Returns the selected values. @throws the reply to a malformed path. */
  values(root: JsonNode): JsonNode[] {
    if (this.isRoot) return [root];
    return replying(() => this.#evaluator.select(0, root, null).values as JsonNode[]);
  }

  /** Returns the selected values with their places. @throws the reply to a malformed path. */
  matches(root: JsonNode): Match[] {
    const { values, locations } = replying(() => this.#evaluator.select(0, root, [null]));
    return values.map((value, index) => {
      const keys: (string | number)[] = [];
      for (let at = locations![index]; at; at = at.parent) keys.push(at.key);
      return { value: value as JsonNode, keys: keys.reverse() };
    });
  }

  /** Returns the path without its last step. Only for one with {@linkcode Path.staticKeys}. */
  parent(): Path {
    const steps = this.staticKeys!.slice(0, -1).map((key) =>
      // floor-ignore: it quotes a key for a JSONPath
      typeof key === "number" ? `[${key}]` : `["${key.replace(/["\\]/g, "\\$&")}"]`
    );
    return new Path(`$${steps.join("")}`);
  }
}

/** Orders places so that changing one does not move a later one: children first, and high indexes before low ones. */
export function compareForChange({ keys: left }: Match, { keys: right }: Match): number {
  for (let i = 0; i < left.length && i < right.length; i++) {
    const [a, b] = [left[i]!, right[i]!];
    if (a === b) continue;
    return typeof a === "number" ? Number(b) - a : a < b ? -1 : 1;
  }
  return right.length - left.length;
}

/** Drops the matches that repeat another or lie inside one. The rest is in the order for changes. */
export function outermost(matches: readonly Match[]): Match[] {
  const kept: Match[] = [];
  for (const match of matches.toSorted(compareForChange).reverse()) {
    const isCovered = kept.at(-1)?.keys.every((key, index) => key === match.keys[index]);
    if (!isCovered) kept.push(match);
  }
  return kept.reverse();
}

function replying<Result>(step: () => Result): Result {
  try {
    return step();
  } catch (error) {
    if (!(error instanceof JsonPathError)) throw error;
    throw new CommandError(`Error occurred at position ${error.offset}, ${error.message}`);
  }
}

/** The comparisons of filters. Each side is all that its query selects, and one pair that fits is enough. */
class Dialect implements PathDialect {
  /** The last pattern, since a filter usually has one. Null stands for a malformed one, which matches nothing. */
  #last: { pattern: string; expression: Re2 | null } | undefined;

  compare(operator: PathOperator, left: unknown[], right: unknown[]): boolean {
    if (operator === "!=") return !this.compare("==", left, right);
    return left.some((a) => right.some((b) => this.#holds(operator, a as JsonNode, b as JsonNode)));
  }

  #holds(operator: PathOperator, left: JsonNode, right: JsonNode): boolean {
    if (operator === "==") return isEqual(left, right, (a, b) => orderOf(a, b) === 0);
    if (operator === "=~") {
      return typeof left === "string" && typeof right === "string" && this.#isFound(right, left);
    }
    const order = orderOf(left, right);
    if (order === 0) return operator.endsWith("=");
    return operator.startsWith("<") ? order < 0 : order > 0;
  }

  #isFound(pattern: string, text: string): boolean {
    if (this.#last?.pattern !== pattern) this.#last = { pattern, expression: compile(pattern) };
    return this.#last.expression?.test(toBytes(text).toString()) ?? false;
  }
}

function compile(pattern: string): Re2 | null {
  try {
    return new Re2(toBytes(pattern).toString());
  } catch (error) {
    if (error instanceof Re2Error) return null;
    throw error;
  }
}

/** Returns -1, 0 or 1 for two scalars of one type, and otherwise NaN. */
function orderOf(left: JsonNode, right: JsonNode | undefined): number {
  if (left === null || right === null) return left === right ? 0 : NaN;
  if (typeof left !== typeof right && isNumber(left) && isNumber(right)) {
    return Math.sign(Number(left) - Number(right));
  }
  if (typeof left !== typeof right || typeof left === "object") return NaN;
  return left === right ? 0 : left < right! ? -1 : 1;
}
