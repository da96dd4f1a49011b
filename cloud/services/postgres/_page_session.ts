/** The session that a tab of the console keeps, and results as the page takes them. */
import type { Engine } from "../../../servers/postgres/mod.ts";
import {
  DatabaseError,
  type PostgresConnection,
  type QueryResult,
  type ServerFields,
} from "../../../orm/postgres/mod.ts";
import type {
  RunLimits,
  SqlSession,
  Statement,
  StatementResult,
} from "../../console/database_view.ts";
import { jsonCell, numberCell, timeCell } from "../../console/cells.ts";
import { describePlan, EXPLAIN } from "./_page_plan.ts";
import { connectTo } from "./_session.ts";

/** The types that a download keeps, by OID. Others stay text. */
const READERS = new Map<number, (text: string) => unknown>([
  [16, (text) => text === "t"],
  [20, BigInt],
  [21, Number],
  [23, Number],
  [114, jsonCell],
  [700, numberCell],
  [701, numberCell],
  [1082, timeCell],
  [1114, timeCell],
  [1700, numberCell],
  [3802, jsonCell],
]);
const SAVEPOINT = "groundwork_console";
const COPY_STREAM = /^copy\b[^]*\b(?:from\s+stdin|to\s+stdout)\b/i;

/** Runs a text, and returns the result of each of its statements. */
export async function queryAll(
  connection: PostgresConnection,
  text: string,
  signal?: AbortSignal,
): Promise<StatementResult[]> {
  const results: unknown = await connection.script(text, {
    asArray: true,
    ...signal && { signal },
  });
  return (results as QueryResult<(string | null)[]>[]).map(
    ({ fields, rows, rowCount, command }) => {
      const readers = fields.map(({ type }) => READERS.get(type) ?? String);
      return {
        columns: fields.map(({ name }) => name),
        rows: rows.map((row) => row.map((text, i) => text === null ? null : readers[i]!(text))),
        changes: rowCount,
        isCut: false,
        command,
      };
    },
  );
}

/** Takes a result of a connection that reads one row more than is wanted. */
export function cutTo(maxRows: number, result: StatementResult): StatementResult {
  return { ...result, rows: result.rows.slice(0, maxRows), isCut: result.rows.length > maxRows };
}

export function formatNotice({ severity, message, detail, hint }: ServerFields): string {
  return [`${severity}: ${message}`, detail && `DETAIL: ${detail}`, hint && `HINT: ${hint}`]
    .filter(Boolean).join("\n");
}

const NO_ROWS: StatementResult = { columns: [], rows: [], changes: 0, isCut: false };

export class EngineSession implements SqlSession {
  #connection!: PostgresConnection;
  #maxRows = Infinity;
  #onNotice: ((notice: string) => void) | undefined;
  #run = new AbortController();

  static async open(
    engine: Engine,
    login: { user: string; database: string },
  ): Promise<EngineSession> {
    const session = new EngineSession();
    const report = (notice: ServerFields) => session.#onNotice?.(formatNotice(notice));
    session.#connection = await connectTo(engine, login, () => session.#maxRows + 1, report);
    await session.#connection.script("SET application_name = 'groundwork console'");
    return session;
  }

  get transaction(): SqlSession["transaction"] {
    return this.#connection.transactionStatus;
  }

  get isClosed(): boolean {
    return this.#connection.closed;
  }

  beginRun(): AbortSignal {
    this.#run = new AbortController();
    return this.#run.signal;
  }

  async run(
    { text, data }: Statement,
    { maxRows, readOnly }: RunLimits,
    onNotice?: (notice: string) => void,
  ): Promise<StatementResult> {
    this.#maxRows = maxRows;
    this.#onNotice = onNotice;
    if (data === undefined && COPY_STREAM.test(text)) {
      throw new DatabaseError(
        "bad_query",
        "COPY has no file here: use the Import tab or a download",
      );
    }
    if (data !== undefined && !readOnly) {
      const copy = this.#connection.copyIn(text);
      await ReadableStream.from([data]).pipeTo(copy.writable);
      return { ...NO_ROWS, changes: await copy.rowCount };
    }

    const results = readOnly
      ? await this.#tryOut(`SET LOCAL transaction_read_only = on`, text)
      : await queryAll(this.#connection, text);
    return cutTo(maxRows, results.at(-1) ?? NO_ROWS);
  }

  async explain(statement: string): Promise<object> {
    const [result] = await this.#tryOut("", `${EXPLAIN} ${statement}`);
    return describePlan(String(result!.rows[0]), "The statement ran and was rolled back.");
  }

  /** Runs a statement, and undoes it. A transaction that is open stays as it was. */
  async #tryOut(preparation: string, statement: string): Promise<StatementResult[]> {
    if (/^(?:begin|start|commit|end|rollback|abort|release|prepare)\b/i.test(statement)) return [];
    const [begin, undo] = this.transaction === "idle"
      ? ["BEGIN", "ROLLBACK"]
      : [`SAVEPOINT ${SAVEPOINT}`, `ROLLBACK TO ${SAVEPOINT}; RELEASE ${SAVEPOINT}`];
    await this.#connection.script(`${begin}; ${preparation}`);
    try {
      return await queryAll(this.#connection, statement);
    } finally {
      if (!this.isClosed) await this.#connection.script(undo);
    }
  }

  async cancel(): Promise<void> {
    this.#run.abort();
    if (this.#connection.pending > 0) await this.#connection.cancel();
  }

  close(): void {
    // A statement that runs would keep its locks until it ends.
    this.cancel().catch(() => {}).finally(() => this.#connection.destroy());
  }
}
