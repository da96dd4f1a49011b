import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { microtask } from "../../_internal/time.ts";
import { ANY_TAG, GENERATION, type Marks, newToken, type Tokens } from "./tier.ts";

/** A tag's token lives for this many lifetimes of the entry that needed it, or at least for a day. */
const TOKEN_LIFETIMES = 10;
const MIN_TOKEN_MS = 86_400_000;

/**
 * The versions of a cache's tags, and of the cache as a whole. Each is a random token in the store,
 * which an entry names. Removing or replacing a token invalidates its entries in constant time, and
 * also the loads under way, which took their tokens before they began.
 */
export class Versions {
  readonly #tokens: Tokens;
  /** The reads of this very moment, which callers share. No write can begin and end so soon. */
  readonly #justSent = new Map<string, Promise<string | undefined>>();
  readonly #creating = new Map<string, Promise<string>>();

  constructor(tokens: Tokens) {
    this.#tokens = tokens;
  }

  generation(): Promise<string | undefined> {
    return this.#read(GENERATION);
  }

  /** Whether no tag of an entry has been invalidated. */
  async areCurrent(tags: NonNullable<Marks["tags"]>): Promise<boolean> {
    const tokens = await Promise.all(tags.map(([tag]) => this.#read(tag)));
    return tags.every(([, token], index) => token === tokens[index]);
  }

  /** Returns the tokens of tags for an entry, and creates those that are missing. */
  tokensOf(tags: readonly string[], ttlMs: number): Promise<Marks["tags"]> {
    return Promise.all(
      tags.map(async (tag) =>
        [tag, await this.#read(tag) ?? await this.#create(tag, ttlMs)] as const
      ),
    );
  }

  async invalidate(tags: readonly string[]): Promise<void> {
    try {
      // This goes first, for the loads that learn their tags only from their values.
      await this.#remove(ANY_TAG);
    } finally {
      await Promise.all(tags.map((tag) => this.#remove(tag)));
    }
  }

  async clear(): Promise<void> {
    await this.#tokens.write(GENERATION, newToken(), Infinity);
  }

  async #remove(tag: string): Promise<void> {
    await this.#tokens.write(tag, undefined, 0);
    this.#creating.delete(tag);
  }

  #read(name: string): Promise<string | undefined> {
    return getOrInsert(this.#justSent, name, () => {
      microtask(() => this.#justSent.delete(name));
      return this.#tokens.read(name);
    });
  }

  #create(tag: string, ttlMs: number): Promise<string> {
    return getOrInsert(this.#creating, tag, async () => {
      try {
        const tokenMs = Math.max(MIN_TOKEN_MS, TOKEN_LIFETIMES * ttlMs);
        return await this.#tokens.create(tag, newToken(), tokenMs);
      } finally {
        this.#creating.delete(tag);
      }
    });
  }
}
