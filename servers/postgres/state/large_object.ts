// Large objects are rows of two catalogs, so they are versioned and stored as tables are. The position of
// a row is its key: the OID in pg_largeobject_metadata, the OID and the page number in pg_largeobject.
import { systemPrivileges } from "../catalog/acl.ts";
import type { SystemPrivileges } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import { collect, Cursor, find, type Probe, type Tree } from "../storage/btree.ts";
import { TABLE_LOCKS } from "../storage/locks.ts";
import { heapOf, type TreeHandle, type Tuple } from "../storage/versions.ts";
import { oid as oidType, type Value } from "../types/mod.ts";
import type { StateContext } from "./context.ts";

export const PAGES = heapOf(2613), OWNERS = heapOf(2995);
const PAGE_BYTES = 16 * 1024;
const MAX_PAGES = 2 ** 16;

function between(first: number, last: number): Probe<Tuple> {
  return ({ position }) => position < first ? -1 : Number(position > last);
}

function pageOf({ values: [, number, data] }: Tuple): { start: number; data: Uint8Array } {
  return { start: number as number * PAGE_BYTES, data: data as Uint8Array };
}

/** Copies the bytes that two ranges of an object have in common. */
function overlay(
  target: Uint8Array,
  targetStart: number,
  source: Uint8Array,
  sourceStart: number,
): void {
  const shift = sourceStart - targetStart;
  target.set(source.subarray(Math.max(0, -shift), target.length - shift), Math.max(0, shift));
}

function checkRange(offset: number, length: number): void {
  if (offset < 0 || length < 0 || offset + length > PAGE_BYTES * MAX_PAGES) {
    throw new SqlError("22023", "invalid large object offset or length");
  }
}

export class LargeObject {
  /** A writer holds the object's lock, and sees its latest state. */
  constructor(readonly backend: StateContext, readonly oid: number, readonly isWriter: boolean) {
    backend.transaction.snapshot();
    if (isWriter) backend.transaction.lock(`object ${oid}`, TABLE_LOCKS.exclusive);
  }

  /** Absent if the object does not exist. */
  get owner(): number | undefined {
    return find(this.#tree(OWNERS), between(this.oid, this.oid))?.values[1] as number | undefined;
  }

  /** Its owner, privileges and comment. The catalog has this only once it has either of the last two. */
  get definition(): SystemPrivileges {
    const { oid, owner, backend: { catalog } } = this;
    if (owner === undefined) throw new SqlError("42704", `large object ${oid} does not exist`);
    return { ...systemPrivileges(catalog, "large object", String(oid)), owner };
  }

  get size(): number {
    const last = new Cursor(this.#tree(PAGES), this.#range(0), true).next();
    return last ? pageOf(last).start + pageOf(last).data.length : 0;
  }

  /** Creates the object if it does not exist. */
  setOwner(owner: number): void {
    this.#put(OWNERS, this.oid, [this.oid, owner, null]);
  }

  remove(): void {
    this.truncate(0);
    this.backend.transaction.writes.remove(OWNERS, {
      position: this.oid,
      rowId: 0,
      xmin: 0,
      values: [],
    });
  }

  read(offset: number, length: number): Uint8Array {
    checkRange(offset, length = Math.min(length, Math.max(0, this.size - offset)));
    this.backend.checkMemory(length);
    const bytes = new Uint8Array(length);
    for (const { start, data } of this.#pages(offset, offset + length).map(pageOf)) {
      overlay(bytes, offset, data, start);
    }
    return bytes;
  }

  write(offset: number, bytes: Uint8Array): void {
    checkRange(offset, bytes.length);
    const end = offset + bytes.length;
    for (
      let start = offset - offset % PAGE_BYTES;
      bytes.length > 0 && start < end;
      start += PAGE_BYTES
    ) {
      const old = this.read(start, PAGE_BYTES);
      const data = new Uint8Array(Math.max(old.length, Math.min(PAGE_BYTES, end - start)));
      data.set(old);
      overlay(data, start, bytes, offset);
      this.#put(PAGES, this.oid * MAX_PAGES + start / PAGE_BYTES, [
        this.oid,
        start / PAGE_BYTES,
        data,
      ]);
    }
  }

  truncate(length: number): void {
    checkRange(0, length);
    const start = Math.max(0, Math.ceil(length / PAGE_BYTES) - 1) * PAGE_BYTES;
    const tail = new Uint8Array(length - start);
    tail.set(this.read(start, tail.length));
    for (const page of this.#pages(start)) this.backend.transaction.writes.remove(PAGES, page);
    this.write(start, tail);
  }

  #tree(heap: TreeHandle<Tuple>): Tree<Tuple> {
    return this.backend.transaction[this.isWriter ? "latest" : "visible"](heap);
  }

  #range(start: number, end = PAGE_BYTES * MAX_PAGES): Probe<Tuple> {
    const position = (offset: number) => this.oid * MAX_PAGES + Math.floor(offset / PAGE_BYTES);
    return between(position(start), position(end - 1));
  }

  #pages(start: number, end?: number): Tuple[] {
    return collect(this.#tree(PAGES), this.#range(start, end));
  }

  #put(heap: TreeHandle<Tuple>, position: number, values: Value[]): void {
    this.backend.countWritten(values);
    // The versions of a page have one position, so they are told apart by this.
    const rowId = this.backend.database.next.position++;
    this.backend.transaction.writes.put(heap, { position, rowId, xmin: 0, values });
  }
}

/** The large object that a statement names, locked for a change. */
export function namedLargeObject(backend: StateContext, name: string): LargeObject {
  return new LargeObject(backend, oidType.parse(name, backend) as number, true);
}

/** The OIDs of the large objects that some roles own. */
export function largeObjectsOf({ transaction }: StateContext, roles: number[]): number[] {
  return collect(transaction.latest(OWNERS))
    .filter(({ values: [, owner] }) => roles.includes(owner as number))
    .map(({ position }) => position);
}
