/** The command line of pg_dump. */
import { quote } from "../../../orm/internal.ts";
import type { Process, Program } from "../_process.ts";
import { Failure } from "../errors.ts";
import { Connection, targetOf } from "../postgres/connection.ts";
import { loginOfOptions, mergeLogins, readDatabase } from "../postgres/login.ts";
import type { Archive } from "./archive.ts";
import type { DataOptions } from "./catalog/table_data.ts";
import { encodeCustom } from "./custom_format.ts";
import { writeDirectory } from "./file_formats.ts";
import { filterOf } from "./filter.ts";
import { dumpProgram, type Format, openOutput, readFormat, readInteger } from "./program.ts";
import { type ReadOptions, readServer } from "./read_server.ts";
import { restrictionOf, scriptOf } from "./script.ts";
import { beginSnapshot, type DumpOptions, openSource } from "./snapshot.ts";
import { type RestoreOptions, restoreOptionsOf } from "./steps.ts";
import { batched, compress, DEFAULT_LEVEL, writeTo } from "./streams.ts";

const MAX_LEVEL = 9;
const COMPRESSION = /^(?:gzip(?::(?:level=)?(?<level>.*))?|(?<number>-?\d+)|(?<none>none))$/;

function insertsOf(options: DumpOptions): DataOptions["inserts"] {
  const rows = readInteger("rows-per-insert", options.get("rows-per-insert"), 1);
  const namesColumns = options.has("column-inserts") || options.has("attribute-inserts");
  const ignoresConflicts = options.has("on-conflict-do-nothing");
  if (options.has("inserts") || namesColumns || rows !== undefined) {
    return { rowsPerStatement: rows ?? 1, namesColumns, ignoresConflicts };
  }
  if (!ignoresConflicts) return undefined;
  throw new Failure("error: --on-conflict-do-nothing needs --inserts or --column-inserts");
}

function levelOf(text: string | undefined, format: Format): number {
  if (text === undefined) return format === "plain" ? 0 : DEFAULT_LEVEL;
  const parts = COMPRESSION.exec(text)?.groups;
  if (!parts) throw new Failure(`error: --compress takes a level, gzip or none, and not "${text}"`);
  if (parts.none) return 0;
  return readInteger("compress", parts.level ?? parts.number, DEFAULT_LEVEL, MAX_LEVEL) ??
    DEFAULT_LEVEL;
}

/** Dumps databases with the same options. */
export class Dumper {
  readonly #process: Process;
  readonly #options: DumpOptions;
  readonly #reading: ReadOptions;
  readonly #restoring: RestoreOptions;

  /** @throws {Failure} If the options contradict each other. */
  constructor(process: Process, options: DumpOptions) {
    const filter = filterOf(options);
    restrictionOf(options.get("restrict-key"));
    this.#process = process;
    this.#options = options;
    this.#restoring = restoreOptionsOf(options, filter.hasSchema);
    this.#reading = {
      filter,
      inserts: insertsOf(options),
      usesRoots: options.has("load-via-partition-root"),
      usesDollars: !options.has("disable-dollar-quoting"),
      warn: (message) => this.#say(`warning: ${message}`),
    };
  }

  /** Begins a snapshot, from which the archive is read for as long as the connection is open. */
  async read(connection: Connection): Promise<Archive> {
    const source = await openSource(connection, this.#options);
    const scope = await beginSnapshot(source, this.#options);
    const archive = await readServer(source, scope, this.#reading);
    if (!this.#options.has("verbose")) return archive;

    const say = (line: string) => this.#say(line);
    await say(`the database "${archive.origin.database}" has ${archive.entries.length} entries`);
    return {
      ...archive,
      async *rowsOf(entry) {
        await say(`reading the rows of "${entry.schema}.${entry.name}"`);
        yield* archive.rowsOf(entry);
      },
    };
  }

  scriptOf(archive: Archive, changes: Partial<RestoreOptions>): AsyncIterable<string | Uint8Array> {
    const quoting = this.#options.has("quote-all-identifiers") && { quote };
    const options = { ...this.#restoring, ...quoting, ...changes };
    return scriptOf(archive, options, this.#options.get("restrict-key"));
  }

  #say(line: string): Promise<void> {
    return this.#process.stderr.write(`${this.#process.name}: ${line}\n`);
  }
}

export const pgDump: Program = dumpProgram("pg_dump", "DATABASE", async (process, options) => {
  const format = readFormat(options.get("format") ?? "plain");
  const level = levelOf(options.get("compress"), format);
  const path = options.get("file");
  readInteger("jobs", options.get("jobs"), 1);
  if (format === "tar") {
    throw new Failure("error: cannot write the tar format: use --format=custom");
  }
  if (format === "directory" && !path) throw new Failure("error: a directory needs --file");
  if (options.has("dbname") && options.operands.length > 0) {
    throw new Failure(`error: --dbname does not go with the argument "${options.operands[0]}"`);
  }

  const dumper = new Dumper(process, options);
  const database = readDatabase(options.get("dbname") ?? options.operands[0]);
  const target = targetOf(process, mergeLogins(loginOfOptions(options), database));
  await using connection = await Connection.open(process, target);
  const archive = await dumper.read(connection);

  // An earlier dump in that file is replaced only now that this one is known to be possible.
  if (format === "directory") return await writeDirectory(archive, process.files, path!, level);
  const output = openOutput(process, path);
  if (format === "custom") return await writeTo(output, batched(encodeCustom(archive, level)));
  const script = dumper.scriptOf(archive, { createsDatabase: options.has("create") });
  await writeTo(output, compress(batched(script), "gzip", level));
});
