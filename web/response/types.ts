/** The typed responses, which the typed client reads without needing a `Context`. */

/**
 * A response whose content the type checker knows; see {@linkcode client}.
 *
 * @category Application
 */
export interface JsonResponse<Value> extends Response {
  /** Exists for the type checker only. */
  readonly "~json": Value;
}

/**
 * The response that a handler's result holds. `Awaited` gives the same, but looks into each promise's
 * `then()`, which costs a quarter of the instantiations in an application with 100 routes.
 *
 * @internal
 */
export type Resolved<Result> = Result extends Promise<infer Value> ? Value : Result;

/**
 * How {@linkcode Context.header} treats a header that is already set.
 *
 * @category Application
 */
export type HeaderMode = "set" | "append" | "default";

/**
 * Follows a request after its middleware has returned, through outer middleware and `onError`.
 *
 * @internal
 */
export interface ResponseWatcher {
  /** Called for an error before middleware or the application handles it, perhaps more than once. */
  onError(error: unknown): void;
  /** Called once with the final response. Resolves to the response to send. */
  onResponse(response: Response): Promise<Response>;
}
