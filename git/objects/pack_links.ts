/**
 * Collects the objects that a pack's commits, trees and tags name, while the pack is indexed. If
 * the pack has them all, its history is complete, and nobody has to read it again to check that.
 *
 * @module
 */
import { fromHex } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { HashAlgorithm, ObjectId, ObjectType } from "./hash_algorithm.ts";
import { IdMap } from "./id_map.ts";
import type { IndexedPack } from "./index_pack.ts";
import { isGitlinkMode, isTreeMode, parseCommit, parseTag, scanTree } from "./objects.ts";

function viewOf(data: Uint8Array): DataView {
  return new DataView(data.buffer, data.byteOffset, data.length);
}

/** The links of one pack. */
export class PackLinks {
  readonly #algorithm: HashAlgorithm;
  /** The ids that are named, by the type that they must have. */
  readonly #named: Record<ObjectType, IdMap>;
  #hasMalformedObject = false;

  constructor(algorithm: HashAlgorithm) {
    const ids = () => new IdMap(algorithm.rawSize);
    this.#algorithm = algorithm;
    this.#named = { blob: ids(), tree: ids(), commit: ids(), tag: ids() };
  }

  /** Notes the links of an object. */
  add(type: ObjectType, data: Uint8Array): void {
    try {
      if (type === "tree") this.#addTree(data);
      else if (type === "commit") {
        const { tree, parents } = parseCommit(data, this.#algorithm);
        this.#name("tree", tree);
        for (const parent of parents) this.#name("commit", parent);
      } else if (type === "tag") {
        const tag = parseTag(data, this.#algorithm);
        this.#name(tag.type, tag.object);
      }
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      this.#hasMalformedObject = true;
    }
  }

  #addTree(data: Uint8Array): void {
    const view = viewOf(data);
    const { tree, blob } = this.#named;
    scanTree(data, this.#algorithm, (mode, _nameAt, idAt) => {
      if (!isGitlinkMode(mode)) (isTreeMode(mode) ? tree : blob).add(view, idAt);
    });
  }

  #name(type: ObjectType, id: ObjectId): void {
    this.#named[type].add(viewOf(fromHex(id)), 0);
  }

  /** Whether each link leads to an object of the pack that has the right type. */
  staysWithin(pack: IndexedPack): boolean {
    if (this.#hasMalformedObject) return false;

    const view = viewOf(pack.rawIds);
    return Object.entries(this.#named).every(([type, named]) => {
      // A pack may hold an object twice, so counting the matches is not enough.
      const found = new Uint8Array(named.size);
      for (let i = 0; i < pack.count; i++) {
        const number = pack.type(i) === type ? named.find(view, i * this.#algorithm.rawSize) : -1;
        if (number >= 0) found[number] = 1;
      }
      return !found.includes(0);
    });
  }
}
