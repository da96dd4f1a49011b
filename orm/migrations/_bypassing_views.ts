/**
 * Refuses a migration that gives a role a way around row-level security: a view that reads a guarded
 * table with its owner's rights, a materialized view, which has the same rows for everyone, or a
 * partition, child or parent that the role owns, or may use without row-level security of its own.
 *
 * The catalog is compared before and after the migration's statements, in their transaction. So it
 * does not matter who wrote the view, the grant and the policy, or in which order they arrive. If a
 * later statement of the run may close a new bypass, the transaction stays open until it has.
 *
 * @module
 */
import { tableKey } from "./_guard_records.ts";
import { readLocalSettings, restoreLocally } from "./_session_settings.ts";
import { statementsOf, type Step } from "./_step.ts";
import { type Consent, guardLoss, LossError, refusedLosses } from "./losses.ts";
import { read } from "./schema_diff.ts";
import type { Dialect } from "../dialect.ts";
import type { DriverConnection } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import { namesIn, qualified, quote } from "../sql_text/sql_tokens.ts";

const MAY_MEND =
  /^(?:REVOKE|REASSIGN|DROP\s+(?:TABLE|(?:MATERIALIZED\s+)?VIEW))\b|\b(?:security_invoker|(?:ENABLE|FORCE)\s+ROW|OWNER\s+TO)\b/i;
const CHANGES_OWNER = /\b(?:OWNER\s+TO|REASSIGN\s+OWNED)\b/i;
const RUNS_CODE = /(?:^|;)\s*(?:DO|CALL|SELECT)\b/im;
const ALL_TABLES = /\bALL\s+TABLES\s+IN\s+SCHEMA\b/i;

/** A statement of a block that hands out access, also as the text of an `EXECUTE`. */
const GIVES_ACCESS = new RegExp(
  String.raw`(?:;|\b(?:BEGIN|THEN|ELSE|LOOP)\b|\bEXECUTE\s*(?:format\s*\(\s*)?(?:E?'|\$\w*\$))\s*` +
    String.raw`(?:GRANT\s|REASSIGN\s|ALTER\s[^;]*\bOWNER\s+TO\b)`,
  "i",
);
const MAY_OPEN = /\b(?:VIEW|PARTITION|INHERITS?)\b/i;
const COMMENTS = /--.*|\/\*[^]*?\*\//g;
const PROCEDURES = "SELECT proname::text, prosrc FROM pg_proc WHERE prokind = 'p'";

const CREATES_TEMPORARY = /^(?:DO\b|CREATE\s+(?:\w+\s+)?TEMP)/i;
const ON_COMMIT = new RegExp(
  String.raw`\bTEMP(?:ORARY)?\s+TABLE\s+(?:IF\s+NOT\s+EXISTS\s+)?(?:pg_temp\.)?` +
    String
      .raw`(?<name>"(?:[^"]|"")+"|[\p{L}_][\p{L}\w$]*)[^;]*?\bON\s+COMMIT\s+(?<action>DROP|DELETE)\b`,
  "giu",
);

const VIEW_REMEDY = "Revoke the view's grants, or give it security_invoker = true, in this " +
  "migration or a later one. A materialized view can only be revoked";
const TABLE_REMEDY = "Revoke the grants on the partition, child or parent, or enable row-level " +
  "security on it too, in this migration or a later one";
const OWNER_REMEDY = "Give it the same owner as the guarded table, or enable and force row-level " +
  "security on a partition, child or parent, in this migration or a later one";
const BLOCK_REMEDY = "Move the grant or the change of owner out of the block or procedure that " +
  "commits, into a statement or a block of its own";
const COMMIT_REMEDY = "Move the statement that closes the bypass directly behind the one that " +
  "opens it, if a commit is needed there and no database has applied these files";
const MAX_QUOTED_LENGTH = 120;
const BASELINE_VERSION = 1;

const INITIALLY_IMMEDIATE = `SELECT DISTINCT quote_ident(nspname) || '.' || quote_ident(conname)
  FROM pg_constraint JOIN pg_namespace n ON n.oid = connamespace
  WHERE condeferrable AND NOT condeferred AND has_schema_privilege(n.oid, 'USAGE')`;

const OWNER_AND_ROLE = `SELECT relowner::regrole::text, current_setting('role')
  FROM pg_class WHERE oid = to_regclass($1)`;

