// Finds the pages of tables in a file without a root to start from. A page has no frame, but its sizes say where
// it ends (see node.ts and item_codec.ts). After damage, the scan tries each byte as the start of the next page.
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { ItemReader } from "./item_codec.ts";
import { isEntry, type Tuple } from "./items.ts";
import { VALUE_HEAD_BYTES, valuePageBytes } from "./large_value.ts";
import { INNER, INNER_WITH_VALUES, LEAF, Node, readChild, readPage } from "./node.ts";
import type { PageFile } from "./page_file.ts";
import { ValueReader } from "./value_codec.ts";

const WINDOW_BYTES = 256 * 1024;
/** No page has more items or columns. */
const MAX_COUNT = 4_096;
/** The most that the two kinds and two counts of a page take, and the fields of a child. */
const MAX_HEAD_BYTES = 6, MAX_CHILD_BYTES = 44;
const NODE_KINDS = [LEAF, INNER, INNER_WITH_VALUES];

/** Reads small pieces of a file that mostly lie close together. */
class Window {
  #start = 0;
  #bytes: Buffer = Buffer.alloc(0);

  constructor(readonly file: PageFile) {}

  at(offset: number, sizeBytes: number): Buffer {
    const end = Math.min(offset + sizeBytes, this.file.sizeBytes);
    if (offset < this.#start || end > this.#start + this.#bytes.length) {
      this.#start = offset;
      this.#bytes = this.file.bytesAt(offset, Math.max(sizeBytes, WINDOW_BYTES));
    }
    return this.#bytes.subarray(offset - this.#start, end - this.#start);
  }
}

/** The size of the page of a large value at an offset, if one starts there. The file may end within it. */
function measureValue(window: Window, offset: number): number | undefined {
  return valuePageBytes(window.at(offset, VALUE_HEAD_BYTES));
}

/** The size of the page of a node at an offset, if the bytes there have the form of one. */
function measure(window: Window, offset: number): number | undefined {
  const head = window.at(offset, MAX_HEAD_BYTES);
  if (head.length < MAX_HEAD_BYTES || !NODE_KINDS.includes(head[0]!) || head[1]! > 1) return;
  const reader = new ValueReader(head, 2);
  const [count, width] = [reader.varint(), reader.varint()];
  if (count === 0 || count > MAX_COUNT || width > MAX_COUNT) return;

  let end = offset + reader.at;
  for (let run = 0; run <= width; run++) {
    const size = window.at(end, 4);
    if (size.length < 4 || size.readUInt32LE() === 0) return;
    end += 4 + size.readUInt32LE();
    if (end > window.file.sizeBytes) return;
  }
  if (head[0] === LEAF) return end - offset;

  const children = new ValueReader(window.at(end, count * MAX_CHILD_BYTES));
  for (let i = 0; i < count; i++) {
    const { page } = readChild(children, window.file, head[0]!);
    if (children.at > children.bytes.length || page!.offset + page!.sizeBytes > offset) return;
  }
  return end + children.at - offset;
}

/** The node of a page of rows, with its children if it has any. */
function decode(window: Window, offset: number, sizeBytes: number) {
  const bytes = window.at(offset, sizeBytes);
  const checksum = crc32(bytes) | 0;
  // A repair writes the rows of such a page anew, and so does not need the size of their large values.
  const { file } = window;
  const page = { file, offset, sizeBytes, checksum, treeBytes: sizeBytes, valueBytes: 0 };
  try {
    const { items, children } = readPage(page, [], bytes);
    const isOrdered = items.every(({ position }, i) => position > (items[i - 1]?.position ?? -1));
    if (isEntry(items[0]!) || !isOrdered) return;

    let size = children ? 0 : items.length;
    for (const child of children ?? []) {
      page.treeBytes += child.page!.treeBytes;
      size += child.size;
    }
    return { node: Node.at<Tuple>(page, size), children };
  } catch {
    // Its bytes only resemble a page.
    return undefined;
  }
}

/**
 * The pages of tables in a file by their offsets, in ascending order. It leaves out those whose checksum in a
 * parent is another, except by the word of the parents at the offsets `damaged`.
 */
export function scanPages(file: PageFile, damaged: ReadonlySet<number>): Map<number, Node<Tuple>> {
  const window = new Window(file);
  const found = new Map<number, Node<Tuple>>();
  for (let offset = 0; offset < file.sizeBytes;) {
    // What a value holds may look like pages.
    const valueBytes = measureValue(window, offset);
    if (valueBytes) {
      offset += valueBytes;
      continue;
    }

    const sizeBytes = measure(window, offset);
    const decoded = sizeBytes && !damaged.has(offset) && decode(window, offset, sizeBytes);
    if (decoded) {
      found.set(offset, decoded.node);
      for (const { page } of decoded.children ?? []) {
        if (found.get(page!.offset)?.page?.checksum !== page!.checksum) found.delete(page!.offset);
      }
    }

    // If no page follows, the damage may be in this one's sizes.
    const end = offset + (sizeBytes ?? 0);
    offset = sizeBytes && (measureValue(window, end) ?? measure(window, end)) ? end : offset + 1;
  }
  return found;
}

/** The last position under each child of a damaged inner page, as far as its start can be read. */
export function separatorsOf(damaged: Node<unknown>): Set<number> {
  const { file, offset, sizeBytes } = damaged.page!;
  try {
    const reader = new ItemReader(file.bytesAt(offset, sizeBytes), 1, file);
    return new Set(
      reader.count > MAX_COUNT ? [] : reader.items([]).map(({ position }) => position),
    );
  } catch {
    return new Set();
  }
}

/** The scanned pages that the remains of a damaged inner page still name, with their checksums. */
export function namedChildren(
  damaged: Node<unknown>,
  scanned: ReadonlyMap<number, Node<Tuple>>,
): Node<Tuple>[] {
  const { file, offset, sizeBytes } = damaged.page!;
  const bytes = file.bytesAt(offset, sizeBytes);
  const children = new Set<Node<Tuple>>();
  for (let at = 0; at < bytes.length; at++) {
    const page = readChild(new ValueReader(bytes, at), file, INNER).page!;
    const child = scanned.get(page.offset);
    if (child?.page?.checksum === page.checksum) children.add(child);
  }
  return [...children];
}
