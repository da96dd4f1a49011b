/** Makes declaration files take each name from the file that declares it, past any re-exports. */
import { dirname, join } from "@std/path/posix";
import ts from "npm:typescript@5.9.3";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { pruneDeclarations } from "./_prune_declarations.ts";
import { relativeSpecifier } from "./rewrite.ts";

/** A name that a file exports, and whether only its type was passed on. */
interface Origin {
  path: string;
  name: string;
  isTypeOnly: boolean;
}

const IMPORT =
  /^import (?:type )?\{ (?:type )?(?<name>\w+)(?<alias> as \w+)? \} from "(?<specifier>\.[^"]+)";$/gm;
const IMPORTED_TYPE = /\bimport\("(?<specifier>\.[^"]+)"\)\.(?<name>\w+)/g;
/** A use of all that a file exports, as one object. */
const NAMESPACE = /(?:\* as \w+ from |\bimport\()"(?<specifier>\.[^"]+)"(?!\)\.)/g;
const DECLARED =
  /^export (?:declare )?(?:abstract )?(?:class|interface|type|(?:const )?enum|const|let|var|function|namespace) (\w+)/gm;

/** The statements of a file that pass on other files' names, and where they take each name from. */
interface Forwards {
  statements: ts.Statement[];
  names: Map<string, Origin>;
}

class Resolver {
  readonly #files: ReadonlyMap<string, string>;
  readonly #forwards = new Map<string, Forwards>();

  constructor(files: ReadonlyMap<string, string>) {
    this.#files = files;
  }

  /** Rewrites a file. Only with `keepsExports` does it still pass on other files' names. */
  rewrite(path: string, keepsExports: boolean): string {
    const { statements, names } = this.#findForwards(path);
    const rest = statements.reduceRight(
      (text, { pos, end }) => text.slice(0, pos) + text.slice(end),
      this.#files.get(path)!,
    );

    const find = (specifier: string, name: string) => {
      const origin = this.#findOrigin(join(dirname(path), specifier), name);
      return { name: origin.name, from: `"${relativeSpecifier(path, origin.path)}"` };
    };
    const text = rest.replaceAll(IMPORT, (_, name, alias = ` as ${name}`, specifier) => {
      const origin = find(specifier, name);
      return `import { ${rename(origin.name, alias.slice(" as ".length))} } from ${origin.from};`;
    }).replaceAll(IMPORTED_TYPE, (_, specifier, name) => {
      const origin = find(specifier, name);
      return `import(${origin.from}).${origin.name}`;
    });
    if (!keepsExports) return text;

    return text + [...names].map(([name, origin]) => {
      const from = relativeSpecifier(path, origin.path);
      const keyword = origin.isTypeOnly ? "export type" : "export";
      return `${keyword} { ${rename(origin.name, name)} } from "${from}";\n`;
    }).join("");
  }

  #findOrigin(path: string, name: string): Origin {
    return this.#findForwards(path).names.get(name) ?? { path, name, isTypeOnly: false };
  }

  #findForwards(path: string): Forwards {
    return getOrInsert(this.#forwards, path, () => {
      const text = this.#files.get(path)!;
      const forwards: Forwards = { statements: [], names: new Map() };
      const file = ts.createSourceFile("a.d.ts", text, ts.ScriptTarget.Latest, true);
      for (const statement of file.statements.filter(ts.isExportDeclaration)) {
        const names = this.#listForwarded(path, statement);
        if (names.length > 0) forwards.statements.push(statement);
        for (const [name, origin] of names) forwards.names.set(name, origin);
      }
      return forwards;
    });
  }

  #listForwarded(path: string, statement: ts.ExportDeclaration): [string, Origin][] {
    const { exportClause, isTypeOnly } = statement;
    const specifier = (statement.moduleSpecifier as ts.StringLiteral | undefined)?.text;
    const follow = (from: string, name: string, isType: boolean): Origin => {
      const origin = this.#findOrigin(join(dirname(path), from), name);
      return { ...origin, isTypeOnly: isType || origin.isTypeOnly };
    };

    if (exportClause === undefined) {
      const target = join(dirname(path), specifier!);
      const declared = Array.from(this.#files.get(target)!.matchAll(DECLARED), ([, name]) => name!);
      return [...declared, ...this.#findForwards(target).names.keys()]
        .map((name) => [name, follow(specifier!, name, isTypeOnly)]);
    }
    if (!ts.isNamedExports(exportClause)) return [];

    return exportClause.elements.flatMap((element) => {
      const name = (element.propertyName ?? element.name).text;
      const source = specifier === undefined ? this.#findImport(path, name) : { name, specifier };
      if (source === undefined) return [];
      const origin = follow(source.specifier, source.name, isTypeOnly || element.isTypeOnly);
      return [[element.name.text, origin]];
    });
  }

  #findImport(path: string, local: string): { name: string; specifier: string } | undefined {
    for (const [, name, alias, specifier] of this.#files.get(path)!.matchAll(IMPORT)) {
      if ((alias ?? ` as ${name}`) === ` as ${local}`) {
        return { name: name!, specifier: specifier! };
      }
    }
  }
}

function rename(name: string, alias: string): string {
  return name === alias ? name : `${name} as ${alias}`;
}

/**
 * Returns files of which only the entry points, and those that are imported whole, re-export names.
 *
 * @param files The result of `pruneDeclarations()`, which has one name in each import and export.
 */
export function resolveExports(
  files: ReadonlyMap<string, string>,
  entries: readonly string[],
): Map<string, string> {
  const whole = new Set(entries);
  for (const [path, text] of files) {
    for (const [, specifier] of text.matchAll(NAMESPACE)) {
      whole.add(join(dirname(path), specifier!));
    }
  }

  const resolver = new Resolver(files);
  const resolved = new Map(
    [...files.keys()].map((path) => [path, resolver.rewrite(path, whole.has(path))]),
  );
  return pruneDeclarations(entries, (path) => resolved.get(path)!);
}
