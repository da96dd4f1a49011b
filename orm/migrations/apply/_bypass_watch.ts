/**
 * No transaction commits while the catalog shows a new bypass that lacks consent. It stays open for
 * the statements that follow, and is rolled back if the bypass is still there when the run ends.
 *
 * @module
 */
import {
  beyond,
  type Bypass,
  findBypasses,
  isDeclared,
  isRevocable,
  keyOf,
  lossOf,
  WHOLE,
} from "../check/bypasses.ts";
import { readLocalSettings, restoreLocally } from "./_session_settings.ts";
import { statementsOf } from "../_step.ts";
import { type Consent, LossError, refusedLosses } from "../text/losses.ts";
import { read } from "../schema_diff.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";
import { qualified, quote } from "../../sql_text/sql_tokens.ts";

const CHANGES_OWNER = /\b(?:OWNER\s+TO|REASSIGN\s+OWNED)\b/i;
const RUNS_CODE = /(?:^|;)\s*(?:DO|CALL|SELECT)\b/im;

const CREATES_TEMPORARY = /^(?:DO\b|CREATE\s+(?:\w+\s+)?TEMP)/i;
const ON_COMMIT = new RegExp(
  String.raw`\bTEMP(?:ORARY)?\s+TABLE\s+(?:IF\s+NOT\s+EXISTS\s+)?(?:pg_temp\.)?` +
    String
      .raw`(?<name>"(?:[^"]|"")+"|[\p{L}_][\p{L}\w$]*)[^;]*?\bON\s+COMMIT\s+(?<action>DROP|DELETE)\b`,
  "giu",
);

const BASELINE_VERSION = 1;

const INITIALLY_IMMEDIATE = `SELECT DISTINCT quote_ident(nspname) || '.' || quote_ident(conname)
  FROM pg_constraint JOIN pg_namespace n ON n.oid = connamespace
  WHERE condeferrable AND NOT condeferred AND has_schema_privilege(n.oid, 'USAGE')`;

const OWNER_AND_ROLE = `SELECT relowner::regrole::text, current_setting('role')
  FROM pg_class WHERE oid = to_regclass($1)`;

/** The circumstances of the statements that are about to run. */
export interface BypassContext {
  /** The migration's name; none for a push. */
  readonly migration: string | undefined;
  readonly text: string;
  /** The keys of the views that their models let cross tenants. */
  readonly declared: readonly string[];
  readonly consent: Consent;
  readonly isDryRun: boolean;
}

/** Carries out the `ON COMMIT` clauses of some statements. The catalog does not record them. */
async function endTemporaryTables(
  connection: DriverConnection,
  statements: readonly string[],
): Promise<void> {
  const tables = statements.filter((statement) => CREATES_TEMPORARY.test(statement))
    .flatMap((statement) => [...statement.matchAll(ON_COMMIT)]);
  for (const { name, action } of tables.map(({ groups }) => groups!)) {
    const table = `pg_temp.${name}`;
    const verb = /DROP/i.test(action!) ? "DROP TABLE" : "TRUNCATE";
    // The migration may have taken another role since.
    for (const [owner, role] of await read(connection, OWNER_AND_ROLE, table)) {
      await connection.script(`SET LOCAL ROLE ${owner}; ${verb} ${table} CASCADE`);
      await restoreLocally(connection, new Map([["role", role as string]]));
    }
  }
}

/** Undoes `SET CONSTRAINTS ALL IMMEDIATE`. PostgreSQL has no statement for the initial modes. */
async function deferAgain(connection: DriverConnection): Promise<void> {
  await connection.script("SET CONSTRAINTS ALL DEFERRED");
  const names = (await read(connection, INITIALLY_IMMEDIATE)).flat();
  if (names.length > 0) await connection.script(`SET CONSTRAINTS ${names.join(", ")} IMMEDIATE`);
}

/** Whether the open transaction may commit, once this many statements of its migration have run. */
export type CommitCheck = (count?: number) => Promise<boolean>;

