/** Evaluates a compiled JSONPath: for `JsonPath` and for the streams. */
import { exactValue, isUnsafe } from "../../_internal/exact_integer.ts";
import { countCodePoints } from "../../_internal/code_points.ts";
import { keysOf } from "./_member_order.ts";
import { decimalOf, isNumeric } from "./_decimal.ts";
import { equal } from "./equal.ts";
import { IRegexp, IRegexpError } from "./i_regexp.ts";
import { JsonPathError } from "./_path_error.ts";
import {
  type Call,
  type Comparable,
  type Logical,
  type Operator,
  parseQuery,
  type Query,
  type Segment,
  type Selector,
} from "./_path_syntax.ts";
import { JsonNumber } from "./value.ts";

/** The path to a node, back to front. */
export interface Location {
  parent: Location | null;
  key: string | number;
}

/** Values, and their paths if those are requested. */
export interface Nodes {
  values: unknown[];
  locations: (Location | null)[] | null;
}

/**
 * The JSONPath of RedisJSON. Its syntax is lenient, its objects are `Map`s, and an index before the start of an array
 * selects the first item.
 */
export interface PathDialect {
  /** Compares all that two sides of a filter select. An integer in the query is a `bigint`. */
  compare(operator: Operator, left: unknown[], right: unknown[]): boolean;
}

/** "No value", the result of a query or function that has none. */
const NOTHING: unique symbol = Symbol("nothing");

const DEFAULT_MAX_NODES = 10_000_000;
/** Nodes that filters may visit on the way, for each node of the limit. */
const VISITS_PER_NODE = 2;
const MAX_CACHED_EXPRESSIONS = 50;

export class PathEvaluator {
  readonly segments: readonly Segment[];
  readonly #maxNodes: number;
  readonly #maxVisits: number;
  #visited = 0;
  readonly #expressions = new Map<string, IRegexp | null>();
  /** The results of the queries in filters that begin at the root: the same for every node. */
  readonly #absolute = new Map<Query, unknown[]>();
  readonly #dialect: PathDialect | undefined;

  constructor(query: string, maxNodes: number = DEFAULT_MAX_NODES, dialect?: PathDialect) {
    this.segments = parseQuery(query, dialect !== undefined).segments;
    this.#dialect = dialect;
    this.#maxNodes = maxNodes;
    this.#maxVisits = maxNodes * VISITS_PER_NODE;
  }

  /** Applies the segments from `first` on to `value`, and tracks paths if `locations` is given. */
  select(first: number, value: unknown, locations: (Location | null)[] | null): Nodes {
    this.#begin();
    return this.#evaluate(this.segments, first, value, locations, value);
  }

  /** Tells whether a filter lets `value` through; without a document around it. */
  test(test: Logical, value: unknown): boolean {
    this.#begin();
    return this.#test(test, value, value);
  }

