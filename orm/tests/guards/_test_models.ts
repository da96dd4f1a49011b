/** The models of a case, and the changes that a case draws from. */
import type * as orm from "../../mod.ts";
import type { Renames } from "../../migrations.ts";
import type { Guard } from "./_test_guards.ts";

/** The exports of the ORM. */
export type Orm = typeof orm;

/** Everything in which the models of two cases differ. */
export interface Design {
  readonly tableName: string;
  readonly tenantName: string;
  readonly titleName: string;
  readonly tenantType: string;
  readonly titleType: string;
  readonly scoreType: string;
  readonly ticketKeyType: string;
  readonly memberKeyType: string;
  readonly memberTenantType: string;
  readonly memberNameType: string;
  /** The function that computes the generated column. */
  readonly lowFunction: string;
  readonly isTitleRequired: boolean;
  readonly hasRemark: boolean;
  readonly hasScoreIndex: boolean;
  readonly hasLabels: boolean;
  /** The view `all_tickets` shows the rows with a higher score. */
  readonly viewScore: number;
  readonly viewHasSpare: boolean;
  /** Whether the policy `own_rows` also hides the first ticket. */
  readonly isPolicyNarrow: boolean;
  /** The names of the guards that the models declare. */
  readonly declared: readonly string[];
  /** The guards that the models turn off with `false`, as a push needs it. */
  readonly turnedOff: readonly string[];
}

/** The design that the guards' statements are written for. */
export const FIRST_DESIGN: Design = {
  tableName: "tickets",
  tenantName: "tenant",
  titleName: "title",
  tenantType: "varchar(20)",
  titleType: "varchar(20)",
  scoreType: "integer",
  ticketKeyType: "integer",
  memberKeyType: "integer",
  memberTenantType: "varchar(20)",
  memberNameType: "varchar(20)",
  lowFunction: "lower",
  isTitleRequired: false,
  hasRemark: false,
  hasScoreIndex: false,
  hasLabels: false,
  viewScore: 0,
  viewHasSpare: false,
  isPolicyNarrow: false,
  declared: [],
  turnedOff: [],
};

/** A change of the models. */
export interface Change {
  readonly name: string;
  /** The part of the design before the change, if it is not that of {@linkcode FIRST_DESIGN}. */
  readonly from?: Partial<Design>;
  readonly to: Partial<Design>;
  /** The guards that the models must declare. */
  readonly needs?: readonly string[];
  /** A guard that the models begin to declare. A migration may have made it already. */
  readonly adds?: Guard;
  /** A guard that the models no longer declare. */
  readonly removes?: Guard;
}

/** The changes of tables and views. */
export const CHANGES: readonly Change[] = [
  { name: "widen tickets.tenant", to: { tenantType: "varchar(40)" } },
  { name: "make tickets.tenant a text", to: { tenantType: "text" } },
  { name: "narrow tickets.tenant", to: { tenantType: "varchar(10)" } },
  { name: "widen tickets.title", to: { titleType: "varchar(40)" } },
  { name: "widen tickets.score", to: { scoreType: "bigint" } },
  { name: "widen tickets.id", to: { ticketKeyType: "bigint" } },
  { name: "widen members.id", to: { memberKeyType: "bigint" } },
  { name: "widen members.tenant", to: { memberTenantType: "varchar(40)" } },
  { name: "widen members.name", to: { memberNameType: "varchar(40)" } },
  { name: "compute tickets.low differently", to: { lowFunction: "btrim" } },
  { name: "require tickets.title", to: { isTitleRequired: true } },
  { name: "add a column", to: { hasRemark: true } },
  { name: "drop a column", from: { hasRemark: true }, to: { hasRemark: false } },
  { name: "add an index", to: { hasScoreIndex: true } },
  { name: "drop an index", from: { hasScoreIndex: true }, to: { hasScoreIndex: false } },
  { name: "add a table", to: { hasLabels: true } },
  { name: "rename tickets", to: { tableName: "issues" } },
  { name: "rename tickets.tenant", to: { tenantName: "org" } },
  { name: "rename tickets.title", to: { titleName: "subject" } },
  { name: "change the view's condition", to: { viewScore: 1 }, needs: ["view"] },
  { name: "add a column to the view", to: { viewHasSpare: true }, needs: ["view"] },
  { name: "change the policy's condition", to: { isPolicyNarrow: true }, needs: ["policy"] },
];

/** The SQL for `isPolicyNarrow`. */
export const NARROW_POLICY = `ALTER POLICY own_rows ON tickets
  USING (tenant = current_setting('app.tenant', true) AND id <> 1);`;

/** Two tenants' rows, and one of a tenant that has no members. */
export const ROWS = `INSERT INTO members (tenant, name) VALUES ('red', 'Ada'), ('blue', 'Bob');
  INSERT INTO tickets (tenant, title, score, member, spare) VALUES
    ('red', 'a', 1, 1, 1), ('red', 'b', 3, 1, 2), ('red', 'c', 0, NULL, 3),
    ('blue', 'd', 2, 2, 4), ('blue', 'e', 4, 2, 5), ('Green', 'f', 5, NULL, 6);
  INSERT INTO notes (ticket) VALUES (1), (2), (4)`;