/** The bypasses that a migration has found, and may keep. */
interface Baseline {
  readonly known: readonly Bypass[];
  readonly context: Pick<BypassContext, "migration" | "declared" | "consent">;
  /** The statements that have run, if they are known. */
  readonly text?: string;
}

/** What the table of migrations keeps of a baseline while a block runs. */
interface StoredBaseline {
  readonly version: number;
  readonly known: readonly Bypass[];
  readonly declared: readonly string[];
  readonly allowLoss: NonNullable<Consent["allowLoss"]>;
}

/** Checks the migrations of one run. */
export class BypassWatch {
  readonly #connection: DriverConnection;
  readonly #hasPolicies: boolean;
  /** The bypasses that the open transaction has made without consent. */
  #held: readonly Bypass[] = [];
  /** The migration that opened the first of them. */
  #opener: string | undefined;
  /** What the present migration is compared with. */
  #baseline: Baseline | undefined;
  /** That of a block which may have committed since the last check that found nothing. */
  #blockBaseline: Baseline | undefined;

  constructor(connection: DriverConnection, dialect: Dialect) {
    this.#connection = connection;
    this.#hasPolicies = dialect.name === "postgres";
  }

  /** Whether the last check has kept the transaction open, so that nothing may commit it. */
  get isHolding(): boolean {
    return this.#held.length > 0;
  }

  /** Notes that the transaction was rolled back. */
  reset(): void {
    this.#held = [];
  }

  /** Notes that a block is about to run outside a transaction. Returns the text for `recover()`. */
  noteBlock(): string {
    const { known, context: { declared, consent } } = this.#blockBaseline = this.#baseline!;
    const allowLoss = consent.allowLoss ?? false;
    const stored: StoredBaseline = { version: BASELINE_VERSION, known, declared, allowLoss };
    return JSON.stringify(stored, (key, value) => key === "remedy" ? "" : value);
  }

  /** Throws if a block of an earlier run has left a bypass that neither run has accepted. */
  async recover(migration: string, note: string, now: Consent, isDryRun: boolean): Promise<void> {
    const { version, known, declared, allowLoss } = JSON.parse(note) as StoredBaseline;
    if (version !== BASELINE_VERSION) {
      const message =
        `Cannot resume ${migration}: a newer release began it. Finish it with that one`;
      throw new DatabaseError("bad_query", message);
    }

    const consents = [allowLoss, now.allowLoss];
    const losses = consents.filter(Array.isArray).flat();
    const consent = { allowLoss: consents.includes(true) || losses };
    const baseline = { known, context: { migration, declared, consent } };
    const opened = await this.#findRefused(baseline);
    if (opened.length === 0) return;

    if (!isDryRun) this.#blockBaseline = baseline;
    throw refusalOf(opened, migration);
  }

  /**
   * After a rollback, revokes what such a block has opened, and adds that to the run's error. Returns
   * the block's migration if no bypass is left.
   */
  async revokeCommitted(error: unknown): Promise<string | undefined> {
    const baseline = this.#blockBaseline;
    if (baseline === undefined) return undefined;
    const opened = await this.#findRefused(baseline);
    if (opened.length === 0) return baseline.context.migration;

    // Revoking a table's privilege also takes it from the columns.
    const direct = opened.filter(isRevocable);
    const keys = new Set(direct.map(keyOf));
    const kept = baseline.known.filter((bypass) =>
      isRevocable(bypass) && keys.has(keyOf({ ...bypass, ...WHOLE }))
    );
    const statements = [
      ...direct.map((bypass) => `REVOKE ${grantOf(bypass, "FROM")} CASCADE`),
      ...kept.map((bypass) => `GRANT ${grantOf(bypass, "TO")}`),
    ];
    let left = opened;
    try {
      await this.#connection.script(statements.join(";"));
      left = await this.#findRefused(baseline);
    } finally {
      const leftKeys = new Set(left.map(keyOf));
      const revoked = direct.filter((bypass) => !leftKeys.has(keyOf(bypass)));
      const list = (bypasses: Bypass[]) => bypasses.map((open) => grantOf(open, "TO")).join("; ");
      let note = `A block or procedure of ${baseline.context.migration} has committed a bypass, ` +
        "and runs again when you resume";
      if (revoked.length > 0) note += `. These grants are now revoked: ${list(revoked)}`;
      if (left.length > 0) {
        note +=
          ". Remove this access by hand first, whether a grant, a membership or an ownership " +
          `gives it: ${list(left)}`;
      }
      if (error instanceof Error) error.message += `. ${note}`;
      if (error instanceof LossError) error.remedy += `. ${note}`;
    }
    return left.length === 0 ? baseline.context.migration : undefined;
  }

