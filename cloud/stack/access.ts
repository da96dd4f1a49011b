/**
 * Who may talk to the HTTP servers of the stack: this machine's own pages, and who has the password.
 *
 * @module
 */
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { isLoopback } from "../../_internal/net/address.ts";
import { BASIC_CHALLENGE, Secrets } from "../../_internal/net/secret.ts";
import { SiteGuard } from "../../_internal/net/site_guard.ts";
import { checkOptions, either } from "../../_internal/options.ts";
import type { Context, Middleware } from "../../web/context.ts";

/** Options of {@linkcode Access}. */
export interface AccessOptions {
  /**
   * Address that the servers listen on.
   *
   * @default {"127.0.0.1"}
   */
  hostname?: string;
  /** Password for everything; without one there is none. It cannot be empty. */
  password?: string;
  /** Where browsers reach the console when a proxy is in front of it: `https://stack.example.com`. */
  publicUrl?: string;
}

const REFUSALS = {
  403: "This request comes from another site\n",
  421: "This server answers to names of this machine only: open it as http://127.0.0.1 with its " +
    "port, or start the stack with --public-url and the address that you use\n",
};
const PRINTABLE = /^[^\p{Cc}]+$/u;

/**
 * The rules by which every HTTP server of the stack lets requests in. A service that serves HTTP puts
 * {@linkcode Access.middleware} around all of its routes.
 *
 * - **Names.** A web page can point a name of its own at this machine (DNS rebinding) and then counts
 *   as same-origin. So a server on a loopback address answers to loopback names and the name in
 *   `publicUrl` only, with 421 otherwise. A server on all addresses does the same for connections over
 *   loopback, unless there is a password, which such a page does not know. Programs other than
 *   browsers may also use IP addresses and names such as `host.docker.internal`.
 * - **Origins.** Requests that a browser makes for a page of another site get 403, except links that
 *   are followed. Other ports of the same host may embed what is here.
 * - **Password.** Where there is one, HTTP Basic authentication asks for it, with any user name;
 *   programs may send it as a bearer token.
 *
 * @example
 * ```ts
 * import { Access } from "@groundwork/std/cloud";
 * import { App } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App();
 * app.use(...new Access({ password: "open sesame" }).middleware());
 * app.get("/", (c) => c.text("hello"));
 * assertEquals((await app.request("/")).status, 401);
 * const authorization = `Basic ${btoa("ada:open sesame")}`;
 * assertEquals((await app.request("/", { headers: { authorization } })).status, 200);
 * ```
 */
export class Access {
  /** The password, if there is one. */
  readonly password: string | undefined;
  /** The public URL with a slash at its end, if there is one. */
  readonly publicUrl: string | undefined;
  readonly #hostname: string;
  readonly #guard: SiteGuard;
  readonly #secrets: Secrets;

  /**
   * Makes the rules.
   *
   * @throws {TypeError} If the password is given but empty or not a string, has control characters in
   * it, or the public URL is not the root of an `http:` or `https:` address.
   */
  constructor(options: AccessOptions = {}) {
    // An empty password has a message of its own.
    checkOptions("Access", options, {
      hostname: "string",
      password: "any",
      publicUrl: either("string", "url"),
    });
    this.#hostname = options.hostname ?? "127.0.0.1";
    const { password } = options;
    if ("password" in options && (typeof password !== "string" || !PRINTABLE.test(password))) {
      throw new TypeError(
        `Cannot use the password: it is ${
          password === undefined || password === "" ? "empty" : "not a line of text"
        }`,
      );
    }
    this.password = password;
    refuseLiteralSecrets("the stack", { password });
    this.#secrets = new Secrets(password);
    const url = options.publicUrl === undefined ? undefined : parsePublicUrl(options.publicUrl);
    this.publicUrl = url?.href;
    this.#guard = new SiteGuard({
      browsers: "expected",
      hostname: this.#hostname,
      hasSecret: password !== undefined && !isLoopback(this.#hostname),
      origins: url === undefined ? [] : [url],
    });
  }

  /** Whether anybody who reaches a port may do everything. */
  get isOpen(): boolean {
    return this.password === undefined && !isLoopback(this.#hostname);
  }

  /** The middleware that enforces the rules, outermost first. */
  middleware(): Middleware[] {
    const checks: Middleware[] = [(c, next) => this.#refusal(c) ?? next()];
    if (this.password !== undefined) {
      checks.push((c, next) => {
        const username = this.authenticate(c.lazyReq.headers.get("authorization"));
        if (username === undefined) {
          return c.text("Unauthorized", 401, { "www-authenticate": BASIC_CHALLENGE });
        }
        c.set("username", username);
        return next();
      });
    }
    return checks;
  }

  /**
   * Checks the value of an `Authorization` field: `Basic` with any user name, or `Bearer` with the
   * password itself. For protocols that are not HTTP but carry such a field.
   *
   * @returns The user name, empty if there is none; undefined where the password is missing or wrong.
   */
  authenticate(authorization: string | null | undefined): string | undefined {
    return this.#secrets.authenticate(authorization);
  }

  #refusal(c: Context): Response | undefined {
    const { status } = this.#guard.check(c.lazyReq, c.info) ?? {};
    return status && c.text(REFUSALS[status], status);
  }
}

/** @throws {TypeError} Unless the text is the address of a whole site. */
export function parsePublicUrl(text: string): URL {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw new TypeError(
      `Cannot use the public URL "${text}": it is not like https://stack.example.com`,
    );
  }
  if (url.pathname !== "/" || url.search !== "" || url.hash !== "" || url.username !== "") {
    throw new TypeError(
      `Cannot use the public URL "${text}": the console needs a host name of its own, without a path`,
    );
  }
  return url;
}
