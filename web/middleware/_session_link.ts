/** Ties one request's session to the place where it is kept, during the request and after it. */
import { stringifyWhole } from "../../_internal/json_loss.ts";
import { microtask } from "../../_internal/time.ts";
import { HttpError } from "../http_error.ts";
import type { Found, Keeper } from "./_session_keepers.ts";
import type { Content } from "./_session_merge.ts";

/** The changes that a session tells its link of. */
export type Change = "changed" | "rotated" | "destroyed";

/** The part of a `Session` that a link reads. */
interface Linked {
  readonly state: "same" | Change;
  toJSON(): unknown;
}

/** The request's side of a link. */
export interface Visit {
  setCookie(value: string): void;
  deleteCookie(): void;
  /** Takes work that outlasts the response, and logs its failure. */
  waitUntil(work: Promise<unknown>): void;
}

/** Throws if a value would not come back from JSON as it is. */
export function checkStorable(name: string, value: unknown): void {
  stringifyWhole(`keep "${name}" in the session`, value, { refusesText: true });
}

export class SessionLink {
  /** The names of the values that the request has read. */
  readonly readNames: Set<string> = new Set();
  /** Whether the request has looked for a flash message. */
  hasReadFlash = false;
  readonly #keeper: Keeper;
  readonly #visit: Visit;
  /** The session that the request came with, until it is first saved or read again. */
  #found: Found | undefined;
  /** The cookie's value, if the visitor has a session. */
  #cookie: string | undefined;
  /** The content as it was last saved or read again, in JSON. */
  #savedJson: string | undefined;
  #isRotated = false;
  #isDestroyed = false;
  #isUnsaved = false;
  /** Whether the last save that can set a cookie has begun. */
  #isLate = false;
  #hasResponded = false;
  /** Whether `save()` has told the program that the session has ended. */
  #isEndReported = false;
  /** The latest save or reload. They run one after another. */
  #latest: Promise<unknown> | undefined;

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

  /** Notes a change. After the response, it is saved in the background. */
  note(session: Linked, change: Change): void {
    if (change === "rotated") this.#isRotated = true;
    if (change === "destroyed") {
      this.#isDestroyed = true;
      this.#isRotated = false;
    }
    this.#isUnsaved = true;
    if (this.#hasResponded) this.#saveSoon(session);
  }

  /**
   * Saves or renews the session at the end of its request. Resolves to false if changed values are
   * lost without the program's knowledge, because the session has ended meanwhile.
   */
  async finish(session: Linked): Promise<boolean> {
    if (this.#latest !== undefined) await this.#latest;
    this.#isUnsaved = false;
    try {
      let isSaved = true;
      if (this.#hasChanges(session)) isSaved = await this.#inTurn(() => this.#commit(session));
      else await this.#renew(this.#found);

      // A stream may have changed it meanwhile.
      this.#isLate = true;
      if (this.#isUnsaved) {
        this.#isUnsaved = false;
        isSaved = await this.#inTurn(() => this.#commit(session));
      }
      return isSaved || this.#isEndReported || !this.#hasNewValues(session);
    } finally {
      this.#isLate = this.#hasResponded = true;
      this.#found?.noteResponse?.();
      if (this.#isUnsaved) this.#saveSoon(session);
    }
  }

  /**
   * Takes back what a failed request has set and not saved. What it has removed stays removed, so
   * that a logout holds and a one-time code is not used again.
   */
  async rollBack(session: Linked): Promise<void> {
    if (this.#latest !== undefined) await this.#latest;
    if (!this.#hasChanges(session)) return;

    const content = session.toJSON() as Content;
    const saved: Partial<Content> = this.#isDestroyed ? {} : this.#savedContent();
    for (const part of ["values", "flashes"] as const) {
      const before = saved[part] ?? {};
      for (const name of Object.keys(content[part])) {
        if (Object.hasOwn(before, name)) content[part][name] = before[name];
        else delete content[part][name];
      }
    }
  }

  #savedContent(): Partial<Content> {
    return this.#found?.original() ?? JSON.parse(this.#savedJson || "{}");
  }

  /** Saves the changes of this turn in one write, unless the program calls `save()` itself. */
  #saveSoon(session: Linked): void {
    microtask(() => {
      if (this.#isUnsaved) this.#visit.waitUntil(this.save(session));
    });
  }

  /** Saves the changes now, or throws. Without changes, it renews the session if that is due. */
  save(session: Linked): Promise<void> {
    this.#isUnsaved = false;
    return this.#inTurn(async () => {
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
      this.#found = undefined;
      this.#isRotated = this.#isDestroyed = this.#isUnsaved = false;
      await this.#renew(found);
      return found !== undefined;
    });
  }

  #inTurn<Result>(run: () => Promise<Result>): Promise<Result> {
    const result = this.#latest === undefined ? run() : this.#latest.then(run);
    this.#latest = result.catch(() => {});
    return result;
  }

  #hasChanges(session: Linked): boolean {
    if (this.#isRotated || this.#isDestroyed) return true;
    if (this.#savedJson === undefined) return session.state !== "same";
    return JSON.stringify(session) !== this.#savedJson;
  }

  /** Flash messages do not count: a page that has only shown one has lost nothing. */
  #hasNewValues(session: Linked): boolean {
    const before = this.#savedContent();
    return JSON.stringify((session.toJSON() as Content).values) !== JSON.stringify(before.values);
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
    this.#savedJson = session.state === "destroyed" ? JSON.stringify(session) : "";
  }

  /** Writes the changes. Resolves to false if the session has ended meanwhile. */
  async #commit(session: Linked): Promise<boolean> {
    if (this.#isDestroyed) await this.#end(session);
    if (session.state === "destroyed") return true;

    const needsCookie = !this.#keeper.isInStore || this.#cookie === undefined || this.#isRotated;
    if (needsCookie && this.#hasResponded) throw tooLate();

    // Values may have been changed in place since they were set.
    const { values, flashes } = session.toJSON() as Content;
    for (const [name, value] of [...Object.entries(values), ...Object.entries(flashes)]) {
      checkStorable(name, value);
    }

    const json = JSON.stringify(session);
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
    // After a login, a value may be another user's, and must get no part of the old one.
    const draft = isNewId ? content : { ...content, derived: this.readNames };
    if (this.#found !== undefined) return await this.#found.save(draft, isNewId);
    if (this.#cookie === undefined) return await this.#keeper.create(content);

    // A change that was made without knowing the stored values could overwrite them.
    if (this.#savedJson === undefined) {
      const cause = new Error("Cannot save a session that could not be read");
      throw new HttpError(503, undefined, { cause });
    }

    using found = await this.#load();
    return await found?.save(draft, isNewId, JSON.parse(this.#savedJson));
  }
}

function tooLate(): Error {
  return new Error(
    "Cannot save the session: the change needs a new cookie, and the response has been sent. " +
      "Make the change before the handler returns",
  );
}
