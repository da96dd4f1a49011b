/**
 * How sessions come out of a cookie and go back.
 *
 * A visitor's requests overlap. So a request saves only what it has changed, on top of what the session
 * holds by then, and saves nothing if another request has destroyed or rotated the session meanwhile.
 * Only a rotation may follow a rotation, and it starts a session of its own.
 */
import { backoffMs } from "../../_internal/backoff.ts";
import { isWorkerd } from "../../_internal/runtime.ts";
import { type RequestWork, watchRequestWork } from "../../_internal/sync/request_work.ts";
import { decodeBase64Loosely, toBase64Url } from "../../_internal/bytes/base64.ts";
import { decodeUtf8Loosely } from "../../_internal/bytes/utf8.ts";
import { digestOf } from "../../_internal/net/secret.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { tryParseJson } from "../../_internal/is_json.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { Mutex } from "../../_internal/sync/mutex.ts";
import { callerClock, deadline, sleep } from "../../_internal/time.ts";
import type { Signer } from "../_signer.ts";
import { type Content, listNames, merge, mergeAfterRotation } from "./_session_merge.ts";
import type { CustomSessionStore } from "./session.ts";

/** A session as it is kept, in JSON. */
interface Kept {
  /** When it was written, in epoch milliseconds. */
  at: number;
  content: Content;
  /** In a store only: when its cookie was last sent, if it has been written without one since. */
  cookieAt?: number | undefined;
  /** In a cookie only. A cookie without it is named by its hash. */
  id?: string;
  /** In a store only: tells a conditional write from an equal one by another process. */
  nonce?: number | undefined;
}

/** One request's hold on the session that it came with. */
export interface Found extends Disposable {
  readonly content: Content;
  /** The content as it was loaded, without what the request has changed in place. */
  original(): Content;
  /** Whether it should be saved even if it is unchanged. */
  needsRenewal(): boolean;
  /**
   * Saves the changes since `before`, by default since it was loaded. Returns the cookie's value, or
   * `undefined` if the session has ended.
   */
  save(
    content: Content,
    isNewId: boolean,
    before?: Content,
  ): Promise<string | undefined> | string | undefined;
  /**
   * Saves it unchanged, and returns the cookie's value if there is one to set. A store's failure does
   * not throw: it rejects the work that `background` is given, which may outlast this call.
   */
  renew(
    background: (work: Promise<unknown>) => void,
  ): Promise<string | undefined> | string | undefined;
  end(): Promise<void> | void;
  /** Notes that the response has been sent, so a later write leaves the cookie due for renewal. */
  noteResponse?(): void;
}

/** The times of a session's life, in milliseconds since it was written. */
export interface Lifetime {
  readonly ttlMs: number;
  /** An unchanged session is written again after this time, not for each request. */
  readonly renewAfterMs: number;
}

export interface Keeper {
  /** Whether a session can be read and changed without a new cookie. */
  readonly isInStore: boolean;
  load(cookie: string): Promise<Found | undefined> | Found | undefined;
  /** Keeps a new session, and returns the cookie's value. */
  create(content: Content): Promise<string> | string;
}

/** How long the mark of an ended session stays: far longer than another process takes to save. */
const END_MARK_TTL_MS = 300_000;

/** How often a save is tried, and the waits between, while other processes save the same session. */
const RETRIES = { attempts: 50, baseMs: 1, maxMs: 100 } as const;

/** Stands for an ended session. */
const END_MARK = "{}";

/** Stands for a session that has got a new id. It holds neither that id nor any value. */
interface RotationMark {
  version: 1;
  /** The names of the values that the new session began with. */
  keptNames: string[];
}

/** How long a response waits for a renewal to begin its write, in the first half of the TTL. */
const RENEWAL_WAIT_MS = 500;

/**
 * A renewed cookie undoes what another replica has done during the request, such as a logout. So a
 * request that takes longer than this renews it only after half of its TTL.
 */
const SLOW_REQUEST_MS = 1_000;

function newId(): string {
  return toBase64Url(crypto.getRandomValues(new Uint8Array(24)));
}

/** A name in the shape of an id. */
function hashOf(text: string): string {
  return toBase64Url(digestOf(text)).slice(0, 32);
}

function parse(text: string | null | undefined): Kept | undefined {
  const kept = typeof text === "string" ? tryParseJson<Kept | null>(text) : undefined;
  return typeof kept?.at === "number" && typeof kept.content?.values === "object"
    ? kept
    : undefined;
}

function hasExpired({ at }: Pick<Kept, "at">, ttlMs: number): boolean {
  return at + ttlMs < callerClock.now();
}

function cookieAtOf(kept: Kept): number {
  return kept.cookieAt ?? kept.at;
}

/** The sessions that this process is writing, in any store. */
const writing = new Map<string, Mutex>();

/** The same on workerd, where a lock would stay with a request that has ended. */
const requestWrites = new Map<string, RequestWork | undefined>();

