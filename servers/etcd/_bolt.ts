/**
 * Database files of bbolt, in which etcd keeps its state and its backups: B+ trees of pages of 4 KiB.
 *
 * A page begins with its number (8 bytes), flags (2: branch 1, leaf 2, meta 4, free list 16), the count
 * of its elements (2) and how many more pages belong to it (4); all numbers are little-endian. Elements
 * of 16 bytes follow, which say where their key and value are. Pages 0 and 1 are metas, with an FNV-1a
 * checksum; a meta names the root page, whose values are the roots of the buckets.
 *
 * A file is written as a whole: no page is free, and every tree is packed.
 */
import { turn } from "../../_internal/event_loop.ts";
import { RaftError } from "../../raft/internal.ts";

const PAGE_BYTES = 4096;
const HEADER_BYTES = 16;
const ELEMENT_BYTES = 16;
const BRANCH = 1;
const LEAF = 2;
const META = 4;
const FREE_LIST = 16;
const MAGIC = 0xed0cdaed;
const VERSION = 2;
const IS_BUCKET = 1;
const FIRST_TREE_PAGE = 3;
/** So many revisions fit a page as keys. */
const BRANCH_CHILDREN = 120;
/** Pages that are written in one turn of the event loop, in a few milliseconds. */
const TURN_PAGES = 128;

/** A key and its value. */
export type Pair = readonly [key: Uint8Array, value: Uint8Array];

/** The pairs of each bucket, in the order of their keys. */
export type Buckets = ReadonlyMap<string, Iterable<Pair>>;

interface Element {
  key: Uint8Array;
  /** The value, or the number of the page below. */
  value: Uint8Array | number;
  flags: number;
}

/** A page of a tree, with the pages that it overflows into. */
interface Page {
  number: number;
  count: number;
  flags: number;
  elements: readonly Element[];
}

/** Lays out trees on pages, one after another. */
class Layout {
  #nextPage = FIRST_TREE_PAGE;

  /** Yields the pages of all buckets. The last one is the root of the file. */
  *file(buckets: Buckets): Generator<Page> {
    const roots: Element[] = [];
    for (const [name, pairs] of [...buckets].sort(([a], [b]) => a < b ? -1 : 1)) {
      const value = new Uint8Array(16);
      new DataView(value.buffer).setBigUint64(0, BigInt(yield* this.#tree(leavesOf(pairs))), true);
      roots.push({ key: new TextEncoder().encode(name), value, flags: IS_BUCKET });
    }
    yield* this.#tree(roots);
  }

  /** Places a page, and adds it to the level above. */
  #place(flags: number, elements: readonly Element[], above: Element[]): Page {
    const bytes = elements.reduce((sum, element) => sum + sizeOf(element), HEADER_BYTES);
    const page = { number: this.#nextPage, count: Math.ceil(bytes / PAGE_BYTES), flags, elements };
    this.#nextPage += page.count;
    above.push({ key: new Uint8Array(elements[0]?.key ?? []), value: page.number, flags: 0 });
    return page;
  }

  /** Yields a tree from its leaves up, and returns its root. */
  *#tree(elements: Iterable<Element>): Generator<Page, number> {
    let above: Element[] = [];
    let batch: Element[] = [];
    let bytes = HEADER_BYTES;
    for (const element of elements) {
      if (bytes + sizeOf(element) > PAGE_BYTES && batch.length >= 2) {
        yield this.#place(LEAF, batch, above);
        batch = [];
        bytes = HEADER_BYTES;
      }
      batch.push(element);
      bytes += sizeOf(element);
    }
    yield this.#place(LEAF, batch, above);
    while (above.length > 1) {
      const children = above;
      above = [];
      // Children are spread evenly: bbolt panics when it rebalances below a branch that has only one.
      const count = Math.ceil(children.length / BRANCH_CHILDREN);
      const startOf = (i: number) => Math.floor(i * children.length / count);
      for (let i = 0; i < count; i++) {
        yield this.#place(BRANCH, children.slice(startOf(i), startOf(i + 1)), above);
      }
    }
    return above[0]!.value as number;
  }
}

function sizeOf({ key, value }: Element): number {
  return ELEMENT_BYTES + key.length + (typeof value === "number" ? 0 : value.length);
}

/** Writes a page at the start of an array of zeros. */
function writePage(bytes: Uint8Array, { number, count, flags, elements }: Page): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  view.setBigUint64(0, BigInt(number), true);
  view.setUint16(8, flags, true);
  view.setUint16(10, elements.length, true);
  view.setUint32(12, count - 1, true);
  let at = HEADER_BYTES;
  let data = at + elements.length * ELEMENT_BYTES;
  for (const { key, value, flags } of elements) {
    bytes.set(key, data);
    if (typeof value === "number") {
      view.setUint32(at, data - at, true);
      view.setUint32(at + 4, key.length, true);
      view.setBigUint64(at + 8, BigInt(value), true);
    } else {
      view.setUint32(at, flags, true);
      view.setUint32(at + 4, data - at, true);
      view.setUint32(at + 8, key.length, true);
      view.setUint32(at + 12, value.length, true);
      bytes.set(value, data + key.length);
      data += value.length;
    }
    data += key.length;
    at += ELEMENT_BYTES;
  }
}

