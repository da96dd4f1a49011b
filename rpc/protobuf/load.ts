import { checkOptions, type CustomRule } from "../../_internal/options.ts";
import { readText } from "../../_internal/read_text.ts";
import { linkFile } from "./_linker.ts";
import { freeFileName } from "./_names.ts";
import { PLUGIN_FILES } from "./_plugin_files.ts";
import { parseProtoSource } from "./_proto_parser.ts";
import { WELL_KNOWN_FILES } from "./_well_known_files.ts";
import { ProtobufError } from "./error.ts";
import { ProtoRegistry } from "./registry.ts";
import type { ProtoFile } from "./types.ts";

/**
 * The messages, enums and services at the top level of a file by their simple names: `const { ChatService } = await loadProto(…)`.
 * Which of them a name is, only the file knows, so they are `any` unless types were generated.
 */
// deno-lint-ignore no-explicit-any -- as said above
export type ProtoExports = Record<string, any>;

/** Options of {@linkcode loadProto} and {@linkcode parseProto}. */
export interface LoadProtoOptions {
  /**
   * Folders in which imports are looked for; the first match wins. A relative path that `loadProto()` does not find as it is
   * is looked for there too.
   *
   * @default {the folder of the file, then the current one}
   */
  importPaths?: readonly (string | URL)[];
  /** Texts of files by the path that they are imported by; looked at before folders. */
  files?: Readonly<Record<string, string>>;
  /** Gives the text of an imported file, or undefined; asked before folders. */
  resolve?: (path: string) => string | undefined | Promise<string | undefined>;
  /**
   * Properties of messages are named as in the file (`user_id`) and not in camel case (`userId`).
   *
   * @default {false}
   */
  keepCase?: boolean;
  /**
   * Where the file and its imports go, so that several files share their types. A file whose name another one has there is named with
   * its folder.
   *
   * @default {a new one}
   */
  registry?: ProtoRegistry;
}

const PATHS: CustomRule = {
  expected: "an array of paths",
  test: (value) =>
    Array.isArray(value) && value.every((path) => typeof path === "string" || path instanceof URL),
};
const CASE_RULES = { keepCase: "boolean" } as const;
const LOAD_RULES = {
  ...CASE_RULES,
  importPaths: PATHS,
  files: "object",
  resolve: "function",
  registry: "object",
} as const;
const PARSE_RULES = { ...LOAD_RULES, name: "string" } as const;
const POLICY = { aliases: { includeDirs: "importPaths" } };

const wellKnown = new Map<boolean, ProtoRegistry>();

/** The registry of the well-known types: `google.protobuf.Timestamp`, `Any` and the like, and the descriptors'. */
export function wellKnownTypes(options: { keepCase?: boolean } = {}): ProtoRegistry {
  const keepCase = checkOptions("wellKnownTypes()", options, CASE_RULES).keepCase === true;
  let registry = wellKnown.get(keepCase);
  if (registry === undefined) {
    registry = new ProtoRegistry({ keepCase });
    // The types of options name their properties in camel case, whatever the others do.
    let optionTypes = keepCase ? wellKnownTypes() : undefined;
    for (const [path, text] of Object.entries(WELL_KNOWN_FILES)) {
      linkFile(parseProtoSource(text, path), registry, optionTypes);
      optionTypes ??= registry;
    }
    wellKnown.set(keepCase, registry);
  }
  return registry;
}

/** A registry that has the well-known types. */
export function createRegistry(options: { keepCase?: boolean } = {}): ProtoRegistry {
  return new ProtoRegistry({
    parent: wellKnownTypes(checkOptions("createRegistry()", options, CASE_RULES)),
  });
}

