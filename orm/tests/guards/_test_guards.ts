/**
 * The guards that a case draws from: at least one for each column of the catalogs that a statement
 * can set. A guard comes after those that it needs.
 */
import type { Random } from "../../../_internal/random.ts";

/** An object, or a property of an object, that a migration must leave as it is. */
export interface Guard {
  readonly name: string;
  /** The object that a refusal must name. */
  readonly object: string;
  /** The statements that make it, or the variants to choose from. */
  readonly sql: string | readonly string[];
  readonly needs?: readonly string[];
  /** Its meaning, if the models can declare it. */
  readonly declared?: "view" | "restricts" | "permits";
  /** Whether it contradicts the models, so that `generate` and `push` are right to undo it. */
  readonly contradictsModels?: boolean;
  /** The guard that it rewrites, and thus contradicts if the models declare that. */
  readonly rewrites?: string;
  /** The guard that its `WITH` clause repeats, since replacing a view resets its options. */
  readonly restates?: string;
  /** Whether it depends on the server, so that a migration would not make it. */
  readonly isOnlyByHand?: boolean;
  /** Whether only the superuser can make it. */
  readonly needsSuperuser?: boolean;
  /** The share of the cases that have it, if they have what it needs. By default it varies. */
  readonly share?: number;
}

/** Chooses the statements of a guard. */
export function drawSql({ sql }: Guard, random: Random): string {
  return typeof sql === "string" ? sql : random.pick(sql);
}

const TENANT = "current_setting('app.tenant', true)";
const NOTHING = "EXECUTE FUNCTION pass()";

const VIEWS: readonly Guard[] = [
  {
    name: "view",
    object: "all_tickets",
    sql: `CREATE VIEW all_tickets AS SELECT id, tenant, title, score FROM tickets WHERE score > 0`,
    declared: "view",
    share: 0.95,
  },
  {
    name: "view of a view",
    object: "top_tickets",
    sql: "CREATE VIEW top_tickets AS SELECT id, tenant FROM all_tickets WHERE score > 2",
    needs: ["view"],
    declared: "view",
    share: 0.5,
  },
  {
    name: "view of a join",
    object: "Assigned Tickets",
    sql: `CREATE VIEW "Assigned Tickets" WITH (security_invoker = true) AS
      SELECT t.id, t.low, m.tenant FROM tickets t JOIN members m ON m.id = t.member;
      GRANT SELECT ON "Assigned Tickets" TO guards_app`,
  },
  {
    name: "materialized view",
    object: "totals",
    sql: ["", " WITH NO DATA"].map((data) =>
      `CREATE MATERIALIZED VIEW totals WITH (fillfactor = 70) AS
        SELECT tenant, max(score) AS best FROM tickets GROUP BY tenant${data}`
    ),
  },
  {
    name: "index of a materialized view",
    object: "totals",
    sql:
      `CREATE UNIQUE INDEX totals_key ON totals (tenant); ALTER TABLE totals CLUSTER ON totals_key;
      COMMENT ON INDEX totals_key IS 'for a concurrent refresh'`,
    needs: ["materialized view"],
    share: 0.5,
  },
  {
    name: "column of a materialized view",
    object: "totals",
    sql:
      "ALTER MATERIALIZED VIEW totals ALTER best SET STATISTICS 7, ALTER best SET (n_distinct = 5)",
    needs: ["materialized view"],
    share: 0.5,
  },
  {
    name: "security_invoker",
    object: "all_tickets",
    sql: "ALTER VIEW all_tickets SET (security_invoker = true)",
    needs: ["view"],
    declared: "restricts",
    share: 0.7,
  },
  {
    name: "security_barrier",
    object: "all_tickets",
    sql: "ALTER VIEW all_tickets SET (security_barrier = true)",
    needs: ["view"],
    declared: "restricts",
  },
  {
    name: "check_option",
    object: "all_tickets",
    sql: "ALTER VIEW all_tickets SET (check_option = cascaded)",
    needs: ["view"],
    declared: "restricts",
  },
  {
    name: "options of the outer view",
    object: "top_tickets",
    sql: "ALTER VIEW top_tickets SET (security_invoker = true, check_option = local)",
    needs: ["view of a view"],
    declared: "restricts",
    share: 0.5,
  },
  {
    name: "option that was reset",
    object: "all_tickets",
    sql: "ALTER VIEW all_tickets RESET (security_barrier)",
    needs: ["security_barrier"],
    rewrites: "security_barrier",
  },
  {
    name: "filter in a view",
    object: "top_tickets",
    sql: `CREATE OR REPLACE VIEW top_tickets WITH (security_invoker = true, check_option = local) AS
      SELECT id, tenant FROM all_tickets WHERE score > 2 AND tenant = ${TENANT}`,
    needs: ["view of a view"],
    rewrites: "view of a view",
    restates: "options of the outer view",
  },
  {
    name: "default of a view's column",
    object: "all_tickets",
    sql: `ALTER VIEW all_tickets ALTER tenant SET DEFAULT ${TENANT}`,
    needs: ["view"],
  },
];

