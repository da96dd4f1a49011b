/**
 * Counts the files that `deno cache` downloads from JSR for each export of `@groundwork/std`.
 *
 * `deno task downloads [EXPORT...]` prints the counts. With `--record`, it writes those of new and
 * of smaller exports to `downloads.json`. It raises a count only if the export is named.
 */
import { dirname, join } from "@std/path/posix";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { ON_DEMAND, ON_DEMAND_BY_URL } from "../build/jsr_packages.ts";
import { importsOf } from "../_imports.ts";
import { readConfig, ROOT } from "../_project.ts";

/** The number of files for each export, such as `web/app`. */
export type Counts = Record<string, number>;

const RECORD = new URL("./downloads.json", import.meta.url);
const MAX_GROWTH_PERCENT = 10;
const COMMENT_LINE = /^\s*(?:\/?\*|\/\/).*$/gm;
const MODULE_URL = /(?:new URL|import\.meta\.resolve)\(\s*"(?<specifier>\.[^"]+\.ts)"/g;

const namedModules = new Map<string, string[]>();

/** Lists the modules that a file imports, also for their types alone, or names by a URL. */
function modulesNamedBy(file: string): string[] {
  return getOrInsert(namedModules, file, () => {
    const source = Deno.readTextFileSync(join(ROOT, file));
    const urls = [...source.replaceAll(COMMENT_LINE, "").matchAll(MODULE_URL)]
      .map((match) => match.groups!["specifier"]!);
    return [...importsOf(source), ...urls]
      .filter((specifier) => specifier.startsWith("."))
      .map((specifier) => join(dirname(file), specifier));
  });
}

/** Lists the files that Deno downloads with some files of the modules' own packages. */
export function filesOf(...entries: string[]): Set<string> {
  const files = new Set(entries);
  for (const file of files) {
    const onDemand = ON_DEMAND[file]?.server ?? ON_DEMAND_BY_URL[file];
    for (const target of modulesNamedBy(file)) {
      if (target !== onDemand) files.add(target);
    }
  }
  return files;
}

/** Returns the files of each export. In `@groundwork/std`, some libraries bring their servers. */
export function downloads(): Map<string, Set<string>> {
  return new Map(
    Object.entries(readConfig().exports).map(([name, path]) => {
      const entry = join(path);
      const servers = Object.values(ON_DEMAND)
        .filter(({ library }) => library === entry)
        .map(({ server }) => server);
      return [join(name), filesOf(entry, ...servers)];
    }),
  );
}

export function countDownloads(): Counts {
  return Object.fromEntries([...downloads()].map(([name, files]) => [name, files.size]));
}

export function readRecord(): Counts {
  return JSON.parse(Deno.readTextFileSync(RECORD));
}

/** Describes each export that has grown by a tenth, or that the record lacks. */
export function problemsOf(counts: Counts, recorded: Counts): string[] {
  return Object.entries(counts).flatMap(([name, count]) => {
    const before = recorded[name];
    if (before === undefined) return `${name} has no count: run \`deno task downloads --record\``;
    if ((count - before) * 100 < before * MAX_GROWTH_PERCENT) return [];
    return `${name} has grown from ${before} to ${count} files`;
  });
}

/** Returns the next record, in which only the counts of `mayGrow` can be higher. */
export function nextRecord(counts: Counts, recorded: Counts, mayGrow: readonly string[]): Counts {
  const entries = Object.entries(counts).map(([name, count]) => {
    const limit = mayGrow.includes(name) ? count : recorded[name] ?? count;
    return [name, Math.min(count, limit)];
  });
  return Object.fromEntries(entries);
}

function main(args: string[]): void {
  const counts = countDownloads();
  const named = args.filter((argument) => argument !== "--record");
  const unknown = named.find((name) => !Object.hasOwn(counts, name));
  if (unknown !== undefined) throw new Error(`deno.json does not export ${unknown}`);

  if (args.includes("--record")) {
    const record = nextRecord(counts, readRecord(), named);
    return Deno.writeTextFileSync(RECORD, `${JSON.stringify(record, null, 2)}\n`);
  }
  for (const name of named.length > 0 ? named : Object.keys(counts)) {
    console.log(`${String(counts[name]).padStart(5)}  ${name}`);
  }
}

if (import.meta.main) main(Deno.args);
