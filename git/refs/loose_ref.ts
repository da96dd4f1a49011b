/**
 * The file of a ref: an object ID that other text may follow, or `ref: ` and another ref's name.
 *
 * @module
 */
import { type ByteString, trimSpace } from "../_bytes.ts";
import {
  directoryName,
  fileIdentity,
  isKnownAbsent,
  isSettled,
  lstat,
  readLink,
  readTextIfAny,
  stat,
} from "../_files.ts";
import { isRefName } from "./ref_name.ts";
import type { RefValue } from "./ref_store.ts";

const CONTENT = /^(?:(?<id>[0-9a-fA-F]+)(?:[\t-\r ]|$)|ref:(?<target>.*))/s;

/** Parses the text of a ref. Returns `undefined` if it is malformed. */
export function parseRefText(text: ByteString, hexSize: number): RefValue | undefined {
  const { id, target } = CONTENT.exec(text)?.groups ?? {};
  if (id?.length === hexSize) return { kind: "id", id: id.toLowerCase() };
  return target === undefined ? undefined : { kind: "symbolic", target: trimSpace(target) };
}

const MAX_ABSENT_REFS = 1_024;
/** The paths at which nothing was found, each with the identity that its folder had. */
const absentRefs = new Map<ByteString, string>();

/** `lstat` with fewer errors. A ref may be a dangling link, so `isKnownAbsent()` is not enough. */
function lstatRef(path: ByteString): Deno.FileInfo | undefined {
  if (!isKnownAbsent(path)) return lstat(path);

  const folder = stat(directoryName(path));
  if (folder === undefined) return undefined;
  const identity = fileIdentity(folder);
  if (absentRefs.get(path) === identity) return undefined;

  const canRemember = isSettled(folder.mtime?.getTime() ?? Infinity);
  const found = lstat(path);
  if (absentRefs.size >= MAX_ABSENT_REFS) absentRefs.clear();
  if (found === undefined && canRemember) absentRefs.set(path, identity);
  return found;
}

/**
 * Reads the text of a ref. A symbolic link to a ref's name is an older spelling of `ref: `.
 * `followsLinks` says whether any other link stands for the file that it leads to.
 */
export function readRefText(
  path: ByteString,
  { followsLinks = true } = {},
): ByteString | undefined {
  const found = lstatRef(path);
  if (!found?.isSymlink) return found?.isFile ? readTextIfAny(path) : undefined;

  const link = readLink(path);
  const isName = !followsLinks || (link.startsWith("refs/") && isRefName(link));
  return isName ? `ref: ${link}` : readTextIfAny(path);
}