/** The two metas and the free list of a file that ends with this root. */
function headOf(root: Page): Uint8Array {
  const bytes = new Uint8Array(FIRST_TREE_PAGE * PAGE_BYTES);
  const view = new DataView(bytes.buffer);
  [META, META, FREE_LIST].forEach((flags, number) => {
    writePage(bytes.subarray(number * PAGE_BYTES), { number, count: 1, flags, elements: [] });
    if (flags !== META) return;
    const at = number * PAGE_BYTES + HEADER_BYTES;
    view.setUint32(at, MAGIC, true);
    view.setUint32(at + 4, VERSION, true);
    view.setUint32(at + 8, PAGE_BYTES, true);
    view.setBigUint64(at + 16, BigInt(root.number), true);
    view.setBigUint64(at + 32, 2n, true); // the free list
    view.setBigUint64(at + 40, BigInt(root.number + root.count), true);
    view.setBigUint64(at + 48, BigInt(number), true);
    view.setBigUint64(at + 56, fnv1a(bytes.subarray(at, at + 56)), true);
  });
  return bytes;
}

const endOf = ({ number, count }: Page): number => (number + count) * PAGE_BYTES;

/** The pages of a file in batches, with a turn of the event loop between them. */
async function* batchesOf(buckets: Buckets): AsyncGenerator<Page[]> {
  let batch: Page[] = [];
  for (const page of new Layout().file(buckets)) {
    if (page.number - (batch[0] ?? page).number >= TURN_PAGES) {
      yield batch;
      batch = [];
      await turn();
    }
    batch.push(page);
  }
  yield batch;
}

function fnv1a(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}

function* leavesOf(pairs: Iterable<Pair>): Generator<Element> {
  for (const [key, value] of pairs) yield { key, value, flags: 0 };
}

/** Encodes buckets with about `dataBytes` in them as a database file, in turns of the event loop. */
export async function encodeBolt(buckets: Buckets, dataBytes: number): Promise<Uint8Array> {
  // Memory that is never written costs nothing, while growing copies everything.
  let bytes = new Uint8Array(16 * PAGE_BYTES + Math.ceil(dataBytes * 1.5));
  let root!: Page;
  for await (const batch of batchesOf(buckets)) {
    root = batch.at(-1)!;
    if (endOf(root) > bytes.length) {
      const grown = new Uint8Array(Math.max(endOf(root), bytes.length * 2));
      grown.set(bytes);
      bytes = grown;
    }
    for (const page of batch) writePage(bytes.subarray(page.number * PAGE_BYTES), page);
  }
  bytes.set(headOf(root));
  return bytes.subarray(0, endOf(root));
}

/**
 * Yields the same file as `encodeBolt()` in pieces, each with the number of bytes that follow it. The buckets are
 * read twice, because the file begins with the place of its last page.
 */
