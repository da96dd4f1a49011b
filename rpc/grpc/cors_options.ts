/** The pages of other origins that may call by gRPC-Web and Connect, as for `cors()` of `web`. */
export interface GrpcCorsOptions {
  /**
   * The allowed origins: `"*"`, an origin, a list, or a function that returns `true`, that origin or
   * `"*"` to allow one. Origins are compared as text, with their scheme and port.
   *
   * @default {"*"}
   */
  origin?:
    | string
    | readonly string[]
    | ((
      origin: string,
    ) => boolean | string | null | undefined | Promise<boolean | string | null | undefined>);
  /** The methods that a preflight allows. @default {["GET", "HEAD", "PUT", "POST", "DELETE", "PATCH"]} */
  methods?: readonly string[];
  /** The headers that a preflight allows. @default {those that it asks for} */
  allowHeaders?: readonly string[];
  /** The metadata that a page may read, besides the status. @default {all of the response's} */
  exposeHeaders?: readonly string[];
  /** How long a browser may keep the answer to a preflight, in seconds. @default {the browser decides} */
  maxAgeSeconds?: number;
  /** Whether calls may carry cookies and credentials. Not with the origin `"*"`. @default {false} */
  credentials?: boolean;
}
