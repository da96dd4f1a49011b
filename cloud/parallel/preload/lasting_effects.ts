/**
 * The effects of a test file that no rollback of the services undoes. A kept worker cannot know whether its try
 * counts, so it leaves its snapshots to the runner, and tells it of other changes that a second try would see.
 */
import fs from "node:fs";
import Module, { syncBuiltinESMExports } from "node:module";
import { dirname, isAbsolute, join, relative, resolve, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { findBuiltIn } from "./built_ins.ts";
import type { Connections } from "./connections.ts";
import { existsSync, readdirSync, statSync } from "./real_files.ts";
import { currentTask } from "./vitest_internals.ts";
import { endsTask, type SnapshotChange } from "./vitest_messages.ts";
import { wrapMethod } from "./wrappers.ts";

const { process, URL } = globalThis;

/** How a call depends on a path: on what is there, on a folder's names, or not at all. */
type Access = "read" | "list" | "add" | "replace";

/** The functions of `fs` that take a path first, with their default accesses. Streams call `open()`. */
const ACCESSES: Readonly<Record<string, Access>> = {
  access: "read",
  appendFile: "add",
  chmod: "read",
  chown: "read",
  copyFile: "read",
  cp: "list",
  exists: "read",
  link: "read",
  lstat: "read",
  mkdir: "read",
  mkdtemp: "add",
  open: "read",
  openAsBlob: "read",
  opendir: "list",
  readdir: "list",
  readFile: "read",
  readlink: "read",
  realpath: "read",
  rename: "read",
  rm: "read",
  rmdir: "read",
  stat: "read",
  symlink: "read",
  truncate: "read",
  unlink: "read",
  utimes: "read",
  writeFile: "replace",
};

/** The functions that take a target second, with its access. */
const TARGET_ACCESSES: Readonly<Record<string, Access>> = {
  copyFile: "replace",
  link: "read",
  rename: "replace",
  symlink: "read",
};

const MODULE = /\.(?:[cm]?[jt]sx?|json)$/;
const REQUIRE_SUFFIXES = ["", ".js", ".json"];
const SQLITE_SUFFIXES = ["", "-wal"];
const FOLDER = "a folder";
const NOTHING = "nothing";

/** A path that a test file has used. */
interface Use {
  /** The description of the path before its first use. */
  readonly before: string;
  readonly isListed: boolean;
  /** `add` until the file reads the path, and `replace` if it began by overwriting it. */
  access: Access;
}

/** The object through which Vitest changes inline snapshots, `.snap` files and file snapshots. */
interface SnapshotEnvironment {
  saveSnapshotFile(path: string, text: string): Promise<void>;
  removeSnapshotFile(path: string): Promise<void>;
}

interface WithSnapshots {
  readonly snapshotOptions?: { readonly snapshotEnvironment?: SnapshotEnvironment };
}

function accessOf(name: string, args: readonly unknown[]): Access {
  const options = args[name.endsWith("File") && name !== "readFile" ? 2 : 1];
  const { flag = name === "open" ? options : undefined, recursive, force } = Object(options);
  if (name === "mkdir" && recursive) return "add";
  if (name === "rm" && force) return "replace";

  if (typeof flag !== "string") return ACCESSES[name]!;
  if (flag === "w" || flag === "w+") return "replace";
  return flag === "a" ? "add" : "read";
}

/** Returns a text that changes with what is at a path. */
function describePath(path: string, isListed: boolean): string {
  try {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats === undefined) return NOTHING;
    if (!stats.isDirectory()) return `${stats.size} ${stats.mtimeMs}`;
    return isListed ? readdirSync(path).join("/") : FOLDER;
  } catch {
    // The test's own call gets that error.
    return "an error";
  }
}

/** The project's files that the running test file has used through Node.js. */
class UsedFiles {
  readonly #root: string;
  readonly #uses = new Map<string, Use>();

  constructor(root: string) {
    this.#root = join(root, sep);
  }

  /** A proxy keeps the other properties of a function, such as the one for `promisify()`. */
  install(): void {
    const holders = [[fs, ""], [fs, "Sync"], [fs.promises, ""]] as const;
    for (const name of Object.keys(ACCESSES)) {
      const apply = (run: (...args: unknown[]) => unknown, self: unknown, args: unknown[]) => {
        this.#noteCall(name, args);
        return Reflect.apply(run, self, args);
      };
      for (const [holder, suffix] of holders) {
        const run = Reflect.get(holder, name + suffix);
        if (run !== undefined) Reflect.set(holder, name + suffix, new Proxy(run, { apply }));
      }
    }
    this.#followMissingModules();
    this.#followSqlite();
    syncBuiltinESMExports();
  }

