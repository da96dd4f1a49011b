/**
 * What `fsck` knows of each object: whether it is there, its type, and whether anything names it.
 *
 * @module
 */
import { type ByteString, fromByteString, fromHex, toByteString, toHex } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { shallowCommits } from "../merge_base.ts";
import type { FsckProblem, ObjectChecker } from "../objects/fsck.ts";
import type { HashAlgorithm, ObjectId, ObjectType } from "../objects/hash_algorithm.ts";
import { type Commit, parseCommit, parseTag, parseTree } from "../objects/objects.ts";
import type { Repository } from "../repository.ts";

/** The bits of the exit code, by what is damaged. */
export const DAMAGE = {
  none: 0,
  object: 1,
  connectivity: 2,
  pack: 4,
  refs: 8,
  commitGraph: 16,
  multiPackIndex: 32,
} as const;

/** A line of the report. */
export interface Finding {
  text: ByteString;
  /** Its bits of the exit code. */
  damage: number;
  /** Whether it is for standard output, which programs read. */
  isResult?: boolean;
}

/** Returns a finding that is an error. */
export function failure(text: ByteString, damage: number): Finding {
  return { text: `error: ${text}`, damage };
}

/** Returns the finding for a problem in an object's content. */
export function problemFinding(type: string, id: ObjectId, problem: FsckProblem): Finding {
  const isError = problem.severity === "error";
  return {
    text: `${isError ? "error" : "warning"} in ${type} ${id}: ${problem.id}: ${problem.message}`,
    damage: isError ? DAMAGE.object : DAMAGE.none,
  };
}

/** The flags of an object. A promised one may be missing, because a remote will supply it. */
export const PRESENT = 1;
export const NAMED = 2;
export const REACHED = 4;
export const PROMISED = 8;

const TYPES: readonly (ObjectType | undefined)[] = [undefined, "commit", "tree", "blob", "tag"];

/** The types that the entries of a tree name, by the kind of file. Submodules name none here. */
const ENTRY_TYPES: Readonly<Record<number, ObjectType>> = {
  0o040000: "tree",
  0o100000: "blob",
  0o120000: "blob",
};

/** A reference from one object to another. */
export interface Link {
  id: ObjectId;
  type: ObjectType;
  /** Makes a revision for the target from one for the source. */
  extend(name: ByteString): ByteString;
}

/** Objects by number: raw ids in an open-addressing table at most half full, flags, and types. */
export class ObjectTable {
  readonly rawSize: number;
  size = 0;
  #ids: Uint8Array;
  #slots = new Int32Array(2048).fill(-1);
  #flags = new Uint8Array(1024);
  #types = new Uint8Array(1024);

  constructor(rawSize: number) {
    this.rawSize = rawSize;
    this.#ids = new Uint8Array(1024 * rawSize);
  }