const HAS_GUARDS = "SELECT 1 FROM pg_class WHERE relrowsecurity LIMIT 1";

/** Whether a role is exempt from all policies. */
const isUnlimited = (role: string) =>
  `EXISTS (SELECT 1 FROM pg_roles WHERE oid = ${role} AND (rolsuper OR rolbypassrls))`;

/**
 * The privileges on some relations and their columns, for each role besides the owner to which
 * policies apply. Role 0 is `PUBLIC`, and column 0 is the whole relation.
 */
const GRANTS = `SELECT v.oid::text, r.oid::text, r.name, r.oid <> grantee, privilege_type,
    c.number::text, c.name
  FROM pg_class v
  CROSS JOIN LATERAL (SELECT 0 AS number, '' AS name, v.relacl AS acl UNION ALL
    SELECT attnum, attname::text, attacl FROM pg_attribute
    WHERE attrelid = v.oid AND NOT attisdropped) c
  CROSS JOIN LATERAL aclexplode(c.acl) p
  JOIN (SELECT oid, rolname::text AS name FROM pg_roles WHERE NOT (rolsuper OR rolbypassrls)
    UNION ALL SELECT 0::oid, 'public') r ON CASE WHEN r.oid = 0 OR grantee = 0
      THEN r.oid = grantee ELSE pg_has_role(r.oid, grantee, 'USAGE') END
  WHERE v.oid = ANY (string_to_array($1, ',')::oid[]) AND v.relowner NOT IN (grantee, r.oid)
    AND (v.relkind <> 'm' OR privilege_type = 'SELECT')
  ORDER BY 3, 5, 7`;

/**
 * The tables that share rows with a guarded one, as its partitions, children or parents at any depth.
 * A query gets only the policies of the table that it names.
 */
const RELATIVES = `below (id, guard) AS (
    SELECT oid, oid FROM pg_class WHERE relrowsecurity
    UNION SELECT inhrelid, guard FROM below JOIN pg_inherits ON inhparent = id
  ), above (id, guard) AS (
    SELECT oid, oid FROM pg_class WHERE relrowsecurity
    UNION SELECT inhparent, guard FROM above JOIN pg_inherits ON inhrelid = id
  ), relatives AS (
    SELECT id, min(relname::text) AS guarded
    FROM (SELECT * FROM below UNION SELECT * FROM above) related
    JOIN pg_class g ON g.oid = guard GROUP BY id
  )`;

/** A row for each view and each guarded table or other view that it reads. It takes no locks. */
const SOURCES = `WITH RECURSIVE ${RELATIVES}
  SELECT DISTINCT v.oid::text, nspname::text, v.relname::text, v.relkind = 'm',
    coalesce(v.reloptions::text, ''),
    s.oid::text, CASE WHEN s.relrowsecurity THEN s.relname::text ELSE guarded END,
    NOT s.relrowsecurity OR ${isUnlimited("v.relowner")}
      OR NOT s.relforcerowsecurity AND pg_has_role(v.relowner, s.relowner, 'USAGE')
  FROM pg_class v
  JOIN pg_namespace n ON n.oid = v.relnamespace
  JOIN pg_rewrite r ON r.ev_class = v.oid AND r.ev_type = '1'
  JOIN pg_depend d ON d.classid = 'pg_rewrite'::regclass AND d.objid = r.oid
    AND d.refclassid = 'pg_class'::regclass AND d.refobjid <> v.oid
  JOIN pg_class s ON s.oid = d.refobjid
  LEFT JOIN relatives ON relatives.id = s.oid
  WHERE nspname NOT IN ('pg_catalog', 'information_schema')
    AND (guarded IS NOT NULL OR s.relkind IN ('v', 'm'))
  ORDER BY 2, 3, 8`;

/** The relatives of guarded tables that have no row-level security of their own. */
const OPEN_RELATIVES = `WITH RECURSIVE ${RELATIVES}
  SELECT v.oid::text, nspname::text, v.relname::text, guarded
  FROM relatives
  JOIN pg_class v ON v.oid = relatives.id
  JOIN pg_namespace n ON n.oid = v.relnamespace
  WHERE NOT v.relrowsecurity
  ORDER BY 2, 3`;

/**
 * The roles with an owner's rights on a relation that shows a guarded table's rows, but not on that
 * table. A parent with policies answers for its children's rows, and a plain view shows its owner
 * nothing new, though the members of an exempt owner gain by it.
 */
