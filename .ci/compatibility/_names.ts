/** The names that formatted source files import and export at run time. */
import { dirname, join } from "@std/path/posix";

/** Returns the text of a file by its path from the root, or `undefined` if there is no such file. */
export type Read = (path: string) => string | undefined;

/** A name that a file exports. `*` stands for the whole file. */
export interface Export {
  path: string;
  name: string;
}

const STATEMENT =
  /^(?<keyword>import|export) (?!type\b)(?<clause>[^;"`=]*?) from "(?<from>\.[^"]*)"/gm;
const LOCAL_EXPORTS = /^export (?<clause>\{[^}]*\});/gm;
const DECLARED = /(?<=^export (?:async |abstract )?(?:function\*?|class|const|let|enum) )[\w$]+/gm;
/** A file that is imported for its effects, loaded late, or started as a program. */
const WHOLE_FILE = /(?<=(?:^import |\bimport\(|\bresolve\(|\bURL\()\s*")\.[^"]*\.ts(?=")/gm;

/** Reads `{ a, b as c, type D }`. Any other clause takes the whole file. */
function bindingsOf(clause: string): { name: string; alias: string }[] {
  if (!clause.startsWith("{")) return [{ name: "*", alias: clause.replace("* as ", "") }];

  const items = clause.slice(1, -1).replaceAll(/\/\*.*?\*\/|\/\/[^\n]*/gs, "").split(",");
  return items.map((item) => item.trim())
    .filter((item) => item !== "" && !item.startsWith("type "))
    .map((item) => {
      const [name = "", alias = name] = item.split(" as ");
      return { name, alias };
    });
}

function linksOf(path: string, source: string): (Export & { alias: string; keyword: string })[] {
  return [...source.matchAll(STATEMENT)].flatMap(({ groups }) => {
    const { keyword = "", clause = "", from = "" } = groups!;
    const target = join(dirname(path), from);
    return bindingsOf(clause).map((binding) => ({ ...binding, path: target, keyword }));
  });
}

/** The imports and exports of one version of the project. */
export class Names {
  readonly #read: Read;
  readonly #exports = new Map<string, Map<string, string>>();

  constructor(read: Read) {
    this.#read = read;
  }

  /** Lists what a file takes from other files of the project. */
  importsOf(path: string): Export[] {
    const source = this.#read(path) ?? "";
    const wholeFiles = (source.match(WHOLE_FILE) ?? [])
      .map((specifier) => ({ path: join(dirname(path), specifier), name: "*" }));
    // A test may hold the text of a program, whose imports lead nowhere.
    return [...linksOf(path, source), ...wholeFiles]
      .filter((link) => link.path.endsWith(".ts") && this.#read(link.path) !== undefined)
      .map(({ path, name }) => ({ path, name }));
  }

  /** Maps each name that a file exports to its declaration, as `PATH#NAME`. */
  exportsOf(path: string): ReadonlyMap<string, string> {
    const known = this.#exports.get(path);
    if (known !== undefined) return known;

    const found = new Map<string, string>();
    this.#exports.set(path, found);
    const source = this.#read(path);
    if (source === undefined) return found;

    const links = linksOf(path, source);
    for (const link of links.filter(({ keyword }) => keyword === "export")) {
      if (link.alias !== "*") found.set(link.alias, this.declarationOf(link));
      else this.exportsOf(link.path).forEach((declaration, name) => found.set(name, declaration));
    }
    for (const { groups } of source.matchAll(LOCAL_EXPORTS)) {
      for (const { name, alias } of bindingsOf(groups!["clause"]!)) {
        const imported = links.find((link) => link.alias === name);
        found.set(alias, imported ? this.declarationOf(imported) : `${path}#${name}`);
      }
    }
    for (const name of ["*", ...source.match(DECLARED) ?? []]) found.set(name, `${path}#${name}`);
    return found;
  }

  /** Follows a name through its re-exports. */
  declarationOf({ path, name }: Export): string {
    return this.exportsOf(path).get(name) ?? `${path}#${name}`;
  }
}
