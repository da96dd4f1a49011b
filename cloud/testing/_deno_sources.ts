/** Reads the test files of a `deno test`, and the local modules that they use. */
import { execFile } from "node:child_process";
import {
  type Dirent,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import type { DenoCall } from "./_deno_calls.ts";

type Env = Record<string, string>;

/** A file of the project, without its comment lines. */
export interface Source {
  readonly path: string;
  readonly code: string;
}

/** The way to name the module of a `Worker`, which is not an import. */
const SCRIPT_URL = /(?:\bURL|\bmeta\.resolve)\(\s*["'](?<path>[^"':]+\.[cm]?[jt]sx?)["']/g;
const SCRIPT = /\.[cm]?[jt]sx?$/;
const TEST_FILE = /(?:^|[\\/._])test\.[cm]?[jt]sx?$|[\\/]__tests__[\\/].*\.[cm]?[jt]sx?$/;
const SKIPPED_FOLDER = /^(?:\..*|node_modules|vendor)$/;
const RESOLUTION_FLAG = /^(?:-c|--config|--import-map)(?:=|$)|^--no-config$/;
const TAKES_VALUE = /^(?:-c|--config|--import-map|--filter|--junit-path|--cert|--lock|--related)$/;
const COMMENT_LINE = /^\s*(?:\/\/|\/?\*).*/gm;
const MAX_GRAPH_BYTES = 256 * 2 ** 20;

/** A project may import us from a clone. Our source is not one of its files. */
const OWN_SOURCE = new URL("../..", import.meta.url).href;

/** With these, `deno info` downloads nothing and writes nothing into the project. */
const LOCAL_ONLY = [
  "--no-lock",
  "--no-remote",
  "--no-npm",
  "--node-modules-dir=none",
  "--vendor=false",
];

/** Lists the test files in a folder, or a script itself, whatever its name. */
function listTestFiles(path: string): string[] {
  if (SCRIPT.test(path)) return [path];

  const found: string[] = [];
  const folders = [path];
  for (const folder of folders) {
    for (const entry of readFolder(folder)) {
      const child = join(folder, entry.name);
      if (entry.isDirectory() && !SKIPPED_FOLDER.test(entry.name)) folders.push(child);
      else if (TEST_FILE.test(child)) found.push(child);
    }
  }
  return found.sort();
}

/** A folder may belong to another user, as a database's volume does. */
function readFolder(path: string): Dirent[] {
  try {
    return readdirSync(path, { withFileTypes: true });
  } catch (error) {
    if (/^(?:EACCES|EPERM|ENOENT|ENOTDIR)$/.test((error as { code: string }).code)) return [];
    throw error;
  }
}

/** Returns the files and folders that a call names, or else its own folder. */
function listRoots({ flags, folder }: DenoCall): string[] {
  const named = flags.slice(flags.indexOf("test") + 1)
    .filter((word, at, words) => !word.startsWith("-") && !TAKES_VALUE.test(words[at - 1] ?? ""))
    // For a pattern, the folder before its first wildcard.
    .map((word) => resolve(folder, word.replace(/[^\\/]*[*?{].*/, "")))
    .filter((path) => existsSync(path));
  return named.length > 0 ? named : [resolve(folder)];
}

/** Returns the flags of a call that decide what an import means. */
function listResolutionFlags({ flags }: DenoCall): string[] {
  return flags.flatMap((flag, at) =>
    RESOLUTION_FLAG.test(flag) ? flags.slice(at, at + (TAKES_VALUE.test(flag) ? 2 : 1)) : []
  );
}

function isOfProject(specifier: string): boolean {
  return specifier.startsWith("file:") && !specifier.includes("/node_modules/") &&
    !specifier.startsWith(OWN_SOURCE);
}

/** Asks Deno for the local modules that some files import, directly or not. */
async function listImports(call: DenoCall, files: readonly string[], env: Env): Promise<string[]> {
  const temporary = mkdtempSync(join(tmpdir(), "groundwork-deno-"));
  try {
    const entry = join(temporary, "entry.js");
    const lines = files.map((file) => `import ${JSON.stringify(pathToFileURL(file))};`);
    writeFileSync(entry, lines.join("\n"));

    const [program, ...words] = call.launcher;
    const args = [...words, "info", "--json", ...LOCAL_ONLY, ...listResolutionFlags(call), entry];
    const { stdout } = await promisify(execFile)(program!, args, {
      cwd: call.folder,
      env: { ...globalThis.process.env, ...env },
      maxBuffer: MAX_GRAPH_BYTES,
    });
    const modules: { specifier: string }[] = JSON.parse(stdout).modules;
    return modules.map(({ specifier }) => specifier).filter(isOfProject)
      .map((specifier) => fileURLToPath(specifier));
  } catch {
    // The configuration is broken, and `deno test` will say how.
    return [];
  } finally {
    rmSync(temporary, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** A path may be a broken link, or an import of a file that is missing. */
function readFiles(paths: readonly string[]): Source[] {
  return [...new Set(paths)]
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile())
    .map((path) => ({ path, code: readFileSync(path, "utf8").replace(COMMENT_LINE, "") }));
}

function listScripts({ path, code }: Source): string[] {
  return [...code.matchAll(SCRIPT_URL)].map(({ groups }) => join(dirname(path), groups!["path"]!));
}

/**
 * Returns the test files of a call, the local modules that they import, and the scripts that those name by a URL.
 *
 * @param env Variables beside those of this process, such as the `PATH` in which to find Deno.
 */
export async function readSources(call: DenoCall, env: Env): Promise<Source[]> {
  const files = listRoots(call).flatMap(listTestFiles);
  const sources = readFiles([...files, ...await listImports(call, files, env)]);
  return [...sources, ...readFiles(sources.flatMap(listScripts))];
}