const OWNERS = `WITH RECURSIVE ${RELATIVES}, showing (id, guard) AS (
    SELECT * FROM below
    UNION SELECT id, guard FROM above JOIN pg_class v ON v.oid = id WHERE NOT relrowsecurity
      OR id NOT IN (SELECT polrelid FROM pg_policy) AND guard IN (SELECT polrelid FROM pg_policy)
    UNION SELECT ev_class, guard FROM showing
    JOIN pg_depend d ON refclassid = 'pg_class'::regclass AND refobjid = id
    JOIN pg_rewrite r ON classid = 'pg_rewrite'::regclass AND r.oid = objid AND ev_type = '1'
  )
  SELECT v.oid::text, nspname::text, v.relname::text, min(g.relname::text),
    r.oid::text, rolname::text, r.oid <> v.relowner
  FROM showing
  JOIN pg_class v ON v.oid = id AND NOT (v.relrowsecurity AND v.relforcerowsecurity)
  JOIN pg_class g ON g.oid = guard AND g.relowner <> v.relowner
  JOIN pg_namespace n ON n.oid = v.relnamespace
  JOIN pg_roles r ON NOT (rolsuper OR rolbypassrls) AND pg_has_role(r.oid, v.relowner, 'USAGE')
    AND NOT pg_has_role(r.oid, g.relowner, 'USAGE')
  WHERE v.relkind <> 'v' OR ${isUnlimited("v.relowner")}
    AND coalesce(v.reloptions::text, '') NOT LIKE '%security_invoker%'
  GROUP BY 1, 2, 3, 5, 6, 7 ORDER BY 2, 3, 6`;

type RelativeRow = [id: string, schema: string, name: string, guardedTable: string];

type OwnerRow = [...RelativeRow, roleId: string, role: string, isInherited: unknown];

type SourceRow = [
  id: string,
  schema: string,
  name: string,
  isMaterialized: unknown,
  options: string,
  sourceId: string,
  guardedTable: string | null,
  isOwnerExempt: unknown,
];

type GrantRow = [
  id: string,
  roleId: string,
  role: string,
  isInherited: unknown,
  privilege: string,
  columnId: string,
  column: string,
];

/** A view or a table that shows the rows which a table's policies hide. */
interface OpenRelation {
  readonly id: string;
  readonly schema: string;
  readonly name: string;
  readonly table: string;
  readonly remedy: string;
}

/** One role's privilege on such a relation. */
interface Bypass extends OpenRelation {
  readonly roleId: string;
  readonly role: string;
  /** Whether the role has it as a member of another. */
  readonly isInherited: boolean;
  /** `ALL` for an owner's rights. */
  readonly privilege: string;
  readonly columnId: string;
  /** Empty for the whole relation. */
  readonly column: string;
}

const ALL = { privilege: "ALL" };
const WHOLE = { columnId: "0", column: "" };

const isOwner = ({ privilege }: Bypass) => privilege === ALL.privilege;
const isRevocable = (bypass: Bypass) => !bypass.isInherited && !isOwner(bypass);
const isInvoker = (options: string) => /security_invoker=(?:t|on|y|1)/i.test(options);

/** Finds the guarded table that each view bypasses, also through other views. */
function bypassedTables(rows: readonly SourceRow[]): Map<string, string> {
  const reached = new Map<string, string>();
  const bypassed = new Map<string, string>();
  for (let count = -1; count < reached.size + bypassed.size;) {
    count = reached.size + bypassed.size;
    for (const [id, , , isMaterialized, options, sourceId, guarded, isOwnerExempt] of rows) {
      const table = guarded ?? reached.get(sourceId);
      if (table === undefined) continue;
      reached.set(id, table);

      const isOpen = guarded === null ? bypassed.has(sourceId) : isOwnerExempt;
      if (isMaterialized || (isOpen && !isInvoker(options))) bypassed.set(id, table);
    }
  }
  return bypassed;
}

async function findOpenRelations(connection: DriverConnection): Promise<Map<string, OpenRelation>> {
  const rows = await read(connection, SOURCES) as SourceRow[];
  const tables = bypassedTables(rows);
  const relations = new Map<string, OpenRelation>();
  for (const [id, schema, name, , options] of rows) {
    const table = tables.get(id);
    // A view that turns the option off is meant to cross tenants.
    if (table === undefined || options.includes("security_invoker")) continue;
    relations.set(id, { id, schema, name, table, remedy: VIEW_REMEDY });
  }

  for (const [id, schema, name, table] of await read(connection, OPEN_RELATIVES) as RelativeRow[]) {
    relations.set(id, { id, schema, name, table, remedy: TABLE_REMEDY });
  }
  return relations;
}