  /** The error for the bypasses that keep the transaction open. */
  refusal(): LossError {
    return refusalOf(this.#held, this.#opener);
  }

  /** Adds to the error of a statement that it ran in the transaction which is kept open. */
  explain(error: unknown): void {
    if (!this.isHolding || !(error instanceof DatabaseError) || error instanceof LossError) return;

    const flags = lossesOf(this.#held).map((loss) => `--allow-loss-of ${JSON.stringify(loss)}`);
    error.message += `. Migration ${this.#opener} opens a bypass, so the statements after it ` +
      "share a transaction. Move the statement that closes the bypass ahead of this one, or add " +
      `${flags.join(" ")} (allowLoss in a program)`;
  }

  /** Notes the present bypasses. Returns the check to call before each commit of the text. */
  async before(context: BypassContext): Promise<CommitCheck> {
    if (!this.#hasPolicies) return () => Promise.resolve(true);

    const connection = this.#connection;
    const held = new Set(this.#held.map(keyOf));
    const known = (await findBypasses(connection)).filter((bypass) => !held.has(keyOf(bypass)));
    const baseline = this.#baseline = { known, context, text: context.text };
    const locals = await readLocalSettings(connection, context.text);
    const statements = statementsOf(context.text, "postgres");
    let checkedCount = 0;
    return async (count = statements.length) => {
      // Deferred triggers would otherwise run in the commit, after the check.
      await connection.script("SET CONSTRAINTS ALL IMMEDIATE");
      if (!this.isHolding) this.#opener = context.migration;
      this.#held = await this.#findRefused(baseline);
      if (!this.isHolding) this.#blockBaseline = undefined;
      const ran = statements.slice(checkedCount, count);
      checkedCount += ran.length;

      if (this.isHolding || context.isDryRun) {
        // What follows expects a new transaction.
        await endTemporaryTables(connection, ran);
        await restoreLocally(connection, locals);
        await deferAgain(connection);
      }
      return !this.isHolding;
    };
  }

  /** The new bypasses that lack consent. */
  async #findRefused({ known, context, text }: Baseline): Promise<Bypass[]> {
    const { declared, consent } = context;
    // Roles belong to the whole server, where others may add members at any time.
    const isOfStep = ({ isInherited, role }: Bypass) =>
      !isInherited || this.#held.some((held) => held.role === role) ||
      text === undefined || text.toLowerCase().includes(role.toLowerCase()) ||
      CHANGES_OWNER.test(text) || RUNS_CODE.test(text);
    return beyond(known, await findBypasses(this.#connection))
      .filter((bypass) => !isDeclared(bypass, declared) && isOfStep(bypass))
      .filter((bypass) => refusedLosses([lossOf(bypass)], consent).length > 0);
  }
}

function refusalOf(open: readonly Bypass[], migration: string | undefined): LossError {
  const remedies = new Set(open.map(({ remedy }) => remedy));
  const gainers = `It gives access to ${[...new Set(open.map(({ role }) => role))].join(", ")}`;
  return new LossError(lossesOf(open), migration, [gainers, ...remedies].join(". "));
}

/** The words that follow `GRANT` or `REVOKE`. */
function grantOf(bypass: Bypass, preposition: "TO" | "FROM"): string {
  const { privilege, column, role } = bypass;
  const columns = column === "" ? "" : ` (${quote(column)})`;
  return `${privilege}${columns} ON ${qualified(bypass)} ${preposition} ${quote(role)}`;
}

const lossesOf = (bypasses: readonly Bypass[]) => [...new Set(bypasses.map(lossOf))];
