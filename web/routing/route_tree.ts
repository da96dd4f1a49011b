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
 * A parameter beside literal text or with a constraint. The longest prefix comes first, then the
 * longest endings, then the order of registration.
 */
export interface ConstrainedChild<T> {
  readonly prefix: string;
  /** The text after each parameter, if the segment goes on after its first. */
  readonly endings: readonly string[] | undefined;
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
  const { constraint: source, prefix, endings } = segment;
  if (source === undefined && prefix === "" && !endings) return node.param ??= createNode();
  let child = node.constrained.find((entry) =>
    entry.source === source && entry.prefix === prefix && haveSameEndings(entry, segment)
  );
  if (!child) {
    const expression = source === undefined ? undefined : compileConstraint(source);
    child = { prefix, endings, source, expression, node: createNode() };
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

/**
 * Divides a text among parameters, each before one of `endings`. It is cut from the right, so only
 * the first value can hold the text beside it. Takes time linear in the text.
 */
export function splitValues(text: string, endings: readonly string[]): string[] | undefined {
  const [last, ...separators] = endings.toReversed();
  if (!text.endsWith(last!)) return undefined;

  const values: string[] = [];
  let rest = text.slice(0, text.length - last!.length);
  for (const ending of separators) {
    const start = rest.lastIndexOf(ending);
    if (start < 0) return undefined;
    values.unshift(rest.slice(start + ending.length));
    rest = rest.slice(0, start);
  }
  values.unshift(rest);
  return values.includes("") ? undefined : values;
}

/** The literal text around the parameters of a segment. */
interface Texts {
  readonly prefix: string;
  readonly endings?: readonly string[] | undefined;
}

/** Whether two segments have the same text after their parameters. */
export function haveSameEndings(first: Texts, second: Texts): boolean {
  return JSON.stringify(first.endings) === JSON.stringify(second.endings);
}

/** Adds to a list that is tried in order: the longest prefix first, then the longest endings. */
export function addByPrefix<Entry extends Texts>(list: Entry[], entry: Entry): void {
  const measure = ({ endings = [] }: Texts) => endings.join("").length;
  list.push(entry);
  list.sort((a, b) => b.prefix.length - a.prefix.length || measure(b) - measure(a));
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
