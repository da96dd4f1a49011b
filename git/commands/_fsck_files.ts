/**
 * The files that hold objects, as `fsck` reads them: each object once, and checked against its ID.
 *
 * @module
 */
import { type ByteString, toHex } from "../_bytes.ts";
import { listDirectory, readFileIfAny } from "../_files.ts";
import { GitError } from "../errors.ts";
import { decodeLoose, type Pack } from "../objects/file_object_store.ts";
import { hashObject, type ObjectId, type ObjectType } from "../objects/hash_algorithm.ts";
import { indexPack } from "../objects/index_pack.ts";
import { isHex, isObjectType } from "../objects/objects.ts";
import { reverseIndex } from "../objects/pack_index.ts";
import type { Repository } from "../repository.ts";
import { DAMAGE, failure, type Finding } from "./_fsck_census.ts";

/** Takes an object that was read intact, and returns the findings about it. */
export type Examiner = (id: ObjectId, type: ObjectType, data: Uint8Array) => Finding[];

/** Reads a loose object, of a type that nobody knows too. */
function decodeAnyLoose(packed: Uint8Array, id: ObjectId): { type: ByteString; data: Uint8Array } {
  try {
    return decodeLoose(packed, id);
  } catch (error) {
    // The name of an unknown type may be too long for the usual header.
    if (!(error instanceof GitError)) throw error;
    return decodeLoose(packed, id, true);
  }
}

/** How Git names a directory: from where it works, if that is above. */
function shownPath(repository: Repository, path: ByteString): ByteString {
  const { workTree, gitDir } = repository.paths;
  if (workTree !== undefined && path.startsWith(`${workTree}/`)) {
    return path.slice(workTree.length + 1);
  }
  if (workTree === undefined && path.startsWith(`${gitDir}/`)) {
    return `.${path.slice(gitDir.length)}`;
  }
  return path;
}

/** Returns the object in a loose file. Throws `GitError` unless it is the one that `id` names. */
function unpackLoose(
  { algorithm }: Repository,
  id: ObjectId,
  content: Uint8Array,
): [ObjectType, Uint8Array] {
  if (content.length === 0) throw new GitError("corrupt", "The file is empty");
  const { type, data } = decodeAnyLoose(content, id);
  const actual = hashObject(algorithm, type, data);
  if (actual === id && isObjectType(type)) return [type, data];

  const kind = isObjectType(type) ? `the ${type}` : `an object of the unknown type '${type}',`;
  throw new GitError("corrupt", `The file holds ${kind} ${actual}`);
}

/** Reads the loose objects of a directory. */
export function* looseFindings(
  repository: Repository,
  directory: ByteString,
  examine: Examiner,
): Generator<Finding> {
  for (let byte = 0; byte < 256; byte++) {
    const folder = byte.toString(16).padStart(2, "0");
    for (const { name } of listDirectory(`${directory}/${folder}`)) {
      if (name.startsWith("tmp_obj_")) continue;
      const id = folder + name;
      const path = `${directory}/${folder}/${name}`;
      const shown = shownPath(repository, path);
      if (!isHex(id, repository.algorithm.hexSize)) {
        yield { text: `Found a file that is not named like an object: ${shown}`, damage: 0 };
        continue;
      }

      try {
        const content = readFileIfAny(path);
        if (content !== undefined) yield* examine(id, ...unpackLoose(repository, id, content));
      } catch (error) {
        if (!(error instanceof GitError)) throw error;
        const cause = error.cause instanceof Error ? ` (${error.cause.message})` : "";
        const text = `Cannot read object ${id} from ${shown}: ${error.message}${cause}`;
        yield failure(text, DAMAGE.object);
      }
    }
  }
}

function isUnreadable(error: unknown): boolean {
  return error instanceof GitError || error instanceof Deno.errors.NotFound;
}

/** Reads a pack. The findings are in the order of its objects. */
export function packFindings(
  repository: Repository,
  pack: Pack,
  examine: Examiner,
): Iterable<Finding> {
  const told: { place: number; findings: Finding[] }[] = [];
  try {
    const indexed = indexPack(pack.file.source, repository.algorithm, {
      store: repository.objects,
      detectCollisions: false,
      inspect(id, type, data, place) {
        const findings = examine(id, type, data);
        if (findings.length > 0) told.push({ place, findings });
      },
    });

    // Every object of the pack is as the index says, if it is the index of the pack.
    const expected = indexed.formatIndex();
    const actual = pack.index.bytes();
    const isIntact = pack.index.version === 2 && indexed.appended.length === 0 &&
      expected.length === actual.length &&
      toHex(expected.subarray(-20)) === toHex(actual.subarray(-20));
    if (isIntact) return told.sort((a, b) => a.place - b.place).flatMap(({ findings }) => findings);
  } catch (error) {
    if (!isUnreadable(error)) throw error;
  }
  return findingsByIndex(repository, pack, examine);
}

/** The checksum that a pack's content calls for, and the one that it ends with. */
function checksumsOf({ algorithm }: Repository, { source, size }: Pack["file"]): string[] {
  const end = size - algorithm.rawSize;
  const hasher = algorithm.create(1 << 20);
  for (let at = 0; at < end; at += 1 << 20) {
    hasher.update(source.read(at, Math.min(1 << 20, end - at)));
  }
  return [toHex(hasher.digest()), toHex(source.read(end, algorithm.rawSize))];
}

/** Returns the object at a position of a pack's index. Throws `GitError` if another is there. */
function unpackListed(
  { objects, algorithm }: Repository,
  pack: Pack,
  id: ObjectId,
  offset: number,
): [ObjectType, Uint8Array] {
  const { type, data } = pack.file.read(offset, (base) => {
    const baseOffset = pack.find(base);
    return baseOffset >= 0 ? baseOffset : objects.read(base);
  });
  const actual = hashObject(algorithm, type, data);
  if (actual === id) return [type, data];
  throw new GitError("corrupt", `The entry holds the ${type} ${actual}`);
}

/** Runs a part of the inspection of a pack. A failure to read ends only that part. */
function attempt(subject: ByteString, inspect: () => Finding[]): Finding[] {
  try {
    return inspect();
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    return [failure(`Cannot read ${subject}: ${(error as Error).message}`, DAMAGE.pack)];
  }
}

/** Salvages the objects of a suspect pack one by one, and ends with a verdict on its files. */
function findingsByIndex(repository: Repository, pack: Pack, examine: Examiner): Finding[] {
  const name = `${shownPath(repository, pack.path)}.pack`;
  return attempt(`the pack ${name}`, () => {
    const { index, file } = pack;
    const offsets = index.offsets();
    const findings = [...reverseIndex(offsets)].flatMap((at) => {
      const id = index.id(at);
      return attempt(
        `object ${id} at byte ${offsets[at]} of ${name}`,
        () => examine(id, ...unpackListed(repository, pack, id, offsets[at]!)),
      );
    });

    const witnesses = new Set([...checksumsOf(repository, file), toHex(index.packChecksum())]);
    if (witnesses.size === 1 && index.verify()) return findings;
    const culprit = witnesses.size === 1 ? "The index of" : "The pack";
    return [...findings, failure(`${culprit} ${name} fails its checksum`, DAMAGE.pack)];
  });
}
