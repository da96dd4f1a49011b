/** The command line of pg_restore. */
import { openInput, type Process, type Program } from "../_process.ts";
import { Failure } from "../errors.ts";
import { loginOfOptions, mergeLogins, readDatabase } from "../postgres/login.ts";
import { type Entry, isOfDatabase, SESSION_TYPES } from "./archive.ts";
import { chooseByName, filterEntries, filterOf } from "./filter.ts";
import { load } from "./loader.ts";
import { openArchive, type StoredArchive } from "./open_archive.ts";
import { dumpProgram, openOutput, type OptionsOf, readFormat, readInteger } from "./program.ts";
import { scriptOf } from "./script.ts";
import { oneLine } from "./sql_text.ts";
import { restoreOptionsOf } from "./steps.ts";
import { batched, writeTo } from "./streams.ts";

type Options = OptionsOf<"pg_restore">;

/** Returns the table of contents, in the form that `--use-list` takes. */
function listOf(archive: StoredArchive, entries: readonly Entry[], options: Options): string {
  const { origin, format, version, compression } = archive;
  const facts = {
    dbname: origin.database,
    "TOC Entries": archive.entries.length,
    Compression: compression,
    "Dump Version": version,
    Format: format.toUpperCase(),
    "Dumped from database version": origin.serverVersion,
    "Dumped by pg_dump version": origin.writerVersion,
  };
  const time = origin.createdAt.toJSON()?.replace(/T(.*)\..*/, " $1 UTC");
  const head = [
    ";",
    `; Archive created at ${time}`,
    ...Object.entries(facts).map(([name, value]) => `;     ${name}: ${value}`),
    ...[";", ";", "; Selected TOC Entries:", ";"],
  ];

  const isListed = (entry: Entry) =>
    !SESSION_TYPES.includes(entry.type) && (options.has("create") || !isOfDatabase(entry));
  const lines = entries.filter(isListed).flatMap((entry) => {
    const { id, catalog, oid, type, schema = "-", name, owner = "", needs } = entry;
    const line = `${id}; ${catalog} ${oid} ${type} ${schema} ${name} ${owner}`;
    const showsNeeds = options.has("verbose") && needs.length > 0;
    return showsNeeds ? [line, `;\tdepends on: ${needs.join(" ")}`] : [line];
  });
  return [...head, ...lines].map((line) => `${oneLine(line)}\n`).join("");
}

/** Returns the IDs in a list, in its order. */
async function readList(process: Process, path: string, all: readonly Entry[]): Promise<number[]> {
  const known = new Set(all.map(({ id }) => id));
  const ids = new Set<number>();
  for await (const line of openInput(process, path).lines()) {
    const id = line.split(";", 1)[0]!.trim();
    if (id === "") continue;
    if (!known.has(Number(id))) throw new Failure(`error: the archive has no entry "${id}"`);
    ids.add(Number(id));
  }
  return [...ids];
}

/** The entries of the session and the database need not be listed. */
function inOrderOf(ids: readonly number[], entries: readonly Entry[]): Entry[] {
  const byId = new Map(entries.map((entry) => [entry.id, entry]));
  const listed = ids.flatMap((id) => byId.get(id) ?? []);
  const implied = entries.filter(({ type }) => type === "DATABASE" || SESSION_TYPES.includes(type));
  return [...new Set([...implied, ...listed])];
}

function refuseContradictions(options: Options): void {
  readInteger("jobs", options.get("jobs"), 1);
  if (readFormat(options.get("format") ?? "custom") === "plain") {
    throw new Failure("error: a dump in the plain format is run with psql");
  }
  if (options.has("create") && options.has("single-transaction")) {
    throw new Failure("error: --create does not go with --single-transaction");
  }
  if (!options.has("list") && options.has("dbname") === options.has("file")) {
    throw new Failure("error: give either -d with a database, or -f with a file for the script");
  }
}

export const pgRestore: Program = dumpProgram("pg_restore", "FILE", async (process, options) => {
  refuseContradictions(options);
  const filter = filterOf(options);
  const restoring = {
    ...restoreOptionsOf(options, filter.hasSchema),
    createsDatabase: options.has("create"),
    isAtomic: options.has("single-transaction"),
  };

  const stored = await openArchive(process, options.operands[0] ?? "-");
  const list = options.get("use-list");
  const named = new Set(chooseByName(stored.entries, options));
  const chosen = filterEntries(stored.entries, filter).filter((entry) => named.has(entry));
  const entries = list === undefined
    ? chosen
    : inOrderOf(await readList(process, list, stored.entries), chosen);
  const archive = { ...stored, entries };

  if (options.has("list")) {
    return await openOutput(process, options.get("file")).write(listOf(stored, entries, options));
  }
  if (options.has("file")) {
    const script = scriptOf(archive, restoring, options.get("restrict-key"));
    return await writeTo(openOutput(process, options.get("file")), batched(script));
  }

  const errors = await load(process, archive, {
    ...restoring,
    login: mergeLogins(loginOfOptions(options), readDatabase(options.get("dbname"))),
    role: options.get("role"),
    stopsAtError: options.has("exit-on-error") || restoring.isAtomic,
    skipsFailedTables: options.has("no-data-for-failed-tables"),
    isVerbose: options.has("verbose"),
  });
  // Scripts look for these words.
  if (errors > 0) throw new Failure(`warning: errors ignored on restore: ${errors}`);
});