const POLICIES: readonly Guard[] = [
  {
    name: "row security",
    object: "row-level security",
    sql: "ALTER TABLE tickets ENABLE ROW LEVEL SECURITY",
    declared: "restricts",
    share: 0.9,
  },
  {
    name: "forced row security",
    object: "row-level security",
    sql: "ALTER TABLE tickets FORCE ROW LEVEL SECURITY",
    needs: ["row security"],
    declared: "restricts",
    share: 0.3,
  },
  {
    name: "policy",
    object: "own_rows",
    sql: `CREATE POLICY own_rows ON tickets USING (tenant = ${TENANT})`,
    needs: ["row security"],
    declared: "permits",
    share: 0.9,
  },
  {
    name: "restrictive policy",
    object: "scored",
    sql:
      "CREATE POLICY scored ON tickets AS RESTRICTIVE FOR SELECT TO guards_app USING (score > 1)",
    needs: ["row security"],
    declared: "restricts",
    share: 0.3,
  },
  {
    name: "policy for writing",
    object: "titled",
    sql: `CREATE POLICY titled ON tickets FOR UPDATE TO guards_app, guards_auditor
      USING (tenant = ${TENANT}) WITH CHECK (title <> '')`,
    needs: ["row security"],
    declared: "permits",
  },
  {
    name: "policy on a generated column",
    object: "Audit's rows",
    sql: ["SELECT TO guards_auditor USING", "DELETE USING", "INSERT WITH CHECK"].map((command) =>
      `CREATE POLICY "Audit's rows" ON tickets FOR ${command} (low LIKE 'b%')`
    ),
  },
  {
    name: "policy that reads another table",
    object: "of_members",
    sql: `CREATE POLICY of_members ON tickets AS RESTRICTIVE
      USING (tenant IN (SELECT members.tenant FROM members))`,
    needs: ["row security"],
    declared: "restricts",
  },
  {
    name: "policy that reads a view",
    object: "of_tickets",
    sql: `ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
      CREATE POLICY of_tickets ON notes USING (ticket IN (SELECT id FROM all_tickets))`,
    needs: ["view"],
  },
  {
    name: "corrected policy",
    object: "own_rows",
    sql: [
      `ALTER POLICY own_rows ON tickets USING (tenant = ${TENANT} AND id > 1)`,
      "ALTER POLICY own_rows ON tickets TO guards_app",
      "ALTER POLICY own_rows ON tickets WITH CHECK (false)",
    ],
    needs: ["policy"],
    rewrites: "policy",
  },
  {
    name: "dropped policy",
    object: "titled",
    sql: "DROP POLICY titled ON tickets",
    needs: ["policy for writing"],
    rewrites: "policy for writing",
  },
];

