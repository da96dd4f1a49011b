/**
 * V8's `.heapsnapshot`, read through one small buffer:
 *
 *     {"snapshot": {"meta": {…}, "node_count": N, "edge_count": E},
 *      "nodes": [N records of integers], "edges": [E records], …, "strings": ["…", …]}
 *
 * `meta` names the fields of both records. Each node owns the next `edge_count` edges, and an edge's
 * `to_node` is an offset into `nodes`. The first node is the root.
 */
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { ProfileError, type ProfileErrorCode } from "./profile_error.ts";

const BUFFER_BYTES = 2 ** 20;
const MAX_HEADER_BYTES = 65_536;
const MAX_NAME_BYTES = 200;
const RECORDS_PER_TURN = 16_384;
const QUOTE = 0x22, COMMA = 0x2c, ZERO = 0x30, BACKSLASH = 0x5c, CLOSE = 0x5d, SPACE = 0x20;

export interface Table {
  readonly count: number;
  readonly fields: readonly string[];
  /** The names of the values of the field `type`. */
  readonly types: readonly string[];
}

export class SnapshotFile implements Disposable {
  readonly nodes: Table;
  readonly edges: Table;
  readonly #path: string;
  readonly #file: number;
  readonly #buffer = new Uint8Array(BUFFER_BYTES);
  /** The position of the buffer's start in the file. */
  #offset = 0;
  #at = 0;
  #end = 0;
  #stringsAt: number | undefined;

  constructor(path: string) {
    this.#path = path;
    this.#file = openSync(path, "r");
    try {
      [this.nodes, this.edges] = this.#readHeader();
    } catch (error) {
      closeSync(this.#file);
      throw error;
    }
  }

  error(code: ProfileErrorCode, reason: string): ProfileError {
    return new ProfileError(code, `Cannot read the heap snapshot ${this.#path}: ${reason}`);
  }

  #readHeader(): [Table, Table] {
    this.#fill();
    const start = this.#buffer.subarray(0, Math.min(this.#end, MAX_HEADER_BYTES));
    const text = new TextDecoder().decode(start);
    if (!/^\s*\{\s*"snapshot"/.test(text)) throw this.error("unknown_format", "it is not one");
    const end = text.search(/,\s*"nodes"\s*:/);
    if (end < 0) throw this.error("truncated", "it has no nodes");
    const sizeBytes = fstatSync(this.#file).size;
    let tables: [Table, Table];
    try {
      const { meta, ...counts } = JSON.parse(`${text.slice(0, end)}}`).snapshot;
      const table = (name: string) => ({
        count: counts[`${name}_count`],
        fields: [...meta[`${name}_fields`]],
        types: [...meta[`${name}_types`][0]],
      });
      tables = [table("node"), table("edge")];
    } catch {
      throw this.error("malformed", "its header is invalid");
    }
    for (const { count, fields } of tables) {
      if (count !== count >>> 0) throw this.error("malformed", "its header lacks a count");
      // Memory is set aside by these counts, so they must not exceed what the file can hold.
      if (2 * count * fields.length > sizeBytes) throw this.error("truncated", "it is cut off");
    }
    return tables;
  }

  /** Returns the place of a field in the records of a table. */
  column(table: Table, field: string): number {
    if (table.fields.includes(field)) return table.fields.indexOf(field);
    throw this.error("malformed", `its records have no "${field}"`);
  }

  #fill(): void {
    this.#offset += this.#end;
    this.#at = 0;
    this.#end = readSync(this.#file, this.#buffer, 0, BUFFER_BYTES, this.#offset);
    if (this.#end === 0) throw this.error("truncated", "it is cut off");
  }

  #byte(): number {
    if (this.#at === this.#end) this.#fill();
    return this.#buffer[this.#at++]!;
  }

  #skipPast(text: string): void {
    for (let matched = 0; matched < text.length;) {
      const byte = this.#byte();
      matched = byte === text.charCodeAt(matched) ? matched + 1 : Number(byte === QUOTE);
    }
  }

  #integer(): number {
    let byte = this.#byte();
    while (byte <= SPACE || byte === COMMA) byte = this.#byte();
    if (byte < ZERO || byte > ZERO + 9) {
      throw this.error("malformed", `a number is missing at byte ${this.#offset + this.#at - 1}`);
    }
    let value = 0;
    for (; byte >= ZERO && byte <= ZERO + 9; byte = this.#byte()) value = value * 10 + byte - ZERO;
    return value;
  }

  /** Calls `read` for each record of a table, with one array that it reuses. Nodes come first. */
  async records(
    name: "nodes" | "edges",
    read: (record: Float64Array, index: number) => void,
  ): Promise<void> {
    const { count, fields } = this[name];
    const record = new Float64Array(fields.length);
    this.#skipPast(`"${name}"`);
    this.#skipPast("[");
    const readSome = (from: number, to: number) => {
      for (let index = from; index < to; index++) {
        for (let field = 0; field < record.length; field++) record[field] = this.#integer();
        read(record, index);
      }
    };
    for (let from = 0; from < count; from += RECORDS_PER_TURN) {
      readSome(from, Math.min(count, from + RECORDS_PER_TURN));
      await turnIfDue(RECORDS_PER_TURN);
    }
  }

  /** Returns the start of each wanted string. It may be called again. */
  strings(wanted: ReadonlySet<number>): Map<number, string> {
    if (this.#stringsAt === undefined) {
      this.#skipPast('"strings"');
      this.#skipPast("[");
      this.#stringsAt = this.#offset + this.#at;
    }
    [this.#offset, this.#at, this.#end] = [this.#stringsAt, 0, 0];
    const found = new Map<number, string>();
    const kept = new Uint8Array(MAX_NAME_BYTES);
    for (let index = 0, byte = this.#byte(); byte !== CLOSE; byte = this.#byte()) {
      if (byte !== QUOTE) continue;
      let length = 0;
      for (let isEscaped = false; (byte = this.#byte()) !== QUOTE || isEscaped;) {
        isEscaped = !isEscaped && byte === BACKSLASH;
        if (length < kept.length) kept[length++] = byte;
      }
      if (wanted.has(index)) found.set(index, unescape(kept.subarray(0, length)));
      index++;
    }
    if (found.size < wanted.size) throw this.error("malformed", "a name is missing");
    return found;
  }

  [Symbol.dispose](): void {
    closeSync(this.#file);
  }
}

/** Decodes the inside of a JSON string, which may have been cut in the middle of an escape. */
function unescape(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes).replaceAll(
    /\\(?:u[\da-fA-F]{4}|["\\/bfnrt])/g,
    (escape) => JSON.parse(`"${escape}"`),
  );
}
