// Pages of rows in a temporary file. A page is JSON, in which an array is a tag and its contents.
//
// Spilling needs permission to read and write the system's folder for temporary files, and to read
// `TMPDIR`, `TMP` and `TEMP`. Without it, data stays in memory up to `maxQueryBytes`.
import { Buffer } from "node:buffer";
import { closeSync, openSync, readSync, unlinkSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SqlError } from "../sql_error.ts";
import { Decimal } from "../types/decimal.ts";
import { SqlArray, SqlRow, type Value } from "../types/type.ts";
import { isShared } from "./sizes.ts";

type Rows = readonly (readonly Value[])[];

/** Whether temporary files can be used without asking for a permission. */
export function canSpill(): boolean {
  const permissions = globalThis.Deno?.permissions;
  const has = (wanted: Deno.PermissionDescriptor) =>
    (permissions?.querySync?.(wanted).state ?? "granted") === "granted";
  return ["TMPDIR", "TMP", "TEMP"].every((variable) => has({ name: "env", variable })) &&
    has({ name: "read", path: tmpdir() }) && has({ name: "write", path: tmpdir() });
}

function accessing<T>(operation: () => T): T {
  try {
    return operation();
  } catch (error) {
    const { code, message } = error as Error & { code?: string };
    throw new SqlError(
      code === "ENOSPC" ? "53100" : "58030",
      `could not access temporary file: ${message}`,
    );
  }
}

/** A file without a name, which disappears when it is closed or the process dies. */
export class SpillFile {
  readonly #descriptor: number;
  /** Where each page starts, and where the last ends. */
  readonly #offsets = [0];
  /** The objects that stay in memory, and their indexes. */
  readonly #shared: unknown[] = [];
  readonly #indexes = new Map<unknown, number>();

  constructor() {
    const path = join(tmpdir(), `groundwork-sql-${crypto.randomUUID()}`);
    this.#descriptor = accessing(() => openSync(path, "wx+", 0o600));
    accessing(() => unlinkSync(path));
  }

  get sizeBytes(): number {
    return this.#offsets.at(-1)!;
  }

  /** Returns the number of the new page. */
  write(rows: Rows): number {
    const bytes = Buffer.from(JSON.stringify(rows.map((row) => row.map(this.#encode))));
    this.#transfer(writeSync, bytes, this.sizeBytes);
    return this.#offsets.push(this.sizeBytes + bytes.length) - 2;
  }

  read(page: number): Rows {
    const bytes = Buffer.allocUnsafe(this.#offsets[page + 1]! - this.#offsets[page]!);
    this.#transfer(readSync, bytes, this.#offsets[page]!);
    return JSON.parse(bytes.toString()).map((row: unknown[]) => row.map(this.#decode));
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  #transfer(
    move: (file: number, bytes: Uint8Array, from: number, count: number, at: number) => number,
    bytes: Uint8Array,
    position: number,
  ): void {
    accessing(() => {
      for (let done = 0, count; done < bytes.length; done += count) {
        count = move(this.#descriptor, bytes, done, bytes.length - done, position + done);
        if (count === 0) throw new Error("unexpected end of file");
      }
    });
  }

  #share(value: unknown): number {
    if (!this.#indexes.has(value)) this.#indexes.set(value, this.#shared.push(value) - 1);
    return this.#indexes.get(value)!;
  }

  readonly #encode = (value: unknown): unknown => {
    if (value === null || typeof value === "string" || typeof value === "boolean") return value;
    if (typeof value === "number") {
      return Object.is(value, -0)
        ? ["f", "-0"]
        : Number.isFinite(value)
        ? value
        : ["f", `${value}`];
    }
    if (typeof value === "bigint") return ["i", `${value}`];
    if (value instanceof Decimal) return ["d", this.#encode(value.units), value.scale];
    if (value instanceof Uint8Array) return ["b", Buffer.from(value).toString("base64")];
    if (value instanceof SqlRow) {
      return ["r", this.#encode(value.values), this.#share(value.fields)];
    }
    if (value instanceof SqlArray) {
      return ["a", this.#encode(value.values), value.lengths, value.lowerBounds];
    }
    if (value instanceof Map) return ["m", this.#encode([...value])];
    if (Array.isArray(value)) return ["l", value.map(this.#encode)];
    return value?.constructor === Object && !isShared(value)
      ? ["o", this.#encode(Object.entries(value))]
      : ["s", this.#share(value)];
  };

  readonly #decode = (encoded: unknown): unknown => {
    if (!Array.isArray(encoded)) return encoded;
    if (encoded[0] === "l") return encoded[1].map(this.#decode);
    const contents = this.#decode(encoded[1]) as never;
    switch (encoded[0]) {
      case "f":
        return Number(contents);
      case "i":
        return BigInt(contents);
      case "d":
        return new Decimal(contents, encoded[2]);
      case "b":
        return new Uint8Array(Buffer.from(contents, "base64"));
      case "r":
        return new SqlRow(this.#shared[encoded[2]] as SqlRow["fields"], contents);
      case "a":
        return new SqlArray(contents, encoded[2], encoded[3]);
      case "m":
        return new Map(contents);
      case "o":
        return Object.fromEntries(contents);
      default:
        return this.#shared[contents];
    }
  };
}
