/** Finds and reads the files of a project as Compose does (compose-spec.io). */
import { readFileSync } from "node:fs";
import { basename, delimiter, dirname, join, relative, resolve } from "node:path";
import { decodeText, TextEncodingError } from "../../_internal/decode_text.ts";
import { ComposeError } from "./compose_error.ts";
import { Field } from "./field.ts";
import { COMPOSE_NAMES, Files, isFolder, OVERRIDE_NAMES } from "./files.ts";
import { declared } from "./values.ts";
import type { Scope } from "./variables.ts";

/** Options of {@linkcode readProject}. Paths start in the current folder. */
export interface ProjectOptions {
  /** The files, each over those before it. By default `COMPOSE_FILE`, or the nearest with its override. `-` is standard input. */
  readonly files?: readonly string[];
  /** The folder of `.env`, of relative paths and of the default name; by default that of the first file. */
  readonly folder?: string;
  /** The variables for interpolation, which win over those of `.env`. No others are read. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Files that are read in place of `.env`; by default those of `COMPOSE_ENV_FILES`. */
  readonly envFiles?: readonly string[];
  /** The project's name, in place of the one that the files give. */
  readonly name?: string;
  /** Returns the files to read if none is named, and none has a usual name. */
  readonly findOtherFiles?: () => readonly string[] | undefined;
  /** A folder that no path or link may lead out of. Messages name files from there. */
  readonly root?: string;
  /** Receives a line about each variable that is used but not set. */
  readonly warn?: (line: string) => void;
}

/** The files of a project, laid over each other. */
export interface Project {
  readonly name: string;
  /** Whether its user has chosen the name, which otherwise is that of its folder. */
  readonly isNamed: boolean;
  /** The absolute paths of the files. */
  readonly paths: readonly string[];
  /** The absolute path of the folder in which its relative paths start. */
  readonly folder: string;
  readonly file: Field;
}

/** The longest chain of `extends` or `include`. */
const MAX_DEPTH = 16;
const STDIN = "-";
const NAME_VARIABLE = "COMPOSE_PROJECT_NAME";

/** Returns a project's name with only the characters that Compose keeps of a folder's. */
export function plainName(name: string | undefined): string | undefined {
  return name?.toLowerCase().replace(/[^a-z0-9_-]/g, "").replace(/^[_-]+/, "");
}

/** Returns the nearest Compose file at or above a folder, with its override if it has one. */
function findFiles({ folder: start = ".", findOtherFiles }: ProjectOptions): readonly string[] {
  for (let folder = resolve(start);; folder = dirname(folder)) {
    const files = new Files(folder);
    const [name, override] = [COMPOSE_NAMES, OVERRIDE_NAMES]
      .map((names) => names.find((name) => files.find(name, "file")));
    const names = override === undefined ? [name] : [name, override];
    if (name !== undefined) return names.map((name) => relative(".", join(folder, name!)));
    if (folder === dirname(folder)) break;
  }

  const others = findOtherFiles?.();
  if (others !== undefined) return others;
  throw new ComposeError(
    "not_found",
    "There is no compose.yaml or docker-compose.yml in this folder or above it; name a file with -f",
  );
}

/** Runs a step that reads a whole file, whose name then begins the message of an error. */
function reading<Result>(shown: string, step: () => Result): Result {
  try {
    return step();
  } catch (cause) {
    if (!(cause instanceof ComposeError || cause instanceof TextEncodingError)) throw cause;
    if (cause.message.startsWith(`${shown}:`)) throw cause;
    if (cause instanceof TextEncodingError) {
      const message = `${shown}: it is not UTF-8. Save it as UTF-8.`;
      throw new ComposeError("invalid_argument", message, { cause });
    }
    throw new ComposeError(cause.code, `${shown}: ${cause.message}`, { cause });
  }
}

function parseFile(files: Files, name: string, shown: string, scope: Scope, base: Files): Field {
  return Field.parse(shown, reading(shown, () => files.readText(name)), scope, base);
}

/** Returns a scope with the variables of env files below those that it has. */
function withFiles(outer: Scope, files: Files, names: readonly string[], shownFolder = ""): Scope {
  const variables = new Map<string, string>();
  for (const name of names) {
    const shown = join(shownFolder, name);
    reading(shown, () => files.readVariables(name, outer, variables, shown));
  }
  return { ...outer, get: (name) => outer.get(name) ?? variables.get(name) };
}

function withDotEnv(outer: Scope, files: Files, shownFolder: string): Scope {
  // Python's virtual environments are often in a folder of this name.
  const isThere = !isFolder(join(files.folder, ".env")) && files.find(".env", "file");
  return withFiles(outer, files, isThere ? [".env"] : [], shownFolder);
}

/** Returns the env files, and whether `.env` counts. No env file can set the variables that decide this. */
function chooseEnvFiles(
  { env, envFiles = [] }: ProjectOptions,
): { envFiles: readonly string[]; readsDotEnv: boolean } {
  const named = envFiles.length > 0
    ? envFiles
    : env["COMPOSE_ENV_FILES"]?.split(",").filter(Boolean) ?? [];

  const disabled = env["COMPOSE_DISABLE_ENV_FILE"] || "false";
  if (!/^(?:[01tf]|true|false)$/i.test(disabled)) {
    throw new ComposeError(
      "invalid_argument",
      `COMPOSE_DISABLE_ENV_FILE must be true or false, not "${disabled}"`,
    );
  }
  return { envFiles: named, readsDotEnv: named.length === 0 && /^[0f]/i.test(disabled) };
}

