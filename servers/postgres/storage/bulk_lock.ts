/** The parts of a lock of locks.ts that it needs. */
interface Request {
  readonly resource: number | string;
  readonly mode: { readonly bit: number; readonly conflicts: number };
}

/** 16 MiB. Of other requests it blocks about 1 in 100,000 at a million locks, and 1 in 100 at ten million. */
const FILTER_BITS = 2 ** 27;
const PROBES = 3;

function hashOf(resource: Request["resource"]): number {
  if (typeof resource === "number") return resource ^ Math.imul(resource / 2 ** 32, 0x27d4eb2f);
  let hash = 0x811c9dc5;
  for (let i = 0; i < resource.length; i++) {
    hash = Math.imul(hash ^ resource.charCodeAt(i), 0x01000193);
  }
  return hash;
}

function bitOf(hash: number, modeBit: number, probe: number): number {
  let mixed = Math.imul(hash ^ hash >>> 16, 0x85ebca6b) +
    Math.imul(modeBit * PROBES + probe, 0x9e3779b1);
  mixed = Math.imul(mixed ^ mixed >>> 13, 0xc2b2ae35);
  return (mixed ^ mixed >>> 16) & (FILTER_BITS - 1);
}

/**
 * The locks on rows and keys of a transaction that has too many for the memory, as a Bloom filter. It may make
 * another session wait without need, but never lets one pass that must wait.
 */
export class BulkLock {
  readonly resource = "";
  readonly mode = { bit: 0, conflicts: 0 };
  readonly #words = new Int32Array(FILTER_BITS / 32);
  /** The bits of the modes that it has. */
  #modes = 0;

  constructor(readonly pid: number) {}

  add({ resource, mode }: Request): void {
    const hash = hashOf(resource);
    this.#modes |= mode.bit;
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = bitOf(hash, mode.bit, probe);
      this.#words[bit >>> 5]! |= 1 << bit;
    }
  }

  conflictsWith({ resource, mode }: Request): boolean {
    const hash = hashOf(resource);
    for (let modes = this.#modes & mode.conflicts; modes !== 0; modes &= modes - 1) {
      if (this.#has(hash, modes & -modes)) return true;
    }
    return false;
  }

  #has(hash: number, modeBit: number): boolean {
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = bitOf(hash, modeBit, probe);
      if ((this.#words[bit >>> 5]! & 1 << bit) === 0) return false;
    }
    return true;
  }
}