  /** The number of the id at `at` of `data`, or where its slot would be, as a negative number less one. */
  #find(data: Uint8Array, at: number): number {
    const slots = this.#slots, ids = this.#ids, rawSize = this.rawSize;
    const mask = slots.length - 1;
    let slot = (data[at]! | (data[at + 1]! << 8) | (data[at + 2]! << 16) | (data[at + 3]! << 24)) &
      mask;
    for (;; slot = (slot + 1) & mask) {
      const number = slots[slot]!;
      if (number < 0) return -slot - 1;
      const base = number * rawSize;
      let i = 0;
      while (i < rawSize && ids[base + i] === data[at + i]) i++;
      if (i === rawSize) return number;
    }
  }

  /** The number of an id, or -1. */
  find(data: Uint8Array, at = 0): number {
    const found = this.#find(data, at);
    return found < 0 ? -1 : found;
  }

  /** The number of an id, a new one if need be. */
  add(data: Uint8Array, at = 0): number {
    let found = this.#find(data, at);
    if (found >= 0) return found;
    if ((this.size + 1) * 2 > this.#slots.length) {
      this.#grow();
      found = this.#find(data, at);
    }
    const number = this.size++;
    this.#slots[-found - 1] = number;
    for (let i = 0; i < this.rawSize; i++) this.#ids[number * this.rawSize + i] = data[at + i]!;
    return number;
  }

  #grow(): void {
    const capacity = this.#slots.length;
    const grown = <T extends Uint8Array>(from: T, to: T): T => (to.set(from), to);
    this.#ids = grown(this.#ids, new Uint8Array(capacity * this.rawSize));
    this.#flags = grown(this.#flags, new Uint8Array(capacity));
    this.#types = grown(this.#types, new Uint8Array(capacity));
    const slots = this.#slots = new Int32Array(capacity * 2).fill(-1);
    for (let number = 0; number < this.size; number++) {
      slots[-this.#find(this.#ids, number * this.rawSize) - 1] = number;
    }
  }

  id(number: number): ObjectId {
    return toHex(this.#ids, number * this.rawSize, (number + 1) * this.rawSize);
  }

  has(number: number, flags: number): boolean {
    return (this.#flags[number]! & flags) !== 0;
  }

  mark(number: number, flags: number): void {
    this.#flags[number]! |= flags;
  }

  type(number: number): number {
    return this.#types[number]!;
  }

  setType(number: number, type: number): void {
    this.#types[number] = type;
  }

  /** Returns the numbers that are chosen, in the order of their ids. */
  sorted(chosen: (number: number) => boolean): number[] {
    const found: { number: number; id: ObjectId }[] = [];
    for (let number = 0; number < this.size; number++) {
      if (chosen(number)) found.push({ number, id: this.id(number) });
    }
    return found.sort((a, b) => a.id < b.id ? -1 : 1).map(({ number }) => number);
  }
}

/**
 * The tree and the parents of a commit. Git's parser does not look at a last `parent` line when too
 * little follows for an id, and leaves it to the checker.
 */
function parseCommitLinks(
  data: Uint8Array,
  algorithm: HashAlgorithm,
): Pick<Commit, "tree" | "parents"> {
  try {
    return parseCommit(data, algorithm);
  } catch (error) {
    const [links = ""] = /^tree .*\n(?:parent [0-9a-f]{40,}\n)*/.exec(toByteString(data)) ?? [];
    if (links === "" || data.length - links.length > "parent ".length + algorithm.hexSize) {
      throw error;
    }
    return parseCommit(fromByteString(`${links}\n`), algorithm);
  }
}

/** How a parent is called after its child's name: `x^`, `x~2`, `x^2`. */
function parentName(name: ByteString, index: number): ByteString {
  if (index > 0) return `${name}^${index + 1}`;
  if (name.endsWith("^")) return `${name.slice(0, -1)}~2`;
  const match = /^(.*)~(\d+)$/s.exec(name);
  return match === null ? `${name}^` : `${match[1]}~${Number(match[2]) + 1}`;
}

/** Says where the bytes of a tree stop being entries. */
function treeDamage(data: Uint8Array, rawSize: number): string {
  const entries = new RegExp(`[0-7]+ [^\\0]+\\0.{${rawSize}}`, "gsy");
  const rest = toByteString(data).replace(entries, "");
  return `A tree needs an octal mode, a name and an ID at byte ${data.length - rest.length}`;
}

/** The objects that have been seen or named so far. */
export class Census {
  readonly table: ObjectTable;
  /** Whether two mentions of an object disagree about its type. */
  hasDispute = false;
  readonly #repository: Repository;
  readonly #checker: ObjectChecker;
  readonly #announces: { roots: boolean; tags: boolean };

  /** `announces` says which sound objects get a line of their own (`--root`, `--tags`). */
  constructor(
    repository: Repository,
    checker: ObjectChecker,
    announces: { roots: boolean; tags: boolean },
  ) {
    this.table = new ObjectTable(repository.algorithm.rawSize);
    this.#repository = repository;
    this.#checker = checker;
    this.#announces = announces;
  }

  /** Returns an object's number in the table, which it enters if need be. */
  numberOf(id: ObjectId): number {
    return this.table.add(fromHex(id));
  }

  /** Whether an object has one of some flags. */
  has(id: ObjectId, flags: number): boolean {
    const number = this.table.find(fromHex(id));
    return number >= 0 && this.table.has(number, flags);
  }

  /** Returns the type that was first claimed for an object, or else the one in the store. */
  typeOf(number: number): ObjectType | undefined {
    return TYPES[this.table.type(number)] ??
      this.#repository.objects.describe(this.table.id(number))?.type;
  }

  /** Records a claim about an object's type, and returns whether it agrees with earlier ones. */
  claim(number: number, type: ObjectType): boolean {
    const earlier = TYPES[this.table.type(number)];
    if (earlier === undefined) this.table.setType(number, TYPES.indexOf(type));
    else if (earlier !== type) this.hasDispute = true;
    return (earlier ?? type) === type;
  }

  /** Returns the links of an object. Throws `GitError` if it is malformed. */
  linksOf(id: ObjectId, type: ObjectType, data: Uint8Array): Link[] {
    const { algorithm, objects } = this.#repository;
    switch (type) {
      case "blob":
        return [];
      case "tag": {
        const tag = parseTag(data, algorithm);
        return [{ id: tag.object, type: tag.type, extend: (name) => name }];
      }
      case "commit": {
        const { tree, parents } = parseCommitLinks(data, algorithm);
        return [
          { id: tree, type: "tree", extend: (name) => `${name}:` },
          ...(shallowCommits(objects).has(id) ? [] : parents).map((id, at): Link => (
            { id, type: "commit", extend: (name) => parentName(name, at) }
          )),
        ];
      }
      case "tree":
        return parseTree(data, algorithm).flatMap((entry): Link[] => {
          const type = ENTRY_TYPES[entry.mode & 0o170000];
          const step = type === "tree" ? `${entry.name}/` : entry.name;
          return type === undefined ? [] : [{ id: entry.id, type, extend: (name) => name + step }];
        });
    }
  }

  /**
   * Counts an object whose content matches its ID, and returns what there is to say about it.
   * `flags` go to it and to all that it names. If it is unusable, it counts as missing and as `loss`.
   */
  admit(id: ObjectId, type: ObjectType, data: Uint8Array, flags: number, loss: number): Finding[] {
    try {
      const number = this.numberOf(id);
      if (!this.claim(number, type)) throw this.#dispute(number, type);
      const links = type === "tree" ? [] : this.linksOf(id, type, data);
      for (const link of links) this.#mention(this.numberOf(link.id), link.type, flags);
      this.table.mark(number, PRESENT | flags);

      const findings = type === "tree"
        ? this.#examineTree(id, data, flags)
        : this.#checker.check(id, type, data).map((problem) => problemFinding(type, id, problem));
      const isSound = findings.every(({ damage }) => damage === DAMAGE.none);
      return isSound ? findings.concat(this.#announcement(id, type, data, links)) : findings;
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      return [failure(`Cannot use the ${type} ${id}: ${error.message}`, loss)];
    }
  }

  #dispute(number: number, type: ObjectType): GitError {
    const text = `${this.table.id(number)} is used both as a ${
      this.typeOf(number)
    } and as a ${type}`;
    return new GitError("corrupt", text);
  }

  #mention(number: number, type: ObjectType, flags: number): void {
    if (!this.claim(number, type)) throw this.#dispute(number, type);
    this.table.mark(number, NAMED | flags);
  }

  /** Trees hold most links, so theirs are taken from the bytes. A bad entry spares the others. */
  #examineTree(id: ObjectId, data: Uint8Array, flags: number): Finding[] {
    const faults: string[] = [];
    const layout = this.#checker.tree(data, (at, kind) => {
      const number = this.table.add(data, at);
      const type = kind === "tree" ? "tree" : "blob";
      if (this.claim(number, type)) this.table.mark(number, NAMED | flags);
      else faults.push(this.#dispute(number, type).message);
    });
    if (layout.some((problem) => problem.id === "badTree")) {
      faults.push(treeDamage(data, this.table.rawSize));
    }

    // The checker's settings decide how grave each problem is.
    const problems = this.#checker.check(id, "tree", data);
    return [
      ...faults.map((fault) => failure(`Cannot follow the tree ${id}: ${fault}`, DAMAGE.object)),
      ...problems.map((problem) => problemFinding("tree", id, problem)),
    ];
  }

  #announcement(id: ObjectId, type: ObjectType, data: Uint8Array, links: Link[]): Finding[] {
    const line = { damage: DAMAGE.none, isResult: true };
    if (this.#announces.roots && type === "commit" && links.length === 1) {
      return [{ ...line, text: `root ${id}` }];
    }
    if (!this.#announces.tags || type !== "tag") return [];
    const tag = parseTag(data, this.#repository.algorithm);
    return [{ ...line, text: `tagged ${tag.type} ${tag.object} (${tag.tag}) in ${id}` }];
  }
}
