import { heapGuard } from "../../_internal/memory.ts";
import type { DenoKv } from "../../_internal/deno_kv/types.ts";
import { detach } from "../../_internal/detach.ts";
import { isDenial } from "../../_internal/permissions.ts";
import { callerClock } from "../../_internal/time.ts";
import { checkOptions, checkValue, type OptionRules } from "../../_internal/options.ts";
import type { MiddlewareWith } from "../context.ts";
import { checkCookieOptions, type CookieOptions } from "../cookies.ts";
import { Signer } from "../_signer.ts";
import { type Found, inCookie, inStore } from "./_session_keepers.ts";
import { type Change, checkStorable, CONTENT, SessionLink } from "./_session_link.ts";
import type { Content } from "./_session_merge.ts";
import {
  openStore,
  type SessionCache,
  type SessionDatabase,
  type SessionRedisClient,
  withTimeout,
} from "./_session_stores.ts";
import { SessionVisit } from "./_session_visit.ts";

export type { SessionCache, SessionDatabase, SessionRedisClient };

const RULES: OptionRules<SessionOptions> = {
  keys: "array",
  store: "object",
  ttlMs: "positive",
  renewAfterMs: "nonNegative",
  timeoutMs: "positive",
  failOpen: "boolean",
  name: "string",
  cookie: "object",
};
const POLICY = { guards: ["keys", "store"] };

/**
 * Anything that `session({ store })` takes.
 *
 * @category Cookies and logins
 */
export type SessionStore =
  | CustomSessionStore
  | SessionDatabase
  | SessionCache
  | SessionRedisClient
  | DenoKv;

/**
 * A session store of your own: anything that keeps text by id, with a TTL.
 *
 * @category Cookies and logins
 */
export interface CustomSessionStore {
  /** The data of a session; `undefined` or `null` if it is missing or has expired. */
  get(id: string): Promise<string | null | undefined> | string | null | undefined;
  /** Stores data with a TTL. */
  set(id: string, data: string, ttlMs: number): Promise<unknown> | unknown;
  /** Forgets a session. */
  delete(id: string): Promise<unknown> | unknown;
  /**
   * Stores data only if the session exists and has the `expected` data, in one atomic step, and
   * tells whether it did. Without it, processes that save a session at once can undo each other's
   * changes.
   */
  compareAndSet?(
    id: string,
    expected: string,
    data: string,
    ttlMs: number,
  ): Promise<boolean> | boolean;
}

/**
 * Options of {@linkcode session}.
 *
 * @category Cookies and logins
 */
export interface SessionOptions {
  /**
   * Keeps sessions in a cookie that is signed with the first of these keys, and read with all:
   * nothing is stored on the server. The client can read it, and it holds about 3 KB.
   *
   * @default {sessions are kept in `store`}
   */
  keys?: readonly string[];
  /**
   * Keeps sessions here, and their id in the cookie: a `kv` database that was opened with `ttl: true`
   * (in its namespace `session`), a cache such as `LruCache`, a `RedisClient` or `RedisCluster` (under
   * `session:ID`), a `Deno.Kv` (under `["groundwork", "session"]`), or a store of your own.
   *
   * @default {the memory of this process, unless there are `keys`}
   */
  store?: SessionStore;
  /**
   * How long a session lives after it was last used, in milliseconds. It may end up to
   * `renewAfterMs` sooner. With `keys`, a request that changes nothing and takes over a second counts
   * as a use only in the second half of that time.
   *
   * @default {604800000}
   */
  ttlMs?: number;
  /**
   * The age at which an unchanged session is saved again, in milliseconds. A longer time means fewer
   * writes, and with `keys` fewer responses that can undo a logout on another replica. A renewal that
   * fails is logged, and the response is still sent.
   *
   * @default {1% of `ttlMs`}
   */
  renewAfterMs?: number;
  /**
   * How long each call of the store may take, in milliseconds. After that the request fails with 503.
   * A write that has timed out may still reach the store.
   *
   * @default {no limit but the store's own}
   */
  timeoutMs?: number;
  /**
   * If the store cannot be read, logs the error and goes on with an empty session. The visitor keeps
   * the cookie. A request that changes such a session fails with 503.
   *
   * @default {false}
   */
  failOpen?: boolean;
  /**
   * The cookie's name.
   *
   * @default {"session"}
   */
  name?: string;
  /** How the cookie is set, apart from its age. @default {the defaults of `CookieOptions`} */
  cookie?: Omit<CookieOptions, "maxAgeSeconds" | "expires" | "signed">;
}