export async function* streamBolt(
  buckets: Buckets,
): AsyncGenerator<{ bytes: Uint8Array; remainingBytes: number }> {
  let root!: Page;
  for await (const batch of batchesOf(buckets)) root = batch.at(-1)!;
  const head = headOf(root);
  yield { bytes: head, remainingBytes: endOf(root) - head.length };
  for await (const batch of batchesOf(buckets)) {
    const [start, end] = [batch[0]!.number * PAGE_BYTES, endOf(batch.at(-1)!)];
    const bytes = new Uint8Array(end - start);
    for (const page of batch) writePage(bytes.subarray(page.number * PAGE_BYTES - start), page);
    yield { bytes, remainingBytes: endOf(root) - end };
  }
}

/** A file that is read at positions. */
export interface BoltSource {
  readonly sizeBytes: number;
  /** Returns bytes that lie within the file, and that the caller may keep. */
  read(position: number, length: number): Uint8Array;
}

/** A file in memory. */
export function sourceOf(bytes: Uint8Array): BoltSource {
  return { sizeBytes: bytes.length, read: (at, length) => bytes.subarray(at, at + length) };
}

function fail(reason: string): never {
  throw new RaftError("corrupted", `Not a bbolt database: ${reason}`);
}

const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Reads the newer of the metas. The second is a page behind the first, and only they know a page's size. */
function readMeta(source: BoltSource): { pageBytes: number; root: number } {
  const meta = { pageBytes: 0, root: 0 };
  let newest = -1n;
  for (const at of [16, 4112, 8208, 16400, 32784, 65552]) {
    if (at + 64 > source.sizeBytes) break;
    const bytes = source.read(at, 64);
    const view = viewOf(bytes);
    if (view.getUint32(0, true) !== MAGIC) continue;
    if (view.getBigUint64(56, true) !== fnv1a(bytes.subarray(0, 56))) continue;
    const transaction = view.getBigUint64(48, true);
    if (transaction <= newest) continue;
    newest = transaction;
    meta.pageBytes = view.getUint32(8, true);
    meta.root = Number(view.getBigUint64(16, true));
  }
  return meta.pageBytes < HEADER_BYTES ? fail("it has no valid meta page") : meta;
}

/**
 * Reads the buckets of a database file. Each can be iterated once, and holds one page of each level in memory.
 * The call and the iterations throw a `RaftError` (`corrupted`) where the file is damaged.
 */
export function decodeBolt(source: BoltSource): Buckets {
  const { pageBytes, root } = readMeta(source);
  const seen = new Uint8Array(Math.floor(source.sizeBytes / pageBytes));
  function readTree(number: number, depth: number): Generator<Pair> {
    if (depth > 32) fail("its trees are too deep");
    if (number >= seen.length) fail("a page lies behind its end");
    if (seen[number]!++ > 0) fail("a page is in a tree twice");
    const first = source.read(number * pageBytes, pageBytes);
    const count = 1 + viewOf(first).getUint32(12, true);
    if (number + count > seen.length) fail("a page is cut");
    return readPage(count > 1 ? source.read(number * pageBytes, count * pageBytes) : first, depth);
  }
  function* readPage(page: Uint8Array, depth: number): Generator<Pair> {
    if (page.length < HEADER_BYTES) fail("a page is cut");
    const view = viewOf(page);
    const flags = view.getUint16(8, true);
    const count = view.getUint16(10, true);
    if (HEADER_BYTES + count * ELEMENT_BYTES > page.length) fail("a page is cut");
    for (let i = 0, at = HEADER_BYTES; i < count; i++, at += ELEMENT_BYTES) {
      if (flags === BRANCH) yield* readTree(Number(view.getBigUint64(at + 8, true)), depth + 1);
      else if (flags === LEAF) {
        const key = at + view.getUint32(at + 4, true);
        const value = key + view.getUint32(at + 8, true);
        const end = value + view.getUint32(at + 12, true);
        if (end > page.length) fail("an element lies behind the end of its page");
        yield [page.subarray(key, value), page.subarray(value, end)];
      } else fail(`a page of the kind ${flags} in a tree`);
    }
  }
  return new Map(Array.from(readTree(root, 0), ([name, value]) => {
    if (value.length < 16) fail("a bucket has no header");
    const page = Number(viewOf(value).getBigUint64(0, true));
    // Small buckets have their page inside the value.
    const pairs = page === 0 ? readPage(value.subarray(16), 0) : readTree(page, 0);
    return [new TextDecoder().decode(name), pairs];
  }));
}