/** The renames from {@linkcode FIRST_DESIGN} to a design, for `generateMigration()` and as SQL. */
export function renamesTo(design: Design): { renames: Renames; statements: string[] } {
  const { tableName, tenantName, titleName } = design;
  const changed = (names: Record<string, string>) =>
    Object.entries(names).filter(([from, to]) => from !== to);
  const tables = changed({ tickets: tableName });
  const columns = changed({ tenant: tenantName, title: titleName });

  return {
    renames: {
      tables: Object.fromEntries(tables),
      columns: Object.fromEntries(columns.map(([from, to]) => [`${tableName}.${from}`, to])),
    },
    statements: [
      ...columns.map(([from, to]) => `ALTER TABLE tickets RENAME ${from} TO ${to}`),
      ...tables.map(([from, to]) => `ALTER TABLE ${from} RENAME TO ${to}`),
    ],
  };
}

/** The table that the change "add a table" adds. */
export function labelsOf({ table, text }: Orm): orm.TableBase {
  return table("labels", { name: text() });
}

/** The options of a table or view, given the guard for each. A release knows none of them. */
function switchesOf(design: Design, options: Record<string, [guard: string, value: unknown]>) {
  const { declared, turnedOff } = design;
  const entries = Object.entries(options)
    .filter(([, [guard]]) => declared.includes(guard) || turnedOff.includes(guard))
    .map(([option, [guard, value]]) => [option, declared.includes(guard) && value]);
  return Object.fromEntries(entries);
}

type Columns<K extends string> = Record<K, orm.Column>;

function policiesOf(
  { and, gt, inArray, ne, policy, sql }: Orm,
  design: Design,
  t: Columns<"id" | "tenant" | "title" | "score">,
  members: orm.TableBase & Columns<"tenant">,
) {
  const isOwn = sql`${t.tenant} = current_setting('app.tenant', true)`;
  const makers = {
    "policy": () =>
      policy("own_rows", { using: design.isPolicyNarrow ? and(isOwn, ne(t.id, 1))! : isOwn }),
    "restrictive policy": () =>
      policy("scored", {
        as: "restrictive",
        for: "select",
        to: "guards_app",
        using: gt(t.score, 1),
      }),
    "policy for writing": () =>
      policy("titled", {
        for: "update",
        to: ["guards_auditor", "guards_app"],
        using: isOwn,
        withCheck: ne(t.title, ""),
      }),
    "policy that reads another table": () =>
      policy("of_members", {
        as: "restrictive",
        using: (q) => inArray(t.tenant, q.select({ tenant: members.tenant }).from(members)),
      }),
  };

  const policies = Object.entries(makers).filter(([guard]) => design.declared.includes(guard))
    .map(([, make]) => make());
  return policies.length === 0 ? {} : { policies };
}

/** Builds the models of a design. */
export function modelsOf(library: Orm, design: Design): orm.TableBase[] {
  const { gt, integer, raw, sql, table, text, view } = library;
  const declares = (guard: string) => design.declared.includes(guard);

  const members = table("members", {
    id: integer().databaseType(design.memberKeyType).primaryKey(),
    tenant: text().databaseType(design.memberTenantType),
    name: text().databaseType(design.memberNameType).notNull().unique(),
  });

  const title = text().databaseType(design.titleType).named(design.titleName);
  const low = raw(`${design.lowFunction}(${design.tenantName})`);
  const tickets = table(design.tableName, {
    id: integer().databaseType(design.ticketKeyType).primaryKey(),
    tenant: text().databaseType(design.tenantType).named(design.tenantName),
    title: design.isTitleRequired ? title.notNull() : title,
    score: integer().databaseType(design.scoreType),
    member: integer().databaseType(design.memberKeyType).references(() => members.id),
    spare: integer(),
    low: text().generatedAs(low, { stored: true }),
    ...design.hasRemark && { remark: text() },
  }, (t) => ({
    checks: { has_tenant: sql`${t.tenant} <> ''` },
    indexes: [
      { name: "by_low", columns: [t.low] },
      ...design.hasScoreIndex ? [{ name: "by_score", columns: [t.score] }] : [],
    ],
    ...switchesOf(design, {
      rowSecurity: ["row security", true],
      forceRowSecurity: ["forced row security", true],
    }),
    ...policiesOf(library, design, t, members),
  }));

  const notes = table("notes", {
    ticket: integer().databaseType(design.ticketKeyType)
      .references(() => tickets.id, { onDelete: "set null" }),
  });

  const shown = {
    id: tickets.id,
    tenant: tickets.tenant,
    title: tickets.title,
    score: tickets.score,
  };
  const all = view(
    "all_tickets",
    (q) =>
      q.select({ ...shown, ...design.viewHasSpare && { spare: tickets.spare } }).from(tickets)
        .where(gt(tickets.score, design.viewScore)),
    switchesOf(design, {
      securityInvoker: ["security_invoker", true],
      securityBarrier: ["security_barrier", true],
      checkOption: ["check_option", "cascaded"],
    }),
  );
  const top = view(
    "top_tickets",
    (q) => q.select({ id: all.id, tenant: all.tenant }).from(all).where(gt(all.score, 2)),
    switchesOf(design, {
      securityInvoker: ["options of the outer view", true],
      checkOption: ["options of the outer view", "local"],
    }),
  );

  return [
    members,
    tickets,
    notes,
    ...design.hasLabels ? [labelsOf(library)] : [],
    ...declares("view") ? [all] : [],
    ...declares("view of a view") ? [top] : [],
  ];
}
