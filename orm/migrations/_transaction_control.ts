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
