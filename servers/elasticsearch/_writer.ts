/** Applies writes to a store: their conditions, their versions, and the fields that they add. */
import { Buffer } from "node:buffer";
import { callSafely } from "../../_internal/call_safely.ts";
import { findJsonLoss } from "../../_internal/json_loss.ts";
import { checkOptions, checkValue, either, integer, oneOf } from "../../_internal/options.ts";
import {
  JsonNumber,
  parseDocument,
  parseExact,
  stringifyDocument,
  withOldNumbers,
} from "./_exact_json.ts";
import { INVALID_ARGUMENT, type Mapping } from "./_mapping.ts";
import { type RowOptions, Rows } from "./_rows.ts";
import { SearchError } from "./errors.ts";
import type { SearchDocument } from "./schema.ts";
import { requireHeap } from "./storage/field_buffer.ts";
import type { Store } from "./storage/store.ts";
import type { DocumentRecord } from "./storage/stored.ts";
import type { WriteOperation, WriteResult } from "./write.ts";

const MAX_ID_BYTES = 512;
/** The versions of this many deleted documents are remembered, so that a late write of one conflicts. */
const MAX_TOMBSTONES = 10_000;
/** Before a longer document is parsed, the heap is checked for room. */
const LARGE_DOCUMENT_LENGTH = 2 ** 20;
const LONE_SURROGATE = /\p{Surrogate}/gu;

export const CONDITION_RULES = {
  ifAbsent: "boolean",
  ifSequence: integer(0),
  version: integer(0),
} as const;
const COMMON_RULES = {
  ...CONDITION_RULES,
  type: oneOf("put", "delete", "update"),
  id: "string",
} as const;
const RULES = {
  put: { ...COMMON_RULES, document: either("object", "string") },
  delete: COMMON_RULES,
  update: { ...COMMON_RULES, change: "function" },
} as const;
/** A write must not lose its condition because the document that it expected was not found. */
export const CONDITION_POLICY = { ...INVALID_ARGUMENT, guards: ["ifSequence"] };
const POLICIES = {
  put: {
    ...CONDITION_POLICY,
    error: (message: string): Error => new SearchError("invalid_document", message),
    required: ["type", "document"],
  },
  delete: { ...CONDITION_POLICY, required: ["type", "id"] },
  update: { ...CONDITION_POLICY, required: ["type", "id", "change"] },
};

function checkId(id: string): void {
  const isLong = id.length * 3 > MAX_ID_BYTES && Buffer.byteLength(id) > MAX_ID_BYTES;
  if (id !== "" && !isLong && id.isWellFormed()) return;
  const reason = id === ""
    ? "is empty"
    : isLong
    ? `has more than ${MAX_ID_BYTES} bytes`
    : "has a lone surrogate";
  throw new SearchError("invalid_argument", `Cannot write the document: its id ${reason}`);
}

/** Reads the id of a document or of its JSON text. A value that is not an id is left for the write to refuse. */
export function idIn(document: unknown, field: string): unknown {
  let object = document;
  try {
    if (typeof document === "string") object = parseDocument(document);
  } catch {
    return undefined;
  }
  const id = Object(object)[field] ?? undefined;
  if (id instanceof JsonNumber) return id.source;
  if (typeof id !== "number") return id;
  // Two larger numbers could have been rounded to the same id, unless these very digits were written.
  const isExact = Math.abs(id) <= Number.MAX_SAFE_INTEGER ||
    typeof document === "string" && typeof parseExact<SearchDocument>(document)[field] === "number";
  return isExact ? String(id) : id;
}

function textOf(document: unknown, maxBytes: number): string {
  const refusal = (reason: string): SearchError =>
    new SearchError("invalid_document", `Cannot index the document: ${reason}`);
  let text: string;
  try {
    text = typeof document === "string" ? document : stringifyDocument(document) ?? "null";
  } catch (error) {
    throw refusal((error as Error).message);
  }
  const loss = typeof document === "object" && findJsonLoss(document, { exactClass: JsonNumber });
  if (loss) throw refusal(`${loss}, which JSON cannot hold`);
  if (text.length * 3 > maxBytes && Buffer.byteLength(text) > maxBytes) {
    throw refusal(`it has more than ${maxBytes} bytes`);
  }
  if (text.isWellFormed()) return text;
  return text.replace(LONE_SURROGATE, (unit) => `\\u${unit.charCodeAt(0).toString(16)}`);
}

