/** Runs an init script as `psql -v ON_ERROR_STOP=1 -f FILE` does. */
import { existsSync, readFileSync } from "node:fs";
import zlib from "node:zlib";
import { decodeText } from "../../../_internal/decode_text.ts";
import {
  Input,
  Lines,
  LoginError,
  Output,
  type Process,
  type PsqlHost,
  type Report,
  runPsqlScript,
  Session,
  spawn,
} from "../../programs/internal.ts";
import type { InitContainer } from "./_init_container.ts";
import { lineOf, reasonOf, ScriptError, StatementError } from "./_script.ts";

/** Where the scripts' output and their warnings go. */
export interface ScriptOutput {
  print(line: string): void;
  warn(line: string): void;
}

/** The surroundings of a script of SQL. */
export interface PsqlOptions extends ScriptOutput {
  readonly container: InitContainer;
  readonly login: { readonly user: string; readonly dbname: string };
  /** Returns the path on this machine of a file that the script `from` names. */
  locate(path: string, from: string): string;
}

function readScript(path: string): Input {
  if (!existsSync(path)) throw new Error(`there is no file ${path}`);
  let bytes: Uint8Array = readFileSync(path);
  if (path.endsWith(".gz")) bytes = zlib.gunzipSync(bytes);
  else if (path.endsWith(".zst") && zlib.zstdDecompressSync) bytes = zlib.zstdDecompressSync(bytes);
  else if (/\.(?:xz|zst)$/.test(path)) throw new Error("unpack it, or compress it with gzip");
  const text = decodeText(bytes, path);
  // With only CR between its lines, a file's first comment would reach to its end.
  return Input.of(text.includes("\n") ? text : text.replaceAll("\r", "\n"));
}

/** Returns the file and the line of an error. Unlike psql, it names the line within a statement or its data. */
function placeOf({ source, dataStart }: Session, { fields, statement }: Partial<Report>): string {
  const row = /^COPY .*, line (\d+)/.exec(fields?.where ?? "")?.[1];
  if (row !== undefined && dataStart) {
    return `${dataStart.name}:${dataStart.line + Number(row) - 1}`;
  }
  const line = statement?.lines[lineOf(statement.sql, 0, { fields })];
  return `${source.name}:${line ?? source.lines.number}`;
}

function hostOf(script: string, { container, locate, print, warn }: PsqlOptions): PsqlHost {
  return {
    isSilent: true,
    open(path, { source }) {
      const name = locate(path, source.name!);
      return { name, input: readScript(name) };
    },
    async runShell(command, process) {
      const problem = container.findUnsupported(script, command);
      if (problem === undefined) return await process.spawn(["bash", "-c", command], process);
      await process.stdout.write(await container.runOnMachine(problem, command));
      return 0;
    },
    report(report, session) {
      const { level, text, fields } = report;
      if (level === "server notice") {
        return print(fields ? `${fields.severity}: ${fields.message}` : text);
      }
      const error = fields ? new StatementError(fields) : new Error(text);
      const place = placeOf(session, report);
      if (level !== "harmless error" && session.isOn("ON_ERROR_STOP")) {
        throw new ScriptError(place, error);
      }
      warn(`${place}: ${reasonOf(error)}`);
    },
    // psql rolls it back without a word.
    leave({ connection, source }) {
      if (connection.status === "I") return;
      warn(`${source.name}: it begins a transaction and does not commit it`);
    },
  };
}

/**
 * Runs a file of SQL, which may be compressed, one statement at a time.
 *
 * @throws {ScriptError} At the first error, with its file and line.
 */
export async function runPsql(path: string, options: PsqlOptions): Promise<void> {
  const output = new Output((bytes) =>
    options.print(new TextDecoder().decode(bytes).replace(/\n$/, ""))
  );
  const surroundings = options.container.surroundingsOf(path, output, output);
  const process: Process = {
    ...surroundings,
    name: "psql",
    args: [],
    spawn: (argv, changes) => spawn(argv, { ...surroundings, ...changes }),
  };
  await using session = new Session(process, hostOf(path, options));
  session.variables.set("ON_ERROR_STOP", "1").set("QUIET", "on");
  try {
    await session.connect({ host: "/var/run/postgresql", ...options.login });
    session.source = { name: path, lines: new Lines(readScript(path)) };
    await runPsqlScript(session, session.source);
    session.host.leave!(session);
  } catch (error) {
    if (error instanceof ScriptError) throw error;
    const fields = error instanceof LoginError ? error.fields : undefined;
    const place = session.source.name === undefined ? path : placeOf(session, {});
    throw new ScriptError(place, fields ? new StatementError(fields) : error);
  }
}
