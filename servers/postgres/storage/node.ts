// A node of a B-tree, and its page. A leaf's page is a byte 0 and its items (see item_codec.ts). That of an
// inner node is a byte 1, the separators of its children as items, and for each child five fields:
//
//   offset(varint)  size(varint)  checksum(fixed32)  size with the pages under it(varint)  items(varint)
//
// If any of the children has large values under it, the first byte is 3, and the size of their pages (varint) is a
// sixth field. The pages of those values start with a byte 2; see large_value.ts.
import type { Buffer } from "node:buffer";
import type { Draft } from "./draft.ts";
import { ItemReader, separatorOf, writeItems } from "./item_codec.ts";
import type { Item } from "./items.ts";
import type { LargeValue } from "./large_value.ts";
import type { Cached } from "./page_cache.ts";
import type { Page, PageFile } from "./page_file.ts";
import { ValueReader, ValueWriter } from "./value_codec.ts";

export const LEAF = 0, INNER = 1, INNER_WITH_VALUES = 3;
/** The memory of a node and of the reference to its page. */
const NODE_BYTES = 200;
/** A writer that a page has made larger than this is not kept. */
const MAX_WRITER_BYTES = 2 ** 20;

export class Node<T> implements Cached {
  // Ordinary fields would first be set to `undefined`, and nodes are made for every change.
  /** A leaf's items, or the greatest item under each child; absent while they are only in the page. */
  declare loaded: T[] | undefined;
  /** Valid right after a call of `items()`, since reading another node may evict this one. */
  declare children: Node<T>[] | undefined;
  /** The batch that created the node, which alone may change it in place. */
  declare batch: number;
  /** The number of items under it. */
  declare size: number;
  declare page: Page | undefined;
  declare isUsed: boolean;
  /** The columns that scans have extracted from the items under it. */
  declare extract: object | undefined;

  constructor(
    items: T[] | undefined,
    children: Node<T>[] | undefined,
    batch: number,
    size: number,
    page?: Page,
  ) {
    this.loaded = items;
    this.children = children;
    this.batch = batch;
    this.size = size;
    this.page = page;
    this.isUsed = false;
    this.extract = undefined;
  }

  /** A node that is only in its page. */
  static at<T>(page: Page, size: number): Node<T> {
    return new Node<T>(undefined, undefined, 0, size, page);
  }

  items(): T[] {
    this.isUsed = true;
    return this.loaded ?? this.#load();
  }

  evict(): void {
    this.loaded = this.children = this.extract = undefined;
  }

  /** Whether two nodes are known to have the same items without a look at them. */
  isSame(other: Node<T>): boolean {
    const { page } = this;
    return this === other ||
      (page !== undefined && page.file === other.page?.file && page.offset === other.page.offset &&
        page.checksum === other.page.checksum);
  }

  #load(): T[] {
    const { items, children, memoryBytes } = readPage(this.page!);
    this.page!.file.cache.add(this, memoryBytes);
    this.children = children as Node<T>[] | undefined;
    return this.loaded = items as T[];
  }
}

export interface Contents {
  items: Item[];
  children: Node<Item>[] | undefined;
  memoryBytes: number;
}

/** The items in the bytes of a page, unless it is that of an inner node. */
export function leafReader(bytes: Buffer, file: PageFile): ItemReader | undefined {
  return bytes[0] === LEAF ? new ItemReader(bytes, 1, file) : undefined;
}

/** Reads the fields that an inner page has for a child. `kind` is the first byte of that page. */
export function readChild(reader: ValueReader, file: PageFile, kind: number): Node<Item> {
  const offset = reader.varint(), sizeBytes = reader.varint(), checksum = reader.fixed32();
  const treeBytes = reader.varint(), size = reader.varint();
  const valueBytes = kind === INNER_WITH_VALUES ? reader.varint() : 0;
  return Node.at<Item>({ file, offset, sizeBytes, checksum, treeBytes, valueBytes }, size);
}

/** Decodes a page without the cache. With `columns`, all other values of a row are null. */
export function readPage(
  page: Page,
  columns?: readonly number[],
  bytes = page.file.read(page),
): Contents {
  const { file } = page;
  const reader = new ItemReader(bytes, 1, file);
  const items = reader.items(columns);
  const memoryBytes = reader.memoryBytes + NODE_BYTES;
  if (bytes[0] === LEAF) return { items, children: undefined, memoryBytes };

  const rest = new ValueReader(bytes, reader.end);
  const children = items.map(() => readChild(rest, file, bytes[0]!));
  return { items, children, memoryBytes: memoryBytes + items.length * NODE_BYTES };
}

/** Encodes one page at a time. */
export class PageEncoder {
  #out = new ValueWriter();
  #belowBytes = 0;
  #valueBytes = 0;

  get sizeBytes(): number {
    return this.#out.length;
  }

  /** The estimated memory of the node. */
  get memoryBytes(): number {
    return this.#out.length + this.#out.overheadBytes + NODE_BYTES;
  }

  /** `file` is the one that the page goes to. It gets the large values that it lacks. */
  leaf(items: readonly Item[], file: PageFile): this {
    const out = this.#start(LEAF);
    out.writeReference = (cell) => {
      const value = cell as LargeValue;
      value.writeReference(out, file);
      this.#valueBytes += value.page.sizeBytes;
    };
    try {
      writeItems(out, items);
    } finally {
      // It must not keep the file open.
      out.writeReference = undefined;
    }
    return this;
  }

  /** The children must have pages in the file that this one goes to. */
  inner(items: readonly Item[], children: readonly Pick<Node<Item>, "page" | "size">[]): this {
    const hasValues = children.some(({ page }) => page!.valueBytes > 0);
    const out = this.#start(hasValues ? INNER_WITH_VALUES : INNER);
    writeItems(out, items.map(separatorOf));
    for (const { page, size } of children) {
      const { offset, sizeBytes, checksum, treeBytes, valueBytes } = page!;
      out.varint(offset);
      out.varint(sizeBytes);
      out.fixed32(checksum);
      out.varint(treeBytes);
      out.varint(size);
      if (hasValues) out.varint(valueBytes);
      out.overheadBytes += NODE_BYTES;
      this.#belowBytes += treeBytes;
      this.#valueBytes += valueBytes;
    }
    return this;
  }

  appendTo(file: PageFile, draft?: Draft): Page {
    const page = file.append(this.#out.view(), this.#belowBytes, undefined, draft);
    return this.#valueBytes > 0 ? { ...page, valueBytes: this.#valueBytes } : page;
  }

  #start(kind: number): ValueWriter {
    if (this.#out.length > MAX_WRITER_BYTES) this.#out = new ValueWriter();
    this.#out.clear();
    this.#out.byte(kind);
    this.#belowBytes = this.#valueBytes = 0;
    return this.#out;
  }
}

export function isLeafPage({ sizeBytes, treeBytes }: Page): boolean {
  return sizeBytes === treeBytes;
}

/** Returns a function that reads the pages of these nodes, if they are leaves that are only in one file. */
export function siblingReader(
  nodes: readonly Node<unknown>[],
): ((page: Page) => Buffer) | undefined {
  const file = nodes[0]!.page?.file;
  const areStored = nodes.every(({ loaded, page }) =>
    !loaded && page!.file === file && isLeafPage(page!)
  );
  return areStored ? file!.readerOf(nodes.map(({ page }) => page!)) : undefined;
}
