/**
 * Drivers of diffs: what the attribute `diff` and the configuration `diff.<driver>.*` say about
 * the files of a path, and the programs that they name.
 *
 * @module
 */
import { type ByteString, decodeText } from "../_bytes.ts";
import { baseName, temporaryFile } from "../_files.ts";
import { runProgram, shellCommand } from "../system/program.ts";
import type { DiffDriver } from "../diff/diff_format.ts";
import { type DiffFile, type DiffPair, fileContent } from "../diff/tree_diff.ts";
import { headingFinder, languageHeadings, languageWords } from "../diff/userdiff.ts";
import { GitError } from "../errors.ts";
import { isLinkMode } from "../objects/objects.ts";
import { attributesOf } from "../worktree/worktree_content.ts";
import { type Context, die } from "./context.ts";

/** Which programs may run. */
export interface DriverOptions {
  external: boolean;
}

/** Finds the drivers of paths. */
export function diffDrivers(
  context: Context,
  options: DriverOptions,
): (path: ByteString) => DiffDriver | undefined {
  const repository = context.findRepository();
  const attributes = repository === undefined ? undefined : attributesOf(repository);
  const everywhere = options.external
    ? context.env.get("GIT_EXTERNAL_DIFF") || context.config.get("diff.external") || undefined
    : undefined;
  const byName = new Map<ByteString, DiffDriver>();
  const byPath = new Map<ByteString, DiffDriver | undefined>();
  const external = (command: ByteString): DiffDriver["external"] => (pair, header) =>
    runExternal(context, command, pair, header);
  const fallback: DiffDriver | undefined = everywhere === undefined
    ? undefined
    : { external: external(everywhere) };
  const named = (name: ByteString): DiffDriver => {
    let driver = byName.get(name);
    if (driver !== undefined) return driver;
    const key = `diff.${name}`;
    const { config } = context;
    const extended = config.get(`${key}.xfuncname`), basic = config.get(`${key}.funcname`);
    let heading: DiffDriver["heading"];
    try {
      heading = extended !== undefined
        ? headingFinder(extended, { extended: true })
        : basic !== undefined
        ? headingFinder(basic, {})
        : languageHeadings(name);
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      die(`The diff driver's pattern for function headings is malformed: ${extended ?? basic}`);
    }
    const binary = config.entry(`${key}.binary`);
    const textconv = config.get(`${key}.textconv`), command = config.get(`${key}.command`);
    driver = {
      heading,
      wordRegex: config.get(`${key}.wordregex`) ?? languageWords(name),
      binary: binary === undefined || binary.value?.toLowerCase() === "auto"
        ? undefined
        : config.bool(`${key}.binary`, false),
      ...(textconv === undefined ? {} : {
        textconv: (file: DiffFile, data: Uint8Array) => convert(context, textconv, file, data),
      }),
      ...(options.external && command !== undefined
        ? { external: external(command) }
        : fallback ?? {}),
    };
    byName.set(name, driver);
    return driver;
  };
  return (path) => {
    if (byPath.has(path)) return byPath.get(path);
    const value = attributes?.get(path).get("diff");
    const driver = value === undefined
      ? fallback
      : value === true
      ? { ...fallback, binary: false }
      : value === false
      ? { ...fallback, binary: true }
      : named(value);
    if (byPath.size > 10_000) byPath.clear();
    byPath.set(path, driver);
    return driver;
  };
}

/** Runs a program of the user's through the shell; returns what it writes. */
function run(
  context: Context,
  command: ByteString,
  args: readonly ByteString[],
  environment: Record<string, string> = {},
): { success: boolean; stdout: Uint8Array } {
  context.flush();
  const cwd = context.findRepository()?.paths.workTree ?? context.startDirectory;
  const { code, stdout } = runProgram(shellCommand(command, ...args), {
    cwd,
    env: { GIT_PREFIX: decodeText(context.prefix), ...environment },
    inherit: true,
    stdout: "capture",
  });
  return { success: code === 0, stdout };
}

function convert(
  context: Context,
  command: ByteString,
  file: DiffFile,
  data: Uint8Array,
): Uint8Array {
  using copy = temporaryFile(data, baseName(file.path));
  const { success, stdout } = run(context, command, [copy.path]);
  if (!success) die("Cannot compare the files: their textconv program failed");
  return stdout;
}

function runExternal(
  context: Context,
  command: ByteString,
  pair: DiffPair,
  header: ByteString,
): Uint8Array {
  const repository = context.repo;
  using made = new DisposableStack();
  const file = (one: DiffFile): ByteString[] => {
    if (one.mode === 0) return ["/dev/null", ".", "."];
    const mode = one.mode.toString(8).padStart(6, "0");
    if (!one.idKnown && !isLinkMode(one.mode)) {
      return [one.path, repository.algorithm.zero, mode];
    }
    const copy = made.use(temporaryFile(fileContent(repository.objects, one), baseName(one.path)));
    return [copy.path, one.id, mode];
  };
  const args = [pair.old.path, ...file(pair.old), ...file(pair.new)];
  if (pair.new.path !== pair.old.path) args.push(pair.new.path, header);
  const { success, stdout } = run(context, command, args, {
    GIT_DIFF_PATH_COUNTER: String(++counter),
    GIT_DIFF_PATH_TOTAL: String(Math.max(counter, total)),
  });
  if (!success) die(`Stopping, because the diff program failed for ${pair.old.path}`);
  return stdout;
}

let counter = 0, total = 0;

/** How many pairs there are to be shown, for the programs that show them. */
export function countExternal(pairs: number): void {
  counter = 0;
  total = pairs;
}
