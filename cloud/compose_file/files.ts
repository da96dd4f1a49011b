/** The files that a Compose file names. */
import { dirname, isAbsolute, join, relative, resolve, SEPARATOR } from "@std/path";
import { existsSync } from "node:fs";
import { throwIfDenial } from "../../_internal/permissions.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import { ComposeError } from "./compose_error.ts";
import { readEnvFile, type Scope, VariableError } from "./variables.ts";

/** The most bytes of a compose file, an env file or a `package.json`. */
export const MAX_TEXT_BYTES = 262_144;

/** The names under which Compose looks for its file, in its order. */
export const COMPOSE_NAMES: readonly string[] = [
  "compose.yaml",
  "compose.yml",
  "docker-compose.yml",
  "docker-compose.yaml",
];

/** The names of the file that Compose lays over the one that it has found. */
export const OVERRIDE_NAMES: readonly string[] = ["compose", "docker-compose"]
  .flatMap((name) => [`${name}.override.yml`, `${name}.override.yaml`]);

export function isFolder(path: string): boolean {
  try {
    return Deno.statSync(path).isDirectory;
  } catch (error) {
    throwIfDenial(error);
    return false;
  }
}

/** Whether an absolute path is a folder or below it, by their names alone. */
export function isInside(folder: string, path: string): boolean {
  const way = relative(folder, path);
  return way.split(SEPARATOR)[0] !== ".." && !isAbsolute(way);
}

/** Finds files from one folder. With a `root`, neither a path nor a link may lead out of that. */
export class Files {
  readonly folder: string;
  readonly #root: string | undefined;

  constructor(folder: string, root?: string) {
    this.folder = resolve(folder);
    this.#root = root === undefined ? undefined : resolve(root);
  }

  /** Returns the absolute path of a file or folder, or undefined if there is nothing. */
  find(name: string, kind: "file" | "folder"): string | undefined {
    const path = resolve(this.folder, name), root = this.#root;
    const refuse = (reason: string) => new ComposeError("invalid_argument", `"${name}" ${reason}`);
    if (root !== undefined && !isInside(root, path)) throw refuse("is outside the repository");
    let real: string;
    try {
      real = Deno.realPathSync(path);
    } catch (error) {
      throwIfDenial(error);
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
    if (path === undefined) throw new ComposeError("not_found", `there is no ${kind} "${name}"`);
    return path;
  }

  /** Like `require()`, for a folder that will be packed, which reads its `.dockerignore`. */
  context(name: string): string {
    const path = this.require(name, "folder");
    this.find(join(name, ".dockerignore"), "file");
    return path;
  }

  /** Returns the files as they are found from another folder, within the same root. */
  from(folder: string): Files {
    return new Files(resolve(this.folder, folder), this.#root);
  }

  /** Reads an env file, which messages call `shown`, into `variables`. */
  readVariables(name: string, scope: Scope, variables: Map<string, string>, shown = name): void {
    try {
      readEnvFile(this.readText(name), scope, variables);
    } catch (error) {
      if (!(error instanceof VariableError)) throw error;
      throw new ComposeError("invalid_argument", `${shown}:${error.line}: ${error.message}`);
    }
  }

  /** Like `read()`, for text in any of the encodings that editors save. */
  readText(name: string): string {
    return decodeText(this.read(name), name);
  }

  /** Reads a file that must exist. */
  read(name: string, maxBytes = MAX_TEXT_BYTES): Uint8Array {
    const path = this.require(name, "file");
    if (Deno.statSync(path).size > maxBytes) {
      throw new ComposeError("too_large", `"${name}" is larger than ${maxBytes} bytes`);
    }
    try {
      return Deno.readFileSync(path);
    } catch (cause) {
      throwIfDenial(cause);
      throw new ComposeError("invalid_argument", `"${name}" may not be read`, { cause });
    }
  }
}

/** Returns the nearest folder that fits, from one up to the root of its repository. */
export function findUpwards(start: string, fits: (folder: string) => boolean): string | undefined {
  for (let folder = resolve(start);; folder = dirname(folder)) {
    if (fits(folder)) return folder;
    if (existsSync(join(folder, ".git")) || folder === dirname(folder)) return undefined;
  }
}