async function findBypasses(connection: DriverConnection): Promise<Bypass[]> {
  if ((await read(connection, HAS_GUARDS)).length === 0) return [];

  const bypasses: Bypass[] = [];
  const relations = await findOpenRelations(connection);
  const grants = await read(connection, GRANTS, [...relations.keys()].join()) as GrantRow[];
  for (const [id, roleId, role, isInherited, privilege, columnId, column] of grants) {
    const holder = { roleId, role, isInherited: Boolean(isInherited) };
    bypasses.push({ ...relations.get(id)!, ...holder, privilege, columnId, column });
  }

  const owners = await read(connection, OWNERS) as OwnerRow[];
  for (const [id, schema, name, table, roleId, role, isInherited] of owners) {
    const holder = { roleId, role, isInherited: Boolean(isInherited) };
    bypasses.push({ id, schema, name, table, remedy: OWNER_REMEDY, ...holder, ...ALL, ...WHOLE });
  }
  return bypasses;
}

/** The circumstances of the statements that are about to run. */
export interface BypassContext {
  /** The migration's name; none for a push. */
  readonly migration: string | undefined;
  readonly text: string;
  /** The migrations that follow in this run. */
  readonly later: readonly Pick<Step, "name" | "text">[];
  /** The keys of the views that models declare, and so decide about. */
  readonly declared: readonly string[];
  readonly consent: Consent;
  readonly isDryRun: boolean;
}