async function afterOtherRequests<T>(id: string, run: () => Promise<T>): Promise<T> {
  const release = (work: RequestWork | undefined) => {
    if (requestWrites.get(id) === work) requestWrites.delete(id);
  };
  for (let other = requestWrites.get(id); other; other = requestWrites.get(id)) {
    await other.settles();
    release(other);
  }

  const result = run();
  const work = watchRequestWork(result);
  requestWrites.set(id, work);
  return result.finally(() => release(work));
}

async function exclusively<T>(id: string, run: () => Promise<T>): Promise<T> {
  if (isWorkerd()) return afterOtherRequests(id, run);

  const mutex = getOrInsert(writing, id, () => new Mutex());
  const guard = await mutex.lock();
  try {
    return await run();
  } finally {
    guard.release();
    if (!mutex.isLocked) writing.delete(id);
  }
}

/** Returns what to keep in place of the stored session, or `undefined` to leave it. */
type Revision = (current: Kept) => Omit<Kept, "at"> | undefined;

/**
 * Keeps sessions in a store. A save that another process has overtaken starts again.
 *
 * If a shared store has no conditional write, ending a session first leaves a mark, and a save looks
 * for that mark after its write. In any order of the two, one of them deletes the session last.
 */
export function inStore(store: CustomSessionStore, lifetime: Lifetime, isShared: boolean): Keeper {
  const { ttlMs, renewAfterMs } = lifetime;
  const needsMarks = isShared && store.compareAndSet === undefined;
  const markOf = (id: string) => hashOf(`ended ${id}`);
  const textOf = (kept: Omit<Kept, "at">) => JSON.stringify({ at: callerClock.now(), ...kept });
  const newNonce = () => store.compareAndSet && crypto.getRandomValues(new Uint32Array(1))[0];

  async function end(id: string, mark = END_MARK): Promise<void> {
    try {
      if (needsMarks) await store.set(markOf(id), mark, END_MARK_TTL_MS);
    } finally {
      // A full store refuses the mark, and must still log out.
      await store.delete(id);
    }
  }

  async function isMarked(id: string): Promise<boolean> {
    return needsMarks && typeof await store.get(markOf(id)) === "string";
  }

  /** Puts `text` under `id`, unless the session has changed since it was `stored`. */
  async function replace(id: string, stored: string, text: string) {
    if (store.compareAndSet !== undefined) {
      return await store.compareAndSet(id, stored, text, ttlMs);
    }

    await store.set(id, text, ttlMs);
    const isOvertaken = await isMarked(id);
    if (isOvertaken) await store.delete(id);
    return !isOvertaken;
  }

  /** Puts `text` under `savedId` and ends the session `id`, unless that has changed meanwhile. */
  async function rotate(
    id: string,
    stored: string,
    savedId: string,
    text: string,
    keptNames: string[],
  ) {
    const mark = JSON.stringify({ version: 1, keptNames } satisfies RotationMark);
    await store.set(savedId, text, ttlMs);
    const isOvertaken = store.compareAndSet === undefined
      ? await isMarked(id)
      : !await store.compareAndSet(id, stored, mark, END_MARK_TTL_MS);

    if (isOvertaken) await store.delete(savedId);
    else if (needsMarks) await end(id, mark);
    else if (store.compareAndSet === undefined) await store.set(id, mark, END_MARK_TTL_MS);
    return !isOvertaken;
  }

  /** Returns the session's id, or `undefined` if it has ended or was left as it is. */
  async function update(id: string, isNewId: boolean, revise: Revision) {
    let text: string | undefined;
    for (let attempt = 0; attempt < RETRIES.attempts; attempt++) {
      const stored = await store.get(id);
      // A client that sends a write again after a lost reply reports a conflict with that write.
      if (text !== undefined && stored === text) return id;

      const current = parse(stored);
      const revised = current && revise(current);
      if (revised === undefined) return undefined;

      const savedId = isNewId ? newId() : id;
      text = textOf({ ...revised, nonce: newNonce() });
      const isSaved = isNewId
        ? await rotate(id, stored!, savedId, text, listNames(revised.content))
        : await replace(id, stored!, text);
      if (isSaved) return savedId;
      if (needsMarks) return undefined;
      if (attempt > 0) await sleep(backoffMs(attempt, RETRIES));
    }
    throw new Error(`Cannot save the session: ${RETRIES.attempts} conflicts in a row`);
  }

  async function save(
    id: string,
    before: Content,
    after: Content,
    isNewId: boolean,
    hasResponded: boolean,
  ) {
    const savedId = await update(id, isNewId, (current) => ({
      content: merge(before, after, current.content),
      cookieAt: hasResponded ? cookieAtOf(current) : undefined,
    }));
    if (savedId !== undefined || !isNewId) return savedId;

    const mark = await store.get(needsMarks ? markOf(id) : id);
    const keptNames = tryParseJson<Partial<RotationMark> | null>(mark ?? END_MARK)?.keptNames;
    return keptNames && await create(mergeAfterRotation(before, after, keptNames));
  }

  async function create(content: Content): Promise<string> {
    const id = newId();
    await store.set(id, textOf({ content }), ttlMs);
    return id;
  }

  async function renew(
    id: string,
    kept: Kept,
    background: (work: Promise<unknown>) => void,
    hasResponded: boolean,
  ) {
    let isLate = false;
    let isWriting = false;
    const revise: Revision = (current) => {
      // It has waited behind another request, which has saved the session.
      if (isLate && !hasExpired(current, renewAfterMs)) return undefined;
      // The response has left without a cookie, so the session must stay due for renewal.
      if (isLate && !isWriting) throw new Error(`the store took over ${RENEWAL_WAIT_MS} ms`);

      isWriting = true;
      return { content: current.content, cookieAt: hasResponded ? cookieAtOf(current) : undefined };
    };
    const renewal = exclusively(id, () => update(id, false, revise));
    background(renewal.catch((cause) => {
      throw new Error(`Cannot renew the session: ${messageOf(cause)}`, { cause });
    }));

    // A store that is always slow must still renew the session before it expires.
    const renewed = renewal.catch(() => undefined);
    if (hasExpired(kept, ttlMs / 2)) return await renewed;
    return await deadline(renewed, RENEWAL_WAIT_MS, () => {
      isLate = true;
      // A write that outlasts its response could undo the user's next change on another replica.
      return isWriting ? renewed : undefined;
    });
  }

  return {
    isInStore: true,
    async load(id) {
      // Only ids that were made here: a key is built of it.
      if (!/^[\w-]{32}$/.test(id)) return undefined;
      const text = await store.get(id);
      const kept = parse(text);
      // A store may ignore the TTL, as a `Map` does.
      if (kept === undefined || hasExpired(kept, ttlMs)) return undefined;

      const original = () => parse(text)!.content;
      let hasResponded = false;
      return {
        content: kept.content,
        original,
        needsRenewal: () =>
          hasExpired(hasResponded ? kept : { at: cookieAtOf(kept) }, renewAfterMs),
        renew: (background) => renew(id, kept, background, hasResponded),
        save: (content, isNewId, before = original()) =>
          exclusively(id, () => save(id, before, content, isNewId, hasResponded)),
        noteResponse: () => void (hasResponded = true),
        end: () => exclusively(id, () => end(id)),
        [Symbol.dispose]() {},
      };
    },
    create,
  };
}