/**
 * The type of the variable `session`. Without known values, it can be cast to any `Session`.
 *
 * @internal
 */
type SessionOf<Values extends object> = string extends keyof Values
  ? Session<Values> & Session<never>
  : Session<Values>;

const DAY_MS = 86_400_000;

/** The default of `renewAfterMs`, as a share of the TTL. */
const RENEWAL_SHARE = 0.01;

/**
 * The values that a visitor's requests have in common, kept as JSON.
 *
 * A change after the response, as in a stream, is saved in the background. If it would need a new
 * cookie, the method throws: with `keys`, for a rotation, or if the visitor has no session.
 *
 * @see {@linkcode session} for an example.
 *
 * @category Cookies and logins
 */
export class Session<Values extends object = Record<string, unknown>> {
  readonly #link: SessionLink | undefined;
  #content!: Content;
  /** The messages that earlier requests left. */
  #old!: Record<string, unknown>;
  /** The names among them that this request has neither read nor replaced. */
  #unread!: Set<string>;
  /** The JSON of each object when it was first handed out, to notice changes made in place. */
  readonly #snapshots = new Map<object, string>();
  #state: "same" | "changed" | "rotated" | "destroyed" = "same";

  /** Made by {@linkcode session}. */
  constructor(content: Content | undefined);
  /**
   * Makes a session that can be saved.
   *
   * @internal
   */
  constructor(content: Content | undefined, link: SessionLink);
  constructor(content: Content | undefined, link?: SessionLink) {
    this.#link = link;
    this.#replace(content);
  }

