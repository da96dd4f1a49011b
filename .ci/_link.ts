/**
 * Joins compiled modules into the chunks that `_chunks.ts` plans. Unlike a bundler it changes only the
 * names that collide, so classes keep theirs and `const` stays `const`, and it drops nothing, so the
 * unit tests can run against the result.
 *
 * A chunk begins with its imports and exports, one statement to a line, which `load_chunks.ts` reads.
 */
import { type Chunk, type Module, planChunks, resolveFrom } from "./_chunks.ts";
import { cached, relativeSpecifier } from "./_compile.ts";
import { type Import, type ModuleParts, takeApart } from "./_module_parts.ts";

/** A variable: `path#name` with the module that declares it, or `specifier#export` for `node:`. */
type Binding = `${string}#${string}`;

export interface Linked {
  /** The text of each file by its path. */
  files: Map<string, string>;
  /** Returns the same chunks with more exports, and a file for every module. */
  forTests(): Map<string, string>;
}

/** Ends the name of a function that returns the present value of an exported `let`. */
const GETTER = "$now";
/** A module may declare one of these in one scope, and mean the global in another. */
const GLOBALS: ReadonlySet<string> = new Set(Object.getOwnPropertyNames(globalThis));

function split(binding: Binding): [path: string, name: string] {
  return binding.split("#") as [string, string];
}

function listOf(pairs: Iterable<[string, string]>): string {
  return [...pairs].map(([from, to]) => from === to ? from : `${from} as ${to}`).join(", ");
}

/** Adds a getter for each exported variable that changes, since CommonJS copies what it imports. */
function withGetters(parts: ModuleParts): ModuleParts {
  const assigned = parts.assigned.filter((name) => parts.exports.some(([, one]) => one === name));
  const getters = assigned.map((name) => `\nconst \0v${name}${GETTER}\0 = () => \0v${name}\0;`);
  const own = [...parts.own, ...assigned.map((name) => name + GETTER)];
  return { ...parts, assigned, own, body: parts.body + getters.join("") };
}

class Linker {
  readonly #modules: ReadonlyMap<string, Module>;
  readonly #chunks: Chunk[];
  readonly #entries: ReadonlySet<string>;
  readonly #chunkOf = new Map<string, Chunk>();
  readonly #exports = new Map<Module, Map<string, Binding>>();
  /** For each chunk, the name in it of each variable that it declares or imports. */
  readonly #names = new Map<Chunk, Map<Binding, string>>();
  /** For each chunk, what it exports so far. */
  readonly #offers = new Map<Chunk, Map<string, Binding>>();

  constructor(modules: ReadonlyMap<string, Module>, exact: Iterable<string>) {
    const { chunks, entries } = planChunks(modules, exact);
    this.#modules = modules;
    this.#chunks = chunks;
    this.#entries = entries;
    for (const chunk of chunks) {
      for (const { path } of chunk.modules) this.#chunkOf.set(path, chunk);
    }
    for (const chunk of chunks) {
      this.#offers.set(chunk, new Map(chunk.host && this.#exportsOf(chunk.host)));
      this.#names.set(chunk, this.#chooseNames(chunk));
    }
  }