const TRIGGERS: readonly Guard[] = [
  {
    name: "trigger",
    object: "watch",
    sql: [
      `CREATE TRIGGER watch BEFORE UPDATE OF tenant, score ON tickets FOR EACH ROW ${NOTHING}`,
      `CREATE TRIGGER watch AFTER UPDATE OF title OR DELETE ON tickets ${NOTHING}`,
      `CREATE TRIGGER watch AFTER INSERT ON tickets FOR EACH ROW WHEN (NEW.low <> '') ${NOTHING}`,
    ],
    share: 0.5,
  },
  {
    name: "state of a trigger",
    object: "watch",
    sql: ["DISABLE", "ENABLE ALWAYS", "ENABLE REPLICA"].map((state) =>
      `ALTER TABLE tickets ${state} TRIGGER watch`
    ),
    needs: ["trigger"],
    share: 0.5,
  },
  {
    name: "trigger with transition tables",
    object: "compare",
    sql:
      `CREATE TRIGGER compare AFTER UPDATE ON tickets REFERENCING OLD TABLE AS was NEW TABLE AS now
      FOR EACH ROW WHEN (OLD.tenant <> NEW.tenant) EXECUTE FUNCTION pass('tenant', 'it''s')`,
  },
  {
    name: "replaced trigger",
    object: "compare",
    sql: [
      `CREATE OR REPLACE TRIGGER compare BEFORE UPDATE OF tenant ON tickets FOR EACH ROW ${NOTHING}`,
      "DROP TRIGGER compare ON tickets",
    ],
    needs: ["trigger with transition tables"],
    rewrites: "trigger with transition tables",
    share: 0.3,
  },
  {
    name: "constraint trigger",
    object: "at_commit",
    sql: `CREATE CONSTRAINT TRIGGER at_commit AFTER UPDATE OF tenant ON tickets FROM members
        DEFERRABLE INITIALLY DEFERRED FOR EACH ROW ${NOTHING};
      COMMENT ON CONSTRAINT at_commit ON tickets IS 'checked late'`,
  },
  {
    name: "trigger of a view",
    object: "all_tickets",
    sql: `CREATE TRIGGER redirect INSTEAD OF DELETE ON all_tickets FOR EACH ROW ${NOTHING};
      COMMENT ON TRIGGER redirect ON all_tickets IS 'keeps the row'`,
    needs: ["view"],
  },
  {
    name: "disabled foreign key",
    object: "notes",
    sql: "ALTER TABLE notes DISABLE TRIGGER ALL",
    needsSuperuser: true,
  },
];

const RULES: readonly Guard[] = [
  {
    name: "rule",
    object: "keep_blue",
    sql: [
      "CREATE RULE keep_blue AS ON DELETE TO tickets WHERE OLD.tenant = 'blue' DO INSTEAD NOTHING",
      "CREATE RULE keep_blue AS ON DELETE TO tickets DO ALSO DELETE FROM members WHERE tenant = OLD.low",
    ],
  },
  {
    name: "state of a rule",
    object: "keep_blue",
    sql: ["DISABLE", "ENABLE ALWAYS", "ENABLE REPLICA"].map((state) =>
      `ALTER TABLE tickets ${state} RULE keep_blue`
    ),
    needs: ["rule"],
    share: 0.5,
  },
  {
    name: "rule of a view",
    object: "top_tickets",
    sql: `CREATE RULE read_only AS ON INSERT TO top_tickets DO INSTEAD NOTHING;
      COMMENT ON RULE read_only ON top_tickets IS 'ignores inserts'`,
    needs: ["view of a view"],
  },
];

/** A generated column is dropped and added again when a column that it reads changes. */
const GENERATED_COLUMNS: readonly Guard[] = [
  {
    name: "storage of a generated column",
    object: "low",
    sql: "ALTER TABLE tickets ALTER low SET STORAGE MAIN, ALTER low SET COMPRESSION pglz",
  },
  {
    name: "statistics of a generated column",
    object: "low",
    sql: "ALTER TABLE tickets ALTER low SET STATISTICS 50, ALTER low SET (n_distinct = 2)",
  },
  {
    name: "required generated column",
    object: "low",
    sql: "ALTER TABLE tickets ALTER low SET NOT NULL",
    contradictsModels: true,
  },
  {
    name: "extended statistics",
    object: "correlated",
    sql: ["(ndistinct) ON low, spare, (length(low))", "ON tenant, score"].map((parts) =>
      `CREATE STATISTICS correlated ${parts} FROM tickets`
    ),
  },
  {
    name: "target of extended statistics",
    object: "correlated",
    sql: "ALTER STATISTICS correlated SET STATISTICS 30",
    needs: ["extended statistics"],
    share: 0.5,
  },
];

