/** Paths that stay inside a folder, whatever `..` and symbolic links say (`openat2(2)`). */
import { joinPath, nameOf, parentOf } from "./paths.ts";
import {
  AT,
  check,
  E,
  exists,
  Fd,
  listBytes,
  O,
  open,
  raw,
  readLink,
  readText,
  S,
  stat,
  SystemError,
  words,
} from "./sys.ts";

const NO_CROSSING = 1, NO_MAGIC_LINKS = 2, NO_LINKS = 4, IN_ROOT = 0x10;
const MAX_LINKS = 40;
const MAX_DEPTH = 1_000;
/** `struct open_how`: flags, mode, and how to resolve. */
const how = words(0, 0, 0);

function openAt(folder: number, path: string | Uint8Array, flags: number, resolve: number): number {
  how[0] = BigInt(flags | O.CLOEXEC);
  how[2] = BigInt(resolve);
  // The kernel gives up when something is renamed or mounted meanwhile.
  for (let attempt = 0;; attempt++) {
    const fd = raw("openat2", folder, path, how, 24);
    if (fd !== -E.AGAIN || attempt === 1_000) return fd;
  }
}

export class RootFolder extends Fd {
  static open(path: string): RootFolder {
    const flags = O.PATH | O.DIRECTORY | O.CLOEXEC;
    return new RootFolder(check(`open ${path}`, raw("openat", AT.CWD, path, flags)));
  }

  /** Opens a path, by default only to refer to it; `undefined` if it does not exist. */
  find(path: string, flags: number = O.PATH): Fd | undefined {
    const fd = openAt(this.fd, path || ".", flags, IN_ROOT | NO_MAGIC_LINKS);
    return fd === -E.NOENT || fd === -E.NOTDIR ? undefined : new Fd(check(`open ${path}`, fd));
  }

  open(path: string, flags: number = O.PATH): Fd {
    const file = this.find(path, flags);
    if (file === undefined) throw new SystemError(`open ${path}`, E.NOENT);
    return file;
  }

  /** Returns the text of an ordinary file: a device or a FIFO in its place is never opened. */
  readText(path: string): string | undefined {
    using found = this.find(path);
    if (found === undefined || stat(found.fd)?.kind !== S.FILE) return undefined;
    using file = open(found.path);
    return readText(file.fd);
  }

  /** Like {@linkcode RootFolder.readText}, for a caller that decodes the file itself. */
  readBytes(path: string): Uint8Array | undefined {
    using found = this.find(path);
    if (found === undefined || stat(found.fd)?.kind !== S.FILE) return undefined;
    return Deno.readFileSync(found.path);
  }

  /** Returns the absolute path without links and `..`; its end need not exist. */
  resolve(path: string): string {
    const rest = path.split("/").reverse();
    if (!rest.includes("..")) {
      // One call shows that the usual path has no link as far as it exists.
      using plain = new Fd(openAt(this.fd, path, O.PATH, IN_ROOT | NO_LINKS));
      if (plain.fd >= 0 || plain.fd === -E.NOENT) return joinPath(path);
    }
    let done = "/";
    for (let links = 0; rest.length > 0;) {
      const next = joinPath(done, rest.pop() || ".");
      using entry = this.find(next, O.PATH | O.NOFOLLOW);
      if (entry === undefined || stat(entry.fd)?.kind !== S.LINK) {
        done = next;
        continue;
      }
      if (++links > MAX_LINKS) throw new Error(`Cannot open ${path}: too many symbolic links`);
      const target = readLink(entry.fd, "");
      if (target.startsWith("/")) done = "/";
      rest.push(...target.split("/").reverse());
    }
    return done;
  }

  /** Returns the end of a path and the folders above it that do not exist, the deepest first. */
  missing(path: string): string[] {
    const paths: string[] = [];
    for (let at = this.resolve(path);; at = parentOf(at)) {
      using found = this.find(at);
      if (found) return paths;
      paths.push(at);
    }
  }

  /** Opens a folder, or an empty file, after creating what is missing of the path. */
  make(path: string, kind: "folder" | "file" = "folder"): Fd {
    const found = this.find(path);
    if (found !== undefined) return found;
    const names = this.resolve(path).split("/").slice(1);
    using last = this.find(names.slice(0, -1).join("/"));
    for (let index = last ? names.length - 1 : 0; index < names.length; index++) {
      using opened = last ? undefined : this.open(names.slice(0, index).join("/"));
      const parent = last ?? opened!, name = names[index]!;
      const result = kind === "file" && index === names.length - 1
        ? raw("mknodat", parent.fd, name, S.FILE | 0o644, 0)
        : raw("mkdirat", parent.fd, name, 0o755);
      if (result !== -E.EXIST) check(`create ${path}`, result);
    }
    return this.open(path);
  }
}

/** Removes a name with all below it. It follows no link, and fails rather than enter a mount. */
export function removeAt(folder: number, name: string): void {
  for (const _ of removalSteps(folder, name));
}

/** The same, with a pause before each entry. */
export function* removalSteps(
  folder: number,
  name: string | Uint8Array,
  depth = 0,
): Generator<void> {
  yield;
  const path = typeof name === "string" ? name : Uint8Array.of(...name, 0);
  const action = `remove ${typeof name === "string" ? name : new TextDecoder().decode(name)}`;
  const result = raw("unlinkat", folder, path, 0);
  if (result === 0 || result === -E.NOENT) return;
  if (result !== -E.ISDIR) check(action, result);
  if (raw("unlinkat", folder, path, AT.REMOVEDIR) === 0) return;
  if (depth > MAX_DEPTH) throw new Error(`Cannot ${action}: it is nested too deeply`);
  using inner = new Fd(check(action, openAt(folder, path, O.PATH | O.NOFOLLOW, NO_CROSSING)));
  for (const child of listBytes(inner.fd)) yield* removalSteps(inner.fd, child, depth + 1);
  check(action, raw("unlinkat", folder, path, AT.REMOVEDIR));
}

export function removeTree(path: string): void {
  if (!exists(parentOf(path))) return;
  using parent = open(parentOf(path), O.PATH);
  removeAt(parent.fd, nameOf(path));
}
