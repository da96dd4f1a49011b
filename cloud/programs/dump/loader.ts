/** Restores a dump into a server. */
import { quote } from "../../../orm/internal.ts";
import { Input } from "../_io.ts";
import type { Process } from "../_process.ts";
import { Failure } from "../errors.ts";
import { Connection, type Receiver, targetOf } from "../postgres/connection.ts";
import { Lines, PsqlLexer } from "../postgres/lexer.ts";
import type { Login } from "../postgres/login.ts";
import { formatMessage } from "../postgres/messages.ts";
import type { Archive, Entry } from "./archive.ts";
import { largeObjectStatements } from "./script.ts";
import type { Step } from "./session_state.ts";
import { type RestoreOptions, stepsOf } from "./steps.ts";
import { batched, type Chunks, damaged } from "./streams.ts";

/** The part of a failed statement that is shown. */
const MAX_SHOWN_LENGTH = 2_000;

export interface LoadOptions extends RestoreOptions {
  readonly login: Login;
  readonly role: string | undefined;
  readonly stopsAtError: boolean;
  /** Whether a table that could not be created gets no rows. */
  readonly skipsFailedTables: boolean;
  readonly isVerbose: boolean;
}

async function* statementsIn(script: Chunks): AsyncIterable<string> {
  const lexer = new PsqlLexer(new Lines(Input.from(script)), {
    variables: new Map(),
    capture: () => Promise.resolve(""),
    prompt: () => Promise.resolve(),
    echo: () => Promise.resolve(),
  });
  for (let step; (step = await lexer.next());) {
    if ("command" in step) throw damaged("there is a command of psql among its rows");
    yield step.sql;
  }
}

function describe({ type, schema, name }: Entry): string {
  return `${type} "${schema === undefined ? "" : `${schema}.`}${name}"`;
}

class Loader implements AsyncDisposable {
  errors = 0;
  readonly #process: Process;
  readonly #archive: Archive;
  readonly #options: LoadOptions;
  /** The IDs of the entries whose objects could not be created. */
  readonly #failed = new Set<number>();
  #connection: Connection | undefined;
  #announced: Entry | undefined;

  constructor(process: Process, archive: Archive, options: LoadOptions) {
    this.#process = process;
    this.#archive = archive;
    this.#options = options;
  }

  /** Returns the server's version. */
  async connect(changes: Login = {}): Promise<number> {
    const { login, role } = this.#options;
    await this[Symbol.asyncDispose]();
    const target = targetOf(this.#process, { ...login, ...changes });
    this.#connection = await Connection.open(this.#process, target);
    if (role !== undefined) await this.#connection.select(`SET ROLE ${quote(role)}`);
    return this.#connection.version;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _connection = this.#connection;
    this.#connection = undefined;
  }

  async run(step: Step): Promise<void> {
    if (step.kind === "comment") return;
    if (step.kind === "connect") return void await this.connect({ dbname: step.database });

    const { entry } = step;
    if (this.#options.isVerbose && entry !== undefined && entry !== this.#announced) {
      this.#announced = entry;
      await this.#say(describe(entry));
    }

    if (step.kind === "sql") {
      const hasSucceeded = await this.#send(step.text, entry);
      if (!hasSucceeded && step.text.startsWith("CREATE ") && entry) this.#failed.add(entry.id);
    } else if (step.kind === "rows") await this.#loadRows(step.entry);
    else {
      for await (const sql of largeObjectStatements(this.#archive, step.entry)) {
        // The transaction has failed, and so would all the rest.
        if (!await this.#send(sql, entry)) break;
      }
    }
  }

  async #loadRows(entry: Entry): Promise<void> {
    if (this.#options.skipsFailedTables && entry.needs.some((id) => this.#failed.has(id))) {
      return await this.#say(`warning: skipping ${describe(entry)}, whose table has failed`);
    }

    const rows = batched(this.#archive.rowsOf(entry));
    if (entry.copy !== undefined) await this.#send(entry.copy, entry, { copyIn: () => rows });
    else for await (const sql of statementsIn(rows)) await this.#send(sql, entry);
  }

  /** Returns whether the statements have succeeded. */
  async #send(sql: string, entry: Entry | undefined, receiver: Receiver = {}): Promise<boolean> {
    const error = await this.#connection!.query(sql, {
      ...receiver,
      notice: (fields) => this.#say(`warning: ${formatMessage(fields)}`),
    });
    if (error === undefined) return true;

    const subject = entry === undefined ? "" : `cannot restore ${describe(entry)}: `;
    const statement = sql.trim().slice(0, MAX_SHOWN_LENGTH);
    const message = `error: ${subject}${formatMessage(error, sql)}\nSTATEMENT:  ${statement}`;
    if (this.#options.stopsAtError) throw new Failure(message);
    this.errors++;
    await this.#say(message);
    return false;
  }

  #say(line: string): Promise<void> {
    return this.#process.stderr.write(`${this.#process.name}: ${line}\n`);
  }
}

/** Returns the number of statements that have failed. */
export async function load(
  process: Process,
  archive: Archive,
  options: LoadOptions,
): Promise<number> {
  await using loader = new Loader(process, archive, options);
  const version = await loader.connect();
  for (const step of stepsOf(archive.entries, options, version)) await loader.run(step);
  return loader.errors;
}