/**
 * Parses the text of a `.proto` file and gives its types, ready to encode and decode. No code is generated and no compiler needed.
 * Imports come from `files`, `resolve` and `importPaths`; the files under `google/protobuf/` are built in.
 *
 * It supports proto2, proto3, and editions 2023 and 2024. In its messages:
 *
 * - Field names are in camel case, unless you set `keepCase: true`.
 * - 64-bit integers are `bigint`, and enums are numbers.
 * - Decoded `bytes` are a view of the input.
 * - Optional fields and messages are absent unless they are set. Other fields have their default
 *   value.
 * - Unknown fields are kept, and written again.
 * - `encode()` refuses a value that does not fit its field, but ignores properties that are not
 *   fields.
 *
 * @throws {ProtoSyntaxError} If the file or an import is wrong; the message names file, line and column.
 * @throws {ProtobufError} With the code `not_found` if an import is missing.
 *
 * @example
 * ```ts
 * import { parseProto } from "@groundwork/std/rpc/protobuf";
 * import { assertEquals } from "@std/assert";
 *
 * const { Point } = await parseProto(`
 *   syntax = "proto3";
 *   message Point { int32 x = 1; int32 y = 2; int64 time_ns = 3; }
 * `);
 * const bytes = Point.encode({ x: 1, timeNs: 5n });
 * assertEquals(bytes, new Uint8Array([8, 1, 24, 5]));
 * assertEquals(Point.decode(bytes), { x: 1, y: 0, timeNs: 5n });
 * ```
 */
export async function parseProto<Exports extends object = ProtoExports>(
  text: string,
  options: LoadProtoOptions & { name?: string } = {},
): Promise<Exports> {
  options = checkOptions("parseProto()", options, PARSE_RULES, POLICY);
  const { name = "input.proto" } = options;
  const registry = options.registry ?? createRegistry({ keepCase: options.keepCase === true });
  const loader = new Loader(registry, options, options.importPaths ?? []);
  return exportsOf(await loader.add(name, { text })) as Exports;
}

/**
 * Reads a `.proto` file with what it imports and gives its types. Needs `--allow-read`.
 *
 * @typeParam Exports The types from a generated file; without them messages are `any`.
 * @throws {ProtoSyntaxError} If the file or an import is wrong; the message names file, line and column.
 * @throws {ProtobufError} With the code `not_found` if the file or an import is missing.
 */