  #resolve(module: Module, [specifier, name]: Import): Binding {
    const path = resolveFrom(module, specifier);
    if (name === "*" || !specifier.startsWith(".")) return `${path}#${name}`;
    const target = this.#modules.get(path);
    const binding = target && this.#exportsOf(target).get(name);
    if (!binding) throw new Error(`Cannot link ${module.path}: ${path} does not export ${name}`);
    return binding;
  }

  #exportsOf(module: Module): Map<string, Binding> {
    if (this.#exports.has(module)) return this.#exports.get(module)!;
    const found = new Map<string, Binding>();
    this.#exports.set(module, found);
    const imports = new Map(module.imports);
    for (const [name, source] of module.exports) {
      const from = typeof source === "string" ? imports.get(source) : source;
      found.set(name, from ? this.#resolve(module, from) : `${module.path}#${source}`);
    }
    for (const specifier of module.stars) {
      const target = this.#modules.get(resolveFrom(module, specifier))!;
      for (const [name, binding] of this.#exportsOf(target)) {
        if (name !== "default" && !found.has(name)) found.set(name, binding);
      }
    }
    return found;
  }

  /** Maps the top-level names of a module to their variables, or to the getters of those. */
  #scopeOf(module: Module): Map<string, Binding> {
    const scope = new Map(module.own.map((name) => [name, `${module.path}#${name}` as Binding]));
    const seen = new Map<Binding, string>();
    for (const [local, from] of module.imports) {
      const binding = this.#resolve(module, from);
      const [path, name] = split(binding);
      const isInside = this.#chunkOf.get(path) === this.#chunkOf.get(module.path);
      const needsGetter = !isInside && this.#modules.get(path)?.assigned.includes(name);
      // All variables of one name are renamed alike, whatever their scope.
      const unsafe = seen.has(binding) ? [local, seen.get(binding)!] : needsGetter ? [local] : [];
      if (unsafe.some((one) => module.declared.includes(one))) {
        throw new Error(`Cannot link ${module.path}: rename the variable that shadows ${local}`);
      }
      if (isInside && name === "*") {
        throw new Error(
          `Cannot link ${module.path}: import by name from ${path}, which imports it`,
        );
      }
      seen.set(binding, local);
      scope.set(local, needsGetter ? `${binding}${GETTER}` : binding);
    }
    return scope;
  }

  #chooseNames({ modules, host }: Chunk): Map<Binding, string> {
    const taken = new Set<string>();
    const uses = new Map<Binding, [local: string, mentioned: Set<string>][]>();
    for (const module of modules) {
      const scope = this.#scopeOf(module);
      const declared = new Set(module.declared);
      const mentioned = new Set(module.mentioned);
      for (const name of mentioned) {
        if (!scope.has(name) && (!declared.has(name) || GLOBALS.has(name))) taken.add(name);
      }
      for (const [local, binding] of scope) {
        if (!uses.has(binding)) uses.set(binding, []);
        uses.get(binding)!.push([local, mentioned]);
      }
    }
    for (const [name, binding] of host ? this.#exportsOf(host) : []) {
      if (!uses.has(binding)) uses.set(binding, [[name, new Set()]]);
    }
    const names = new Map<Binding, string>();
    for (const [binding, users] of uses) {
      const [wanted] = users[0]!;
      const isFree = (name: string) =>
        !taken.has(name) && users.every(([local, all]) => local === name || !all.has(name));
      let name = wanted;
      for (let suffix = 2; !isFree(name); suffix++) name = `${wanted}$${suffix}`;
      taken.add(name);
      names.set(binding, name);
    }
    return names;
  }

  /** Returns the specifier and the name by which a file gets a variable, and has its chunk export it. */
  #request(importer: string, binding: Binding): Import {
    const [path, name] = split(binding);
    const chunk = this.#chunkOf.get(path);
    if (chunk === undefined) return [path, name];
    if (name === "*") return [relativeSpecifier(importer, path), name];
    const offers = this.#offers.get(chunk)!;
    let offered = offers.has(name) && offers.get(name) === binding
      ? name
      : offers.entries().find(([, one]) => one === binding)?.[0];
    if (offered === undefined) {
      offered = this.#names.get(chunk)!.get(binding)!;
      while (offers.has(offered)) offered += "$";
      offers.set(offered, binding);
    }
    return [relativeSpecifier(importer, chunk.path), offered];
  }

  /** Writes the imports of a file, which loads `dependencies` in their order. */
  #imports(path: string, dependencies: string[], names: Iterable<[Binding, string]>): string {
    const lists = new Map(dependencies.map((specifier) => [specifier, [] as [string, string][]]));
    for (const [binding, local] of names) {
      const [specifier, name] = this.#request(path, binding);
      lists.set(specifier, [...lists.get(specifier) ?? [], [name, local]]);
    }
    return [...lists].flatMap(([specifier, list]) => {
      const isWhole = ([name]: [string, string]) =>
        name === "*" || name === "default" && !specifier.startsWith(".");
      const clauses = list.filter(isWhole).map(([name, as]) => name === "*" ? `* as ${as}` : as);
      const named = list.filter((pair) => !isWhole(pair));
      if (named.length > 0 || clauses.length === 0) clauses.push(`{ ${listOf(named)} }`);
      return clauses.map((clause) => `import ${clause} from "${specifier}";\n`);
    }).join("");
  }

  #importsOfChunk(chunk: Chunk): string {
    const dependencies = chunk.modules
      .flatMap((module) => module.dependencies.map((specifier) => resolveFrom(module, specifier)))
      .filter((path) => this.#chunkOf.get(path) !== chunk)
      .map((path) => {
        const other = this.#chunkOf.get(path);
        return other ? relativeSpecifier(chunk.path, other.path) : path;
      });
    const foreign = [...this.#names.get(chunk)!]
      .filter(([binding]) => this.#chunkOf.get(split(binding)[0]) !== chunk);
    return this.#imports(chunk.path, dependencies, foreign);
  }

  #exportsOfChunk(chunk: Chunk): string {
    const names = this.#names.get(chunk)!;
    const offers = [...this.#offers.get(chunk)!];
    return `export { ${listOf(offers.map(([name, binding]) => [names.get(binding)!, name]))} };\n`;
  }

  #body(chunk: Chunk, module: Module): string {
    const scope = this.#scopeOf(module);
    const names = this.#names.get(chunk)!;
    const body = module.body.replaceAll(/\0(\w)([^\0]*)\0/g, (_, letter: string, text: string) => {
      if (letter === "p") {
        const path = relativeSpecifier(chunk.path, resolveFrom(module, text));
        return JSON.stringify(text.endsWith("/") ? `${path}/` : path);
      }
      const binding = scope.get(text)!;
      const call = binding.endsWith(GETTER) && !text.endsWith(GETTER) ? "()" : "";
      const name = names.get(binding)! + call;
      if (letter === "v") return name;
      if (letter === "s") return name === text ? text : `${text}: ${name}`;
      return name === text ? "" : letter === "c" ? `const ${name} = ` : ";";
    });
    return body === "" ? "" : `// ${module.path.replace(/js$/, "ts")}\n${body}\n`;
  }

  /** Writes a file that stands for a module of a chunk. */
  #facade(path: string): string {
    const exported = [...this.#exportsOf(this.#modules.get(path)!)];
    const locals = new Map(exported.map(([name, binding]) => [binding, `$${name}`]));
    const chunk = relativeSpecifier(path, this.#chunkOf.get(path)!.path);
    const list = listOf(exported.map(([name, binding]) => [locals.get(binding)!, name]));
    return `${this.#imports(path, [chunk], locals)}export { ${list} };\n`;
  }

  /** Writes the chunks, and a file for each of `paths` that is not one. */
  files(paths: Iterable<string> = this.#entries): Map<string, string> {
    const files = new Map<string, string>();
    for (const path of paths) {
      if (this.#chunkOf.get(path)!.path !== path) files.set(path, this.#facade(path));
    }
    // Only after all imports is it known what each chunk exports.
    for (const chunk of this.#chunks) files.set(chunk.path, this.#importsOfChunk(chunk));
    for (const chunk of this.#chunks) {
      const bodies = chunk.modules.map((module) => this.#body(chunk, module)).join("");
      files.set(chunk.path, files.get(chunk.path) + this.#exportsOfChunk(chunk) + bodies);
    }
    return files;
  }
}

/**
 * Links compiled modules, given by their paths. Each path in `exact` remains a file with just its own
 * exports. Those that a module imports on demand or makes a URL of remain files too.
 */
export function link(scripts: ReadonlyMap<string, string>, exact: Iterable<string>): Linked {
  const modules = new Map<string, Module>();
  for (const [path, code] of scripts) {
    try {
      const parts = JSON.parse(cached(["parts", code], () => JSON.stringify(takeApart(code))));
      modules.set(path, { ...withGetters(parts), path });
    } catch (error) {
      throw new Error(`Cannot link ${path}: ${(error as Error).message}`, { cause: error });
    }
  }
  const linker = new Linker(modules, exact);
  return { files: linker.files(), forTests: () => linker.files(modules.keys()) };
}
