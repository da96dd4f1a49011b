// What the log has of one commit: its changes to the trees of tables and indexes.
//
//   record := pages?  tree*
//   pages  := 0(1 byte)  the number of a page file(varint)  the end of the last page that it needs there(varint)
//   tree   := id(varint)  whether it was emptied first(1 byte)  items  whether each was removed(1 byte each)
//
// The items are those of item_codec.ts. A row that is removed has only its position. A record has `pages`
// if its rows have large values, which are all in that file.
import { Buffer } from "node:buffer";
import { ItemReader, separatorOf, writeItems } from "../storage/item_codec.ts";
import { isEntry, type Item } from "../storage/items.ts";
import { type LargeValue, largeValuesOf } from "../storage/large_value.ts";
import type { PageFile } from "../storage/page_file.ts";
import { ValueReader, ValueWriter } from "../storage/value_codec.ts";

/** No tree has this id. */
const PAGES = 0;
/** A writer that a commit has made larger than this is not kept. */
const MAX_WRITER_BYTES = 2 ** 20;

export interface TreeChanges {
  id: number;
  cleared: boolean;
  changes: { item: Item; removed: boolean }[];
}

/** The place of the large values of a record. */
export interface RecordPages {
  /** The number of the page file. */
  file: number;
  endBytes: number;
}

let out = new ValueWriter();

function bufferOf({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length);
}

function encodePages({ file, endBytes }: RecordPages): Uint8Array {
  const head = new ValueWriter();
  head.byte(PAGES);
  head.varint(file);
  head.varint(endBytes);
  return head.view();
}

function readPages(reader: ValueReader): RecordPages | undefined {
  if (reader.bytes[0] !== PAGES) return undefined;
  reader.at = 1;
  return { file: reader.varint(), endBytes: reader.varint() };
}

function writeTrees(trees: readonly TreeChanges[]): void {
  for (const { id, cleared, changes } of trees) {
    out.varint(id);
    out.byte(Number(cleared));
    writeItems(out, changes.map(({ item, removed }) => removed ? separatorOf(item) : item));
    for (const { removed } of changes) out.byte(Number(removed));
  }
}

/** The large values go to the file that `fileOf` returns, which must be synced before the record is stored. */
export function encodeCommit(trees: readonly TreeChanges[], fileOf: () => PageFile): Uint8Array {
  let endBytes = 0;
  out.clear();
  out.writeReference = (cell) => {
    const value = cell as LargeValue, file = fileOf();
    value.writeReference(out, file);
    endBytes = Math.max(endBytes, value.offsetIn(file) + value.page.sizeBytes);
  };
  try {
    writeTrees(trees);
  } finally {
    out.writeReference = undefined;
  }

  const record = endBytes > 0
    ? Buffer.concat([encodePages({ file: fileOf().number, endBytes }), out.view()])
    : Buffer.from(out.view());
  if (out.length > MAX_WRITER_BYTES) out = new ValueWriter();
  return record;
}

/** Returns where the large values of a record are, if it has any. */
export function pagesOfCommit(record: Uint8Array): RecordPages | undefined {
  return record[0] === PAGES ? readPages(new ValueReader(bufferOf(record))) : undefined;
}

/** The large values that a commit stores. */
export function valuesOfCommit(trees: Iterable<TreeChanges>): LargeValue[] {
  return [...trees].flatMap(({ changes }) => changes)
    .flatMap(({ item }) => isEntry(item) ? [] : largeValuesOf(item.values));
}

/** `open` returns the page file that has a number. */
export function* decodeCommit(
  record: Uint8Array,
  open: (number: number) => PageFile,
): Generator<TreeChanges> {
  const bytes = bufferOf(record), reader = new ValueReader(bytes);
  const pages = readPages(reader);
  const file = pages && open(pages.file);
  while (reader.at < bytes.length) {
    const id = reader.varint();
    const cleared = bytes[reader.at] === 1;
    const items = new ItemReader(bytes, reader.at + 1, file);
    const changes = items.items().map((item, i) => ({ item, removed: bytes[items.end + i] === 1 }));
    reader.at = items.end + items.count;
    yield { id, cleared, changes };
  }
}
