import { checkOptions } from "../../_internal/options.ts";
import { POLICY } from "../internal.ts";
import { JsonPathError } from "./_path_error.ts";
import { type Location, PathEvaluator } from "./_path_eval.ts";

export { JsonPathError };

/**
 * A value that a query selected, and where it is.
 *
 * @category JSON queries and patches
 */
export interface JsonPathNode {
  /** The value itself, not a copy. */
  value: unknown;
  /** Its normalized path (RFC 9535 section 2.7), such as `$['items'][0]`. */
  path: string;
  /** Its keys and indices from the root. */
  keys: (string | number)[];
}

/**
 * Limits of a query.
 *
 * @category JSON queries and patches
 */
export interface JsonPathOptions {
  /**
   * The most nodes that one step of the query may hold; twice as many may be visited in all,
   * filters included. 10,000,000 by default.
   */
  maxNodes?: number;
}

/**
 * A JSONPath query (RFC 9535), compiled once.
 *
 * Filters know the five functions of the standard; their regular expressions are I-Regexps and take
 * linear time. Nothing recurses over the value.
 *
 * @example
 * ```ts
 * import { JsonPath } from "@groundwork/std/parser/json";
 * import { assertEquals } from "@std/assert";
 *
 * const store = { books: [{ title: "Go", price: 30 }, { title: "C", price: 20 }] };
 * const cheap = new JsonPath("$.books[?@.price < 25].title");
 * assertEquals(cheap.values(store), ["C"]);
 * assertEquals(cheap.nodes(store)[0]?.path, "$['books'][1]['title']");
 * ```
 *
 * @category JSON queries and patches
 */
export class JsonPath {
  /** The query's text. */
  readonly source: string;
  readonly #evaluator: PathEvaluator;

  /**
   * Compiles a query.
   *
   * @throws {JsonPathError} With code `syntax`, where it is malformed or not well-typed.
   */
  constructor(query: string, options: JsonPathOptions = {}) {
    options = checkOptions("JsonPath", options, { maxNodes: "nonNegative" }, POLICY);
    this.source = query;
    this.#evaluator = new PathEvaluator(query, options.maxNodes);
  }

  /**
   * The selected values, in the standard's order.
   *
   * @throws {JsonPathError} With code `too-large`, beyond `maxNodes`.
   *
   * @example
   * ```ts
   * import { JsonPath } from "@groundwork/std/parser/json";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(new JsonPath("$[*].id").values([{ id: 1 }, { id: 2 }]), [1, 2]);
   * ```
   */
  values(value: unknown): unknown[] {
    return this.#evaluator.select(0, value, null).values;
  }

  /**
   * The selected values with their paths.
   *
   * @throws {JsonPathError} With code `too-large`, beyond `maxNodes`.
   *
   * @example
   * ```ts
   * import { JsonPath } from "@groundwork/std/parser/json";
   * import { assertEquals } from "@std/assert";
   *
   * const [node] = new JsonPath("$..id").nodes({ user: { id: 7 } });
   * assertEquals([node?.path, node?.value], ["$['user']['id']", 7]);
   * ```
   */
  nodes(value: unknown): JsonPathNode[] {
    const { values, locations } = this.#evaluator.select(0, value, [null]);
    return values.map((item, index) => new PathNode(item, locations![index]!));
  }
}

/** The path is made when it is asked for: those of a deep value are long, each a little longer than the last. */
class PathNode implements JsonPathNode {
  readonly value: unknown;
  readonly #location: Location | null;

  constructor(value: unknown, location: Location | null) {
    this.value = value;
    this.#location = location;
  }

  get keys(): (string | number)[] {
    const keys: (string | number)[] = [];
    for (let at = this.#location; at !== null; at = at.parent) keys.push(at.key);
    return keys.reverse();
  }

  get path(): string {
    return normalizedPath(this.keys);
  }
}

/**
 * Writes keys and indices as a normalized path (RFC 9535 section 2.7).
 *
 * @example
 * ```ts
 * import { normalizedPath } from "@groundwork/std/parser";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(normalizedPath(["books", 1, "title"]), "$['books'][1]['title']");
 * ```
 *
 * @category JSON queries and patches
 */
export function normalizedPath(keys: readonly (string | number)[]): string {
  let path = "$";
  for (const key of keys) {
    path += typeof key === "number" ? `[${key}]` : `['${key.replace(NAME_ESCAPES, escapeName)}']`;
  }
  return path;
}

// deno-lint-ignore no-control-regex
const NAME_ESCAPES = /[\u0000-\u001f'\\]/g;
const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  "\b": "\\b",
  "\t": "\\t",
  "\n": "\\n",
  "\f": "\\f",
  "\r": "\\r",
  "'": "\\'",
  "\\": "\\\\",
};

function escapeName(character: string): string {
  return SHORT_ESCAPES[character] ??
    "\\u" + character.charCodeAt(0).toString(16).padStart(4, "0");
}