export async function loadProto<Exports extends object = ProtoExports>(
  path: string | URL,
  options: LoadProtoOptions = {},
): Promise<Exports> {
  options = checkOptions("loadProto()", options, LOAD_RULES, POLICY);
  const registry = options.registry ?? createRegistry({ keepCase: options.keepCase === true });
  const own = path instanceof URL || /^[a-z]{2,}:\/\//.test(path)
    ? { folder: new URL(".", path), name: decodeURIComponent(String(path).replace(/.*\//, "")) }
    : { folder: path.replace(/[^/\\]*$/, "") || ".", name: path.replace(/.*[/\\]/, "") };
  const folders = options.importPaths ?? [own.folder, "."];
  let name = importName(path, options.importPaths ?? []) ?? own.name;
  let source = await readIfPresent(path);
  if (source === undefined && typeof path === "string") {
    source = await readFromFolders(path, options.importPaths ?? []);
    if (source !== undefined) name = cleanPath(path);
  }
  const file = source === undefined
    ? registry.file(String(path).includes("/") && name === own.name ? String(path) : name)
    : await new Loader(registry, options, folders).add(name, source);
  if (file === undefined) throw new ProtobufError("not_found", `Cannot find ${path}`);
  return exportsOf(file) as Exports;
}

function cleanPath(path: string | URL): string {
  return String(path).replaceAll("\\", "/").replace(/(?<=^|\/)\.(\/|$)/g, "");
}

/** The path that others import a file by: from the innermost folder of imports that it is in. */
function importName(path: string | URL, folders: readonly (string | URL)[]): string | undefined {
  const full = cleanPath(path);
  return folders.map((folder) => cleanPath(folder).replace(/(?<=[^/])$/, "/"))
    .filter((prefix) => full.startsWith(prefix))
    .map((prefix) => full.slice(prefix.length))
    .filter((name) => !/^(\/|\.\.\/|\w+:)/.test(name))
    .sort((a, b) => a.length - b.length)[0];
}

/** The types at the top level of a file, by their simple names. */
export function exportsOf(file: ProtoFile): ProtoExports {
  const exports: ProtoExports = Object.create(null);
  for (const type of [...file.messages, ...file.enums, ...file.services]) exports[type.name] = type;
  return exports;
}

/** The text of a file, and where it was read. */
interface Source {
  readonly text: string;
  readonly location?: string;
}

/** The files that were loaded into each registry, by their text: a name does not tell files of different folders apart. */
const filesByText = new WeakMap<ProtoRegistry, Map<string, ProtoFile>>();
const loadedFiles = new WeakSet<ProtoFile>();

class Loader {
  readonly #registry: ProtoRegistry;
  readonly #options: LoadProtoOptions;
  readonly #folders: readonly (string | URL)[];
  readonly #byText: Map<string, ProtoFile>;
  readonly #imported = new Map<string, ProtoFile>();
  readonly #open: string[] = [];

  constructor(
    registry: ProtoRegistry,
    options: LoadProtoOptions,
    folders: readonly (string | URL)[],
  ) {
    this.#registry = registry;
    this.#options = options;
    this.#folders = folders;
    this.#byText = filesByText.get(registry) ?? new Map();
    filesByText.set(registry, this.#byText);
  }

  async add(name: string, { text, location }: Source): Promise<ProtoFile> {
    const known = this.#known(name, text);
    if (known !== undefined) return known;
    const parsed = parseProtoSource(text, name);
    const { file: proto } = parsed;
    this.#open.push(name);
    // A file with mistakes is reported before a missing import of it.
    const lists = parsed.diagnostics.length > 0 ? [] : [proto.dependency, proto.optionDependency];
    for (const paths of lists) {
      for (const [index, path] of paths.entries()) paths[index] = (await this.#import(path)).name;
    }
    this.#open.pop();
    // Another load may have added the file, or taken its name, in the meantime.
    const added = this.#known(name, text);
    if (added !== undefined) return added;
    proto.name = freeFileName(name, (each) => this.#registry.file(each) !== undefined, location);
    const file = linkFile(parsed, this.#registry, wellKnownTypes());
    this.#byText.set(text, file);
    loadedFiles.add(file);
    return file;
  }

  /** The file if the registry has it. A built-in one, or one from a descriptor, has no text to compare. */
  #known(name: string, text: string): ProtoFile | undefined {
    const named = this.#registry.file(name);
    const isOwn = named?.registry === this.#registry;
    if (named !== undefined && !(isOwn && loadedFiles.has(named))) return named;
    const same = this.#byText.get(text);
    if (same === undefined || same === named) return same;
    const { messages, enums, services, extensions } = same;
    // Files that define nothing can have the same text and import different files.
    return messages.length + enums.length + services.length + extensions.length > 0
      ? same
      : undefined;
  }

  async #import(path: string): Promise<ProtoFile> {
    const importer = this.#open.at(-1);
    const named = this.#registry.file(path);
    // A name without a folder may be that of another folder's file.
    const known = this.#imported.get(path) ?? (path.includes("/") ? named : undefined);
    if (known !== undefined) return known;
    if (this.#open.includes(path)) {
      throw new ProtobufError(
        "invalid_descriptor",
        `${importer} imports itself: ${[...this.#open, path].join(" → ")}`,
      );
    }
    const source = await this.#find(path);
    const file = source === undefined ? named : await this.add(path, source);
    if (file === undefined) {
      throw new ProtobufError("not_found", `Cannot find "${path}", which ${importer} imports`);
    }
    this.#imported.set(path, file);
    return file;
  }

  async #find(path: string): Promise<Source | undefined> {
    const { files, resolve } = this.#options;
    const given = files !== undefined && Object.hasOwn(files, path)
      ? files[path]
      : await resolve?.(path);
    const read = given == null ? await readFromFolders(path, this.#folders) : undefined;
    const text = given ?? PLUGIN_FILES.get(path);
    return read ?? (text === undefined ? undefined : { text });
  }
}

async function readFromFolders(
  path: string,
  folders: readonly (string | URL)[],
): Promise<Source | undefined> {
  for (const folder of folders) {
    const source = await readIfPresent(
      folder instanceof URL ? new URL(path, folder) : `${folder.replace(/[/\\]$/, "")}/${path}`,
    );
    if (source !== undefined) return source;
  }
  return undefined;
}

async function readIfPresent(path: string | URL): Promise<Source | undefined> {
  try {
    const text = await readText(
      typeof path === "string" && path.startsWith("file://") ? new URL(path) : path,
    );
    return { text, location: String(path) };
  } catch (error) {
    if (error instanceof Deno.errors.NotFound || error instanceof Deno.errors.IsADirectory) {
      return undefined;
    }
    throw error;
  }
}
