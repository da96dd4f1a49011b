/**
 * Who may talk to the HTTP servers of the stack: this machine's own pages, and who has the password.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { createHash, timingSafeEqual } from "node:crypto";
import { checkOptions, either } from "../../_internal/options.ts";
import type { Context, Middleware } from "../../web/mod.ts";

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

/** An authority (`name:port`) that only this machine can mean. */
const LOOPBACK = /^(?:localhost|[\w-]+\.localhost|127(?:\.\d{1,3}){3}|\[::1\])(?::\d+)?$/i;
const CHALLENGE = 'Basic realm="groundwork", charset="UTF-8"';
const PRINTABLE = /^[^\p{Cc}]+$/u;

/** Whether an address belongs to this machine alone. */
export function isLoopback(hostname: string): boolean {
  const address = hostname.replace(/^::ffff:/i, "");
  return LOOPBACK.test(address.includes(":") ? `[${address}]` : address);
}

/**
 * The rules by which every HTTP server of the stack lets requests in. A service that serves HTTP puts
 * {@linkcode Access.middleware} around all of its routes.
 *
 * - **Names.** A web page can point a name of its own at this machine (DNS rebinding) and then counts
 *   as same-origin. So a server on a loopback address answers to loopback names and the name in
 *   `publicUrl` only, with 421 otherwise. A server on all addresses does the same for connections over
 *   loopback, unless there is a password, which such a page does not know.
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
  readonly #publicOrigin: string | undefined;
  readonly #names: ReadonlySet<string>;
  readonly #expected: Uint8Array | undefined;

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
    this.#expected = password === undefined ? undefined : digest(password);
    const url = options.publicUrl === undefined ? undefined : parsePublicUrl(options.publicUrl);
    this.publicUrl = url?.href;
    this.#publicOrigin = url?.origin;
    this.#names = new Set(
      [url?.hostname, this.#hostname.toLowerCase()].filter((name) => name !== undefined),
    );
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
        const username = this.authenticate(c.req.headers.get("authorization"));
        if (username === undefined) {
          return c.text("Unauthorized", 401, { "www-authenticate": CHALLENGE });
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
    if (this.#expected === undefined) return "";
    const [, scheme, credentials] = /^(Basic|Bearer) +(\S.{0,4095})$/i.exec(authorization ?? "") ??
      [];
    if (credentials === undefined) return undefined;
    let username = "";
    let password = credentials;
    if (scheme!.toLowerCase() === "basic") {
      const text = Buffer.from(credentials, "base64").toString("utf8");
      const colon = text.indexOf(":");
      if (colon < 0) return undefined;
      username = text.slice(0, colon);
      password = text.slice(colon + 1);
    }
    return timingSafeEqual(digest(password), this.#expected) ? username : undefined;
  }

  #refusal(c: Context): Response | undefined {
    const host = c.req.headers.get("host") ?? c.url.host;
    if (this.#isForOwnNames(c) && !this.#isOwnName(host)) {
      return c.text(
        "This server answers to names of this machine only: open it as http://127.0.0.1 with its " +
          "port, or start the stack with --public-url and the address that you use\n",
        421,
      );
    }
    return this.#isOfAnotherSite(c, host)
      ? c.text("This request comes from another site\n", 403)
      : undefined;
  }

  #isForOwnNames(c: Context): boolean {
    if (isLoopback(this.#hostname)) return true;
    const local = c.info.localAddr;
    return this.password === undefined && local !== undefined && "hostname" in local &&
      isLoopback(local.hostname);
  }

  #isOwnName(host: string): boolean {
    return LOOPBACK.test(host) || this.#names.has(host.replace(/:\d+$/, "").toLowerCase());
  }

  #isOfAnotherSite(c: Context, host: string): boolean {
    const { headers } = c.req;
    const site = headers.get("sec-fetch-site");
    const origin = headers.get("origin");
    if (site === null) {
      return origin !== null && origin !== this.#publicOrigin &&
        origin.replace(/^https?:\/\//, "") !== host;
    }
    if (site === "same-origin" || site === "none") return false;
    if (c.method !== "GET" && c.method !== "HEAD") return true;
    const isFollowedLink = headers.get("sec-fetch-mode") === "navigate" &&
      headers.get("sec-fetch-dest") === "document";
    return !isFollowedLink && (site !== "same-site" || origin !== null);
  }
}

function digest(secret: string): Uint8Array {
  return createHash("sha256").update(secret, "utf8").digest();
}

function parsePublicUrl(text: string): URL {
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