  /** Returns the names of the modules that the test file has created and left. */
  listNewModules(): string[] {
    return [...this.#uses]
      .filter(([path, { before }]) => before === NOTHING && MODULE.test(path) && existsSync(path))
      .map(([path]) => relative(this.#root, path));
  }

  /** Ends a test file. Returns the name of a path that it has read, and that is no longer as it was. */
  takeChanged(): string | undefined {
    const [path] =
      [...this.#uses].find(([path, { before, isListed, access }]) =>
        access === "read" && describePath(path, isListed) !== before
      ) ?? [];
    this.#uses.clear();
    return path === undefined ? undefined : relative(this.#root, path) || "the project's folder";
  }

  /** `require()` reads a module through `fs`, but looks for it without. */
  #followMissingModules(): void {
    wrapMethod(Module, "_resolveFilename", (find) => (...args) => {
      try {
        return find.apply(Module, args);
      } catch (error) {
        const [specifier, parent] = [String(args[0]), args[1] as NodeJS.Module | undefined];
        if (specifier.startsWith(".") || isAbsolute(specifier)) {
          this.#noteReads(resolve(dirname(parent?.filename ?? ""), specifier), REQUIRE_SUFFIXES);
        }
        throw error;
      }
    });
  }

  #followSqlite(): void {
    const sqlite = findBuiltIn("node:sqlite");
    if (sqlite === undefined) return;

    const followed = new Proxy(Reflect.get(sqlite, "DatabaseSync"), {
      construct: (original, args, newTarget) => {
        this.#noteReads(args[0], SQLITE_SUFFIXES);
        return Reflect.construct(original, args, newTarget);
      },
    });
    Reflect.set(sqlite, "DatabaseSync", followed);
  }

  #noteReads(given: unknown, suffixes: readonly string[]): void {
    const path = this.#pathOf(given);
    if (path === undefined) return;
    for (const suffix of suffixes) this.#note(path + suffix, "read");
  }

  #noteCall(name: string, args: readonly unknown[]): void {
    for (const [index, access] of [accessOf(name, args), TARGET_ACCESSES[name]].entries()) {
      const path = access && this.#pathOf(args[index]);
      if (path === undefined) continue;
      const isFirstUse = !this.#uses.has(path);
      this.#note(path, access!);

      // A write fails without its folder, which a second try may find.
      const needsFolder = name !== "rm" && !(name === "mkdir" && access === "add");
      if (isFirstUse && needsFolder && describePath(dirname(path), false) === NOTHING) {
        this.#note(dirname(path), "read");
      }
    }
  }

  #note(path: string, given: Access): void {
    const isListed = given === "list" && describePath(path, false) === FOLDER;
    const access = given === "list" ? "read" : given;
    // The key of a listing ends with a separator, since a folder may also be asked for its existence.
    const key = isListed ? join(path, sep) : path;

    const use = this.#uses.get(key);
    if (use === undefined) {
      this.#uses.set(key, { before: describePath(path, isListed), isListed, access });
    } else if (use.access === "add") {
      use.access = access;
    }
  }

  #pathOf(given: unknown): string | undefined {
    const isUrl = given instanceof URL && given.protocol === "file:" && given.host === "";
    const text = isUrl ? fileURLToPath(given) : given;
    if (typeof text !== "string" || text.includes("node_modules")) return undefined;

    const path = resolve(text);
    return (path + sep).startsWith(this.#root) ? path : undefined;
  }
}

/**
 * In a kept worker, adds `snapshots` and `lastingEffect` to the reply to each task.
 *
 * @param root The project's folder.
 */
export function reportLastingEffects(root: string, connections: Connections): void {
  const send = process.send?.bind(process) as ((...args: unknown[]) => boolean) | undefined;
  if (send === undefined) return;
  const usedFiles = new UsedFiles(root);
  usedFiles.install();

  const snapshots: SnapshotChange[] = [];
  const hold = (path: string, text: string | null): Promise<void> => {
    snapshots.push({ path: resolve(path), text });
    return Promise.resolve();
  };
  const holding: SnapshotEnvironment = {
    saveSnapshotFile: hold,
    removeSnapshotFile: (path) => hold(path, null),
  };
  let latest: SnapshotEnvironment | undefined;

  function takeEffect(): string | undefined {
    const [path, server] = [usedFiles.takeChanged(), connections.takeOtherServer()];
    if (path !== undefined) return `${path} has changed after the file read it`;
    return server && `groundwork does not run the server at ${server}`;
  }

  process.send = (message: unknown, ...others: unknown[]): boolean => {
    // A worker asks for a file's code, or reports on the file, before it runs any.
    const config = currentTask()?.config as WithSnapshots | undefined;
    const environment = config?.snapshotOptions?.snapshotEnvironment;
    if (environment && environment !== latest) latest = Object.assign(environment, holding);
    if (!endsTask(message)) return send(message, ...others);

    const newModules = usedFiles.listNewModules();
    const effects = { snapshots: snapshots.splice(0), newModules, lastingEffect: takeEffect() };
    return send({ ...message, ...effects }, ...others);
  };
}

/** In the runner, writes the snapshots of a try that counts. */
export function writeSnapshots(changes: readonly SnapshotChange[]): void {
  for (const { path, text } of changes) {
    if (text === null) {
      fs.rmSync(path, { force: true });
    } else {
      fs.mkdirSync(dirname(path), { recursive: true });
      fs.writeFileSync(path, text);
    }
  }
}
