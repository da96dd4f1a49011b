// Finds the rows that a damaged inner page has cut off from their table. A leaf does not say whose it is, and the
// file also has outdated leaves and those of other tables. So a page is placed on this evidence, best first:
//
//   1. The remains of the damaged page name it, with its checksum.
//   2. Alone, or with the latest pages before the damaged one, it has exactly the rows and bytes that are missing.
//   3. Its rows fit the columns of no other table. They may then be rows that were deleted.
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import type { Row } from "../plan/rows.ts";
import type { Item, Tuple } from "../storage/items.ts";
import { isLeafPage, type Node, readPage } from "../storage/node.ts";
import type { PageFile } from "../storage/page_file.ts";
import { namedChildren, scanPages, separatorsOf } from "../storage/page_scan.ts";
import { RowIdSet } from "../storage/row_id_set.ts";
import { type Remains, rowsUnder } from "./page_repair.ts";

/** So many rows of a page are compared with the columns of each table. */
const SAMPLED_ROWS = 4;

/** A table that rows may belong to. */
export interface Shape {
  /** Such as "table users". */
  readonly label: string;
  /** The columns that were dropped, of which rows may still have values. */
  readonly dropped: readonly number[];
  /** Whether a row has the number and the types of its columns. */
  fits(row: Row): boolean;
}

/** A tree of rows. Those of large objects have no shape. */
export interface Heap extends Remains {
  shape: Shape | undefined;
  /** The number of rows that were placed by their columns alone. */
  guessedRows: number;
}

/** What is still missing under a damaged node. */
interface Gap {
  rows: number;
  sizeBytes: number;
}

function take(gap: Gap, node: Node<Tuple>): void {
  gap.rows -= node.size;
  gap.sizeBytes -= node.page!.treeBytes;
}

export class RowFinder {
  readonly #heaps: readonly Heap[];
  readonly #shapes: readonly Shape[];
  /** The rows that have a table. A page with one of them is outdated, or has been placed. */
  readonly #placed = new RowIdSet();
  readonly #scans = new Map<PageFile, Map<number, Node<Tuple>>>();
  readonly #owners = new Map<Node<Tuple>, Shape[]>();

  constructor(heaps: readonly Heap[], shapes: readonly Shape[]) {
    this.#heaps = heaps;
    this.#shapes = shapes;
    for (const { tree, shape } of heaps) if (shape) this.#note(tree, this.#placed);
  }

  /** Fills `found` of each heap. Returns whether rows are still missing that may be in the file. */
  place(): boolean {
    const losses = this.#heaps.flatMap((heap) =>
      heap.damaged.filter(({ page }) => !isLeafPage(page!)).map((node) => {
        const { treeBytes, sizeBytes } = node.page!;
        return { heap, node, gap: { rows: node.size, sizeBytes: treeBytes - sizeBytes } };
      })
    ).sort((a, b) => a.node.page!.offset - b.node.page!.offset);

    for (const { heap, node, gap } of losses) {
      this.#assign(heap, gap, namedChildren(node, this.#scan(node.page!.file)));
    }
    for (const { heap, node, gap } of losses) {
      if (gap.rows > 0) this.#assign(heap, gap, this.#exactMatch(heap, node, gap));
    }
    for (const { heap, node, gap } of losses) {
      const leaves = gap.rows > 0 ? this.#onlyFitting(heap, node, gap) : [];
      for (const { size } of leaves) heap.guessedRows += size;
      this.#assign(heap, gap, leaves);
    }
    return losses.some(({ gap }) => gap.rows > 0);
  }

  /** The latest version in a file of each row that has no table, with the tables that it would fit. */
  *strays(file: PageFile): Generator<{ values: Row; owners: Shape[] }> {
    for (const leaf of [...this.#scan(file).values()].reverse()) {
      if (!isLeafPage(leaf.page!) || !this.#isFree(leaf, this.#placed)) continue;
      const owners = this.#ownersOf(leaf);
      for (const { values } of this.#decode(leaf)) yield { values, owners };
      this.#note(leaf, this.#placed);
    }
  }

  #scan(file: PageFile): Map<number, Node<Tuple>> {
    return getOrInsert(this.#scans, file, () => {
      const pages = this.#heaps.flatMap(({ damaged }) => damaged.map(({ page }) => page!));
      const offsets = pages.filter((page) => page.file === file).map(({ offset }) => offset);
      return scanPages(file, new Set(offsets));
    });
  }

  #assign(heap: Heap, gap: Gap, nodes: readonly Node<Tuple>[]): void {
    for (const node of nodes) {
      heap.found.push(node);
      take(gap, node);
      if (heap.shape) this.#note(node, this.#placed);
    }
  }

  #note(node: Node<Item> | undefined, ids: RowIdSet): void {
    for (const { rowId } of rowsUnder(node, [])) ids.add(rowId);
  }

  #isFree(node: Node<Tuple>, ids: RowIdSet): boolean {
    return rowsUnder(node, []).every(({ rowId }) => !ids.has(rowId));
  }

  /** The first rows under a node. A leaf without a parent has no checksum, so its values may be unreadable. */
  #decode(node: Node<Tuple>, count = Infinity): Tuple[] {
    try {
      return rowsUnder(node).take(count).toArray();
    } catch {
      return [];
    }
  }

  #ownersOf(node: Node<Tuple>): Shape[] {
    return getOrInsert(this.#owners, node, () => {
      const rows = this.#decode(node, SAMPLED_ROWS);
      if (rows.length === 0) return [];
      return this.#shapes.filter(({ fits }) => rows.every(({ values }) => fits(values)));
    });
  }

  /** The pages that could be under a damaged node, latest first. */
  #candidates({ shape }: Heap, { page }: Node<Item>): Node<Tuple>[] {
    return [...this.#scan(page!.file).values()].reverse().filter((node) =>
      node.page!.offset < page!.offset &&
      (!shape || (this.#isFree(node, this.#placed) && this.#ownersOf(node).includes(shape)))
    );
  }

  /** Takes nodes in turn while the gap has room for them, unless an earlier one has a version of their rows. */
  #fill(gap: Gap, candidates: readonly Node<Tuple>[]): Node<Tuple>[] {
    const taken = [], ids = new RowIdSet();
    for (const node of candidates) {
      const hasRoom = node.size <= gap.rows && node.page!.treeBytes <= gap.sizeBytes;
      if (!hasRoom || !this.#isFree(node, ids)) continue;
      taken.push(node);
      take(gap, node);
      this.#note(node, ids);
    }
    return taken;
  }

  #exactMatch(heap: Heap, damaged: Node<Item>, gap: Gap): Node<Tuple>[] {
    const candidates = this.#candidates(heap, damaged);
    const single = candidates.find(({ size, page }) =>
      size === gap.rows && page!.treeBytes === gap.sizeBytes
    );
    if (single) return [single];

    const separators = separatorsOf(damaged);
    const endingAlike = candidates.filter(({ page }) =>
      separators.has(readPage(page!, []).items.at(-1)!.position)
    );
    for (const nodes of [endingAlike, candidates]) {
      const rest = { ...gap };
      const taken = this.#fill(rest, nodes);
      if (rest.rows === 0 && rest.sizeBytes === 0) return taken;
    }
    return [];
  }

  #onlyFitting(heap: Heap, damaged: Node<Item>, gap: Gap): Node<Tuple>[] {
    if (!heap.shape) return [];
    const leaves = this.#candidates(heap, damaged)
      .filter((node) => isLeafPage(node.page!) && this.#ownersOf(node).length === 1);
    return this.#fill({ ...gap }, leaves);
  }
}