  #replace(content: Content | undefined): void {
    this.#content = {
      values: Object.assign(Object.create(null), content?.values),
      flashes: Object.assign(Object.create(null), content?.flashes),
    };
    this.#old = Object.assign(Object.create(null), content?.flashes);
    this.#unread = new Set(Object.keys(this.#old));
    this.#snapshots.clear();
    this.#state = "same";
  }

  /** The change that has to be saved at the end of the request. */
  get state(): "same" | "changed" | "rotated" | "destroyed" {
    if (this.#state !== "same") return this.#state;
    for (const [value, json] of this.#snapshots) {
      if (JSON.stringify(value) !== json) return "changed";
    }
    return "same";
  }

  /**
   * Returns a value, or `undefined` if it is not set. Changes to an object or array are saved.
   *
   * @example
   * ```ts
   * import { App, session } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().use(session<{ user: string }>());
   * app.get("/", (c) => c.text(c.get("session").get("user") ?? "nobody"));
   *
   * const response = await app.request("/");
   * assertEquals(await response.text(), "nobody");
   * ```
   */
  get<Name extends keyof Values & string>(name: Name): Values[Name] | undefined {
    this.#noteRead();
    const value = this.#content.values[name];
    const isObject = typeof value === "object" && value !== null;
    if (isObject) this.#link?.noteObject(name, value);
    if (isObject && this.#state === "same" && !this.#snapshots.has(value)) {
      this.#snapshots.set(value, JSON.stringify(value));
    }
    return value as Values[Name] | undefined;
  }

  /**
   * Sets a value.
   *
   * @throws {TypeError} If it would not come back from JSON, as a `Set`, a `Date`, bytes, `NaN` or a
   * `bigint`.
   *
   * @example
   * ```ts
   * import { App, session } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().use(session<{ user: string }>());
   * app.get("/", (c) => {
   *   c.get("session").set("user", "ada");
   *   return c.text("Saved");
   * });
   *
   * const response = await app.request("/");
   * assertEquals(response.headers.has("set-cookie"), true);
   * ```
   */
  set<Name extends keyof Values & string>(name: Name, value: Values[Name]): void {
    checkStorable(name, value);
    this.#link?.checkInTime("changed");
    this.#content.values[name] = value;
    this.#markChanged();
  }

  /** Removes a value. */
  delete(name: keyof Values & string): void {
    if (!(name in this.#content.values)) return;
    this.#link?.checkInTime("changed");
    this.#link?.deletedNames.add(name);
    delete this.#content.values[name];
    this.#markChanged();
  }

  /**
   * Reads a message that an earlier request left. Later requests no longer see it.
   *
   * @example
   * ```ts
   * import { App, session } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().use(session());
   * app.post("/", (c) => {
   *   c.get("session").flash("notice", "Saved");
   *   return c.redirect("/", 303);
   * });
   * app.get("/", (c) => c.json(c.get("session").flash("notice") ?? null));
   *
   * const saved = await app.request("/", { method: "POST" });
   * const headers = { cookie: saved.headers.getSetCookie()[0]!.split(";")[0]! };
   * assertEquals(await (await app.request("/", { headers })).json(), "Saved");
   * ```
   */
  flash(name: string): unknown;
  /** Leaves a message, which stays until a later request reads it. */
  flash(name: string, message: unknown): void;
  flash(...[name, message]: [name: string, message?: unknown]): unknown {
    checkStorable(name, message);
    if (arguments.length > 1 || this.#unread.has(name)) this.#link?.checkInTime("changed");

    const wasUnread = this.#unread.delete(name);
    if (arguments.length > 1) {
      this.#content.flashes[name] = message;
      return this.#markChanged();
    }
    this.#noteRead();
    if (wasUnread) {
      delete this.#content.flashes[name];
      this.#markChanged();
    }
    return this.#old[name];
  }

  /**
   * Gives the session a new id and keeps its values. Call it when somebody logs in, to lock out
   * anyone who knew the old id.
   *
   * @example
   * ```ts
   * import { App, session } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().use(session<{ user: string }>());
   * app.get("/", (c) => {
   *   c.get("session").rotate();
   *   c.get("session").set("user", "ada");
   *   return c.text("Logged in");
   * });
   *
   * const response = await app.request("/");
   * assertEquals(response.headers.has("set-cookie"), true);
   * ```
   */
  rotate(): void {
    this.#link?.checkInTime("rotated");
    this.#mark("rotated");
  }

  /**
   * Forgets everything: for logging out. Values and messages set after it start a new session. With a
   * store, it also logs out after the response, as from a WebSocket.
   *
   * @example
   * ```ts
   * import { App, session } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const app = new App().use(session<{ user: string }>());
   * app.get("/", (c) => {
   *   c.get("session").set("user", "ada");
   *   c.get("session").destroy();
   *   return c.text(c.get("session").get("user") ?? "nobody");
   * });
   *
   * const response = await app.request("/");
   * assertEquals(await response.text(), "nobody");
   * ```
   */
  destroy(): void {
    this.#link?.checkInTime("destroyed");
    this.#replace(undefined);
    this.#mark("destroyed");
  }

  /**
   * Saves the changes now. Call it to wait for a change after the response and learn of its failure,
   * or after changing an object in place there. It also renews the session in its store, as a request
   * does. The cookie's own expiry moves only with the next response.
   *
   * @throws {Error} If the store fails, or the session has expired or was ended by another request.
   * Also if the response has been sent and the change needs a new cookie: with `keys`, after
   * {@linkcode Session.rotate}, or if the visitor has no session yet.
   *
   * @example
   * ```ts
   * import { App, session } from "@groundwork/std/web";
   *
   * const app = new App().use(session<{ room: string }>());
   * app.ws("/chat", async (socket, c) => {
   *   for await (const room of socket) {
   *     c.get("session").set("room", String(room));
   *     await c.get("session").save();
   *   }
   * });
   * ```
   */
  async save(): Promise<void> {
    await this.#linkTo("save").save(this);
  }

  /**
   * Reads the session from its store again, and discards the changes that are not saved. Call it in a
   * WebSocket or a stream, to see what later requests have done. It renews the session as
   * {@linkcode Session.save} does.
   *
   * @returns False if the session is gone, as after a logout or a rotation. It is then empty.
   * @throws {TypeError} If it is kept in its cookie, with `keys`.
   *
   * @example
   * ```ts
   * import { App, session } from "@groundwork/std/web";
   *
   * const app = new App().use(session<{ user: string }>());
   * app.ws("/chat", async (socket, c) => {
   *   for await (const message of socket) {
   *     if (!await c.get("session").reload()) return socket.close(1008, "Logged out");
   *     socket.send(`${c.get("session").get("user")}: ${message}`);
   *   }
   * });
   * ```
   */
  async reload(): Promise<boolean> {
    return await this.#linkTo("reload").reload((content) => {
      this.#replace(content);
      return this.#content;
    });
  }

  #linkTo(action: string): SessionLink {
    if (this.#link !== undefined) return this.#link;
    throw new TypeError(`Cannot ${action} a session that session() has not made`);
  }

  /** The contents, as they are kept. */
  toJSON(): unknown {
    this.#noteRead();
    return this.#content;
  }

  /**
   * Returns the contents for a save.
   *
   * @internal
   */
  [CONTENT](): Content {
    return this.#content;
  }

  #noteRead(): void {
    if (this.#link !== undefined) this.#link.isRead = true;
  }

  #markChanged(): void {
    if (this.#state === "same") this.#state = "changed";
    else if (this.#state === "destroyed") this.#state = "rotated";
    this.#link?.note(this, "changed");
  }

  #mark(change: Change): void {
    this.#state = change;
    this.#link?.note(this, change);
  }
}

/**
 * Keeps sessions in this process: for tests, and for programs that run as a single process.
 *
 * @example
 * ```ts
 * import { MemorySessionStore } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const store = new MemorySessionStore(1_000); // for `session({ store })`
 * store.set("id", '{"user":"ada"}', 60_000);
 * assertEquals(store.get("id"), '{"user":"ada"}');
 * ```
 *
 * @category Cookies and logins
 */
export class MemorySessionStore implements CustomSessionStore {
  readonly #entries = new Map<string, { data: string; expiresAtMs: number }>();
  readonly #maxSessions: number;

  /** Holds at most `maxSessions`; the least recently written is evicted first. */
  constructor(maxSessions = 100_000) {
    this.#maxSessions = checkValue(
      "MemorySessionStore",
      "maxSessions",
      maxSessions,
      "positive",
    );
  }

  /** The data of a session. */
  get(id: string): string | undefined {
    const entry = this.#entries.get(id);
    if (entry === undefined || entry.expiresAtMs > callerClock.now()) return entry?.data;
    this.#entries.delete(id);
    return undefined;
  }

  /** Stores data with a TTL. */
  set(id: string, data: string, ttlMs: number): void {
    this.#entries.delete(id);
    this.#entries.set(detach(id), { data, expiresAtMs: callerClock.now() + ttlMs });
    let excessBytes = heapGuard.excessBytes(data.length);
    for (const [oldest, entry] of this.#entries) {
      const hasRoom = this.#entries.size <= this.#maxSessions &&
        (excessBytes <= 0 || oldest === id);
      if (hasRoom && entry.expiresAtMs > callerClock.now()) break;
      excessBytes -= entry.data.length;
      heapGuard.released(entry.data.length);
      this.#entries.delete(oldest);
    }
  }

  /** Forgets a session. */
  delete(id: string): void {
    this.#entries.delete(id);
  }
}

