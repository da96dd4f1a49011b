/**
 * The encodings with which namespaces were written, so that no client reads them with others.
 *
 * The record of the namespace `users` is the key `!users!#encodings`, which no namespace's entries
 * can have. So `clear()` removes it and a backup has it. Iterators leave it out. Its value is JSON:
 *
 *     { "version": 1, "keyEncoding": "utf8", "valueEncoding": "json" }
 *
 * A namespace without a record, or with one of another version, takes any encoding.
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
import { hasCode } from "./_region_calls.ts";
import type { Page, Snapshot } from "./_snapshot.ts";
import type { Span } from "./store/contract.ts";
import { ShardedError } from "./store/sharded_error.ts";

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

/** Replaces a key's value in a transaction, by a function that may read in it. */
export type Replace = (
  key: Uint8Array,
  change: (reader: Reader) => Promise<Uint8Array | undefined>,
) => Promise<void>;
type Reader = Pick<Snapshot, "getMany" | "page">;

export function recordKeyOf(path: readonly string[]): Uint8Array {
  return codecs.utf8.encode(`!${path.join("!!")}!${SUFFIX}`);
}

export function isRecordKey(key: Uint8Array): boolean {
  const mayBe = key[0] === NAMESPACE_MARK && key.at(-SUFFIX.length) === SUFFIX.charCodeAt(0);
  return mayBe && RECORD_KEY.test(textOf(key));
}

async function hasEntries(reader: Reader, span: Span): Promise<boolean> {
  for (let rest: Span | undefined = span; rest !== undefined;) {
    const page: Page = await reader.page(rest, false, 1);
    if (page.entries.length > 0) return true;
    rest = page.rest;
  }
  return false;
}

/** @throws {DatabaseOptionsError} If the namespace has entries in other encodings. */
async function readChecked(reader: Reader, encodings: Encodings): Promise<Recorded> {
  const [entry] = await reader.getMany([encodings.recordKey]);
  const stored = entry && codecs.json.decode(entry.value) as Recorded & { version: number };
  const recorded: Recorded = stored?.version === VERSION ? stored : {};

  const other = encodings.uses.find((use) => !allows(recorded, use));
  if (other !== undefined && await hasEntries(reader, encodings.entries)) {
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

/** One client's view of the records. Its methods return no promise if there is nothing to wait for. */
export class EncodingRecords {
  readonly #coordinator: Coordinator;
  readonly #replace: Replace;
  readonly #kept = new Map<string, { recorded: Recorded; untilMs: number }>();
  /** Concurrent writes to a namespace share one transaction on its record. */
  readonly #noting = new Map<string, Promise<void>>();

  constructor(coordinator: Coordinator, replace: Replace) {
    this.#coordinator = coordinator;
    this.#replace = replace;
  }

  #trusted({ uses }: Encodings): Recorded | undefined {
    const kept = this.#kept.get(uses[0]!.namespace);
    const isFresh = kept !== undefined &&
      this.#coordinator.regions.clock.monotonic() < kept.untilMs;
    return isFresh ? kept.recorded : undefined;
  }

  #keep({ uses }: Encodings, recorded: Recorded): void {
    if (this.#kept.size >= MAX_KEPT) this.#kept.clear();
    const untilMs = this.#coordinator.regions.clock.monotonic() + TRUST_MS;
    this.#kept.set(uses[0]!.namespace, { recorded, untilMs });
  }

  /** Forgets the records, after the deletion of a range that had one. */
  forget(): void {
    this.#kept.clear();
  }

  /** Checks the encodings of a read or a deletion. */
  check(encodings: Encodings | undefined, options?: ReadOptions): Promise<void> | undefined {
    if (encodings === undefined) return undefined;
    const trusted = this.#trusted(encodings);
    if (trusted && encodings.uses.every((use) => allows(trusted, use))) return undefined;

    return this.#coordinator.snapshot(options)
      .then((snapshot) => readChecked(snapshot, encodings))
      .then((recorded) => this.#keep(encodings, recorded));
  }

  /** Checks the encodings of a batch or a transaction, and records those of its puts. */
  admit({ puts, deletions }: WrittenEncodings): Promise<unknown> | undefined {
    if (puts.size > 1) refuseMixed([...puts].flatMap(({ uses }) => uses));

    const steps: (Promise<void> | undefined)[] = [];
    for (const encodings of deletions) steps.push(this.check(encodings));
    for (const encodings of puts) steps.push(this.#note(encodings));
    return steps.some((step) => step !== undefined) ? Promise.all(steps) : undefined;
  }

  #note(encodings: Encodings): Promise<void> | undefined {
    const trusted = this.#trusted(encodings);
    if (trusted && hasAll(trusted, encodings.uses)) return undefined;

    const { namespace } = encodings.uses[0]!;
    const running = this.#noting.get(namespace);
    if (running !== undefined) return running.catch(() => {}).then(() => this.#note(encodings));

    const noting = this.#store(encodings).finally(() => this.#noting.delete(namespace));
    this.#noting.set(namespace, noting);
    return noting;
  }

  async #store(encodings: Encodings): Promise<void> {
    let recorded: Recorded = {};
    await this.#replace(encodings.recordKey, async (reader) => {
      recorded = await readChecked(reader, encodings);
      if (hasAll(recorded, encodings.uses)) return undefined;

      for (const { option, encoding } of encodings.uses) recorded[option] = encoding;
      return codecs.json.encode({ version: VERSION, ...recorded });
    }).catch((error) => {
      if (!hasCode(error, "unknown_outcome")) throw error;
      // That was about the record. The program's write has not been sent.
      const message = "Cannot write: a region did not answer";
      throw new ShardedError("unavailable", message, { cause: error });
    });
    this.#keep(encodings, recorded);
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
