/**
 * The encodings with which namespaces were written, so that no client reads them with others.
 *
 * The record of the namespace `users` is the key `!users!#encodings`, which no namespace's entries
 * can have. So `clear()` removes it and a backup has it. Iterators leave it out. Its value is JSON:
 *
 *     { "version": 1, "keyEncoding": "utf8", "valueEncoding": "json" }
 *
 * A namespace without a record, or with one of another version, takes any encoding. So does an empty
 * one, which is why a record is written in the same transaction as its namespace's first entries.
 */
import {
  codecs,
  type EncodingUse,
  type Operation,
  otherEncodingError,
  refuseMixed,
} from "../../kv/internal.ts";
import type { Coordinator } from "./_coordinator.ts";
import { textOf } from "./_keys.ts";
import type { Page, Snapshot } from "./_snapshot.ts";
import type { Span } from "./store/contract.ts";

const VERSION = 1;
const SUFFIX = "#encodings";
const RECORD_KEY = new RegExp(`^(?:![^!]+!)+${SUFFIX}$`);
const NAMESPACE_MARK = 0x21;
/** How long a client goes by a record that it has read. To read it for each call would double the round trips. */
const TRUST_MS = 10_000;
/** A program may make up a name for each tenant. */
const MAX_KEPT = 10_000;

/** The recorded encodings of an opened namespace. */
export interface Encodings {
  /** At least one. */
  readonly uses: readonly EncodingUse[];
  readonly recordKey: Uint8Array;
  readonly entries: Span;
}

type Recorded = Partial<Record<EncodingUse["option"], string>>;

interface ReadOptions {
  readonly maxStalenessMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Sends a write. Its transaction must guard the records of the namespaces whose first write it may be. */
type Send = (firsts: readonly Encodings[]) => Promise<unknown>;

export function recordKeyOf(path: readonly string[]): Uint8Array {
  return codecs.utf8.encode(`!${path.join("!!")}!${SUFFIX}`);
}

export function isRecordKey(key: Uint8Array): boolean {
  const mayBe = key[0] === NAMESPACE_MARK && key.at(-SUFFIX.length) === SUFFIX.charCodeAt(0);
  return mayBe && RECORD_KEY.test(textOf(key));
}

async function hasEntries(snapshot: Snapshot, span: Span): Promise<boolean> {
  for (let rest: Span | undefined = span; rest !== undefined;) {
    const page: Page = await snapshot.page(rest, false, 1);
    if (page.entries.length > 0) return true;
    rest = page.rest;
  }
  return false;
}

/** @throws {DatabaseOptionsError} If the namespace has entries in other encodings. */
async function readChecked(snapshot: Snapshot, encodings: Encodings): Promise<Recorded> {
  const [entry] = await snapshot.getMany([encodings.recordKey]);
  const stored = entry && codecs.json.decode(entry.value) as Recorded & { version: number };
  const recorded: Recorded = stored?.version === VERSION ? stored : {};

  const other = encodings.uses.find((use) => !allows(recorded, use));
  if (other !== undefined && await hasEntries(snapshot, encodings.entries)) {
    throw otherEncodingError(other, recorded[other.option]!);
  }
  return recorded;
}

function allows(recorded: Recorded, { option, encoding }: EncodingUse): boolean {
  return (recorded[option] ?? encoding) === encoding;
}

function hasAll(recorded: Recorded, uses: readonly EncodingUse[]): boolean {
  return uses.every(({ option, encoding }) => recorded[option] === encoding);
}

function withUses(recorded: Recorded, uses: readonly EncodingUse[]): Recorded {
  return { ...recorded, ...Object.fromEntries(uses.map((use) => [use.option, use.encoding])) };
}

function nameOf({ uses }: Encodings): string {
  return uses[0]!.namespace;
}

/**
 * Returns the record that a first write has to store, if any, and whether that relies on the namespace
 * being empty.
 *
 * @throws {DatabaseOptionsError} If the namespace has entries in other encodings.
 */
export async function recordFor(
  snapshot: Snapshot,
  encodings: Encodings,
): Promise<{ value: Uint8Array; needsEmpty: boolean } | undefined> {
  const { uses } = encodings;
  const recorded = await readChecked(snapshot, encodings);
  if (hasAll(recorded, uses)) return undefined;

  const value = codecs.json.encode({ version: VERSION, ...withUses(recorded, uses) });
  return { value, needsEmpty: !uses.every((use) => allows(recorded, use)) };
}

/** A record as a client has seen it. */
interface Kept {
  readonly recorded: Recorded;
  /** Whether the namespace is known to have had entries, so that nobody was about to replace its record. */
  readonly isInUse: boolean;
}

/** One client's view of the records. */
export class EncodingRecords {
  readonly #coordinator: Coordinator;
  readonly #kept = new Map<string, Kept & { untilMs: number }>();
  /** Writes to a namespace wait for the one that reads or writes its record, and so do not conflict on that. */
  readonly #turns = new Map<string, Promise<unknown>>();

