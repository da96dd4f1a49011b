// What a folder has of a tree beside its pages.
import { CorruptionError } from "../../../kv/mod.ts";
import { Node } from "../storage/node.ts";
import type { Page, PageFile } from "../storage/page_file.ts";
import type { Pager } from "../storage/pager.ts";

/** It is stored as JSON. */
export interface RootRecord extends Omit<Page, "file" | "valueBytes"> {
  /** The number of the page file. */
  file: number;
  /** Absent before format 9. */
  valueBytes?: number;
  items: number;
  /** The estimated memory of all items. */
  bytes: number;
  /** The last record of the log whose changes the pages have. */
  logged: number;
}

/** The tree must be in pages. */
export function rootRecord(tree: Node<unknown>, bytes: number, logged: number): RootRecord {
  const page = tree.page!;
  return { ...page, file: page.file.number, items: tree.size, bytes, logged };
}

/**
 * The page file that has a number.
 *
 * @throws {CorruptionError} If it is missing, or ends before `endBytes`.
 */
export function openFile(
  pager: Pager,
  number: number,
  endBytes: number,
  offset?: number,
): PageFile {
  const file = pager.open(number);
  if (!file) throw new CorruptionError(pager.pathOf(number), 0, "the file is missing");
  if (endBytes <= file.sizeBytes) return file;
  throw new CorruptionError(file.path, offset ?? file.sizeBytes, "the file ends before this page");
}

/**
 * The tree of a record. It reads no page. The root is the last page of its tree, so all are there if it is.
 *
 * @throws {CorruptionError} If the file is missing or ends before the root.
 */
export function openRoot<T>(pager: Pager, record: RootRecord): Node<T> {
  const { offset, sizeBytes, checksum, treeBytes, valueBytes = 0 } = record;
  const file = openFile(pager, record.file, offset + sizeBytes, offset);
  return Node.at({ file, offset, sizeBytes, checksum, treeBytes, valueBytes }, record.items);
}
