import {
  listNames,
  parsePattern,
  type PatternSegment,
  RoutePatternError,
  shapeOf,
} from "./pattern.ts";
import {
  addByPrefix,
  createNode,
  insertForm,
  type Leaf,
  type Matcher,
  type Route,
  type RouteMatch,
  type TreeNode,
} from "./route_tree.ts";
import { TreeMatcher } from "./_tree_matcher.ts";

/** Makes a faster matcher of the trees than `walk`, which walks them. */
export type Compile = <T>(
  trees: ReadonlyMap<string, TreeNode<T>>,
  others: TreeNode<T>,
  walk: Matcher<T>,
) => Matcher<T>;

interface Registration<T> {
  readonly route: Route<T>;
  readonly forms: readonly (readonly PatternSegment[])[];
}

/** Methods that a catch-all route reports in `Allow`. */
const COMMON_METHODS = ["GET", "POST", "PUT", "PATCH", "DELETE"];

/** Longest method name; what follows from RFC 9110's registry with room to spare. */
const METHOD = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]{1,32}$/;

/** The routes of a `Router`, which describes them. */
export class RouteSet<T> {
  readonly #trailingSlash: "strict" | "redirect" | "ignore";
  readonly #compile: Compile;
  readonly #registrations: Registration<T>[] = [];
  /** The pattern that owns each shape of each method. */
  readonly #shapes = new Map<string, string>();
  #matcher: Matcher<T> | undefined;
  /** Finds `/a/*` for `/a`. It is asked last, so that it takes no path from any other route. */
  #bareMatcher: Matcher<T> | undefined;
  #methods: string[] = [];

  constructor(options: RouterOptions, compile: Compile) {
    this.#trailingSlash = options.trailingSlash ?? "strict";
    this.#compile = compile;
  }

  /** The routes in the order of registration. */
  get routes(): readonly Route<T>[] {
    return this.#registrations.map((registration) => registration.route);
  }

  add(method: string, pattern: string, value: T): this {
    if (!METHOD.test(method)) {
      throw new TypeError(`Cannot add a route: "${method}" is not an HTTP method`);
    }
    const parsed = parsePattern(pattern);
    const forms = this.#trailingSlash === "ignore"
      ? parsed.forms.map(withoutTrailingSlash)
      : parsed.forms;
    const shapes = forms.map((form) => `${method} ${shapeOf(form)}`);
    if (new Set(shapes).size < shapes.length) {
      throw new RoutePatternError(
        `Cannot add the route ${method} "${pattern}": its optional segments make it ambiguous`,
        pattern,
      );
    }
    for (const shape of shapes) {
      const earlier = this.#shapes.get(shape);
      if (earlier === undefined) continue;
      throw new RoutePatternError(
        `Cannot add the route ${method} "${pattern}": it matches the same paths as "${earlier}"; keep one of them`,
        pattern,
        earlier,
      );
    }
    for (const shape of shapes) this.#shapes.set(shape, pattern);
    this.#registrations.push({ route: { method, pattern, value }, forms });
    this.#matcher = undefined;
    return this;
  }

  match(method: string, path: string): RouteMatch<T> | undefined {
    return (this.#matcher ?? this.#build()).match(method, path) ??
      this.#bareMatcher?.match(method, path);
  }

  /** The methods that have routes at all, `GET` with `HEAD`; a `"*"` route counts as the usual ones. */
  candidateMethods(): readonly string[] {
    if (this.#matcher === undefined) this.#build();
    return this.#methods;
  }

  #build(): Matcher<T> {
    const own = new Set(this.#registrations.map((registration) => registration.route.method));
    const candidates = new Set<string>();
    for (const method of [...own, ...(own.has("*") ? COMMON_METHODS : [])]) {
      if (method === "*") continue;
      candidates.add(method);
      if (method === "GET") candidates.add("HEAD");
    }
    this.#methods = [...candidates];

    const hasBare = this.#trailingSlash === "strict" &&
      this.#registrations.some(({ forms }) => forms.some(endsWithStar));
    this.#bareMatcher = hasBare
      ? this.#matcherOf(own, (methods) => this.#bareTree(methods))
      : undefined;
    return this.#matcher = this.#matcherOf(own, (methods) => this.#tree(methods));
  }

  /** Makes a matcher with a tree for each method, of its own routes and those it falls back to. */
  #matcherOf(own: ReadonlySet<string>, treeOf: (methods: string[]) => TreeNode<T>): Matcher<T> {
    const trees = new Map<string, TreeNode<T>>();
    for (const method of own) {
      if (method === "*") continue;
      trees.set(method, treeOf(method === "HEAD" ? ["HEAD", "GET", "*"] : [method, "*"]));
    }
    const others = treeOf(["*"]);
    if (!own.has("HEAD")) trees.set("HEAD", trees.get("GET") ?? others);
    const walk = new TreeMatcher(trees, others);
    return this.#compile(trees, others, walk);
  }

  /** Builds the tree of the patterns that end with `/*`, without that end. */
  #bareTree(methods: readonly string[]): TreeNode<T> {
    const root = createNode<T>();
    for (const method of methods) {
      for (const { route, forms } of this.#registrations) {
        if (route.method !== method) continue;
        for (const form of forms.filter(endsWithStar)) {
          insertLeaf(root, form.slice(0, -1), route, undefined, form);
        }
      }
    }
    return root;
  }

