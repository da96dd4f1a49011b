/** Ties one request's session to the place where it is kept, during the request and after it. */
import { stringifyWhole } from "../../_internal/json_loss.ts";
import { microtask } from "../../_internal/time.ts";
import { HttpError } from "../http_error.ts";
import type { Found, Keeper } from "./_session_keepers.ts";
import type { Content } from "./_session_merge.ts";

/** The changes that a session tells its link of. */
export type Change = "changed" | "rotated" | "destroyed";

/** The key of the method that returns a session's content, without counting as a read. */
export const CONTENT: unique symbol = Symbol("content");

/** The part of a `Session` that a link reads. */
export interface Linked {
  readonly state: "same" | Change;
  [CONTENT](): Content;
}

/** The request's side of a link. */
export interface Visit {
  setCookie(value: string): void;
  deleteCookie(): void;
  /** Takes work that outlasts the response, and logs its failure. */
  waitUntil(work: Promise<unknown>): void;
}

/** An object that the program may still hold after a rollback. */
interface Held {
  readonly part: "values" | "flashes";
  readonly name: string;
  /** Its JSON at the last rollback. */
  json?: string | undefined;
  /** The value that the last rollback left under its name. */
  successor?: unknown;
}

const EMPTY_JSON = '{"values":{},"flashes":{}}';

/** Throws if a value would not come back from JSON as it is. */
export function checkStorable(name: string, value: unknown): void {
  const action = `keep "${name}" in the session`;
  try {
    stringifyWhole(action, value, { refusesText: true });
  } catch (error) {
    // The platform's error for a bigint names neither its place nor a remedy.
    JSON.stringify(value, (key, member) => {
      if (typeof member !== "bigint") return member;
      throw new TypeError(
        `Cannot ${action}: ${key === "" ? "it" : `"${key}"`} is a bigint. ` +
          "Store String(value), and read it with BigInt()",
      );
    });
    throw error;
  }
}

export class SessionLink {
  /** The names of the values that the request has deleted since its last `save()`. */
  readonly deletedNames: Set<string> = new Set();
  /** Whether the request has looked at a value or a flash message. */
  isRead = false;
  readonly #keeper: Keeper;
  readonly #visit: Visit;
  /** The session that the request came with, until it is first saved or read again. */
  #found: Found | undefined;
  /** The cookie's value, if the visitor has a session. */
  #cookie: string | undefined;
  /** The content as it was last saved or read again, in JSON. */
  #savedJson: string | undefined;
  /** The content before the save at the middleware's end, which a later failure takes back. */
  #undoJson: string | undefined;
  #isRotated = false;
  #isDestroyed = false;
  #isUnsaved = false;
  /** Whether the request has failed, so that only `save()` can store a value after its response. */
  #hasFailed = false;
  /** The first object that was read under each name. */
  #firstRead: Map<string, object> | undefined;
  #held: Map<object, Held> | undefined;
  /** How the save at the middleware's end went. */
  #settling: "due" | "done" | "failed" = "due";
  /** Whether the last save that can set a cookie has begun. */
  #isLate = false;
  #hasResponded = false;
  /** Whether `save()` or a 409 has told the program that the session has ended. */
  #isEndReported = false;
  /** The latest save or reload. They run one after another. */
  #latest: Promise<unknown> | undefined;
  /** How many of them have not ended. */
  #running = 0;

  /** `cookie` without `found` stands for a session that the store has failed to read. */
  constructor(keeper: Keeper, visit: Visit, cookie: string | undefined, found: Found | undefined) {
    this.#keeper = keeper;
    this.#visit = visit;
    this.#cookie = cookie;
    this.#found = found;
  }

