/**
 * The command line of the PostgreSQL server: serves a database, runs a shell on it, and repairs it.
 *
 * @module
 */
import { readSize, UsageError } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import type { Command, Given, Group, Options } from "../../_internal/cli/commands.ts";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { readLog, readServerFlags, serverFlags } from "../../_internal/cli/server_options.ts";
import { type Log, logEntry } from "../../_internal/log.ts";
import { startOnFreePort } from "../../_internal/net/free_port.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import { printable } from "../../orm/internal.ts";
import { HISTORY_HELP, runInput, talk, withErrorCodes } from "../../orm/shell/internal.ts";
import type { Engine } from "./mod.ts";

const POSTGRES_PORT = 5432;

const databaseCommand = withErrorCodes((error) => error.message);

const ENGINE_OPTIONS = {
  "--data <folder>": "The data folder. [default: in memory]",
  "--folder <folder>...": "Let foreign tables and COPY read the files under this folder.",
  "--locale <name>": "The order of text, such as en_US.UTF-8. [default: C]",
  "--pg-version <major>": "The version of PostgreSQL, from 13 to 18. [default: 15]",
  "--setting <name=value>...": "Like postgres -c, such as wal_level=logical.",
  "--max-query-bytes <size>": "The memory of one statement. [default: 12.5 % of the heap]",
  "--max-database-bytes <size>": "The memory of one database. [default: 70 % of the heap]",
  "--cache-bytes <size>": "The memory for the rows of a data folder. [default: 128 MiB]",
} as const;

/** The data folder: `--data`, or the only word. */
function folderOf({ text, words }: Given<{ "--data <folder>": string }>): string | undefined {
  if (text.data && words.length > 0) throw new UsageError(`Unexpected argument "${words[0]}".`);
  return text.data ?? words[0];
}

/** The engine is imported only when it is needed: help and `pg_dump` start faster without it. */
async function openEngine(given: Given<typeof ENGINE_OPTIONS>, log: Log): Promise<Engine> {
  const { text, lists } = given;
  const limit = (name: "max-query-bytes" | "max-database-bytes" | "cache-bytes") => {
    const bytes = readSize(name, text[name]);
    if (bytes === 0) throw new UsageError(`--${name} must be above 0.`);
    return bytes;
  };
  const version = text["pg-version"];
  if (version !== undefined && !/^1[3-8]$/.test(version)) {
    throw new UsageError("--pg-version must be a major version from 13 to 18.");
  }
  const maxQueryBytes = limit("max-query-bytes");
  const maxDatabaseBytes = limit("max-database-bytes");
  const cacheBytes = limit("cache-bytes");
  const settings = Object.fromEntries(lists.setting.map((setting) => {
    const { name, value } = /^(?<name>[^=]+)=(?<value>.*)$/s.exec(setting)?.groups ?? {};
    if (name === undefined) throw new UsageError(`--setting takes name=value, not "${setting}".`);
    return [name, value!];
  }));
  const { Engine } = await import("./mod.ts");
  return await Engine.open(folderOf(given), {
    settings,
    readableFolders: lists.folder,
    log,
    ...text.locale !== undefined && { locale: text.locale },
    ...version !== undefined && { version: Number(version) },
    ...maxQueryBytes && { maxQueryBytes },
    ...maxDatabaseBytes && { maxDatabaseBytes },
    ...cacheBytes && { cacheBytes },
  });
}

/** PostgreSQL's own client programs are in a module that this one may not import; `groundwork` runs them. */
function dumpCommand(
  name: string,
  definition: Pick<Command<void>, "summary" | "usage" | "examples"> & { options: Options },
): Command<void> {
  return {
    ...definition,
    options: {
      "-h, --host <host>": "The server. [default: $PGHOST, or this machine]",
      "-p, --port <port>": "Its port. [default: $PGPORT, or 5432]",
      "-U, --username <name>": "The role. [default: $PGUSER, or your name]",
      "-d, --dbname <name>": "A database, or a URL.",
      ...definition.options,
    },
    details: `It takes the options of PostgreSQL's ${name}, and -? lists them all.
The password comes from the URL, $PGPASSWORD or ~/.pgpass.`,
    isRaw: true,
    run() {
      throw new UsageError(`Run "${commandLine(`postgres ${name}`)}" instead.`);
    },
  };
}

/**
 * The table of the commands.
 *
 * @ignore
 */