/**
 * Gives each visitor a {@linkcode Session}, as the variable `session`. It begins when something is set,
 * lives on while it is used, and its cookie keeps scripts and other sites away by default. Responses
 * that set the cookie are marked `private`. A request saves only the values that it has changed, and
 * nothing if another has destroyed or rotated the session meanwhile: if it has changed a value, it
 * then fails with 409. Of two concurrent changes to one value, the later save wins, unless the other
 * has deleted it. Two concurrent rotations, as in a double click on a login, each get a session.
 *
 * A response gets `Vary: Cookie` if its request has read the session, or if its body is a stream that
 * still could. It is then `private`, unless its `Cache-Control` has `public` or `s-maxage`.
 *
 * The values that a request has set are not kept if its status is 500 or more, or if it throws anything
 * but an `HttpError` or a `Response` below 500. What it has deleted or destroyed stays so. A later
 * change to an object that was taken back needs `set()`, or it fails the request.
 *
 * A cache that is full evicts a session, which logs that user out. Without `keys` or `store`, the
 * process keeps up to 100,000 sessions in memory. In Redis and Deno KV, processes that save a session
 * at the same time keep each other's changes to different values.
 *
 * @example Logging in and out
 * ```ts
 * import { App, type Session, session } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App<{ session: Session<{ user: string }> }>();
 * app.use(session());
 * app.post("/login", (c) => {
 *   const session = c.get("session");
 *   session.rotate();
 *   session.set("user", "ada");
 *   session.flash("notice", "Welcome back");
 *   return c.redirect("/", 303);
 * });
 * app.get("/", (c) => {
 *   const session = c.get("session");
 *   return c.text(`${session.get("user")}: ${session.flash("notice")}`);
 * });
 *
 * const login = await app.request("/login", { method: "POST" });
 * const cookie = login.headers.getSetCookie()[0]!.split(";")[0]!;
 * const page = await app.request("/", { headers: { cookie } });
 * assertEquals(await page.text(), "ada: Welcome back");
 * ```
 *
 * @example In Redis
 * ```ts ignore
 * import { RedisClient } from "@groundwork/std/cache/redis_client";
 * import { App, session } from "@groundwork/std/web";
 *
 * const redis = await RedisClient.connect("redis://127.0.0.1");
 * const app = new App();
 * app.use(session({ store: redis }));
 * ```
 *
 * @typeParam Values The values that a session holds.
 * @throws {TypeError} If `keys` or `store` is given as `undefined`, a key is too short, or the store
 * is of no known kind.
 *
 * @category Cookies and logins
 */
