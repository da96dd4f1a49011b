/** The members that `c.req` has beyond those of the platform's `Request`. They are named as in Hono. */

/**
 * Options of {@linkcode AppRequest.parseBody}.
 *
 * @category Application
 */
export interface ParseBodyOptions {
  /**
   * Gives an array for a text field that occurs several times, instead of its last value.
   *
   * @default {false}
   */
  all?: boolean;
  /** Makes nested objects of names with dots, such as `address.city`. @default {false} */
  dot?: boolean;
  /**
   * Leaves out a field that is an empty string, or a file input without a file. An array keeps its
   * positions, and is left out only if all of its values are empty.
   *
   * @default {false}
   */
  omitEmpty?: boolean;
}

/**
 * The fields of a form by name.
 *
 * @category Application
 */
export interface ParsedBody {
  /** The value of a field. */
  [name: string]: string | File | (string | File)[] | ParsedBody;
}

/**
 * The request of a {@linkcode Context}: the platform's `Request`, with shortcuts as in Hono.
 *
 * @category Application
 */
// deno-lint-ignore no-explicit-any
export interface AppRequest<PathParameters = any, Variables = any> extends Request {
  /**
   * The body as JSON. An integer from 2^53 on becomes a `bigint`. With `{ bigint: false }` it is
   * rounded to a number, as by `JSON.parse()`.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().post("/", async (c) => c.json(await c.req.json({ bigint: false })));
   * const response = await app.request("/", { method: "POST", body: '{"wei":2000000000000000000}' });
   * assertEquals(await response.json(), { wei: 2e18 });
   * ```
   */
  json(options?: {
    /** Whether an integer from 2^53 on becomes a `bigint`. @default {true} */
    bigint?: boolean;
    // deno-lint-ignore no-explicit-any
  }): Promise<any>;
  /** The result of a Hono validator that {@linkcode fromHono} has adapted, such as that for `"json"`. */
  valid<Target extends string, Data = Variables[`~valid ${Target}` & keyof Variables]>(
    target: Target,
  ): NoInfer<Data>;
  /** The request itself. Setting it replaces `c.req`. */
  raw: Request;
  /** The path without the query, decoded except for reserved characters such as `%2F`. */
  readonly path: string;
  /** The pattern of the route, if one matched. */
  readonly routePath: string | undefined;
  /** A decoded parameter of the path. */
  param<Name extends keyof PathParameters & string>(name: Name): PathParameters[Name];
  /** All parameters that have a name. */
  param(): PathParameters;
  /** The first value of a query parameter. */
  query(name: string): string | undefined;
  /** The first value of each query parameter. */
  query(): Record<string, string>;
  /** All values of a query parameter; `undefined` if it has none. */
  queries(name: string): string[] | undefined;
  /** All values of each query parameter. */
  queries(): Record<string, string[]>;
  /**
   * The value of a header.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.get("/", (c) => c.text(c.req.header("x-name") ?? "nobody"));
   *
   * const response = await app.request("/", { headers: { "x-name": "Ada" } });
   * assertEquals(await response.text(), "Ada");
   * ```
   */
  header(name: string): string | undefined;
  /** All headers, by their names in lower case. */
  header(): Record<string, string>;
  /**
   * The fields of a form; none if the body is not a form. A name that ends with `[]` gives an
   * array, and so do several files with one name.
   *
   * @example
   * ```ts
   * import { App } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App();
   * app.post("/", async (c) => c.json(await c.req.parseBody()));
   *
   * const response = await app.request("/", { method: "POST", body: new URLSearchParams("a=1") });
   * assertEquals(await response.json(), { a: "1" });
   * ```
   */
  parseBody(options?: ParseBodyOptions): Promise<ParsedBody>;
}
