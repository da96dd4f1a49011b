import type { Middleware, RouteHandler } from "../context.ts";
import type { Chain } from "./compose.ts";
import { type Layer, selectLayers } from "./layers.ts";
import { routeChain } from "./route_chain.ts";
import { readsRest, restOfPath, withRest } from "./wildcard_path.ts";

/** A route as it was registered. */
export interface RouteParts {
  /** The middleware that its groups had by then. */
  readonly inherited: readonly Layer[];
  /** The number of layers that the application had by then. */
  readonly position: number;
  /** The middleware that the route lists. */
  readonly listed: readonly Middleware[];
  readonly handler: RouteHandler;
}

/** A route's value in the router. Its chain is composed on first use, since middleware may follow. */
export class Endpoint {
  readonly #layers: readonly Layer[];
  readonly #pattern: string;
  #chain: Chain | undefined;
  #composedLayers = -1;
  readonly parts: RouteParts;

  /** `layers` is the application's own list, which may still grow. */
  constructor(layers: readonly Layer[], pattern: string, parts: RouteParts) {
    this.#layers = layers;
    this.#pattern = pattern;
    this.parts = parts;
  }

  get handler(): RouteHandler {
    return this.parts.handler;
  }

  /** All middleware around the handler, outermost first. */
  get middleware(): Middleware[] {
    return this.middlewareAt(this.parts.position);
  }

  /** The middleware that the route would have at another position among the layers. */
  middlewareAt(position: number): Middleware[] {
    const { inherited, listed } = this.parts;
    const shared = selectLayers(this.#layers, inherited, position)
      .map((layer) => inherited.includes(layer) ? layer.direct : layer.scoped);
    return [...shared, ...listed];
  }

  get chain(): Chain {
    if (this.#composedLayers !== this.#layers.length) {
      const { handler } = this;
      const last = readsRest(handler) ? withRestOfRoute(handler) : handler;
      this.#chain = routeChain(this.#pattern, this.middleware, last);
      this.#composedLayers = this.#layers.length;
    }
    return this.#chain!;
  }
}

/** Lets a handler that was mounted behind a wildcard see what that took. */
function withRestOfRoute(handler: RouteHandler): RouteHandler {
  return (context) => {
    const { path, pattern, params } = context;
    return withRest(context, restOfPath(path, pattern!, params), () => handler(context));
  };
}