/**
 * On a write: a test of the JSON of the document that has its id. If that fails, nothing is written,
 * and the result is `not_found`. The server keeps its shards apart in this way.
 */
export const REACHES: unique symbol = Symbol("reaches");

export interface Reaching {
  [REACHES]?: (text: string) => boolean;
}

export class Writer {
  mapping: Mapping;
  readonly #store: Store;
  readonly #options: RowOptions;
  readonly #tombstones = new Map<string, { version: number; sequence: number }>();
  /** Generated ids share a random start, which keeps them unique and their dictionary small. */
  #idPrefix: string | undefined;

  constructor(store: Store, mapping: Mapping, options: RowOptions) {
    this.#store = store;
    this.mapping = mapping;
    this.#options = options;
  }

  apply(given: WriteOperation<unknown> & Reaching): WriteResult {
    const kind = checkValue("a write", "type", given?.type, COMMON_RULES.type, INVALID_ARGUMENT);
    const write: WriteOperation<unknown> = given;
    const operation = checkOptions("a write", write, RULES[kind], POLICIES[kind]);
    const store = this.#store;
    const id = operation.id ?? this.#newId();
    checkId(id);
    const reaches = given[REACHES];
    const needsText = kind === "update" || reaches !== undefined;
    const current = operation.id === undefined ? undefined : store.get(id, needsText);
    if (current && reaches?.(current.text) === false) {
      return { id, result: "not_found", version: 1, sequence: store.nextSequence };
    }

    const version = this.#nextVersion(id, current, operation);
    const document = operation.type === "update"
      ? operation.change(current && parseDocument(current.text), current?.text)
      : operation.type === "put"
      ? operation.document
      : null;
    // A promise is refused as a document, and its rejection must not end the process.
    if (kind === "update") callSafely(() => document);
    if (document === undefined || document === null && current === undefined && kind === "update") {
      if (current === undefined) return { id, result: "not_found", version: 0, sequence: -1 };
      return { id, result: "unchanged", version: current.version, sequence: current.sequence };
    }
    const sequence = store.nextSequence;
    if (document === null) {
      store.delete({ id, sequence, version, text: "" });
      if (this.#tombstones.size >= MAX_TOMBSTONES) this.#forgetTombstones();
      this.#tombstones.set(id, { version, sequence });
      return { id, result: current ? "deleted" : "not_found", version, sequence };
    }
    let text = textOf(document, this.#options.limits.maxDocumentBytes);
    if (kind === "update" && current && typeof document !== "string") {
      text = withOldNumbers(text, current.text);
    }
    store.requireMemory();
    if (text.length > LARGE_DOCUMENT_LENGTH) requireHeap(2 * text.length);
    const { rows, added, mapping } = new Rows(text, this.mapping, this.#options);
    store.put({ id, sequence, version, text }, rows, current !== undefined, added);
    this.mapping = mapping;
    return { id, result: current ? "updated" : "created", version, sequence };
  }

  /** Forgets the deletes from a sequence on, which have been taken back. */
  forgetDeletes(from: number): void {
    for (const [id, { sequence }] of this.#tombstones) {
      if (sequence >= from) this.#tombstones.delete(id);
    }
  }

  #forgetTombstones(): void {
    for (const id of [...this.#tombstones.keys()].slice(0, MAX_TOMBSTONES / 2)) {
      this.#tombstones.delete(id);
    }
  }

  #newId(): string {
    this.#idPrefix ??= Buffer.from(crypto.getRandomValues(new Uint8Array(9))).toString("base64url");
    return this.#idPrefix + this.#store.nextSequence.toString(36).padStart(8, "0");
  }

  #nextVersion(
    id: string,
    current: DocumentRecord | undefined,
    { ifAbsent, ifSequence, version }: WriteOperation<unknown>,
  ): number {
    const last = current?.version ?? this.#tombstones.get(id)?.version;
    const conflict = ifAbsent && current
      ? `it exists, with version ${last}`
      : ifSequence !== undefined && ifSequence !== current?.sequence
      ? current ? `its sequence is ${current.sequence}, not ${ifSequence}` : "it does not exist"
      : version !== undefined && last !== undefined && version <= last
      ? `its version ${last} is not below ${version}`
      : undefined;
    if (conflict === undefined) return version ?? (last ?? 0) + 1;
    throw new SearchError("conflict", `Cannot write the document "${id}": ${conflict}`);
  }
}
