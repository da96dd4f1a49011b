/** From the path of a request to names on disk, and whether a file is asked for by its own name. */
import { basename, join, separator } from "../../_internal/disk/file_names.ts";
import { unawaited } from "../failures/callbacks.ts";

const MAX_PATH_SEGMENTS = 256;

/** Folders of version control: never served, as they hold every file that there ever was. */
const VERSION_CONTROL: ReadonlySet<string> = new Set([".git", ".hg", ".svn", ".jj", ".bzr"]);

/** Which names with a dot in front are there for clients. */
export type DotfileRule = boolean | ((name: string) => boolean);

/** Whether a name may be served and listed, as far as its first character goes. */
export function isVisible(name: string, rule: DotfileRule): boolean {
  if (!name.startsWith(".")) return true;
  if (typeof rule === "function") return unawaited(rule(name)) === true;
  // RFC 8615: certificates are asked for and security contacts are found there.
  return rule === true ? !VERSION_CONTROL.has(name.toLowerCase()) : name === ".well-known";
}

/** The decoded segments of a path, or the status that refuses it. */
export function splitPath(pathname: string, dotfiles: DotfileRule): string[] | 400 | 404 {
  const segments: string[] = [];
  const raw = pathname.split("/", MAX_PATH_SEGMENTS + 1);
  if (raw.length > MAX_PATH_SEGMENTS) return 404;
  for (let index = 0; index < raw.length; index++) {
    let segment = raw[index]!;
    if (segment === "") {
      // Before the first slash, and after the last. Anywhere else it names nothing: a reader that
      // skipped it would see another path than the one in front of it that asks for a password.
      if (index === 0 || index === raw.length - 1) continue;
      return 404;
    }
    if (segment.includes("%")) {
      try {
        segment = decodeURIComponent(segment);
      } catch {
        return 400;
      }
    }
    if (segment.includes("/") || segment.includes("\0")) return 404;
    if (segment === "." || segment === ".." || !isVisible(segment, dotfiles)) return 404;
    // Drive letters, alternate data streams and the other separator mean something to Windows.
    if (Deno.build.os === "windows" && /[\\:]/.test(segment)) return 404;
    segments.push(segment);
  }
  return segments;
}

/** Whether a real path is the root or below it. */
export function isInside(path: string, root: string): boolean {
  return path === root ||
    path.startsWith(root.endsWith(separator()) ? root : root + separator());
}

/**
 * Whether each segment is the name that its file has on disk. macOS and Windows find a file in any
 * case, Windows by a short name too: a rule for `/private/*` would not know `/PRIVATE/` or
 * `/PRIVAT~1/`. `real` is where the segments lead to.
 */
export function isSpelledAsAsked(root: string, segments: readonly string[], real: string): boolean {
  // No link on the way, and nothing that the system had to correct.
  if (real === join(root, ...segments)) return true;
  let folder = root;
  for (const segment of segments) {
    const path = join(folder, segment);
    const realPath = Deno.realPathSync(path);
    const isOwnName = Deno.lstatSync(path).isSymlink
      ? isNameOfLink(folder, segment)
      : basename(realPath).normalize() === segment.normalize();
    if (!isOwnName) return false;
    folder = realPath;
  }
  return true;
}

/** A link's real path tells nothing of its name: the folder is read, unless it knows case. */
function isNameOfLink(folder: string, name: string): boolean {
  const swapped = name.replace(/\p{L}/gu, (letter) => {
    const lower = letter.toLowerCase();
    return letter === lower ? letter.toUpperCase() : lower;
  });
  try {
    Deno.lstatSync(join(folder, swapped));
  } catch {
    return true;
  }
  for (const entry of Deno.readDirSync(folder)) {
    if (entry.name.normalize() === name.normalize()) return true;
  }
  return false;
}
