import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { decodeSegments } from "./path.ts";
import {
  type ConstrainedChild,
  fitsChild,
  type Leaf,
  type Matcher,
  matchOf,
  MAX_CONSTRAINED_LENGTH,
  MAX_SPAN_LENGTH,
  MAX_SPAN_SEGMENTS,
  type RouteMatch,
  splitValues,
  type TreeNode,
} from "./route_tree.ts";

/**
 * Finds routes by walking the tree: over decoded segments, a static child before a constrained
 * parameter before a parameter before one that spans segments before a wildcard, and back up where a
 * branch ends nowhere.
 */
export class TreeMatcher<T> implements Matcher<T> {
  readonly #trees: ReadonlyMap<string, TreeNode<T>>;
  readonly #otherMethods: TreeNode<T>;

  /** Takes one tree a method, and the one for methods that have none. */
  constructor(trees: ReadonlyMap<string, TreeNode<T>>, otherMethods: TreeNode<T>) {
    this.#trees = trees;
    this.#otherMethods = otherMethods;
  }

  match(method: string, path: string): RouteMatch<T> | undefined {
    const root = this.#trees.get(method) ?? this.#otherMethods;
    if (path.charCodeAt(0) !== 47 /* / */) return undefined;
    const values: string[] = [];
    const leaf = walk(root, decodeSegments(path), 0, values);
    return leaf === undefined ? undefined : matchOf(leaf, values);
  }
}

/** Depth is bounded by the tree's, which the longest pattern bounds. */
function walk<T>(
  node: TreeNode<T>,
  segments: readonly string[],
  depth: number,
  values: string[],
): Leaf<T> | undefined {
  if (depth === segments.length) return node.leaf;
  const segment = segments[depth]!;
  const next = node.statics.get(segment);
  if (next !== undefined) {
    const leaf = walk(next, segments, depth + 1, values);
    if (leaf !== undefined) return leaf;
  }
  if (segment !== "" && (node.param !== undefined || node.constrained.length > 0)) {
    const leaf = walkParams(node, segments, depth, values);
    if (leaf !== undefined) return leaf;
  }
  if (node.spanning.length > 0) {
    const leaf = walkSpans(node, segments, depth, values);
    if (leaf !== undefined) return leaf;
  }
  for (let index = 0; index < node.prefixedWildcards.length; index++) {
    const { prefix, leaf } = node.prefixedWildcards[index]!;
    if (!segment.startsWith(prefix)) continue;
    values.push(segments.slice(depth).join("/").slice(prefix.length));
    return leaf;
  }
  if (node.wildcard !== undefined) values.push(segments.slice(depth).join("/"));
  return node.wildcard;
}

function walkParams<T>(
  node: TreeNode<T>,
  segments: readonly string[],
  depth: number,
  values: string[],
): Leaf<T> | undefined {
  const segment = segments[depth]!;
  const captured = values.length;
  for (const child of node.constrained) {
    if (!fitsChild(child, segment)) continue;
    const value = segment.slice(child.prefix.length);
    const own = child.endings ? splitValues(value, child.endings) : [value];
    if (own === undefined) continue;

    values.push(...own);
    const leaf = walk(child.node, segments, depth + 1, values);
    if (leaf !== undefined) return leaf;
    values.length = captured;
  }
  if (node.param !== undefined) {
    values.push(segment);
    const leaf = walk(node.param, segments, depth + 1, values);
    if (leaf !== undefined) return leaf;
    values.pop();
  }
  return undefined;
}

/** Where a walk from some node and depth ends, and what it captures on the way. */
interface Tail<T> {
  readonly leaf: Leaf<T> | undefined;
  readonly values: readonly string[];
}

/**
 * The walks behind spanning parameters, by path, node and depth. Without them, a pattern with several
 * such parameters would try every way to divide the path among them.
 */
const tails = new WeakMap<readonly string[], Map<TreeNode<unknown>, Map<number, Tail<unknown>>>>();

function tailOf<T>(node: TreeNode<T>, segments: readonly string[], depth: number): Tail<T> {
  const byNode = getOrInsert(tails, segments, () => new Map());
  const byDepth = getOrInsert(byNode, node, () => new Map()) as Map<number, Tail<T>>;
  return getOrInsert(byDepth, depth, () => {
    const values: string[] = [];
    return { leaf: walk(node, segments, depth, values), values };
  });
}

/** Tries the parameters that take several segments, or an empty one. */
function walkSpans<T>(
  node: TreeNode<T>,
  segments: readonly string[],
  depth: number,
  values: string[],
): Leaf<T> | undefined {
  for (const child of node.spanning) {
    if (!segments[depth]!.startsWith(child.prefix)) continue;
    for (const end of endsOfSpan(child, segments, depth)) {
      // The rest goes first: it mostly fails at once, and spares running the expression.
      const tail = tailOf(child.node, segments, end);
      if (tail.leaf === undefined) continue;

      const value = segments.slice(depth, end).join("/").slice(child.prefix.length);
      if (!child.expression!.test(value)) continue;
      values.push(value, ...tail.values);
      return tail.leaf;
    }
  }
  return undefined;
}

/** The depths at which a span may end within the limits, the longest span first. */
function endsOfSpan<T>(
  child: ConstrainedChild<T>,
  segments: readonly string[],
  depth: number,
): number[] {
  const ends: number[] = [];
  let length = -1;
  for (let index = depth; index < segments.length && ends.length < MAX_SPAN_SEGMENTS; index++) {
    const own = segments[index]!.length - (index === depth ? child.prefix.length : 0);
    length += own + 1;
    if (own > MAX_CONSTRAINED_LENGTH || length > MAX_SPAN_LENGTH) break;
    ends.push(index + 1);
  }
  ends.reverse();

  // A trailing slash that the route has a form for is not a part of the value.
  const hasSlash = ends.length > 1 && ends[0] === segments.length && segments.at(-1) === "";
  if (hasSlash && child.node.statics.has("")) ends.splice(0, 2, ends[1]!, ends[0]!);
  return ends;
}
