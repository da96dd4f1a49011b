/**
 * Bundles (gitformat-bundle): a header of prerequisites and refs, then a pack. Versions 2 and 3.
 *
 * @module
 */
import { throwIfDenial } from "../../_internal/permissions.ts";
import { type ByteString, fromByteString, toByteString } from "../_bytes.ts";
import { nativePath, readAt } from "../_files.ts";
import { GitError } from "../errors.ts";
import {
  type HashAlgorithm,
  hashAlgorithm,
  type ObjectId,
  SHA1,
} from "../objects/hash_algorithm.ts";
import { isHex } from "../objects/objects.ts";

/** The header of a bundle. */
export interface BundleHeader {
  /** 2 or 3. */
  readonly version: number;
  /** The hash of its objects. */
  readonly algorithm: HashAlgorithm;
  /** The filter it was made with. */
  readonly filter: ByteString | undefined;
  /** Commits that the receiver must have, with their subjects. */
  readonly prerequisites: readonly { id: ObjectId; comment: ByteString }[];
  /** Refs it carries. */
  readonly refs: readonly { id: ObjectId; name: ByteString }[];
  /** Where the pack starts (bytes). */
  readonly packOffset: number;
}

const MAX_HEADER = 64 * 1024 * 1024;

/** The grammar of a header: a signature, capabilities in version 3, and the list of objects. */
const SIGNATURE = /^# v(?<version>[23]) git bundle\n/;
const CAPABILITY = /^@(?<key>object-format|filter)=(?<value>.*)$/s;
const PREREQUISITE = /^-(?<id>\w+)(?: (?<comment>.*))?$/s;
const REFERENCE = /^(?<id>\w+) (?<name>.+)$/s;

type Read = (at: number, length: number) => Uint8Array;

/** The text before the first empty line, or before the last line feed of a file without a pack. */
function headerText(read: Read): ByteString {
  for (let size = 1 << 16; size <= MAX_HEADER; size *= 4) {
    const text = toByteString(read(0, size));
    if (!SIGNATURE.test(text)) throw new GitError("invalid", "The file is not a bundle");

    const isWhole = text.length < size;
    const end = text.search(isWhole ? /\n\n|\n$/ : /\n\n/);
    if (end >= 0) return text.slice(0, end);
    if (isWhole) throw new GitError("corrupt", "The bundle ends within its header");
  }
  throw new GitError("corrupt", `The bundle's header exceeds the limit of ${MAX_HEADER} bytes`);
}

/** Parses the header from the start of a bundle. Throws `GitError` ("corrupt" or "invalid"). */
export function parseBundleHeader(read: Read): BundleHeader {
  const text = headerText(read);
  const version = Number(SIGNATURE.exec(`${text}\n`)!.groups!.version);
  const lines = text.split("\n").slice(1);
  const all = (rule: RegExp) =>
    lines.map((line) => rule.exec(line)?.groups).filter((parts) => parts !== undefined);

  const capabilities = new Map(all(CAPABILITY).map(({ key, value }) => [key, value]));
  const hash = capabilities.get("object-format") ?? SHA1.name;
  const algorithm = hashAlgorithm(hash);
  if (algorithm === undefined) {
    throw new GitError("invalid", `The bundle uses the unknown hash algorithm '${hash}'`);
  }

  const stray = lines.find((line) => {
    const id = (REFERENCE.exec(line) ?? PREREQUISITE.exec(line))?.groups?.id;
    return id ? !isHex(id, algorithm.hexSize) : version < 3 || !CAPABILITY.test(line);
  });
  if (stray !== undefined) {
    throw version === 3 && stray.startsWith("@")
      ? new GitError("invalid", `The bundle needs the unknown capability '${stray.slice(1)}'`)
      : new GitError("corrupt", `The bundle's header has a malformed line: ${stray}`);
  }

  return {
    version,
    algorithm,
    filter: capabilities.get("filter"),
    prerequisites: all(PREREQUISITE).map(({ id, comment = "" }) => ({ id: id!, comment })),
    refs: all(REFERENCE).map(({ id, name }) => ({ id: id!, name: name! })),
    packOffset: text.length + "\n\n".length,
  };
}

/** Reads the header of a bundle file. */
export function bundleHeaderAt(path: ByteString): BundleHeader {
  using file = Deno.openSync(nativePath(path), { read: true });
  return parseBundleHeader((at, length) => {
    const out = new Uint8Array(length);
    return out.subarray(0, readAt(file, out, at));
  });
}

/** Whether a file is a bundle. */
export function isBundle(path: ByteString): boolean {
  try {
    using file = Deno.openSync(nativePath(path), { read: true });
    const head = new Uint8Array(16);
    const n = readAt(file, head, 0);
    return /^# v[23] git bun/.test(toByteString(head, 0, n));
  } catch (error) {
    throwIfDenial(error);
    return false;
  }
}

/** The header of a bundle as bytes. */
export function formatBundleHeader(
  header: Omit<BundleHeader, "packOffset">,
): Uint8Array {
  let text = `# v${header.version} git bundle\n`;
  if (header.version === 3) {
    text += `@object-format=${header.algorithm.name}\n`;
    if (header.filter !== undefined) text += `@filter=${header.filter}\n`;
  }
  for (const { id, comment } of header.prerequisites) {
    text += `-${id}${comment === "" ? "" : ` ${comment}`}\n`;
  }
  for (const { id, name } of header.refs) text += `${id} ${name}\n`;
  return fromByteString(`${text}\n`);
}