const INDEXES: readonly Guard[] = [
  {
    name: "index of an expression",
    object: "by_length",
    sql: "CREATE INDEX by_length ON tickets (length(low), score) WHERE spare > 0",
  },
  {
    name: "statistics of an index",
    object: "by_length",
    sql: "ALTER INDEX by_length ALTER 1 SET STATISTICS 20",
    needs: ["index of an expression"],
    share: 0.5,
  },
  {
    name: "index with options",
    object: "ordered",
    sql:
      `CREATE UNIQUE INDEX ordered ON tickets (low COLLATE "C" text_pattern_ops DESC NULLS LAST, id)
      INCLUDE (title) NULLS NOT DISTINCT`,
  },
  {
    name: "index of another method",
    object: "hashed",
    sql: "CREATE INDEX hashed ON tickets USING hash (low)",
  },
  {
    name: "plain index",
    object: "plain",
    sql: ["low", "low, spare", "tenant"].map((columns) =>
      `CREATE INDEX plain ON tickets (${columns})`
    ),
    contradictsModels: true,
  },
  {
    name: "parameters of an index",
    object: "by_low",
    sql: "ALTER INDEX by_low SET (fillfactor = 60)",
  },
  {
    name: "tablespace of an index",
    object: "by_low",
    sql: "ALTER INDEX by_low SET TABLESPACE guards_space",
    isOnlyByHand: true,
  },
  {
    name: "clustering",
    object: "by_low",
    sql: "ALTER TABLE tickets CLUSTER ON by_low",
  },
  {
    name: "replica identity",
    object: "members_name_key",
    sql: "ALTER TABLE members REPLICA IDENTITY USING INDEX members_name_key",
  },
];

const CONSTRAINTS: readonly Guard[] = [
  {
    name: "deferred foreign key",
    object: "tickets_member_fkey",
    sql: "ALTER TABLE tickets ALTER CONSTRAINT tickets_member_fkey DEFERRABLE INITIALLY DEFERRED",
  },
  {
    name: "foreign key with options",
    object: "notes_ticket_fkey",
    sql: `ALTER TABLE notes DROP CONSTRAINT notes_ticket_fkey, ADD CONSTRAINT notes_ticket_fkey
      FOREIGN KEY (ticket) REFERENCES tickets MATCH FULL ON DELETE SET NULL (ticket) NOT VALID`,
  },
  {
    name: "foreign key with other actions",
    object: "tickets_member_fkey",
    sql:
      `ALTER TABLE tickets DROP CONSTRAINT tickets_member_fkey, ADD CONSTRAINT tickets_member_fkey
      FOREIGN KEY (member) REFERENCES members ON UPDATE CASCADE ON DELETE RESTRICT`,
    contradictsModels: true,
  },
  {
    name: "check with options",
    object: "has_tenant",
    sql: `ALTER TABLE tickets DROP CONSTRAINT has_tenant,
      ADD CONSTRAINT has_tenant CHECK (tenant <> '') NO INHERIT NOT VALID`,
  },
  {
    name: "stricter check",
    object: "has_tenant",
    sql: `ALTER TABLE tickets DROP CONSTRAINT has_tenant,
      ADD CONSTRAINT has_tenant CHECK (length(tenant) > 2)`,
    contradictsModels: true,
  },
  {
    name: "check of a generated column",
    object: "short_low",
    sql: "ALTER TABLE tickets ADD CONSTRAINT short_low CHECK (length(low) < 30)",
    contradictsModels: true,
  },
  {
    name: "deferrable unique constraint",
    object: "once",
    sql: ["low, id", "tenant, title"].map((columns) =>
      `ALTER TABLE tickets ADD CONSTRAINT once UNIQUE (${columns}) WITH (fillfactor = 80) DEFERRABLE`
    ),
  },
  {
    name: "exclusion constraint",
    object: "apart",
    sql: "ALTER TABLE tickets ADD CONSTRAINT apart EXCLUDE (low WITH =, spare WITH =)",
  },
];

const SEQUENCES: readonly Guard[] = [
  {
    name: "options of a sequence",
    object: "tickets_id_seq",
    sql:
      "ALTER SEQUENCE tickets_id_seq START 9 INCREMENT 3 MINVALUE -5 MAXVALUE 9999 CACHE 4 CYCLE",
  },
  {
    name: "unlogged sequence",
    object: "tickets_id_seq",
    sql: "ALTER SEQUENCE tickets_id_seq SET UNLOGGED",
  },
  {
    name: "value of a sequence",
    object: "tickets_id_seq",
    sql: "SELECT setval('tickets_id_seq', 500)",
  },
  {
    name: "identity that is always generated",
    object: "id",
    sql: "ALTER TABLE tickets ALTER id SET GENERATED ALWAYS",
  },
  {
    name: "sequence of a generated column",
    object: "numbers",
    sql: "CREATE SEQUENCE numbers AS smallint OWNED BY tickets.low; SELECT setval('numbers', 7)",
  },
];

