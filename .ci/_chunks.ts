/**
 * Decides which modules of the npm package share a file. Modules are joined if the same entry points
 * need them, so that no program loads more code than it would from single files, and none twice.
 */
import { dirname, join, relative } from "@std/path/posix";
import type { ModuleParts } from "./_module_parts.ts";

export interface Module extends ModuleParts {
  path: string;
}

export interface Chunk {
  path: string;
  /** In the order of their evaluation. */
  modules: Module[];
  /** The module whose path and exports the chunk has. */
  host: Module | undefined;
}

export interface Plan {
  chunks: Chunk[];
  /** The paths that programs load, each of which must be a file. */
  entries: ReadonlySet<string>;
}

interface Group {
  modules: Module[];
  dependencies: Set<Group>;
  hasHost: boolean;
}

/** Small modules that are nearly always loaded together: 20 files take Node.js 15 ms. */
const TOGETHER = /^cloud\/services\/(?:\w+\/definition|catalog)\.js$/;

/** Returns the path of a relative specifier from the package's root, and any other as it is. */
export function resolveFrom(module: Module, specifier: string): string {
  return specifier.startsWith(".") ? join(dirname(module.path), specifier) : specifier;
}

/** Tarjan's algorithm: the modules that import each other, each set after all that it imports. */
function findCycles(roots: Module[], importsOf: (module: Module) => Module[]): Module[][] {
  const cycles: Module[][] = [];
  const lowest = new Map<Module, number>();
  const finished: Module[] = [];
  function visit(module: Module): number {
    if (lowest.has(module)) return lowest.get(module)!;
    const index = lowest.size;
    const start = finished.length;
    lowest.set(module, index);
    const low = Math.min(index, ...importsOf(module).map(visit));
    lowest.set(module, low);
    finished.push(module);
    if (low < index) return low;
    cycles.push(finished.splice(start));
    for (const member of cycles.at(-1)!) lowest.set(member, Infinity);
    return Infinity;
  }
  for (const root of roots) visit(root);
  return cycles;
}

function dependsOn(groups: Iterable<Group>, target: Group): boolean {
  const reached = new Set(groups);
  reached.delete(target);
  for (const group of reached) {
    if (group.dependencies.has(target)) return true;
    for (const dependency of group.dependencies) reached.add(dependency);
  }
  return false;
}

/** A chunk stays within a folder such as `orm/engine`, so that a stack trace names the system. */
function areaOf({ path }: Module): string {
  return dirname(path).split("/").slice(0, 2).join("/");
}

/** Names a chunk without a host after its largest module. */
function pathOf(modules: Module[]): string {
  const largest = modules.reduce((one, other) => other.body.length > one.body.length ? other : one);
  let folder = dirname(largest.path);
  while (folder !== "." && !modules.every(({ path }) => path.startsWith(`${folder}/`))) {
    folder = dirname(folder);
  }
  const name = relative(folder, largest.path).replaceAll("/", ".");
  return join(folder, name.replace(/js$/, "chunk.js"));
}

/**
 * Plans chunks that never import each other in a circle. A path in `exact` remains a file that
 * exports nothing but what its module exports.
 */
export function planChunks(modules: ReadonlyMap<string, Module>, exact: Iterable<string>): Plan {
  const find = (module: Module, specifiers: string[]) =>
    specifiers.flatMap((specifier) => modules.get(resolveFrom(module, specifier)) ?? []);
  const importsOf = (module: Module) => find(module, module.dependencies);
  const all = [...modules.values()];
  const namespaces = all.flatMap((module) =>
    [...module.imports, ...module.exports]
      .flatMap(([, from]) => Array.isArray(from) && from[1] === "*" ? find(module, [from[0]]) : [])
  );
  const alone = new Set([...[...exact].map((path) => modules.get(path)!), ...namespaces]);
  const imported = new Set(all.flatMap(importsOf));
  const entries = new Set([
    ...alone,
    ...all.flatMap((module) => find(module, module.paths)),
    ...all.filter((module) => !imported.has(module)),
  ]);
  const cycles = findCycles([...entries], importsOf);

  // A bit for each entry point that leads to the module.
  const users = new Map([...entries].map((module, index) => [module, 1n << BigInt(index)]));
  for (const cycle of cycles.toReversed()) {
    const bits = cycle.reduce((sum, module) => sum | (users.get(module) ?? 0n), 0n);
    for (const module of [...cycle, ...cycle.flatMap(importsOf)]) {
      users.set(module, bits | (users.get(module) ?? 0n));
    }
  }

  const groupOf = new Map<Module, Group>();
  const candidates = new Map<string, Group[]>();
  for (const cycle of cycles) {
    const first = cycle[0]!;
    const isAlone = cycle.some((module) => alone.has(module));
    const usedBy = TOGETHER.test(first.path) ? "" : users.get(first)!.toString(32);
    const key = isAlone ? first.path : `${areaOf(first)} ${usedBy}`;
    const hasHost = cycle.some((module) => module.needsOwnPath || entries.has(module));
    const needed = cycle.flatMap(importsOf).flatMap((module) => groupOf.get(module) ?? []);
    const similar = candidates.get(key) ?? [];
    let group = similar.find((one) => !(hasHost && one.hasHost) && !dependsOn(needed, one));
    if (group === undefined) {
      group = { modules: [], dependencies: new Set(), hasHost };
      candidates.set(key, [...similar, group]);
    }
    group.modules.push(...cycle);
    group.hasHost ||= hasHost;
    for (const other of needed) if (other !== group) group.dependencies.add(other);
    for (const module of cycle) groupOf.set(module, group);
  }

  const chunks = [...new Set(groupOf.values())].map(({ modules }): Chunk => {
    const [anchored, second] = modules.filter(({ needsOwnPath }) => needsOwnPath);
    if (second !== undefined) {
      throw new Error(
        `Cannot link ${anchored!.path} and ${second.path}: ` +
          "they import each other, and both use import.meta",
      );
    }
    const host = anchored ??
      modules.find((module) => modules.length === 1 || entries.has(module) && !alone.has(module));
    return { path: host?.path ?? pathOf(modules), modules, host };
  });
  return { chunks, entries: new Set([...entries].map(({ path }) => path)) };
}