  constructor(coordinator: Coordinator) {
    this.#coordinator = coordinator;
  }

  #trusted(encodings: Encodings): Kept | undefined {
    const kept = this.#kept.get(nameOf(encodings));
    const isFresh = kept !== undefined &&
      this.#coordinator.regions.clock.monotonic() < kept.untilMs;
    return isFresh ? kept : undefined;
  }

  #keep(encodings: Encodings, kept: Kept): void {
    if (this.#kept.size >= MAX_KEPT) this.#kept.clear();
    const untilMs = this.#coordinator.regions.clock.monotonic() + TRUST_MS;
    this.#kept.set(nameOf(encodings), { ...kept, untilMs });
  }

  /** Forgets the records, after the deletion of a range that had one. */
  forget(): void {
    this.#kept.clear();
  }

  /** Checks the encodings of a read or a deletion. It returns no promise if there is nothing to wait for. */
  check(encodings: Encodings | undefined, options?: ReadOptions): Promise<void> | undefined {
    if (encodings === undefined) return undefined;
    const trusted = this.#trusted(encodings);
    if (trusted && encodings.uses.every((use) => allows(trusted.recorded, use))) return undefined;

    return this.#read(encodings, options);
  }

  async #read(encodings: Encodings, options: ReadOptions | undefined): Promise<void> {
    const snapshot = await this.#coordinator.snapshot(options);
    const recorded = await readChecked(snapshot, encodings);
    // Another client may be about to choose the encodings of a new namespace.
    if (hasAll(recorded, encodings.uses) || await hasEntries(snapshot, encodings.entries)) {
      this.#keep(encodings, { recorded, isInUse: false });
    }
  }

  /** Checks the encodings of a batch or a transaction, and sends it. */
  async admit({ puts, deletions }: WrittenEncodings, send: Send): Promise<void> {
    if (puts.size > 1) refuseMixed([...puts].flatMap(({ uses }) => uses));
    const checks = [...deletions].flatMap((encodings) => this.check(encodings) ?? []);
    if (checks.length > 0) await Promise.all(checks);

    let unknown = this.#unknownOf(puts);
    while (unknown.some((encodings) => this.#turns.has(nameOf(encodings)))) {
      await Promise.allSettled(unknown.map((encodings) => this.#turns.get(nameOf(encodings))));
      unknown = this.#unknownOf(puts);
    }
    if (unknown.length > 0) {
      const names = unknown.map(nameOf);
      const turn = this.#sendIfFirst(unknown, send)
        .finally(() => names.forEach((name) => this.#turns.delete(name)));
      for (const name of names) this.#turns.set(name, turn);
      if (await turn) return;
    }
    await send([]);
  }

  /** Returns the encodings that are not known to be in use, with one item for each namespace. */
  #unknownOf(puts: Iterable<Encodings>): Encodings[] {
    const byName = new Map<string, Encodings>();
    for (const encodings of puts) {
      const trusted = this.#trusted(encodings);
      if (trusted?.isInUse && hasAll(trusted.recorded, encodings.uses)) continue;

      const uses = new Set([...byName.get(nameOf(encodings))?.uses ?? [], ...encodings.uses]);
      byName.set(nameOf(encodings), { ...encodings, uses: [...uses] });
    }
    return [...byName.values()];
  }

  /** Reads records, and sends the write if it may be a namespace's first. Returns whether it did. */
  async #sendIfFirst(unknown: readonly Encodings[], send: Send): Promise<boolean> {
    const snapshot = await this.#coordinator.snapshot();
    const firsts = new Map<Encodings, Recorded>();
    await Promise.all(unknown.map(async (encodings) => {
      const recorded = await readChecked(snapshot, encodings);
      const isInUse = hasAll(recorded, encodings.uses) &&
        await hasEntries(snapshot, encodings.entries);
      if (isInUse) this.#keep(encodings, { recorded, isInUse });
      else firsts.set(encodings, withUses(recorded, encodings.uses));
    }));
    if (firsts.size === 0) return false;

    await send([...firsts.keys()]);
    for (const [encodings, recorded] of firsts) this.#keep(encodings, { recorded, isInUse: true });
    return true;
  }
}

/** The encodings that a batch or a transaction has used. */
export class WrittenEncodings {
  readonly puts: Set<Encodings> = new Set();
  readonly deletions: Set<Encodings> = new Set();

  add(operation: Operation, encodings: Encodings | undefined): void {
    if (encodings !== undefined) {
      (operation.type === "put" ? this.puts : this.deletions).add(encodings);
    }
  }
}
