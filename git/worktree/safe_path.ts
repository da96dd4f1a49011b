/**
 * Which paths may be written to a worktree or an index: none that is `.git`, or would be on HFS+
 * (code points that it ignores) or NTFS (short names, streams, dots and spaces at the end), none
 * with `..`, and no link in the place of a file that Git itself reads.
 *
 * The checks of all file systems hold on all of them: a repository moves.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { isLinkMode } from "../objects/objects.ts";

const HFS_IGNORED = /\xe2\x80[\x8c-\x8f\xaa-\xae]|\xe2\x81[\xaa-\xaf]|\xef\xbb\xbf/g;

/** Files of Git's own, with the start of the short names that NTFS falls back to. */
const SHORT_NAMES = {
  gitmodules: "gi7eba",
  gitattributes: "gi7d29",
  gitignore: "gi250a",
  mailmap: "maba30",
} as const;

/** A file that Git reads from a worktree, without its dot. */
export type DotFile = keyof typeof SHORT_NAMES;

/** Lower case of ASCII letters only: others may be parts of characters. */
function lower(name: ByteString): ByteString {
  return name.replace(/[A-Z]+/g, (part) => part.toLowerCase());
}

/** The names that HFS+ and NTFS take a name for. */
function readings(name: ByteString): { hfs: ByteString; ntfs: ByteString } {
  const folded = lower(name);
  return {
    hfs: folded.replace(HFS_IGNORED, ""),
    ntfs: /^[^\\:]*[^\\:. ]/.exec(folded)?.[0] ?? "",
  };
}

/** A short name has eight characters: as its number grows, its stem shrinks. */
const MAX_STEM_LENGTH = 6;

/** All that NTFS may call each file. The first short names are made of the name, later ones of a hash. */
const NTFS_NAMES = new Map(
  Object.entries(SHORT_NAMES).map(([file, hash]) => {
    const hashed = Array.from(
      { length: MAX_STEM_LENGTH + 1 },
      (_, length) => `${hash.slice(0, length)}~[1-9]\\d{${MAX_STEM_LENGTH - length}}`,
    );
    const names = [...hashed, `${file.slice(0, MAX_STEM_LENGTH)}~[1-4]`, `\\.${file}`];
    return [file, new RegExp(`^(?:${names.join("|")})$`)];
  }),
);

/** Whether a name is `.gitmodules` and the like on some file system. */
export function isDotFile(name: ByteString, wanted: DotFile): boolean {
  const { hfs, ntfs } = readings(name);
  return NTFS_NAMES.get(wanted)!.test(ntfs) || hfs === `.${wanted}`;
}

/** Whether a name is `.git` on some file system. */
export function isDotGit(name: ByteString): boolean {
  const { hfs, ntfs } = readings(name);
  return ntfs === ".git" || ntfs === "git~1" || hfs === ".git";
}

/** No part of a path without these is special. */
const SUSPECT = /(?:^|\/)(?:[./]|[gG][iI][tT7]|$)|[\\\0\xe2\xef]/;

/**
 * Whether a path may be written to a worktree or an index. `mode` says what is to be written: a
 * symbolic link may not be named `.gitmodules`.
 */
export function isSafePath(path: ByteString, mode = 0): boolean {
  if (isLinkMode(mode) && isDotFile(path.slice(path.lastIndexOf("/") + 1), "gitmodules")) {
    return false;
  }
  if (!SUSPECT.test(path)) return true;
  if (path === "" || path.startsWith("/") || path.includes("\0")) return false;
  for (const part of path.split("/")) {
    if (part === "" || part === "." || part === ".." || isDotGit(part)) return false;
    // On Windows a backslash ends a name.
    if (
      part.includes("\\") && part.split("\\").some((piece) => isDotGit(piece) || piece === "..")
    ) return false;
  }
  return true;
}

/** Throws `GitError` ("unsafe") for a path that must not be written. */
export function ensureSafePath(path: ByteString, mode?: number): void {
  if (!isSafePath(path, mode)) {
    throw new GitError("unsafe", `A repository may not contain the path '${path}'`);
  }
}