export const COMMANDS: Group<void> = {
  name: "postgres",
  summary: "Serve, query, dump and repair a PostgreSQL-compatible database.",
  fallback: "shell",
  commands: {
    serve: databaseCommand({
      summary: "Serve the database to PostgreSQL clients.",
      words: [0, 1],
      options: {
        ...serverFlags(POSTGRES_PORT),
        "--password-file <file>": "The password of the role postgres. " +
          "[default: $POSTGRES_PASSWORD, or a random one that is printed]",
        "--password <text>": null,
        "--tls-ca <file>": "The authority of clients' certificates.",
        "--socket-dir <folder>": "Also listen on a Unix socket in this folder.",
        "--hba <file>": "Who may log in and how, as in pg_hba.conf.",
        ...ENGINE_OPTIONS,
      },
      details: "If the default port is taken, the next free one is used.",
      examples: ["--data db"],
      async run(given) {
        const { text } = given;
        const read = (path: string) => decodeText(Deno.readFileSync(path), path);
        const { port, dataDir: _, tls, ...common } = readServerFlags(text, console.error);
        if (text["tls-ca"] && !tls) {
          throw new UsageError("--tls-ca needs --tls-cert and --tls-key.");
        }
        if (text.password && common.password) {
          throw new UsageError("Give --password-file or --password, not both.");
        }
        const password = common.password ?? text.password ?? Deno.env.get("POSTGRES_PASSWORD");
        const options = {
          ...common,
          ...password !== undefined && { password },
          ...text["socket-dir"] && { socketDirectory: text["socket-dir"] },
          ...text.hba && { hba: read(text.hba) },
          ...tls && { tls: { ...tls, ...text["tls-ca"] && { ca: read(text["tls-ca"]) } } },
        };
        await using engine = await openEngine(given, common.log);
        const { EngineServer } = await import("./mod.ts");
        const start = (port: number) => EngineServer.start({ ...options, engine, port });
        const onTaken = (port: number) =>
          common.log(logEntry("warn", "the port is taken; trying the next", { port }));
        await using server = await (port !== undefined
          ? start(port)
          : startOnFreePort(POSTGRES_PORT, start, { onTaken }));
        const { warmUpBeside } = await import("./internal.ts");
        await using _warming = warmUpBeside({}, (message) =>
          common.log(logEntry("warn", message, {})));
        const stopped = Promise.withResolvers();
        using _signals = onStopSignal(stopped.resolve);
        console.log(`Listening on ${password ? server.url.replace(/:[^:]*@/, "@") : server.url}`);
        await stopped.promise;
      },
    }),
    shell: databaseCommand({
      summary: "Run statements from standard input or at a prompt, without a server.",
      usage: "[FOLDER]",
      words: [0, 1],
      options: {
        ...ENGINE_OPTIONS,
        "--json": "Print only rows, as JSON.",
        "--csv": "Print only rows, as CSV.",
      },
      details: HISTORY_HELP,
      examples: ["--data db", "--data db --json"],
      async run(given) {
        const { json, csv } = given.flags;
        if (json && csv) throw new UsageError("Give either --json or --csv");
        await using engine = await openEngine(given, readLog("text", console.error));
        const { EngineShell } = await import("./shell/internal.ts");
        const format = json ? "json" : csv ? "csv" : "table";
        await using session = new EngineShell(engine, format, console);
        if (format === "table") {
          console.log(`groundwork postgres, with the data in ${folderOf(given) ?? "memory"}`);
          console.log('Type "help" for commands, "exit" to quit.\n');
        }
        return await (Deno.stdin.isTerminal() ? talk(session, "> ", "  ") : runInput(session));
      },
    }),
    pg_dump: dumpCommand("pg_dump", {
      summary: "Save a database of a running server as SQL, or as an archive for pg_restore.",
      usage: "[DATABASE]",
      options: {
        "-f, --file <file>": "The output. [default: standard output]",
        "-F, --format <form>": "plain, custom or directory. [default: plain]",
        "-s, --schema-only": "Leave out the rows.",
        "-a, --data-only": "Save only the rows.",
        "-t, --table <pattern>...": "Save only these tables.",
      },
      examples: ["-U app shop", "-Fc -f shop.dump postgres://app:secret@127.0.0.1:5432/shop"],
    }),
    pg_dumpall: dumpCommand("pg_dumpall", {
      summary: "Save the roles and all databases of a running server as SQL.",
      options: {
        "-f, --file <file>": "The output. [default: standard output]",
        "-g, --globals-only": "Save only the roles.",
      },
      examples: ["-U postgres -f all.sql"],
    }),
    pg_restore: dumpCommand("pg_restore", {
      summary: "Load an archive of pg_dump into a running server.",
      usage: "[FILE]",
      options: {
        "-c, --clean": "Drop the objects first.",
        "-O, --no-owner": "Let the role that restores own all objects.",
        "-1, --single-transaction": "Restore all or nothing.",
        "-l, --list": "Print the table of contents instead.",
      },
      examples: ["-U app -d shop shop.dump"],
    }),
    repair: databaseCommand({
      summary: "Save what can be read of a damaged folder.",
      usage: "[FOLDER]",
      words: [0, 1],
      options: { "--data <folder>": "The data folder." },
      examples: ["db"],
      async run(given) {
        const folder = folderOf(given);
        if (folder === undefined) throw new UsageError("The folder is missing.");
        const { Engine } = await import("./mod.ts");
        for (const message of await Engine.repair(folder)) console.log(printable(message));
        console.log(
          "The folder opens again. Check it for rows that are missing, or were deleted before.",
        );
      },
    }),
  },
};

/** Runs the command line; returns the exit code: 0, 1 for a failure, 2 for a wrong command line. */
export function runProgram(args: readonly string[]): Promise<number> {
  return runCommands(COMMANDS, args, undefined);
}

if (import.meta.main) Deno.exit(await runProgram(Deno.args));