  /** Builds the tree of some methods: the routes of an earlier one win. */
  #tree(methods: readonly string[]): TreeNode<T> {
    const root = createNode<T>();
    const redirects: (() => void)[] = [];
    for (const own of methods) {
      for (const registration of this.#registrations) {
        if (registration.route.method !== own) continue;
        for (const form of registration.forms) {
          insertLeaf(root, form, registration.route, undefined);
          if (this.#trailingSlash === "strict") continue;
          const other = toggleTrailingSlash(form);
          if (other === undefined) continue;
          const redirect = this.#trailingSlash === "ignore"
            ? undefined
            : hasTrailingSlash(other)
            ? "remove"
            : "add";
          redirects.push(() => insertLeaf(root, other, registration.route, redirect, form));
        }
      }
    }
    // After all others, so that an explicit route is never shadowed by one that was derived.
    for (const insert of redirects) insert();
    return root;
  }
}

function insertLeaf<T>(
  root: TreeNode<T>,
  form: readonly PatternSegment[],
  route: Route<T>,
  redirect: "add" | "remove" | undefined,
  derivedFrom?: readonly PatternSegment[],
): void {
  const node = insertForm(root, form);
  const last = form.at(-1)!;
  const names = form.flatMap(listNames);
  const origin = derivedFrom?.at(-1);
  const leaf: Leaf<T> = {
    route,
    names,
    emptyName: origin?.kind === "wildcard" && redirect === undefined ? origin.name : undefined,
    redirect,
  };
  if (last.kind !== "wildcard") {
    node.leaf ??= leaf;
  } else if (last.prefix === "") {
    node.wildcard ??= leaf;
  } else {
    addByPrefix(node.prefixedWildcards, { prefix: last.prefix, leaf });
  }
}

/** Whether a form ends with `/*` behind at least one segment. */
function endsWithStar(form: readonly PatternSegment[]): boolean {
  const last = form.at(-1)!;
  return form.length > 1 && last.kind === "wildcard" && last.name === "*" && last.prefix === "";
}

function hasTrailingSlash(form: readonly PatternSegment[]): boolean {
  const last = form.at(-1)!;
  return form.length > 1 && last.kind === "static" && last.text === "";
}

function withoutTrailingSlash(form: readonly PatternSegment[]): readonly PatternSegment[] {
  return hasTrailingSlash(form) ? form.slice(0, -1) : form;
}

/** The form with its trailing slash added or taken away; the root has none. */
function toggleTrailingSlash(
  form: readonly PatternSegment[],
): readonly PatternSegment[] | undefined {
  const last = form.at(-1)!;
  if (last.kind === "wildcard") {
    return form.length > 1 && last.prefix === "" ? form.slice(0, -1) : undefined;
  }
  if (hasTrailingSlash(form)) return form.slice(0, -1);
  if (last.kind === "static" && last.text === "") return undefined;
  return [...form, { kind: "static", text: "" }];
}

/**
 * Options of a {@linkcode Router}.
 *
 * @category Routing
 */
export interface RouterOptions {
  /**
   * The meaning of a trailing slash. `"strict"`: `/a` and `/a/` are two paths. `"redirect"`: a path
   * that differs from a pattern only in its trailing slash matches, with
   * {@linkcode RouteMatch.redirect} set. `"ignore"`: both match, and `/a/*rest` also matches `/a`.
   *
   * @default {"strict"}
   */
  trailingSlash?: "strict" | "redirect" | "ignore";
  /**
   * How routes are found. `"compiled"` generates one function per method on the first match, four
   * to nine times as fast as `"tree"`, which walks the tree. `"auto"` compiles where code
   * generation is allowed, and walks where it is not.
   *
   * @default {"auto"}
   */
  matcher?: "auto" | "compiled" | "tree";
}