export function session<Values extends object = Record<string, unknown>>(
  options: SessionOptions = {},
): MiddlewareWith<{ session: SessionOf<NoInfer<Values>> }> {
  options = checkOptions("session()", options, RULES, POLICY);
  const { keys, store, ttlMs = 7 * DAY_MS, name = "session" } = options;
  if (keys !== undefined && store !== undefined) {
    throw new TypeError("Cannot use session(): it has both keys and a store");
  }

  const lifetime = { ttlMs, renewAfterMs: options.renewAfterMs ?? ttlMs * RENEWAL_SHARE };
  const opened = openStore(store ?? new MemorySessionStore());
  const isShared = opened.isShared && !(opened.store instanceof MemorySessionStore);
  const { timeoutMs } = options;
  const limited = timeoutMs === undefined ? opened.store : withTimeout(opened.store, timeoutMs);
  const keeper = keys === undefined
    ? inStore(limited, lifetime, isShared)
    : inCookie(new Signer("session()", keys), name, lifetime);
  const cookie: CookieOptions = checkCookieOptions({ ...options.cookie });
  const sessionCookie = { name, options: { ...cookie, maxAgeSeconds: Math.ceil(ttlMs / 1_000) } };

  return async (c, next) => {
    const value = c.cookie(name, cookie);
    let isUnread = false;
    let loaded: Found | undefined;
    try {
      if (value !== undefined) loaded = await keeper.load(value);
    } catch (error) {
      if (!options.failOpen || isDenial(error)) throw error;
      c.waitUntil(Promise.reject(error));
      isUnread = true;
    }

    // A session that could not be read keeps its id, so that a logout still has to reach the store.
    const known = loaded || isUnread ? value : undefined;
    const visit = new SessionVisit(c, sessionCookie, loaded);
    const link = new SessionLink(keeper, visit, known, loaded);
    const session = new Session(loaded?.content, link);
    c.set("session", session);
    return await visit.run(link, session, next);
  };
}
