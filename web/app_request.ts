/** The members that `c.req` has beyond those of the platform's `Request`. They are named as in Hono. */

/** Options of {@linkcode AppRequest.parseBody}. */
export interface ParseBodyOptions {
  /** Gives an array for a field that occurs several times, instead of its last value. */
  all?: boolean;
  /** Makes nested objects of names with dots, such as `address.city`. */
  dot?: boolean;
}

/** The fields of a form by name. */
export interface ParsedBody {
  /** The value of a field. */
  [name: string]: string | File | (string | File)[] | ParsedBody;
}

/** The request of a {@linkcode Context}: the platform's `Request`, with shortcuts as in Hono. */
// deno-lint-ignore no-explicit-any
export interface AppRequest<PathParameters = any> extends Request {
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
  /** The value of a header. */
  header(name: string): string | undefined;
  /** All headers, by their names in lower case. */
  header(): Record<string, string>;
  /** The fields of a form; none if the body is not a form. A name that ends with `[]` gives an array. */
  parseBody(options?: ParseBodyOptions): Promise<ParsedBody>;
}
