import { nextRow, type Row, type RowStream } from "../plan/rows.ts";
import { SqlError } from "../sql_error.ts";
import type { StateContext } from "../state/context.ts";
import { sizeInBytes } from "../state/planner_settings.ts";
import type { Task } from "../state/wait.ts";
import { rowBytes } from "../storage/sizes.ts";
import { canSpill, SpillFile } from "../storage/spill_file.ts";

/** The memory and the temporary file of one sort, hash table or store of rows. */
export class Workspace {
  bytes = 0;
  #limitBytes: number;
  #canSpill: boolean | undefined;
  #file: SpillFile | undefined;
  readonly #nested: Workspace[] = [];

  /** `usage` is what EXPLAIN ANALYZE reports. */
  constructor(readonly backend: StateContext, readonly usage = { peakBytes: 0, diskBytes: 0 }) {
    this.#limitBytes = sizeInBytes(backend.setting("work_mem"));
  }

  /** Whether further rows should go to disk. */
  get isFull(): boolean {
    return this.bytes > this.#limitBytes && (this.#canSpill ??= canSpill());
  }

  grow(bytes: number): void {
    if ((this.bytes += bytes) > this.usage.peakBytes) this.usage.peakBytes = this.bytes;
    this.backend.memory.allocate(bytes);
  }

  shrink(bytes: number): void {
    this.bytes -= bytes;
    this.backend.memory.free(bytes);
  }

  /** Another workspace, which is cleared with this one. */
  nested(): Workspace {
    this.#nested.push(new Workspace(this.backend, this.usage));
    return this.#nested.at(-1)!;
  }

  writePage(rows: readonly Row[]): number {
    const { counts } = this.backend.database;
    if (this.#file === undefined) counts.temporaryFiles++;
    const file = this.#file ??= new SpillFile();
    const before = file.sizeBytes;
    const page = file.write(rows);
    const limit = sizeInBytes(this.backend.setting("temp_file_limit"));
    this.usage.diskBytes += file.sizeBytes - before;
    counts.temporaryBytes += file.sizeBytes - before;
    if ((this.backend.memory.fileBytes += file.sizeBytes - before) <= limit) return page;
    throw new SqlError("53400", `temporary file size exceeds temp_file_limit (${limit / 1024}kB)`);
  }

  readPage(page: number): readonly Row[] {
    return this.#file!.read(page);
  }

  /** Frees everything. The workspace can be used again. */
  clear(): this {
    while (this.#nested.length > 0) this.#nested.pop()!.clear();
    this.shrink(this.bytes);
    this.backend.memory.fileBytes -= this.#file?.sizeBytes ?? 0;
    this.#file?.close();
    this.#file = undefined;
    return this;
  }
}

/** A list of rows. Those that are added once the workspace is full go to disk. */
export class RowStore {
  length = 0;
  readonly #resident: Row[] = [];
  readonly #pages: number[] = [];
  /** The rows of the page that is not yet complete. */
  #tail: Row[] = [];
  #tailBytes = 0;
  #cached: { page: number; rows: readonly Row[] } | undefined;

  constructor(readonly workspace: Workspace, readonly pageRows = 64) {}

  push(row: Row): void {
    const { workspace } = this;
    const bytes = rowBytes(row);
    workspace.grow(bytes);
    if (this.length++ === this.#resident.length && !workspace.isFull) {
      return void this.#resident.push(row);
    }
    this.#tailBytes += bytes;
    if (this.#tail.push(row) < this.pageRows) return;
    this.#pages.push(workspace.writePage(this.#tail));
    workspace.shrink(this.#tailBytes);
    this.#tail = [];
    this.#tailBytes = 0;
  }

  at(index: number): Row | undefined {
    if (index < this.#resident.length) return this.#resident[index];
    return index < this.length ? this.#spilled(index - this.#resident.length) : undefined;
  }

  #spilled(index: number): Row | undefined {
    const page = this.#pages[Math.floor(index / this.pageRows)];
    if (page === undefined) return this.#tail[index % this.pageRows];
    if (this.#cached?.page !== page) this.#cached = { page, rows: this.workspace.readPage(page) };
    return this.#cached.rows[index % this.pageRows];
  }
}

/** Keeps the rows of a stream, which is read only as far as somebody asks. */
export class Spool extends RowStore {
  source: RowStream | undefined;

  reading(source: RowStream): this {
    this.source = source;
    return this;
  }

  *fetch(index: number): Task<Row | undefined> {
    while (this.source && this.length <= index) {
      const row = yield* nextRow(this.source);
      if (row) this.push(row);
      else this.source = undefined;
    }
    return this.at(index);
  }
}

/** Reads a stream to its end before it passes on the first row. */
export function* drained(workspace: Workspace, source: RowStream): RowStream {
  const spool = new Spool(workspace).reading(source);
  yield* spool.fetch(Infinity);
  for (let i = 0; i < spool.length; i++) yield spool.at(i)!;
}