/** What the running requests of one session in a cookie know of each other. */
interface InUse {
  requests: number;
  hasEnded: boolean;
  /** If a rotation has ended it: the names of the values that the new session began with. */
  keptNames?: string[] | undefined;
  /** The newest content that any of them has brought or saved. */
  latest: { at: number; text: string };
}

/** Keeps sessions in signed cookies. Only the requests of this process can know of each other. */
export function inCookie(signer: Signer, name: string, lifetime: Lifetime): Keeper {
  const { ttlMs, renewAfterMs } = lifetime;
  const purpose = `session ${name}`;
  const inUse = new Map<string, InUse>();
  const textOf = (id: string, content: Content) =>
    JSON.stringify({ at: callerClock.now(), content, id });
  const sign = (text: string) => signer.sign(purpose, toBase64Url(text));

  return {
    isInStore: false,
    load(cookie) {
      const signed = signer.verify(purpose, cookie);
      if (signed === undefined) return undefined;
      const bytes = decodeBase64Loosely(signed);
      const text = decodeUtf8Loosely(bytes, 0, bytes.length);
      const kept = parse(text);
      if (kept === undefined || hasExpired(kept, ttlMs)) return undefined;

      const loadedAtMs = callerClock.now();
      const id = kept.id ?? hashOf(text);
      const latest = { at: kept.at, text };
      const shared = getOrInsert(
        inUse,
        id,
        (): InUse => ({ requests: 0, hasEnded: false, latest }),
      );
      shared.requests++;
      if (latest.at > shared.latest.at) shared.latest = latest;

      const original = () => parse(text)!.content;
      const save = (content: Content, isNewId: boolean, before = original()) => {
        if (isNewId && shared.keptNames !== undefined) {
          return sign(textOf(newId(), mergeAfterRotation(before, content, shared.keptNames)));
        }
        if (shared.hasEnded) return undefined;

        const merged = merge(before, content, parse(shared.latest.text)!.content);
        shared.latest = { at: callerClock.now(), text: textOf(isNewId ? newId() : id, merged) };
        shared.hasEnded = isNewId;
        if (isNewId) shared.keptNames = listNames(merged);
        return sign(shared.latest.text);
      };

      return {
        content: kept.content,
        original,
        needsRenewal() {
          const isSlow = callerClock.now() - loadedAtMs > SLOW_REQUEST_MS;
          return hasExpired(kept, isSlow ? Math.max(ttlMs / 2, renewAfterMs) : renewAfterMs);
        },
        save,
        renew: () => save(original(), false),
        end() {
          shared.hasEnded = true;
          shared.keptNames = undefined;
        },
        [Symbol.dispose]() {
          if (--shared.requests === 0) inUse.delete(id);
        },
      };
    },
    create: (content) => sign(textOf(newId(), content)),
  };
}