  #begin(): void {
    this.#visited = 0;
    this.#absolute.clear();
  }

  #evaluate(
    segments: readonly Segment[],
    first: number,
    start: unknown,
    locations: (Location | null)[] | null,
    root: unknown,
  ): Nodes {
    let nodes: Nodes = { values: [start], locations };
    for (let i = first; i < segments.length && nodes.values.length > 0; i++) {
      nodes = this.#step(segments[i]!, nodes, root);
    }
    return nodes;
  }

  #step(segment: Segment, nodes: Nodes, root: unknown): Nodes {
    const result: Nodes = { values: [], locations: nodes.locations === null ? null : [] };
    const { selectors } = segment;
    if (!segment.descendant) {
      for (let i = 0; i < nodes.values.length; i++) {
        const location = nodes.locations === null ? null : nodes.locations[i]!;
        for (const selector of selectors) {
          this.#select(selector, nodes.values[i], location, result, root);
        }
      }
      return result;
    }
    for (let i = 0; i < nodes.values.length; i++) {
      // The node and everything below it, each before its children, in order.
      const pending: unknown[] = [nodes.values[i]];
      const places: (Location | null)[] = [nodes.locations === null ? null : nodes.locations[i]!];
      while (pending.length > 0) {
        const value = pending.pop();
        const location = places.pop()!;
        if (!isContainer(value)) continue;
        for (const selector of selectors) {
          this.#select(selector, value, location, result, root);
        }
        const below: Nodes = { values: [], locations: nodes.locations === null ? null : [] };
        this.#select({ kind: "wildcard" }, value, location, below, root);
        for (let child = below.values.length - 1; child >= 0; child--) {
          pending.push(below.values[child]);
          places.push(below.locations === null ? null : below.locations[child]!);
        }
      }
    }
    return result;
  }

  /** Adds the children of `value` that `selector` selects. */
  #select(
    selector: Selector,
    value: unknown,
    location: Location | null,
    result: Nodes,
    root: unknown,
  ): void {
    if (!isContainer(value)) return;
    const isArray = Array.isArray(value);
    switch (selector.kind) {
      case "name":
        if (this.#isMap(value)) {
          const member = value.get(selector.name);
          if (member !== undefined) this.#add(result, member, location, selector.name);
        } else if (!isArray && Object.hasOwn(value, selector.name)) {
          this.#add(result, value[selector.name], location, selector.name);
        }
        return;
      case "index": {
        if (!isArray) return;
        let index = selector.index < 0 ? value.length + selector.index : selector.index;
        if (index < 0 && this.#dialect !== undefined) index = 0;
        if (index >= 0 && index < value.length) this.#add(result, value[index], location, index);
        return;
      }
      case "slice": {
        if (!isArray || selector.step === 0) return;
        const [from, to] = sliceBounds(selector, value.length);
        const { step } = selector;
        for (let i = from; step > 0 ? i < to : i > to; i += step) {
          this.#add(result, value[i], location, i);
        }
        return;
      }
      default: {
        const test = selector.kind === "filter" ? selector.test : null;
        if (isArray) {
          for (let i = 0; i < value.length; i++) {
            if (test === null || this.#test(test, value[i], root)) {
              this.#add(result, value[i], location, i);
            }
          }
        } else if (this.#isMap(value)) {
          for (const [key, member] of value as Map<string, unknown>) {
            if (test === null || this.#test(test, member, root)) {
              this.#add(result, member, location, key);
            }
          }
        } else {
          for (const key of keysOf(value)) {
            if (test === null || this.#test(test, value[key], root)) {
              this.#add(result, value[key], location, key);
            }
          }
        }
      }
    }
  }

  #isMap(value: unknown): value is Map<string, unknown> {
    return this.#dialect !== undefined && value instanceof Map;
  }

  #add(result: Nodes, value: unknown, parent: Location | null, key: string | number): void {
    if (result.values.length >= this.#maxNodes || ++this.#visited > this.#maxVisits) {
      throw new JsonPathError(
        "too-large",
        0,
        `Cannot evaluate the JSONPath: it selects or visits too many nodes (limit ${this.#maxNodes})`,
      );
    }
    result.values.push(value);
    result.locations?.push({ parent, key });
  }

  #test(test: Logical, current: unknown, root: unknown): boolean {
    switch (test.kind) {
      case "or":
        for (const item of test.items) if (this.#test(item, current, root)) return true;
        return false;
      case "and":
        for (const item of test.items) if (!this.#test(item, current, root)) return false;
        return true;
      case "not":
        return !this.#test(test.item, current, root);
      case "exists":
        return this.#nodesOf(test.query, current, root).length > 0;
      case "call":
        return this.#call(test.call, current, root) === true;
      case "compare": {
        if (this.#dialect !== undefined) {
          const left = this.#allOf(test.left, current, root);
          return this.#dialect.compare(test.operator, left, this.#allOf(test.right, current, root));
        }
        const left = this.#valueOf(test.left, current, root);
        const right = this.#valueOf(test.right, current, root);
        return compare(
          test.operator,
          asPrecise(test.left, left, right),
          asPrecise(test.right, right, left),
        );
      }
    }
  }

  #nodesOf(query: Query, current: unknown, root: unknown): unknown[] {
    if (!query.absolute) return this.#evaluate(query.segments, 0, current, null, root).values;
    let values = this.#absolute.get(query);
    if (values === undefined) {
      values = this.#evaluate(query.segments, 0, root, null, root).values;
      this.#absolute.set(query, values);
    }
    return values;
  }

  /** One side of a comparison, for a dialect. */
  #allOf(item: Comparable, current: unknown, root: unknown): unknown[] {
    if (item.kind === "query") return this.#nodesOf(item.query, current, root);
    const digits = item.kind === "literal" ? item.exact?.source ?? "" : "";
    const value = /^-?\d+$/.test(digits) ? BigInt(digits) : this.#valueOf(item, current, root);
    return value === NOTHING ? [] : [value];
  }

  #valueOf(item: Comparable, current: unknown, root: unknown): unknown {
    switch (item.kind) {
      case "literal":
        return item.value;
      case "call":
        return this.#call(item.call, current, root);
      case "query": {
        const nodes = this.#nodesOf(item.query, current, root);
        return nodes.length === 1 ? nodes[0] : NOTHING;
      }
    }
  }

  #call(call: Call, current: unknown, root: unknown): unknown {
    const [first, second] = call.args;
    switch (call.name) {
      case "count":
        return first!.kind === "query"
          ? this.#nodesOf(first!.query, current, root).length
          : NOTHING;
      case "value": {
        if (first!.kind !== "query") return NOTHING;
        const nodes = this.#nodesOf(first!.query, current, root);
        return nodes.length === 1 ? nodes[0] : NOTHING;
      }
      case "length": {
        const value = this.#valueOf(first!, current, root);
        if (typeof value === "string") return countCodePoints(value);
        if (Array.isArray(value)) return value.length;
        if (this.#isMap(value)) return value.size;
        return isContainer(value) ? Object.keys(value).length : NOTHING;
      }
      default: {
        const text = this.#valueOf(first!, current, root);
        const pattern = this.#valueOf(second!, current, root);
        if (typeof text !== "string" || typeof pattern !== "string") return false;
        const expression = this.#expression(pattern);
        if (expression === null) return false;
        return call.name === "match" ? expression.matches(text) : expression.isFoundIn(text);
      }
    }
  }

  /** The compiled expression, or null where the text is not one (section 2.4.6: no match). */
  #expression(pattern: string): IRegexp | null {
    let expression = this.#expressions.get(pattern);
    if (expression === undefined) {
      try {
        expression = new IRegexp(pattern);
      } catch (error) {
        if (!(error instanceof IRegexpError)) throw error;
        expression = null;
      }
      if (this.#expressions.size >= MAX_CACHED_EXPRESSIONS) this.#expressions.clear();
      this.#expressions.set(pattern, expression);
    }
    return expression;
  }
}