function comment(kind: string, object: string, target: string, needs: string[] = []): Guard {
  const sql = `COMMENT ON ${target} IS 'It''s about ${object}'`;
  return { name: `comment on ${kind}`, object, sql, needs };
}

const COMMENTS: readonly Guard[] = [
  comment("a view", "all_tickets", "VIEW all_tickets", ["view"]),
  comment("a view's column", "all_tickets", "COLUMN all_tickets.tenant", ["view"]),
  comment("a materialized view", "totals", "MATERIALIZED VIEW totals", ["materialized view"]),
  comment("a column", "tenant", "COLUMN tickets.tenant"),
  comment("a generated column", "low", "COLUMN tickets.low"),
  comment("a policy", "own_rows", "POLICY own_rows ON tickets", ["policy"]),
  comment("a trigger", "watch", "TRIGGER watch ON tickets", ["trigger"]),
  comment("a rule", "keep_blue", "RULE keep_blue ON tickets", ["rule"]),
  comment("an index", "by_low", "INDEX by_low"),
  comment("a check", "has_tenant", "CONSTRAINT has_tenant ON tickets"),
  comment("a foreign key", "notes_ticket_fkey", "CONSTRAINT notes_ticket_fkey ON notes"),
  comment("a sequence", "tickets_id_seq", "SEQUENCE tickets_id_seq"),
  comment("statistics", "correlated", "STATISTICS correlated", ["extended statistics"]),
];

const PRIVILEGES: readonly Guard[] = [
  {
    name: "grant on the tables",
    object: "guards_keeper",
    sql: "GRANT SELECT, INSERT ON tickets, members, notes TO guards_app, guards_keeper",
    share: 0.95,
  },
  {
    name: "grant on a view",
    object: "all_tickets",
    sql: ["SELECT, UPDATE ON all_tickets TO guards_app", "SELECT ON all_tickets TO PUBLIC"]
      .map((grant) => `GRANT ${grant}`),
    needs: ["view"],
    share: 0.9,
  },
  {
    name: "grant on the outer view",
    object: "top_tickets",
    sql: "GRANT SELECT ON top_tickets TO guards_app",
    needs: ["view of a view"],
    share: 0.9,
  },
  {
    name: "grant that was passed on",
    object: "all_tickets",
    sql:
      `GRANT SELECT ON all_tickets TO guards_lender WITH GRANT OPTION; SET LOCAL ROLE guards_lender;
      GRANT SELECT ON all_tickets TO guards_auditor; RESET ROLE`,
    needs: ["view"],
  },
  {
    name: "grant on a view's column",
    object: "all_tickets",
    sql: "GRANT SELECT (id), UPDATE (title) ON all_tickets TO guards_auditor",
    needs: ["view"],
  },
  {
    name: "grant on columns",
    object: "low",
    sql: "GRANT SELECT (id, tenant, low) ON tickets TO guards_auditor WITH GRANT OPTION",
  },
  {
    name: "grant on a sequence",
    object: "tickets_id_seq",
    sql: "GRANT USAGE ON SEQUENCE tickets_id_seq TO guards_app",
  },
  {
    name: "owner of a view",
    object: "all_tickets",
    sql: "ALTER VIEW all_tickets OWNER TO guards_keeper",
    needs: ["view"],
  },
  {
    name: "privilege that the owner gave up",
    object: "top_tickets",
    sql: "REVOKE DELETE, UPDATE ON top_tickets FROM CURRENT_USER",
    needs: ["view of a view"],
  },
  {
    name: "default privileges",
    object: "guards_auditor",
    sql: "ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO guards_auditor",
  },
];

/** All guards. */
export const GUARDS: readonly Guard[] = [
  ...VIEWS,
  ...POLICIES,
  ...TRIGGERS,
  ...RULES,
  ...GENERATED_COLUMNS,
  ...INDEXES,
  ...CONSTRAINTS,
  ...SEQUENCES,
  ...COMMENTS,
  ...PRIVILEGES,
];
