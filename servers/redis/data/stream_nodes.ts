/**
 * Where the nodes of a stream begin and end.
 *
 * Redis keeps entries in nodes of up to stream-node-max-entries entries and stream-node-max-bytes bytes, and
 * trimming with `~` removes whole nodes only. Entries live elsewhere here, so all that is kept of a node is what
 * decides that: how many entries it has, and its last id.
 */

import { partitionPoint } from "../../../_internal/partition_point.ts";

/** Sizes at which a node is full; 0 for no limit. */
export interface NodeLimits {
  /** Entries, deleted ones included. */
  entries: number;
  /** Bytes. */
  bytes: number;
}

/** The defaults of Redis. */
export const DEFAULT_NODE_LIMITS: NodeLimits = { entries: 100, bytes: 4096 };

interface Node {
  first: bigint;
  last: bigint;
  /** Entries that are there. */
  live: number;
  /** Entries ever added. */
  total: number;
  /** Bytes of the listpack, nearly. */
  bytes: number;
  /** Names of fields of the first entry: later ones that have the same leave them out. */
  fields: readonly string[];
}

/** Bytes of a node without entries, and of an entry without its texts. */
const NODE_BYTES = 15;
const ENTRY_BYTES = 9;

function elementBytes(text: string): number {
  return text.length + (text.length < 64 ? 2 : text.length < 4096 ? 4 : 9);
}

/** The nodes of one stream. */
export class StreamNodes {
  #nodes: Node[] = [];

  /** Notes an entry after the last one. */
  add(id: bigint, fields: readonly string[], limits: NodeLimits): void {
    let texts = 0;
    for (const text of fields) texts += text.length;
    let node = this.#nodes.at(-1);
    const full = node === undefined ||
      (limits.bytes > 0 && node.bytes + texts >= limits.bytes) ||
      (limits.entries > 0 && node.total >= limits.entries);
    if (full) {
      node = { first: id, last: id, live: 0, total: 0, bytes: NODE_BYTES, fields };
      for (let i = 0; i < fields.length; i += 2) node.bytes += elementBytes(fields[i]!);
      this.#nodes.push(node);
    }
    const same = fields.length === node!.fields.length &&
      fields.every((text, i) => i % 2 === 1 || text === node!.fields[i]);
    let bytes = ENTRY_BYTES;
    for (let i = same ? 1 : 0; i < fields.length; i += same ? 2 : 1) {
      bytes += elementBytes(fields[i]!);
    }
    node!.bytes += bytes;
    node!.last = id;
    node!.live++;
    node!.total++;
  }

  /** Notes that an entry is gone. */
  delete(id: bigint): void {
    const place = partitionPoint(1, this.#nodes.length, (at) => this.#nodes[at]!.first <= id) - 1;
    const node = this.#nodes[place];
    if (node !== undefined && --node.live === 0) this.#nodes.splice(place, 1);
  }

  /**
   * Number of entries in the whole nodes at the start that may go.
   *
   * @param limit Most entries, or 0.
   * @param mayGo Whether a node may go, by its last id and the entries up to its end.
   */
  wholeNodes(limit: number, mayGo: (last: bigint, entries: number) => boolean): number {
    let count = 0;
    for (const { last, live } of this.#nodes) {
      if ((limit > 0 && count + live > limit) || !mayGo(last, count + live)) break;
      count += live;
    }
    return count;
  }
}
