/** Edits, runs and classifies the statements of a migration's text. */
import type { DriverConnection } from "../../driver.ts";
import { copyInOf } from "../../postgres/pool_driver.ts";
import { type ScriptStatement, splitStatements, statementsIn } from "../../sql_text/statements.ts";

/**
 * Replaces each statement of a script for which `edit` returns a text. The comments between the
 * statements and the data of a `COPY` stay.
 */
export function editStatements(
  script: string,
  dialect: string,
  edit: (statement: string) => string | undefined,
): string {
  // A comment before a statement may hold a copy of it.
  const endsInComment = (gap: string) => splitStatements(`${gap} x`, dialect).rest !== "x";

  let result = "";
  let offset = 0;
  for (const { text, data } of statementsIn(script, dialect)) {
    let start = script.indexOf(text, offset);
    while (start > offset && endsInComment(script.slice(offset, start))) {
      start = script.indexOf(text, start + 1);
    }
    const end = start + text.length;
    const next = data === undefined
      ? end
      : (script.indexOf("\n", end) + 1 || script.length) + data.length + "\\.".length;

    result += script.slice(offset, start) + (edit(text) ?? text) + script.slice(end, next);
    offset = next;
  }
  return result + script.slice(offset);
}

/** Runs one statement of a script, with its data. */
export async function runStatement(
  connection: DriverConnection,
  { text, data }: ScriptStatement,
): Promise<void> {
  const copy = data === undefined ? undefined : copyInOf(connection)?.(text);
  if (copy === undefined) return await connection.script(text);
  await ReadableStream.from([data!]).pipeTo(copy.writable);
}

const CONTROL = new RegExp(
  String.raw`^(?:(?<begin>BEGIN|START\s+TRANSACTION)\b[^]*|` +
    String.raw`(?:(?<commit>COMMIT|END)|ROLLBACK|ABORT)(?:\s+(?:WORK|TRANSACTION))?` +
    String.raw`(?:\s+AND\s+(?:NO\s+CHAIN|(?<chain>CHAIN)))?\s*;?\s*)$`,
  "i",
);
const COMMENTS = /--.*|\/\*[^]*?\*\//g;

/** A statement that begins or ends a transaction. */
export interface TransactionControl {
  readonly verb: "BEGIN" | "COMMIT" | "ROLLBACK";
  /** Whether it begins the next transaction at once. */
  readonly chains: boolean;
}

/** Reads a statement that begins or ends a transaction; `undefined` for any other. */
export function transactionControlOf(statement: string): TransactionControl | undefined {
  if (!/^(?:BEGIN|START|COMMIT|END|ROLLBACK|ABORT)\b/i.test(statement)) return undefined;
  const groups = CONTROL.exec(statement.replaceAll(COMMENTS, " "))?.groups;
  if (groups === undefined) return undefined;

  const verb = groups.begin ? "BEGIN" : groups.commit ? "COMMIT" : "ROLLBACK";
  return { verb, chains: groups.chain !== undefined };
}
