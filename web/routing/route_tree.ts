/**
 * The tree that both matchers are built from: one for each method, over decoded segments. A node is
 * a number of segments deep, so a walk with full backtracking visits each node at most once. Below a
 * parameter that spans segments, it visits each node at most once for each segment of the path.
 */
import { canSpan, compileConstraint, type PatternSegment } from "./pattern.ts";

/**
 * Longest segment in UTF-16 units that a constraint is run on; a longer one does not satisfy it.
 * The expression is the application's, the segment a stranger's.
 */
export const MAX_CONSTRAINED_LENGTH = 256;

/** Most segments that one constrained parameter takes. */
export const MAX_SPAN_SEGMENTS = 64;
/** Longest value in UTF-16 units of a parameter that takes several segments. */
export const MAX_SPAN_LENGTH = 2_048;

/**
 * Captured parameters by name.
 *
 * @category Routing
 */
export type Params = Readonly<Record<string, string>>;

/**
 * A registered route.
 *
 * @category Routing
 */
export interface Route<T> {
  /** The method, or `"*"` for every method. */
  readonly method: string;
  /** The pattern as it was registered. */
  readonly pattern: string;
  /** The value that was registered with it. */
  readonly value: T;
}

/**
 * The route that a path matched.
 *
 * @category Routing
 */
export interface RouteMatch<T> {
  /** The route. */
  readonly route: Route<T>;
  /** The decoded parameters. Own properties only; a missing optional one is absent. */
  readonly params: Params;
  /**
   * Set where the path differs from the pattern in its trailing slash only, and the router's policy
   * is to redirect: what to do to the path.
   */
  readonly redirect?: "add" | "remove";
}

/** One strategy to find a route; see {@linkcode Router}. */
export interface Matcher<T> {
  /** Finds the route for a method and a raw path. */
  match(method: string, path: string): RouteMatch<T> | undefined;
}

/** The end of a form of a pattern. */
export interface Leaf<T> {
  readonly route: Route<T>;
  /** The parameters' names in the order in which the walk captures them; empty for a `*`. */
  readonly names: readonly string[];
  /** The wildcard that a path without its slash leaves empty. */
  readonly emptyName: string | undefined;
  readonly redirect: "add" | "remove" | undefined;
}

/**
 * A parameter behind literal text or with a constraint. The longest text comes first, then the order
 * of registration.
 */
export interface ConstrainedChild<T> {
  readonly prefix: string;
  readonly source: string | undefined;
  /** The constraint on the value; `undefined` accepts any non-empty one. */
  readonly expression: RegExp | undefined;
  readonly node: TreeNode<T>;
}

/** A place in the tree: what may follow the segments that led here. */
export interface TreeNode<T> {
  readonly statics: Map<string, TreeNode<T>>;
  readonly constrained: ConstrainedChild<T>[];
  param: TreeNode<T> | undefined;
  /** Those of `constrained` that may also take several segments, or an empty one. */
  readonly spanning: ConstrainedChild<T>[];
  /** Wildcards behind literal text, as in `/assets*`, the longest text first. */
  readonly prefixedWildcards: { readonly prefix: string; readonly leaf: Leaf<T> }[];
  wildcard: Leaf<T> | undefined;
  leaf: Leaf<T> | undefined;
}

/** Makes an empty node. */
export function createNode<T>(): TreeNode<T> {
  return {
    statics: new Map(),
    constrained: [],
    param: undefined,
    spanning: [],
    prefixedWildcards: [],
    wildcard: undefined,
    leaf: undefined,
  };
}

/** Walks to the end of a form, making nodes on the way; a wildcard ends at its parent. */
export function insertForm<T>(root: TreeNode<T>, form: readonly PatternSegment[]): TreeNode<T> {
  let node = root;
  for (const segment of form) {
    if (segment.kind === "wildcard") break;
    node = childOf(node, segment);
  }
  return node;
}

function childOf<T>(
  node: TreeNode<T>,
  segment: Exclude<PatternSegment, { kind: "wildcard" }>,
): TreeNode<T> {
  if (segment.kind === "static") {
    let child = node.statics.get(segment.text);
    if (!child) node.statics.set(segment.text, child = createNode());
    return child;
  }
  const { constraint: source, prefix } = segment;
  if (source === undefined && prefix === "") return node.param ??= createNode();
  let child = node.constrained.find((entry) => entry.source === source && entry.prefix === prefix);
  if (!child) {
    const expression = source === undefined ? undefined : compileConstraint(source);
    child = { prefix, source, expression, node: createNode() };
    addByPrefix(node.constrained, child);
    if (expression !== undefined && canSpan(source!, expression)) {
      addByPrefix(node.spanning, child);
    }
  }
  return child.node;
}

/** Whether a decoded segment is one that a constrained parameter takes. */
export function fitsChild<T>(child: ConstrainedChild<T>, segment: string): boolean {
  const { prefix, expression } = child;
  if (segment.length <= prefix.length || !segment.startsWith(prefix)) return false;
  if (expression === undefined) return true;
  return segment.length - prefix.length <= MAX_CONSTRAINED_LENGTH &&
    expression.test(segment.slice(prefix.length));
}

/** Adds to a list that is tried in order, the longest prefix first. */
export function addByPrefix<Entry extends { prefix: string }>(list: Entry[], entry: Entry): void {
  list.push(entry);
  list.sort((a, b) => b.prefix.length - a.prefix.length);
}

/** Makes the match of a leaf from the captured values. */
export function matchOf<T>(leaf: Leaf<T>, values: readonly string[]): RouteMatch<T> {
  const params: Record<string, string> = {};
  for (let index = 0; index < leaf.names.length; index++) {
    const name = leaf.names[index]!;
    if (name !== "") params[name] = values[index]!;
  }
  if (leaf.emptyName !== undefined) params[leaf.emptyName] = "";
  if (leaf.redirect === undefined) return { route: leaf.route, params };
  return { route: leaf.route, params, redirect: leaf.redirect };
}
