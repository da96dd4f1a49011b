// The file in the folder that gets the rows and definitions that a repair cannot place, a JSON value on each line.
import { Buffer } from "node:buffer";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { cellsOf, isLazyRow, LazyValue } from "../storage/lazy_row.ts";
import { Decimal } from "../types/decimal.ts";
import { SqlArray, SqlRow } from "../types/mod.ts";

export const REMOVED_FILE = "removed.jsonl";
const PRIVATE_MODE = 0o600;
const MAX_PENDING_LENGTH = 2 ** 20;

function readable(cell: unknown): unknown {
  try {
    return cell instanceof LazyValue ? cell.load() : cell;
  } catch {
    return { lost: "a large value" };
  }
}

/** Lets `JSON.stringify()` show a value whose type is lost. */
function plainValue(_key: string, value: unknown): unknown {
  if (Array.isArray(value) && isLazyRow(value)) return cellsOf(value).map(readable);
  if (typeof value === "bigint" || value instanceof Decimal) return String(value);
  if (value instanceof SqlArray || value instanceof SqlRow) return value.values;
  if (value instanceof Map) return Object.fromEntries(value);
  if (value instanceof Uint8Array) return `\\x${Buffer.from(value).toString("hex")}`;
  return typeof value === "number" && !Number.isFinite(value) ? String(value) : value;
}

/** Appends to that file. The last lines are written on disposal. */
export class RemovedFile implements Disposable {
  #pending = "";

  constructor(readonly folder: string) {}

  note(record: object): void {
    this.#pending += `${JSON.stringify(record, plainValue)}\n`;
    if (this.#pending.length > MAX_PENDING_LENGTH) this.#flush();
  }

  [Symbol.dispose](): void {
    if (this.#pending) this.#flush();
  }

  #flush(): void {
    appendFileSync(join(this.folder, REMOVED_FILE), this.#pending, { mode: PRIVATE_MODE });
    this.#pending = "";
  }
}
