/** Joins the private declaration files of a folder that the same entry points lead to, as the bundler does with code. */
import { dirname, join } from "@std/path/posix";
import ts from "npm:typescript@5.9.3";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { relativeSpecifier } from "./rewrite.ts";

export const SPECIFIER = /(?<=\bfrom "|\bimport\("|^import ")\.{1,2}\/[^"]+\.ts(?=")/gm;
/** A use of all that a file exports, which would gain the names of the others. */
const WHOLE_FILE = /(?:\*(?: as \w+)? from |\bimport\()"(?<specifier>\.[^"]+)"(?!\)\.)/g;
/** An import of one name, as `pruneDeclarations()` writes it. */
const IMPORT = /^import (?:type )?\{ (?:type )?(?<name>\w+) \} from "(?<specifier>[^"]+)";\n/gm;
/** Any other statement that concerns the file as a whole. */
const OTHER_LINK =
  /^(?:import |export (?:type )?(?:\*|\{ )|export default |declare (?:global|module) |\/\/\/)/m;
const DECLARED =
  /^(?:export )?(?:declare )?(?:abstract )?(?:class|interface|type|(?:const )?enum|const|let|var|function|namespace) (\w+)/gm;
const END = "export {};\n";
const GLOBAL = "";

/** Files that become one, which has the path of the first. */
interface Group {
  paths: string[];
  /** The file that declares each name that the group's files use. */
  origins: Map<string, string>;
}

interface JoinOptions {
  /** Also joins files that different entry points lead to, so that each reads more than it needs. */
  wholeFolders?: boolean;
}

function resolve(path: string, specifier: string): string {
  return specifier.startsWith(".") ? join(dirname(path), specifier) : specifier;
}

/** Returns the entry points that lead to each file. */
function readersOf(
  files: ReadonlyMap<string, string>,
  entries: readonly string[],
): Map<string, string[]> {
  const readers = new Map<string, string[]>();
  for (const entry of entries) {
    const reached = new Set([entry]);
    for (const path of reached) {
      getOrInsert(readers, path, () => []).push(entry);
      for (const specifier of files.get(path)?.match(SPECIFIER) ?? []) {
        reached.add(resolve(path, specifier));
      }
    }
  }
  return readers;
}

/** Any name that the file neither declares nor imports counts as a global, which errs on the safe side. */
function originsOf(path: string, text: string): Map<string, string> {
  const origins = new Map<string, string>();
  function visit(node: ts.Node): void {
    if (ts.isIdentifier(node)) origins.set(node.text, GLOBAL);
    // The name of a member or a parameter refers to nothing.
    const isNamed = ts.isClassElement(node) || ts.isTypeElement(node) || ts.isParameter(node);
    ts.forEachChild(node, (child) => {
      if (!isNamed || child !== node.name || !ts.isIdentifier(child)) visit(child);
    });
  }
  visit(ts.createSourceFile("file.d.ts", text, ts.ScriptTarget.Latest));

  for (const [, name] of text.matchAll(DECLARED)) origins.set(name!, path);
  for (const [, name, specifier] of text.matchAll(IMPORT)) {
    origins.set(name!, resolve(path, specifier!));
  }
  return origins;
}

/** Adds a file to the first group in which none of its names has another meaning. */
function addTo(groups: Group[], path: string, origins: Map<string, string>): void {
  const group = groups.find((other) =>
    [...origins].every(([name, origin]) => (other.origins.get(name) ?? origin) === origin)
  );
  if (group === undefined) {
    groups.push({ paths: [path], origins });
    return;
  }
  group.paths.push(path);
  for (const [name, origin] of origins) group.origins.set(name, origin);
}

function groupsOf(
  files: ReadonlyMap<string, string>,
  entries: readonly string[],
  { wholeFolders }: JoinOptions,
): Group[] {
  const apart = new Set(entries);
  for (const [path, text] of files) {
    if (OTHER_LINK.test(text.replaceAll(IMPORT, ""))) apart.add(path);
    for (const [, specifier] of text.matchAll(WHOLE_FILE)) apart.add(resolve(path, specifier!));
  }

  const readers = readersOf(files, entries);
  const byReaders = new Map<string, Group[]>();
  for (const [path, text] of files) {
    if (apart.has(path)) continue;
    const key = wholeFolders ? dirname(path) : `${dirname(path)} ${readers.get(path)}`;
    const groups = getOrInsert(byReaders, key, () => []);
    addTo(groups, path, originsOf(path, text));
  }
  return [...byReaders.values()].flat();
}

function textOf({ paths, origins }: Group, files: ReadonlyMap<string, string>): string {
  const imported = new Set<string>();
  const keepOnce = (line: string, name: string): string => {
    if (imported.has(name) || paths.includes(origins.get(name)!)) return "";
    imported.add(name);
    return line;
  };
  return paths.map((path) => files.get(path)!.replaceAll(IMPORT, keepOnce).replace(END, "")).join(
    "",
  ) + END;
}

/** Returns fewer files, in which each entry point has the same exports and reads the same declarations. */
export function joinDeclarations(
  files: ReadonlyMap<string, string>,
  entries: readonly string[],
  options: JoinOptions = {},
): Map<string, string> {
  const joined = new Map(files);
  const homes = new Map<string, string>();
  for (const group of groupsOf(files, entries, options)) {
    const [home, ...others] = group.paths;
    joined.set(home!, textOf(group, files));
    for (const path of others) {
      joined.delete(path);
      homes.set(path, home!);
    }
  }

  for (const [path, text] of joined) {
    const redirect = (specifier: string): string => {
      const home = homes.get(resolve(path, specifier));
      return home === undefined ? specifier : relativeSpecifier(path, home);
    };
    joined.set(path, text.replaceAll(SPECIFIER, redirect));
  }
  return joined;
}