/** The bypasses that a statement of a text may close. */
function mendedIn(text: string, bypasses: readonly Bypass[]): Bypass[] {
  const mends = statementsOf(text, "postgres")
    .filter((statement) => MAY_MEND.test(statement))
    .map((statement) => ({
      names: [...namesIn(statement), ...namesIn(statement.toLowerCase())],
      isForSchema: ALL_TABLES.test(statement),
      changesOwner: CHANGES_OWNER.test(statement),
    }));
  return bypasses.filter((bypass) =>
    mends.some(({ names, isForSchema, changesOwner }) =>
      names.includes(isForSchema ? bypass.schema : bypass.name) ||
      (bypass.isInherited && names.includes(bypass.role)) || (changesOwner && isOwner(bypass))
    )
  );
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

/**
 * Whether the open transaction may commit, given the statements of its migration that have yet to run.
 * Throws a {@linkcode LossError} for a new bypass that nothing later in the run may close.
 */
export type CommitCheck = (rest?: () => readonly string[]) => Promise<boolean>;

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
  /** The migration that may close the last of them. */
  #closer: string | undefined;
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

  /** Whether a block or procedure gives access where that may open a bypass. */
  async mayOpen(statement: string): Promise<boolean> {
    const connection = this.#connection;
    if ((await read(connection, HAS_GUARDS)).length === 0) return false;

    const names = [...namesIn(statement), ...namesIn(statement.toLowerCase())];
    const bodies = (await read(connection, PROCEDURES) as [name: string, body: string][])
      .filter(([name]) => names.includes(name)).map(([, body]) => body);
    const text = [statement, ...bodies].join("\n;").replace(COMMENTS, " ");
    if (!GIVES_ACCESS.test(text)) return false;
    if (!MAY_OPEN.test(text) && (await findOpenRelations(connection)).size === 0) return false;
    return refusedLosses([this.#blockLoss], this.#baseline!.context.consent).length > 0;
  }

  get #blockLoss(): string {
    return guardLoss(this.#baseline!.context.migration!, "commits a change of access unchecked");
  }

  /** The error for such a block if it tries to commit. */
  blockRefusal(): LossError {
    return new LossError([this.#blockLoss], this.#baseline!.context.migration, BLOCK_REMEDY);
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

  /** The error for a statement that would end the transaction which is kept open. */
  refusal(migration: string | undefined, statement?: string): LossError {
    return new LossError(lossesOf(this.#held), migration, this.#describeSharing(statement));
  }

  /** Adds to the error of a statement that it ran in the transaction which is kept open. */
  explain(error: unknown): void {
    if (!this.isHolding || !(error instanceof DatabaseError) || error instanceof LossError) return;

    const flags = lossesOf(this.#held).map((loss) => `--allow-loss-of ${JSON.stringify(loss)}`);
    error.message += `. ${this.#describeSharing(error.query)}. To commit the bypass in between ` +
      `instead, add ${flags.join(" ")} (allowLoss in a program)`;
  }

  #describeSharing(statement: string | undefined): string {
    const start = statement?.replace(/(?<=password)[^]*/i, "").replace(/\s+/g, " ")
      .slice(0, MAX_QUOTED_LENGTH);
    return (start === undefined ? "" : `The statement that failed is: ${start}. `) +
      `Migration ${this.#opener} opens a bypass and ${this.#closer} closes it, so the statements ` +
      `between share a transaction. ${COMMIT_REMEDY}`;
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
    return async (rest = () => []) => {
      // Deferred triggers would otherwise run in the commit, after the check.
      await connection.script("SET CONSTRAINTS ALL IMMEDIATE");
      if (!this.isHolding) this.#opener = context.migration;
      const waiting = rest();
      this.#held = await this.#findNew(baseline, waiting, context.later);
      if (!this.isHolding) this.#blockBaseline = undefined;
      const ran = statements.slice(checkedCount, statements.length - waiting.length);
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
    const isDeclared = ({ schema, name }: Bypass) =>
      declared.includes(name) || declared.includes(`${schema}.${name}`);
    // Roles belong to the whole server, where others may add members at any time.
    const isOfStep = ({ isInherited, role }: Bypass) =>
      !isInherited || this.#held.some((held) => held.role === role) ||
      text === undefined || text.toLowerCase().includes(role.toLowerCase()) ||
      CHANGES_OWNER.test(text) || RUNS_CODE.test(text);
    return beyond(known, await findBypasses(this.#connection))
      .filter((bypass) => !isDeclared(bypass) && isOfStep(bypass))
      .filter((bypass) => refusedLosses([lossOf(bypass)], consent).length > 0);
  }

  async #findNew(
    baseline: Baseline,
    rest: readonly string[],
    later: BypassContext["later"],
  ): Promise<Bypass[]> {
    const { migration } = baseline.context;
    const added = await this.#findRefused(baseline);
    if (added.length === 0) return [];

    let open = added;
    for (const { name, text } of [{ name: migration, text: rest.join("\n;") }, ...later]) {
      const mended = new Set(mendedIn(text, open));
      open = open.filter((bypass) => !mended.has(bypass));
      if (open.length > 0) continue;

      this.#closer = name;
      return added;
    }

    throw refusalOf(open, migration);
  }
}

function refusalOf(open: readonly Bypass[], migration: string | undefined): LossError {
  const remedies = new Set(open.map(({ remedy }) => remedy));
  const gainers = `It gives access to ${[...new Set(open.map(({ role }) => role))].join(", ")}`;
  return new LossError(lossesOf(open), migration, [gainers, ...remedies].join(". "));
}

const keyOf = ({ id, columnId, roleId, privilege }: Bypass) =>
  [id, columnId, roleId, privilege].join();

/** The bypasses that allow more than the known ones do. */
function beyond(known: readonly Bypass[], present: readonly Bypass[]): Bypass[] {
  // A view keeps its OID when it is renamed, and its name when it is created again.
  const keysOf = (bypass: Bypass) => {
    const { schema, name, column, roleId, privilege } = bypass;
    return [keyOf(bypass), JSON.stringify([schema, name, column, roleId, privilege])];
  };
  const keys = new Set(known.flatMap(keysOf));
  return present.filter((bypass) =>
    ![bypass, { ...bypass, ...WHOLE }, { ...bypass, ...WHOLE, ...ALL }]
      .flatMap((wider) => [...keysOf(wider), ...keysOf({ ...wider, roleId: "0" })])
      .some((key) => keys.has(key))
  );
}

/** The words that follow `GRANT` or `REVOKE`. */
function grantOf(bypass: Bypass, preposition: "TO" | "FROM"): string {
  const { privilege, column, role } = bypass;
  const columns = column === "" ? "" : ` (${quote(column)})`;
  return `${privilege}${columns} ON ${qualified(bypass)} ${preposition} ${quote(role)}`;
}

const lossesOf = (bypasses: readonly Bypass[]) => [...new Set(bypasses.map(lossOf))];

function lossOf({ schema, name, table }: Bypass): string {
  return guardLoss(tableKey(name, schema), `bypasses the policies of ${table}`);
}