function isContainer(value: unknown): value is unknown[] & Record<string, unknown> {
  return typeof value === "object" && value !== null && !(value instanceof JsonNumber);
}

/** First index and the one to stop before, RFC 9535 section 2.3.4.2. */
function sliceBounds(
  { start, end, step }: { start: number | undefined; end: number | undefined; step: number },
  length: number,
): [number, number] {
  const normalize = (index: number) => index >= 0 ? index : length + index;
  if (step > 0) {
    return [
      Math.min(Math.max(normalize(start ?? 0), 0), length),
      Math.min(Math.max(normalize(end ?? length), 0), length),
    ];
  }
  return [
    Math.min(Math.max(normalize(start ?? length - 1), -1), length - 1),
    Math.min(Math.max(end === undefined ? -1 : normalize(end), -1), length - 1),
  ];
}

/**
 * Gives a number in the query the precision of the value it is compared with. An integer is never
 * rounded, since it would then match its neighbours.
 */
function asPrecise(item: Comparable, value: unknown, other: unknown): unknown {
  if (item.kind !== "literal" || item.exact === undefined) return value;
  if (typeof other === "bigint" || other instanceof JsonNumber) return item.exact;
  if (value !== other || !isUnsafe(value as number)) return value;

  // A double also matches the digits that JavaScript writes for it, as it does for a `JsonNumber`.
  const exact = exactValue(item.exact.source, value as number);
  return exact == value || !Number.isFinite(value) ? value : item.exact;
}

function compare(operator: Operator, left: unknown, right: unknown): boolean {
  switch (operator) {
    case "==":
      return left === right || equal(left, right);
    case "!=":
      return left !== right && !equal(left, right);
    case "<":
      return isLess(left, right);
    case ">":
      return isLess(right, left);
    case "<=":
      return isLess(left, right) || left === right || equal(left, right);
    case ">=":
      return isLess(right, left) || left === right || equal(left, right);
    case "=~":
      throw new TypeError("Cannot evaluate =~ without a dialect");
  }
}

/** Numbers by value, strings by code points; nothing else has an order. */
function isLess(left: unknown, right: unknown): boolean {
  if (typeof left === "string" && typeof right === "string") {
    const length = Math.min(left.length, right.length);
    for (let i = 0; i < length; i++) {
      const a = left.charCodeAt(i);
      const b = right.charCodeAt(i);
      if (a !== b) {
        // Surrogates stand for code points above every other unit.
        const aHigh = a >= 0xd800 && a <= 0xdfff;
        const bHigh = b >= 0xd800 && b <= 0xdfff;
        return aHigh === bHigh ? a < b : bHigh;
      }
    }
    return left.length < right.length;
  }
  if (!isNumeric(left) || !isNumeric(right)) return false;
  if (!(left instanceof JsonNumber || right instanceof JsonNumber)) return left < right;
  const a = Number(left);
  const b = Number(right);
  return a === b ? decimalOf(left).compare(decimalOf(right)) < 0 : a < b;
}