  /** Throws if a change needs a new cookie, and the response cannot carry one any more. */
  checkInTime(change: Change): void {
    if (!this.#isLate) return;

    const hasSession = this.#cookie !== undefined && !this.#isDestroyed;
    if (change === "destroyed" && !hasSession) return;
    if (change === "rotated" || !hasSession || !this.#keeper.isInStore) throw tooLate();
  }

  /** Notes an object that the program has read, and may change in place even after an error. */
  noteObject(name: string, value: object): void {
    this.#firstRead ??= new Map();
    if (!this.#firstRead.has(name)) this.#firstRead.set(name, value);
  }

  /** Notes a change. After the response, it is saved in the background. */
  note(session: Linked, change: Change): void {
    if (change === "rotated") this.#isRotated = true;
    if (change === "destroyed") {
      this.#isDestroyed = true;
      this.#isRotated = false;
      this.#firstRead = this.#held = undefined;
    }
    this.#isUnsaved = true;
    if (this.#hasResponded) this.#saveSoon(session);
  }

  /**
   * Saves or renews the session at the end of its middleware, so that outer middleware sees the
   * cookie or the error.
   *
   * @throws {HttpError} With 409, if changed values are lost because the session has ended meanwhile.
   */
  async settle(session: Linked): Promise<void> {
    if (this.#running > 0) await this.#latest;
    if (this.#isLate) return;

    this.#isUnsaved = false;
    try {
      if (this.#hasChanges(session)) {
        this.#undoJson = JSON.stringify(this.#isDestroyed ? {} : this.#savedContent());
        await this.#commitOrRefuse(session);
      } else if (this.#found?.needsRenewal()) {
        await this.#inTurn(() => this.#renew(this.#found));
      }
      this.#settling = "done";
    } catch (error) {
      this.#settling = "failed";
      throw error;
    }
  }

  /**
   * Saves what has changed since {@linkcode settle}, once the status of the response is final.
   * It throws as that does.
   */
  async finish(session: Linked, status: number): Promise<void> {
    if (status >= 500) this.rollBack(session);
    // A timeout has ended the request, and must not wait for the store.
    if (this.#settling === "due" && this.#running > 0) {
      this.#isUnsaved ||= this.#hasFailed;
      return;
    }

    if (this.#running > 0) await this.#latest;
    const isDue = this.#isUnsaved || this.#settling !== "failed";
    this.#isUnsaved = false;
    this.#isLate = true;
    const lost = status >= 500 ? undefined : this.#lostChange(session);
    if (status >= 500 || lost !== undefined) this.rollBack(session);
    try {
      if (isDue && this.#hasChanges(session)) await this.#commitOrRefuse(session);
      if (lost !== undefined) throw lost;
    } catch (error) {
      // `onError` runs next, and a change that it tries must not hide this error.
      this.#isLate = false;
      throw error;
    }
  }

  /** Notes that the response can carry no cookie any more. Later changes are saved in the background. */
  close(session: Linked): void {
    this.#isLate = this.#hasResponded = true;
    this.#found?.noteResponse?.();
    if (this.#isUnsaved) this.#saveSoon(session);
  }

  /**
   * Takes back what a failed request has set, unless `save()` has stored it. What it has removed
   * stays removed, so that a logout holds and a one-time code is not used again. An object that is
   * unchanged stays the session's, so that middleware can change it after the error.
   */
  rollBack(session: Linked): void {
    this.#hasFailed = true;
    const content = session[CONTENT]();
    const saved: Partial<Content> = this.#isDestroyed
      ? {}
      : this.#undoJson === undefined
      ? this.#savedContent()
      : JSON.parse(this.#undoJson);

    for (const part of ["values", "flashes"] as const) {
      const before = saved[part] ?? {};
      for (const name of Object.keys(content[part])) {
        const first = part === "values" ? this.#firstRead?.get(name) : undefined;
        const objects = [first, content[part][name]].filter(isObject);
        if (!this.#hasResponded) {
          for (const object of objects) (this.#held ??= new Map()).set(object, { part, name });
        }

        const wasDeleted = part === "values" && this.deletedNames.has(name);
        if (Object.hasOwn(before, name) && !wasDeleted) {
          content[part][name] = objects.find((object) => isSame(object, before[name])) ??
            before[name];
        } else delete content[part][name];
      }
    }

    for (const [object, held] of this.#held ?? []) {
      held.json = snapshotOf(object);
      held.successor = content[held.part][held.name];
    }
  }

  /** Returns the error for a change to an object that a rollback has taken out of the session. */
  #lostChange(session: Linked): Error | undefined {
    for (const [object, { part, name, json, successor }] of this.#held ?? []) {
      const isSetSince = session[CONTENT]()[part][name] !== successor;
      if (isSetSince || object === successor) continue;
      if (snapshotOf(object) === json) continue;

      return new Error(
        `Cannot save the change to "${name}" in the session: an error has taken that object back. ` +
          "After the error, get() it again, or set() it to keep its earlier changes too",
      );
    }
    return undefined;
  }

  #savedContent(): Content {
    return this.#found?.original() ?? JSON.parse(this.#savedJson || EMPTY_JSON);
  }

  async #commitOrRefuse(session: Linked): Promise<void> {
    let isSaved: boolean;
    try {
      isSaved = await this.#inTurn(() => this.#commit(session));
    } catch (error) {
      if (!isStorable(session)) await this.#commitRemovals(session);
      throw error;
    }
    if (isSaved || this.#isEndReported || !this.#hasNewValues(session)) return;

    this.#isEndReported = true;
    throw new HttpError(409, "The session ended during the request. Try again.");
  }

  /** A value that cannot be saved fails its request, but must not undo a logout. */
  async #commitRemovals(session: Linked): Promise<void> {
    this.rollBack(session);
    if (this.#hasChanges(session)) await this.#inTurn(() => this.#commit(session));
  }

  /** Saves the changes of this turn in one write, unless the program calls `save()` itself. */
  #saveSoon(session: Linked): void {
    microtask(() => {
      if (!this.#isUnsaved) return;
      if (this.#hasFailed) this.rollBack(session);
      this.#visit.waitUntil(this.save(session));
    });
  }

  /** Saves the changes now, or throws. Without changes, it renews the session if that is due. */
  save(session: Linked): Promise<void> {
    this.#isUnsaved = false;
    return this.#inTurn(async () => {
      const lost = this.#lostChange(session);
      if (lost !== undefined) throw lost;

      this.#undoJson = undefined;
      this.deletedNames.clear();
      if (this.#hasChanges(session)) {
        if (await this.#commit(session)) return;
        this.#isEndReported = true;
        throw new Error("Cannot save the session: it has expired, or another request has ended it");
      }

      // Before the response, the end of the request renews it.
      if (!this.#hasResponded || !this.#keeper.isInStore) return;
      using found = await this.#load();
      await this.#renew(found);
    });
  }

  /** Reads the session again, and hands its content to `replace`. Resolves to whether it exists. */
  async reload(replace: (content: Content | undefined) => unknown): Promise<boolean> {
    if (!this.#keeper.isInStore) {
      throw new TypeError("Cannot reload a session that is kept in its cookie: use a store");
    }
    return await this.#inTurn(async () => {
      using found = await this.#load();
      this.#savedJson = JSON.stringify(replace(found?.content));
      this.#found = this.#undoJson = undefined;
      this.#firstRead = this.#held = undefined;
      this.deletedNames.clear();
      this.#isRotated = this.#isDestroyed = this.#isUnsaved = false;
      await this.#renew(found);
      return found !== undefined;
    });
  }

  #inTurn<Result>(run: () => Promise<Result>): Promise<Result> {
    const result = this.#latest === undefined ? run() : this.#latest.then(run);
    const onEnd = () => this.#running--;
    this.#running++;
    this.#latest = result.then(onEnd, onEnd);
    return result;
  }

  #hasChanges(session: Linked): boolean {
    if (this.#isRotated || this.#isDestroyed) return true;
    if (this.#savedJson !== undefined) return jsonOf(session) !== this.#savedJson;
    if (this.#hasFailed) return jsonOf(session) !== JSON.stringify(this.#savedContent());
    return session.state !== "same";
  }

  /** Flash messages do not count: a page that has only shown one has lost nothing. */
  #hasNewValues(session: Linked): boolean {
    const before = this.#savedContent();
    return JSON.stringify(session[CONTENT]().values) !== JSON.stringify(before.values);
  }

  async #load(): Promise<Found | undefined> {
    const found = this.#cookie === undefined ? undefined : await this.#keeper.load(this.#cookie);
    if (this.#hasResponded) found?.noteResponse?.();
    return found;
  }

  async #renew(found: Found | undefined): Promise<void> {
    if (!found?.needsRenewal()) return;
    const cookie = await found.renew((work) => this.#visit.waitUntil(work));
    // Without a value the session has ended, and the browser may have a newer cookie.
    if (cookie !== undefined && !this.#hasResponded) this.#visit.setCookie(cookie);
  }

  /** Carries out `destroy()`, if that is still due. */
  async #end(session: Linked): Promise<void> {
    if (!this.#isDestroyed) return;
    if (this.#hasResponded && !this.#keeper.isInStore && this.#cookie !== undefined) {
      throw tooLate();
    }

    using loaded = this.#found === undefined ? await this.#load() : undefined;
    const found = this.#found ?? loaded;
    await found?.end();

    const isLoggedOut = found !== undefined && session.state === "destroyed";
    if (isLoggedOut && !this.#hasResponded) this.#visit.deleteCookie();
    this.#found = this.#cookie = undefined;
    this.#isDestroyed = false;
    this.#savedJson = session.state === "destroyed" ? jsonOf(session) : "";
  }

  /** Writes the changes. Resolves to false if the session has ended meanwhile. */
  async #commit(session: Linked): Promise<boolean> {
    if (this.#isDestroyed) await this.#end(session);
    if (session.state === "destroyed") return true;

    const needsCookie = !this.#keeper.isInStore || this.#cookie === undefined || this.#isRotated;
    if (needsCookie && this.#hasResponded) throw tooLate();

    // Values may have been changed in place since they were set.
    checkContent(session);

    const json = jsonOf(session);
    const isRotated = this.#isRotated;
    const cookie = await this.#write(JSON.parse(json), isRotated);
    if (cookie === undefined) return false;

    if (isRotated) this.#isRotated = false;
    this.#found = undefined;
    this.#cookie = cookie;
    this.#savedJson = json;
    if (!this.#hasResponded) this.#visit.setCookie(cookie);
    return true;
  }

  async #write(content: Content, isNewId: boolean): Promise<string | undefined> {
    if (this.#found !== undefined) return await this.#found.save(content, isNewId);
    if (this.#cookie === undefined) return await this.#keeper.create(content);

    // A change that was made without knowing the stored values could overwrite them.
    if (this.#savedJson === undefined) {
      const cause = new Error("Cannot save a session that could not be read");
      throw new HttpError(503, undefined, { cause });
    }

    using found = await this.#load();
    return await found?.save(content, isNewId, JSON.parse(this.#savedJson));
  }
}

function checkContent(session: Linked): void {
  const { values, flashes } = session[CONTENT]();
  for (const [name, value] of [...Object.entries(values), ...Object.entries(flashes)]) {
    checkStorable(name, value);
  }
}

function isStorable(session: Linked): boolean {
  try {
    checkContent(session);
    return true;
  } catch {
    return false;
  }
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

/** Whether an object would be stored as a saved value was. */
function isSame(object: object, saved: unknown): boolean {
  try {
    return stringifyWhole("compare it", object, { refusesText: true }) === JSON.stringify(saved);
  } catch {
    return false;
  }
}

/** Returns a text by which to notice a change. A failed request may have put anything in the object. */
function snapshotOf(object: object): string | undefined {
  try {
    return JSON.stringify(object, (_, value) => typeof value === "bigint" ? `${value}` : value);
  } catch {
    return undefined;
  }
}

function jsonOf(session: Linked): string {
  return JSON.stringify(session[CONTENT]());
}

function tooLate(): Error {
  return new Error(
    "Cannot save the session: the change needs a new cookie, and the response has been sent. " +
      "Make the change before the handler returns",
  );
}
