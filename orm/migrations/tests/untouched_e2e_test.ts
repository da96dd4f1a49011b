/** Only a pending migration changes the database, however awkward the applied ones are. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { assertUntouched, type Project, running } from "./_test_untouched.ts";

const INVOICES = "CREATE TABLE invoices (no bigint PRIMARY KEY, cents bigint);";
const OUTSIDE = `CREATE SEQUENCE invoice_no; CREATE SCHEMA auth;
  CREATE TYPE auth.rank AS ENUM ('low', 'high');
  CREATE TABLE auth.users (id serial PRIMARY KEY, rank auth.rank);
  CREATE FUNCTION auth.uid() RETURNS int LANGUAGE sql STABLE AS 'SELECT 1';
  CREATE EXTENSION citext;`;
const ROWS = "INSERT INTO invoices (no, cents) VALUES (501, 5)";

/** Applied migrations that a rollback would not undo, or that cannot run a second time. */
function awkward(role: string): Record<string, string> {
  return {
    "0001_invoices": INVOICES,
    "0002_sequence": `SELECT setval('invoice_no', (SELECT coalesce(max(no), 1) FROM invoices));
      DO $$ BEGIN PERFORM nextval('invoice_no'); END $$;
      INSERT INTO invoices VALUES (nextval('invoice_no'), 1);
      CREATE TABLE firsts AS SELECT nextval('invoice_no') AS no;
      ALTER SEQUENCE invoice_no RESTART;`,
    "0003_roles": `CREATE ROLE ${role}; GRANT SELECT ON invoices TO ${role}, gw_trust;
      ALTER ROLE ${role} SET work_mem = '8MB'; SELECT pg_advisory_lock(7);
      CREATE POLICY own ON invoices TO ${role} USING (no = auth.uid());`,
    "0004_batches": `-- no transaction
      DO $$ BEGIN FOR batch IN 1..3 LOOP
        UPDATE invoices SET cents = cents + 1 WHERE no % 3 = batch; COMMIT;
      END LOOP; END $$;
      CREATE INDEX CONCURRENTLY invoices_cents ON invoices (cents); VACUUM invoices;`,
    "0005_guard": `DO $$ BEGIN
        IF NOT EXISTS (SELECT FROM information_schema.columns
          WHERE table_schema = 'public' AND table_name = 'invoices' AND column_name = 'note') THEN
          ALTER TABLE invoices ADD note citext;
        END IF;
        IF NOT EXISTS (SELECT FROM pg_type t WHERE t.typname = 'state') THEN
          CREATE TYPE state AS ENUM ('open');
        END IF;
      END $$;
      CREATE INDEX invoices_note ON invoices (note); ALTER TABLE invoices ADD state state;`,
    "0006_neighbour": `BEGIN; INSERT INTO auth.users (rank) VALUES ('low');
      CREATE INDEX by_rank ON auth.users (rank); COMMIT;
      ALTER TABLE invoices ADD author int REFERENCES auth.users;`,
  };
}

/** An extension that the engine lacks, which keeps a trial in the live database. */
const UNKNOWN_EXTENSION = { "0007_extension": "CREATE EXTENSION pg_surgery;" };
const uniqueRole = () => `gw_${crypto.randomUUID().slice(0, 8)}`;

const PROJECTS: Record<string, () => Project> = {
  "a sequence that a migration has set": () => ({
    before: "CREATE SEQUENCE invoice_no",
    files: {
      "0001_invoices": INVOICES,
      "0002_sequence": "SELECT setval('invoice_no', (SELECT coalesce(max(no), 1) FROM invoices))",
    },
  }),
  "roles, batches and guards": () => ({
    before: OUTSIDE,
    files: awkward(uniqueRole()),
    after: ROWS,
  }),
  "the same with an extension that only the server has": () => ({
    before: OUTSIDE,
    files: { ...awkward(uniqueRole()), ...UNKNOWN_EXTENSION },
    after: ROWS,
  }),
  "the same and dynamic SQL in a shadow database": () => ({
    before: OUTSIDE,
    files: {
      ...awkward(uniqueRole()),
      ...UNKNOWN_EXTENSION,
      "0008_dynamic": "DO $$ BEGIN EXECUTE format('CREATE TABLE %I (n bigint)', 'made'); END $$",
    },
    hasShadow: true,
  }),
  "an event trigger, and a role that may create neither databases nor schemas": () => {
    const role = uniqueRole();
    return {
      role,
      before: `CREATE ROLE ${role} LOGIN PASSWORD '${role}'; GRANT ALL ON SCHEMA public TO ${role};
        CREATE SEQUENCE changes;
        CREATE FUNCTION count_change() RETURNS event_trigger SECURITY DEFINER LANGUAGE plpgsql
          AS $$ BEGIN PERFORM nextval('public.changes'); END $$;
        CREATE EVENT TRIGGER counted ON ddl_command_end WHEN TAG IN ('CREATE SCHEMA', 'CREATE INDEX')
          EXECUTE FUNCTION count_change()`,
      files: { "0001_invoices": `${INVOICES} CREATE INDEX by_cents ON invoices (cents);` },
    };
  },
};

for (const [name, project] of Object.entries(PROJECTS)) {
  postgresTest(`\`migrate\` leaves the cluster alone: ${name}`, () => assertUntouched(project()), {
    needsPrivate: true,
  });
}

postgresTest("`migrate` refuses a shadow database that is in use", async () => {
  using folder = temporaryFolder();
  const [url, other] = [await cluster.createDatabase(), await cluster.createDatabase()];
  await cluster.psql("CREATE TABLE theirs (n int)", new URL(other).pathname.slice(1));
  const models = new URL("../../examples/tasks.ts", import.meta.url).pathname;

  for (const [shadow, reason] of [[url, "the database itself"], [other, "the table theirs"]]) {
    const { code, output } = await running(
      ...["migrate", "generate", "start", "--models", models, "--dir", folder.path],
      ...["--database", url, "--shadow-database", shadow!],
    );
    assertEquals(code, 1);
    assertStringIncludes(output, reason!);
  }
});
