import { textCrc32 } from "../_internal/bytes/crc32.ts";
import { checkOptions } from "../_internal/options.ts";
import { partitionPoint } from "../_internal/partition_point.ts";
import { CACHE_POLICY, RING_RULES } from "./_options.ts";

/**
 * How a {@linkcode HashRing} places its nodes.
 *
 * @category Peers
 */
export interface HashRingOptions {
  /**
   * Points a node has on the ring, 1 to 10,000. More spread the keys more evenly: with 50 the
   * busiest of ten nodes has about a third more than its share.
   *
   * @default {50}
   */
  replicas?: number;
  /**
   * Maps a text to an unsigned 32-bit number.
   *
   * @default {CRC-32 (IEEE) of the text as UTF-8}
   */
  hash?: (text: string) => number;
}

const DEFAULT_REPLICAS = 50;

/**
 * Consistent hashing: gives each key to one of the nodes, so that a new node takes keys from all
 * others and a removed node's keys spread over all others, and no other key moves.
 *
 * A node's points are the hashes of its replica number (in decimal) followed by its name; a key
 * belongs to the first point at or after its own hash. The same placement as Go's groupcache, so
 * both give the same owners. Looking up is O(log(nodes × replicas)).
 *
 * Source: D. Karger et al., "Consistent Hashing and Random Trees", STOC 1997.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { HashRing } from "@groundwork/std/cache";
 *
 * const ring = new HashRing(["alpha", "beta", "gamma"]);
 * const owner = ring.get("user:1");
 * ring.remove(["alpha", "beta", "gamma"].find((node) => node !== owner)!);
 * assertEquals(ring.get("user:1"), owner);
 * ```
 *
 * @category Peers
 */
export class HashRing {
  readonly #replicas: number;
  readonly #hash: (text: string) => number;
  readonly #nodes = new Set<string>();
  /** Sorted; the owner of the point at an index is the node at that index. */
  #points = new Uint32Array(0);
  #owners: string[] = [];

  /**
   * Makes a ring of these nodes.
   *
   * @throws {RangeError} If `replicas` is out of its range.
   */
  constructor(nodes: Iterable<string> = [], options: HashRingOptions = {}) {
    options = checkOptions("HashRing", options, RING_RULES, CACHE_POLICY);
    this.#replicas = options.replicas ?? DEFAULT_REPLICAS;
    this.#hash = options.hash ?? textCrc32();
    this.add(...nodes);
  }

  /** The nodes, in the order in which they came. */
  get nodes(): string[] {
    return [...this.#nodes];
  }

  /** Adds nodes; those that are there already stay as they are. */
  add(...nodes: string[]): void {
    for (const node of nodes) this.#nodes.add(node);
    this.#place();
  }

  /** Removes nodes. */
  remove(...nodes: string[]): void {
    for (const node of nodes) this.#nodes.delete(node);
    this.#place();
  }

  /**
   * Returns the node that owns the key, `undefined` where there are no nodes.
   *
   * @example
   * ```ts
   * import { HashRing } from "@groundwork/std/cache";
   * import { assertEquals } from "@std/assert";
   *
   * assertEquals(new HashRing(["only"]).get("user:7"), "only");
   * ```
   */
  get(key: string): string | undefined {
    const points = this.#points;
    if (points.length === 0) return undefined;
    const hash = this.#hash(key) >>> 0;
    const place = partitionPoint(0, points.length, (at) => points[at]! < hash);
    return this.#owners[place === points.length ? 0 : place];
  }

  /** Two nodes whose points collide are put in the order of their names, so every ring agrees. */
  #place(): void {
    const placed: { point: number; node: string }[] = [];
    for (const node of this.#nodes) {
      for (let replica = 0; replica < this.#replicas; replica++) {
        placed.push({ point: this.#hash(`${replica}${node}`) >>> 0, node });
      }
    }
    placed.sort((a, b) => a.point - b.point || (a.node < b.node ? -1 : 1));
    this.#points = Uint32Array.from(placed, ({ point }) => point);
    this.#owners = placed.map(({ node }) => node);
  }
}
