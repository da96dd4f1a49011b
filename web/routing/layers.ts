/** The middleware of an application, and the rule by which it covers routes. */
import type { Context, Middleware, Next } from "../context.ts";
import { middlewareParams } from "../request/request_members.ts";
import { atPattern, redirectForms } from "./prefixed.ts";
import { includesMethod, pathMatcher, type Scope, scopes } from "./route_table.ts";
import type { Params } from "./route_tree.ts";
import { readsRest, restOfPath, withRest } from "./wildcard_path.ts";

/** One registration of a middleware. */
export interface Registration extends Scope {
  readonly inner: Middleware;
  /** The routes in its scope that it covers: all, those added later, or only its group's later ones. */
  readonly reach: "all" | "later" | "group";
  /** `use()` without a path or with one, or a route whose last function takes `next`. */
  readonly kind: "plain" | "path" | "route";
  /** The middleware of a group without a prefix that this registration takes to other routes. */
  readonly source?: Layer | undefined;
  /** Whether its pattern is one of two readings, of which the other may be the one that is meant. */
  readonly isAmbiguous?: boolean;
}

/** A registration in the list of an application. */
export interface Layer extends Registration {
  /** Its index in that list. */
  readonly order: number;
  /** Matches a path against its scope. */
  readonly match: ReturnType<typeof pathMatcher>;
  /** The function that runs `inner` for the requests in its scope. */
  readonly scoped: Middleware;
  /** The function for the routes of its own group. */
  readonly direct: Middleware;
}

/** Appends a registration to the list of an application. */
export function addLayer(layers: Layer[], registration: Registration): Layer {
  const { method, kind, inner } = registration;
  const pattern = findCoveredPattern(registration);
  const placed = atPattern(inner, registration.pattern);
  const isEverywhere = kind === "plain" && pattern === "/*";
  // Only a wildcard that the program wrote may stand for the root of `staticFiles()`.
  const passesRest = kind !== "plain" && pattern === registration.pattern;
  const scoped = isEverywhere ? placed : onlyFor({ method, pattern }, placed, { passesRest });

  const direct = kind === "plain" ? placed : scoped;
  const layer = {
    ...registration,
    order: layers.length,
    match: pathMatcher(pattern),
    scoped,
    direct,
  };
  layers.push(layer);
  return layer;
}

/** Extends a pattern to the paths below it. */
export function withAllBelow(pattern: string): string {
  return /\*\w*$/.test(pattern) ? pattern : pattern.replace(/\/?$/, "/*");
}

/**
 * Lists the layers around a route, outermost first: those of its groups, and between them the others
 * that cover it, in the order of registration. `position` is the number of layers before the route.
 */
export function selectLayers(
  layers: readonly Layer[],
  inherited: readonly Layer[],
  position: number,
): Layer[] {
  const selected = [...inherited];
  for (const layer of layers) {
    const covers = layer.reach === "all" || (layer.reach === "later" && layer.order < position);
    if (!covers || inherited.includes(layer.source ?? layer)) continue;

    // Several parts on one prefix may share a middleware. It runs once, at its first position.
    const same = selected.findIndex((other) => isSameLayer(other, layer));
    const isBehind = selected.slice(0, same + 1).every(({ order }) => order < layer.order);
    if (same >= 0 && isBehind) continue;
    const [added = layer] = same < 0 ? [] : selected.splice(same, 1);

    const index = selected.findIndex(({ order }) => order > layer.order);
    selected.splice(index < 0 ? selected.length : index, 0, added);
  }
  return selected;
}

/** Whether two layers run one function for the same requests. */
export function isSameLayer(first: Layer, second: Layer): boolean {
  return first.inner === second.inner && first.method === second.method &&
    findCoveredPattern(first) === findCoveredPattern(second);
}

function findCoveredPattern({ kind, pattern }: Registration): string {
  return kind === "route" ? pattern : withAllBelow(pattern);
}

/** Limits a middleware to a scope. With `passesRest`, it may ask what the wildcard took. */
export function onlyFor(
  scope: Scope,
  inner: Middleware,
  { passesRest } = { passesRest: true },
): Middleware {
  const matcher = pathMatcher(scope.pattern);
  const needsRest = passesRest && readsRest(inner);
  const hasParams = scope.pattern.includes(":");
  const wrapper: Middleware = (context, next) => {
    const match = includesMethod(scope, context.method) ? matcher(context.path) : undefined;
    if (match === undefined) return next();
    if (!needsRest) {
      return hasParams ? withParams(context, match.params, inner, next) : inner(context, next);
    }

    const rest = restOfPath(context.path, match.route.pattern, match.params);
    return withRest(context, rest, () => inner(context, next));
  };
  scopes.set(wrapper, { ...scope, inner });

  const form = redirectForms.get(inner);
  if (form) redirectForms.set(wrapper, onlyFor(scope, form));
  return wrapper;
}

/** Runs a middleware with the parameters of its own pattern, which the layers below it do not see. */
async function withParams(
  context: Context,
  params: Params,
  middleware: Middleware,
  next: Next,
): Promise<Response | void> {
  middlewareParams.set(context, params);
  try {
    return await middleware(context, () => {
      middlewareParams.delete(context);
      return next().finally(() => middlewareParams.set(context, params));
    });
  } finally {
    middlewareParams.delete(context);
  }
}
