/** The files that a manifest names. */
import { isAbsolute, join, relative, resolve, SEPARATOR } from "@std/path";
import { PlatformError } from "../platform_error.ts";

/** The most bytes of a compose file, an env file or a `package.json`. */
export const MAX_TEXT_BYTES = 262_144;

/** The names under which Compose looks for its file, in its order. */
export const COMPOSE_NAMES: readonly string[] = [
  "compose.yaml",
  "compose.yml",
  "docker-compose.yml",
  "docker-compose.yaml",
];

/** Whether an absolute path is a folder or below it, by their names alone. */
export function isInside(folder: string, path: string): boolean {
  const way = relative(folder, path);
  return way.split(SEPARATOR)[0] !== ".." && !isAbsolute(way);
}

/** Finds files from one folder. With a `root`, neither a path nor a link may lead out of that. */
export class Files {
  readonly #folder: string;
  readonly #root: string | undefined;

  constructor(folder: string, root?: string) {
    this.#folder = resolve(folder);
    this.#root = root === undefined ? undefined : resolve(root);
  }

  /** Returns the absolute path of a file or folder, or undefined if there is nothing. */
  find(name: string, kind: "file" | "folder"): string | undefined {
    const path = resolve(this.#folder, name), root = this.#root;
    const refuse = (reason: string) => new PlatformError("invalid_argument", `"${name}" ${reason}`);
    if (root !== undefined && !isInside(root, path)) throw refuse("is outside the repository");
    let real: string;
    try {
      real = Deno.realPathSync(path);
    } catch (error) {
      if (error instanceof Deno.errors.PermissionDenied) throw refuse("may not be read");
      return undefined;
    }
    if (root !== undefined && !isInside(Deno.realPathSync(root), real)) {
      throw refuse("is a link that leads out of the repository");
    }
    const { isFile, isDirectory } = Deno.statSync(real);
    if (!(kind === "file" ? isFile : isDirectory)) throw refuse(`is not a ${kind}`);
    return path;
  }

  /** Like `find()`, for what must exist. */
  require(name: string, kind: "file" | "folder"): string {
    const path = this.find(name, kind);
    if (path === undefined) throw new PlatformError("not_found", `there is no ${kind} "${name}"`);
    return path;
  }

  /** Like `require()`, for a folder that will be packed, which reads its `.dockerignore`. */
  context(name: string): string {
    const path = this.require(name, "folder");
    this.find(join(name, ".dockerignore"), "file");
    return path;
  }

  /** Reads a file that must exist. */
  read(name: string, maxBytes = MAX_TEXT_BYTES): Uint8Array {
    const path = this.require(name, "file");
    if (Deno.statSync(path).size > maxBytes) {
      throw new PlatformError("too_large", `"${name}" is larger than ${maxBytes} bytes`);
    }
    try {
      return Deno.readFileSync(path);
    } catch (cause) {
      throw new PlatformError("invalid_argument", `"${name}" may not be read`, { cause });
    }
  }
}
