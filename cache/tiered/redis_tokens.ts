import { deadline } from "../../_internal/time.ts";
import { failFastCommands } from "../redis_slots/moving_slots.ts";
import { isRefusal } from "./redis_scripts.ts";
import { createRunReader, type Run } from "./redis_runs.ts";
import type { RedisStoreClient } from "./redis_tier.ts";
import { GENERATION, type LossChecks, type Marks, newToken, type Tokens } from "./tier.ts";

/** How long a cluster's other shards wait for the one that has the generation. */
const GENERATION_PATIENCE_MS = 100;
/** The same for the first read, which may have to connect, and has no earlier answer to use. */
const FIRST_PATIENCE_MS = 400;
/** Begins a generation that no `clear()` has made. Entries without a generation belong to it too. */
const FIRST = "first:";

/** Returns the arguments of `SET` for a lifetime. */
export function expiry(ttlMs: number): (string | number)[] {
  return ttlMs === Infinity ? [] : ["PX", Math.ceil(ttlMs)];
}

/**
 * A cache's tokens in Redis, which may evict any of them or restart from a snapshot.
 *
 * Each new entry names a generation and the runs of its servers. An entry without those marks, as
 * `redisStore().set()` and version 0.7 write it, counts until there is a sign that it may be outdated.
 */
export class RedisTokens<K> implements Tokens, LossChecks<K> {
  readonly #client: RedisStoreClient;
  readonly #prefix: string;
  readonly #keyOfEntry: (key: K) => string;
  readonly #readRun: (key: string) => Promise<Run | undefined>;
  readonly #isCluster: boolean;
  /** The last generation that was seen. Until then it is a token that no other process's entry has. */
  #generation: string | undefined = newToken();
  #hasSeenGeneration = false;
  /** The last run that was seen of the generation's server. */
  #run: Run | undefined;
  #patienceMs = FIRST_PATIENCE_MS;
  #hasLostGeneration = false;
  #hasRestarted = false;

  constructor(client: RedisStoreClient, prefix: string, keyOfEntry: (key: K) => string) {
    this.#client = client;
    this.#prefix = prefix;
    this.#keyOfEntry = keyOfEntry;
    this.#readRun = createRunReader(client, this.#keyOf(GENERATION));
    this.#isCluster = failFastCommands.has(client);
  }

  read(name: string): Promise<string | undefined> {
    return name === GENERATION ? this.#awaitGeneration(this.#readGeneration()) : this.#get(name);
  }

  async create(name: string, token: string, ttlMs: number): Promise<string> {
    const key = this.#keyOf(name);
    const isSet = await this.#client.command("SET", key, token, "NX", ...expiry(ttlMs));
    return isSet ? token : await this.#get(name) ?? token;
  }

  async write(name: string, token: string | undefined, ttlMs: number): Promise<void> {
    if (token === undefined) await this.#client.command("DEL", this.#keyOf(name));
    else await this.#client.command("SET", this.#keyOf(name), token, ...expiry(ttlMs));
    if (name === GENERATION) this.#noteGeneration(token);
  }

  createGeneration(): Promise<string | undefined> {
    const token = this.#hasLostGeneration ? newToken() : FIRST + newToken();
    return this.#awaitGeneration(this.create(GENERATION, token, Infinity));
  }

  async readRuns(key: K, tags: readonly string[] = []): Promise<string | undefined> {
    const readOthers = () => {
      const keys = [this.#keyOfEntry(key), ...tags.map((tag) => this.#keyOf(tag))];
      return Promise.all(keys.map(this.#readRun));
    };
    const reading = this.#readRun(this.#keyOf(GENERATION)).then((run) => this.#noteRun(run));
    const [run, early] = await Promise.all([
      this.#orLastKnown(reading, () => this.#run),
      this.#isCluster || this.#run?.isInCluster ? readOthers() : undefined,
    ]);
    const others = early ?? (run?.isInCluster ? await readOthers() : []);

    const ids = new Set([run, ...others].flatMap((each) => each?.id ?? []));
    return ids.size === 0 ? undefined : [...ids].sort().join();
  }

  isCurrent(entry: Marks, { generation, runs }: Marks): boolean {
    const isSameRun = entry.runs === undefined ? !this.#hasRestarted : entry.runs === runs;
    if (entry.generation !== undefined) return isSameRun && entry.generation === generation;

    const isFirst = generation === undefined || generation.startsWith(FIRST);
    return isSameRun && isFirst && !this.#hasLostGeneration;
  }

  #keyOf(name: string): string {
    return `groundwork-tag:${JSON.stringify([this.#prefix, name])}`;
  }

  async #get(name: string): Promise<string | undefined> {
    return (await this.#client.command("GET", this.#keyOf(name)))?.toString();
  }

  /** Whoever needs the generation also asks for the run, so one command serves both where it can. */
  async #readGeneration(): Promise<string | undefined> {
    const comesWithRun = this.#run?.mainValue !== undefined;
    const run = comesWithRun ? await this.#readRun(this.#keyOf(GENERATION)) : undefined;
    return run?.mainValue ?? await this.#get(GENERATION);
  }

  #noteGeneration(token: string | undefined): string | undefined {
    if (token !== undefined) this.#hasSeenGeneration = true;
    else if (this.#hasSeenGeneration) this.#hasLostGeneration = true;
    return this.#generation = token;
  }

  #noteRun(run: Run | undefined): Run | undefined {
    if (this.#run !== undefined && this.#run.id !== run?.id) this.#hasRestarted = true;
    return this.#run = run;
  }

  #awaitGeneration(asking: Promise<string | undefined>): Promise<string | undefined> {
    const noted = asking.then((token) => this.#noteGeneration(token), (error) => {
      // Without the right to this key, nobody can clear the cache.
      if (isRefusal(error)) return this.#hasSeenGeneration ? this.#generation : undefined;
      throw error;
    });
    return this.#orLastKnown(noted, () => this.#generation);
  }

  /** Every read needs the generation's shard. While that is down, nobody can replace the token either. */
  #orLastKnown<Result>(asking: Promise<Result>, lastKnown: () => Result): Promise<Result> {
    if (!this.#isCluster) return asking;

    return deadline(asking.catch(lastKnown), this.#patienceMs, lastKnown)
      .finally(() => this.#patienceMs = GENERATION_PATIENCE_MS);
  }
}
