import { DatabaseError } from "../errors.ts";
import { statementsIn } from "../sql_text/statements.ts";

const CONTROL = /^(?:BEGIN|COMMIT|END|ROLLBACK(?!\s+(?:TRANSACTION\s+)?TO\b))\b/i;

/** Refuses a script that leaves its transaction open, which the end of the call would roll back. */
export function refuseOpenScript(script: string): void {
  if (!/\bBEGIN\b/i.test(script)) return;

  const last = statementsIn(script, "sqlite").findLast(({ text }) => CONTROL.test(text));
  if (last === undefined || !/^BEGIN/i.test(last.text)) return;
  throw new DatabaseError(
    "bad_query",
    "Cannot leave a transaction open in a script, where it would end with this call: " +
      "add COMMIT, or use db.transaction()",
  );
}
