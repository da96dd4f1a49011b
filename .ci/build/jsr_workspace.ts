/** Divides the source among the packages of JSR: one for each module, the floor, and `std` for all. */
import { dirname, join, relative } from "@std/path/posix";
import type ts from "npm:typescript@5.9.3";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { exportsOf, moduleDocOf, reExport, runAsMain } from "./_jsr_entries.ts";
import { type Linker, rewriteModule } from "./_jsr_module.ts";
import { parse } from "./_syntax.ts";
import {
  folderOfPackage,
  INTERNAL,
  MODULES,
  ON_DEMAND,
  ownerOf,
  pathIn,
  privateEntry,
  publicEntry,
  SCOPE,
  STD,
  STD_README,
} from "./jsr_packages.ts";
import {
  INTERNAL_README,
  listOfEntries,
  withAbsoluteLinks,
  withJsrCommands,
} from "./_jsr_readme.ts";
import type { Config } from "../_project.ts";

export interface Package {
  name: string;
  version: string;
  exports: Record<string, string>;
  /** The text of each file by its path in the package. */
  files: Map<string, string>;
}

const IN_EVERY_PACKAGE = ["LICENSE", "NOTICE"];
/** A path of `@groundwork/std` that a comment names, in an example's import or as code. */
const NAMED_PATH = /(?<=^ *\/?\*.*["`])@groundwork\/std(?<path>\/[\w/]+)(?=["`])/gm;
/** Any path of `@groundwork/std`, as a README names it. */
const ANY_PATH = /@groundwork\/std(?<path>\/[\w/]+)/g;
const TITLE = /^# .*/;

class Workspace {
  readonly #config: Config;
  readonly #sources: ReadonlyMap<string, string>;
  readonly #parsed = new Map<string, ts.SourceFile>();
  readonly #packages = new Map<string, Package>();
  /** The entry points of `deno.json` for each file that has some. */
  readonly #entries = new Map<string, string[]>();
  /** The entry points that are programs. */
  readonly #programs = new Set<string>();

  constructor(config: Config, sources: ReadonlyMap<string, string>) {
    this.#config = config;
    this.#sources = sources;
    for (const [entry, path] of Object.entries(config.exports)) {
      getOrInsert(this.#entries, join(path), () => []).push(entry);
    }
    for (const name of [...MODULES, STD]) {
      const files = new Map(IN_EVERY_PACKAGE.map((path) => [path, sources.get(path)!]));
      const { version } = config;
      this.#packages.set(name, { name: `${SCOPE}/${name}`, version, exports: {}, files });
    }
  }

  build(): Package[] {
    for (const name of this.#packages.keys()) this.#addSources(name);
    for (const name of MODULES) this.#addPublicEntries(name);
    for (const [path, entries] of this.#entries) this.#addEntriesOfStd(entries, path);
    this.#packages.get(STD)!.files.set("README.md", this.#pageOf(STD_README));
    return [...this.#packages.values()];
  }

  readonly #read = (path: string): ts.SourceFile =>
    getOrInsert(this.#parsed, path, () => parse(path, this.#sources.get(path)!));

  #addSources(name: string): void {
    const { files } = this.#packages.get(name)!;
    for (const [path, source] of this.#sources) {
      const ownPath = pathIn(name, path);
      if (ownPath === undefined) continue;
      if (!path.endsWith(".ts")) {
        files.set(ownPath, source);
        continue;
      }

      const isWrapped = this.#entries.has(path) && ownerOf(path) !== STD;
      const linker = this.#linkerOf(name, ownPath);
      const { text, isProgram } = rewriteModule(parse(path, source), linker, isWrapped);
      if (isProgram) this.#programs.add(path);
      files.set(ownPath, name === STD ? text : this.#withOwnNames(text));
    }
  }

  #linkerOf(name: string, importer: string): Linker {
    return {
      module: (path) => {
        if (!this.#sources.has(path)) throw new Error(`${importer} needs the unpublished ${path}`);
        const ownPath = pathIn(name, path);
        if (ownPath === undefined) return this.#specifierOf(path);
        return relative(dirname(`/${importer}`), `/${ownPath}`).replace(/^(?!\.\.\/)/, "./");
      },
      asset: (path) => this.#sources.get(path),
      std: (specifier) => specifier.replace(/^@std\/[\w-]+/, (bare) => this.#config.imports[bare]!),
    };
  }

  /** Returns the public names of a file in its module's package. */
  #publicEntriesOf(path: string): string[] {
    return (this.#entries.get(path) ?? []).flatMap((entry) => publicEntry(entry, path) ?? []);
  }

  /**
   * Exports a file to the other packages, and returns its specifier. The version is exact, since the
   * packages share private code, and a program must not get two copies of the floor.
   */
  #specifierOf(path: string): string {
    const owner = ownerOf(path);
    if (owner === STD) throw new Error(`A module imports ${path}, which only ${STD} has`);
    const { name, version, exports } = this.#packages.get(owner)!;

    let entry = this.#publicEntriesOf(path)[0];
    if (entry === undefined) {
      entry = privateEntry(path);
      const file = `./${pathIn(owner, path)}`;
      if ((exports[entry] ??= file) !== file) throw new Error(`Two files of ${name} are ${entry}`);
    }
    return `jsr:${name}@${version}${entry.slice(1)}`;
  }

  /** Makes a text name the modules' packages; by default, in its comments. */
  #withOwnNames(text: string, pattern = NAMED_PATH): string {
    return text.replaceAll(pattern, (specifier, subpath) => {
      const path = join(this.#config.exports[`.${subpath}`] ?? "");
      const entry = publicEntry(`.${subpath}`, path);
      return entry === undefined ? specifier : `${SCOPE}/${ownerOf(path)}${entry.slice(1)}`;
    });
  }

  #addPublicEntries(name: string): void {
    const { exports, files } = this.#packages.get(name)!;
    const docs = new Map<string, string>();
    for (const path of this.#entries.keys()) {
      const entries = ownerOf(path) === name ? this.#publicEntriesOf(path) : [];
      if (entries.length === 0) continue;
      const doc = this.#withOwnNames(moduleDocOf(this.#read(path)));

      for (const entry of entries) {
        if (docs.has(entry)) throw new Error(`Two files of ${SCOPE}/${name} are ${entry}`);
        docs.set(entry, doc);
        exports[entry] = `./${pathIn(name, path)}`;
      }
    }
    const readme = name === INTERNAL
      ? INTERNAL_README
      : this.#readmeOf(name) + listOfEntries(name, docs);
    files.set("README.md", readme);
  }

  /**
   * Returns a module's README. In the repository it imports the clone as `@groundwork/std`, so that
   * its examples run.
   */
  #readmeOf(name: string): string {
    const page = withJsrCommands(
      this.#pageOf(`${folderOfPackage(name)}README.md`),
      `${SCOPE}/${name}`,
    );
    return this.#withOwnNames(page, ANY_PATH).replace(TITLE, `# ${SCOPE}/${name}`);
  }

  /**
   * Returns a page whose links lead to JSR: to a package, to an entry point's symbols, or to a
   * file.
   */
  #pageOf(page: string): string {
    return withAbsoluteLinks(page, this.#sources.get(page)!, (path) => {
      if (!this.#sources.has(path)) throw new Error(`${page} links to the unpublished ${path}`);
      const owner = ownerOf(path);
      const home = `https://jsr.io/${SCOPE}/${owner}`;
      if (path === `${folderOfPackage(owner)}README.md`) return home;

      const [entry] = this.#publicEntriesOf(path);
      if (entry !== undefined) return `${home}/doc${entry.slice(1)}`;
      return `${home}/${this.#config.version}/${pathIn(owner, path)}`;
    });
  }

  #addEntriesOfStd(entries: readonly string[], path: string): void {
    const { exports, files } = this.#packages.get(STD)!;
    for (const entry of entries) exports[entry] = `./${path}`;
    if (ownerOf(path) === STD) return;

    const specifier = this.#specifierOf(path);
    const names = exportsOf(path, this.#read);
    let text = moduleDocOf(this.#read(path));
    if (this.#programs.has(path)) {
      // By name, since a program has one more export in its module's package.
      text += reExport(names, specifier) + runAsMain(specifier);
    } else {
      text += `export * from "${specifier}";\n`;
      if (names.has("default")) text += `export { default } from "${specifier}";\n`;
    }
    for (const { library, server } of Object.values(ON_DEMAND)) {
      if (library !== path) continue;
      text +=
        "\n// A literal import, so that `deno cache` and `deno compile` include the server.\n";
      text += `void (() => import("${this.#specifierOf(server)}"));\n`;
    }
    files.set(path, text);
  }
}

/** Returns the packages, each after those that it imports. `sources` has the published files by path. */
export function divide(config: Config, sources: ReadonlyMap<string, string>): Package[] {
  return new Workspace(config, sources).build();
}