/**
 * Reads a project's files. Their keys are checked by whoever reads them.
 *
 * @throws {ComposeError} If a file is missing or is not YAML, or an env file has a mistake.
 */
export function readProject(options: ProjectOptions): Project {
  const { env, root, warn } = options;
  const { envFiles, readsDotEnv } = chooseEnvFiles(options);
  const unset = new Set<string>();
  const given: Scope = {
    get: (name) => Object.hasOwn(env, name) ? env[name] : undefined,
    onUnset(name) {
      if (!unset.has(name)) warn?.(`The variable ${name} is not set, and counts as empty.`);
      unset.add(name);
    },
  };
  let scope = withFiles(given, new Files("."), envFiles);
  let paths = options.files ?? [];
  if (paths.length === 0) {
    if (readsDotEnv) {
      scope = withDotEnv(scope, new Files(options.folder ?? "."), options.folder ?? "");
    }
    const separator = scope.get("COMPOSE_PATH_SEPARATOR") || delimiter;
    const named = scope.get("COMPOSE_FILE");
    paths = named ? named.split(separator) : findFiles(options);
  }
  const show = (path: string) => root === undefined ? path : relative(resolve(root), resolve(path));
  const folder = options.folder ?? dirname(paths[0]!);
  const base = new Files(folder, root);
  if (options.folder !== undefined) new Files(".").require(folder, "folder");
  if (readsDotEnv) scope = withDotEnv(scope, base, show(folder));
  let name = options.name || scope.get(NAME_VARIABLE);
  const getOrName = (key: string) => key === NAME_VARIABLE ? plainName(name) : scope.get(key);
  const withName: Scope = { ...scope, get: getOrName };
  const read = (path: string) =>
    path === STDIN && root === undefined
      ? Field.parse("stdin", decodeText(readFileSync(0), "stdin"), withName, base)
      : parseFile(new Files(dirname(path), root), basename(path), show(path), withName, base);
  const file = paths.map(read).reduce((below, above) => above.over(below));
  name ||= file.textAt("name");
  const isNamed = Boolean(name);
  name ||= basename(base.folder) || "default";
  return { name, isNamed, paths: paths.map((path) => resolve(path)), folder: base.folder, file };
}

/** Returns a project for a document in memory. Its paths start in `folder`, and it has no variables. */
export function projectOf(document: object, folder: string, shown = "the request"): Project {
  const file = Field.of(shown, document, new Files(folder));
  const name = file.textAt("name");
  return {
    name: name || basename(resolve(folder)),
    isNamed: Boolean(name),
    paths: [resolve(folder, COMPOSE_NAMES[0]!)],
    folder: resolve(folder),
    file,
  };
}

/** Returns the file with its includes, and its services with their bases. */
export function servicesOf(project: Project): { file: Field; services: Field[] } {
  const file = withIncludes(project.file);
  const all = file.get("services");
  if (!file.isMapping || all.entries().length === 0) {
    all.fail("the file needs at least one service");
  }
  return { file, services: all.entries().map((service) => withBases(service, all)) };
}

/** Opens the file that a field names. Its paths start in `base`. */
function openNamed(field: Field, scope = field.scope, base = folderOf(field)): Field {
  const name = field.text();
  const shown = relative(".", field.blame(() => field.files.require(name, "file")));
  return parseFile(field.files, name, shown, scope, base);
}

function folderOf(path: Field): Files {
  return path.files.from(dirname(path.text()));
}

/** Opens the files of an item of `include`, which is a project of its own. */
function openIncluded(item: Field): Field[] {
  const keys = item.isMapping ? item.keys("path", "project_directory", "env_file") : undefined;
  const paths = keys?.path.oneOrMore() ?? [item];
  if (paths.length === 0) item.fail("needs a path");
  const base = keys?.project_directory.optional((one) => item.files.from(one.text())) ??
    folderOf(paths[0]!);

  const envFiles = keys?.env_file.oneOrMore().map((one) => one.text()) ?? [];
  const scope = envFiles.length > 0
    ? item.blame(() => withFiles(item.scope, item.files, envFiles))
    : withDotEnv(item.scope, base, relative(".", base.folder));
  return paths.map((path) => openNamed(path, scope, base));
}

/** Returns a file laid over those that it names in `include`. */
export function withIncludes(file: Field, depth = 0): Field {
  const items = file.get("include").items();
  if (depth > MAX_DEPTH) items[0]?.fail("the files include each other in a circle");
  return items.flatMap(openIncluded)
    .reduceRight((above, included) => above.over(withIncludes(included, depth + 1)), file);
}

/** Returns one of `services` laid over the service that it extends. */
export function withBases(service: Field, services: Field, depth = 0): Field {
  const link = service.get("extends");
  if (!link.isSet) return service;
  if (depth > MAX_DEPTH) link.fail("the services extend each other in a circle");
  const keys = link.isMapping ? link.keys("service", "file") : undefined;
  const among = keys?.file.optional((file) => openNamed(file).get("services")) ?? services;
  const base = declared(among, (keys?.service ?? link).text(), link);
  return service.over(withBases(base, among, depth + 1));
}
