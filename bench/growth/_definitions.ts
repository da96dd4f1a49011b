/** Every kind of definition, on one object among many. The types refuse a table that lacks a kind. */
import type {
  Alteration,
  ColumnChange,
  Definition,
} from "../../servers/postgres/syntax/statement_ast.ts";
import { openSchema, operationsOf } from "./_sql.ts";
import type { Suite } from "./_suite.ts";

/** These are about all objects. */
const OF_ALL = {
  "GRANT ON ALL TABLES": "GRANT SELECT ON ALL TABLES IN SCHEMA public TO reader",
  "DROP SCHEMA": "BEGIN; DROP SCHEMA public CASCADE; ROLLBACK",
  "ANALYZE of all": "ANALYZE",
};

const DEFINITIONS: Record<Exclude<Definition["kind"], "alter">, string> = {
  createTable: `CREATE TABLE x (id serial PRIMARY KEY, t int NOT NULL REFERENCES t1, e e1 UNIQUE);
    CREATE TABLE y (LIKE t1 INCLUDING ALL); CREATE TABLE z OF c1; DROP TABLE x, y, z;
    CREATE TABLE x PARTITION OF p1 DEFAULT; DROP TABLE x;
    CREATE FOREIGN TABLE x (a int) SERVER remote; DROP FOREIGN TABLE x;
    CREATE TEMP TABLE x (a int) ON COMMIT DROP; DISCARD TEMP`,
  createTableAs: `CREATE TABLE x AS TABLE t1; DROP TABLE x;
    CREATE MATERIALIZED VIEW x AS TABLE t1; DROP MATERIALIZED VIEW x`,
  createView: "CREATE VIEW x AS TABLE v1; CREATE OR REPLACE VIEW x AS TABLE v1; DROP VIEW x",
  createSequence: "CREATE SEQUENCE x OWNED BY t1.a; DROP SEQUENCE x",
  createIndex: `CREATE INDEX x ON t1 (lower(note)); DROP INDEX x;
    CREATE INDEX CONCURRENTLY x ON t1 (d); DROP INDEX CONCURRENTLY x;
    CREATE INDEX x ON p1 (id); DROP INDEX x`,
  createSchema: "CREATE SCHEMA x CREATE TABLE t (a int); DROP SCHEMA x CASCADE",
  createExtension: "CREATE EXTENSION citext; DROP EXTENSION citext",
  createRange: "CREATE TYPE x AS RANGE (subtype = int); DROP TYPE x",
  createBaseType: `CREATE TYPE x;
    CREATE FUNCTION x_in(cstring) RETURNS x LANGUAGE internal IMMUTABLE STRICT AS 'int4in';
    CREATE FUNCTION x_out(x) RETURNS cstring LANGUAGE internal IMMUTABLE STRICT AS 'int4out';
    CREATE TYPE x (input = x_in, output = x_out, like = int4); DROP TYPE x CASCADE`,
  createConversion:
    "CREATE CONVERSION x FOR 'latin1' TO 'utf8' FROM iso8859_1_to_utf8; DROP CONVERSION x",
  createEnum: "CREATE TYPE x AS ENUM ('a'); DROP TYPE x",
  createComposite: "CREATE TYPE x AS (a int); DROP TYPE x",
  createDomain: "CREATE DOMAIN x AS int NOT NULL CHECK (VALUE > 0); DROP DOMAIN x",
  createRoutine: `CREATE FUNCTION x() RETURNS int RETURN f1(1); DROP FUNCTION x;
    CREATE PROCEDURE x() LANGUAGE sql AS 'SELECT 1'; DROP PROCEDURE x;
    CREATE AGGREGATE x (int) (sfunc = int4pl, stype = int); DROP AGGREGATE x (int)`,
  createTrigger:
    "CREATE TRIGGER x AFTER INSERT ON p1 FOR EACH ROW EXECUTE FUNCTION fire(); DROP TRIGGER x ON p1",
  createRule: "CREATE RULE x AS ON DELETE TO t1 DO INSTEAD NOTHING; DROP RULE x ON t1",
  createPolicy: "CREATE POLICY x ON t1 USING (true); DROP POLICY x ON t1",
  createOperator:
    "CREATE OPERATOR !!! (rightarg = int, function = f1); DROP OPERATOR !!! (NONE, int)",
  createCast: "CREATE CAST (e1 AS int) WITH INOUT; DROP CAST (e1 AS int)",
  createCollation: `CREATE COLLATION x FROM "C"; DROP COLLATION x`,
  createStatistics: "CREATE STATISTICS x ON id, a FROM t1; DROP STATISTICS x",
  createPublication: "CREATE PUBLICATION x FOR TABLE t1; DROP PUBLICATION x",
  createEventTrigger: `CREATE EVENT TRIGGER x ON ddl_command_end EXECUTE FUNCTION notice();
    ALTER TABLE t1 ALTER a SET DEFAULT 1; DROP EVENT TRIGGER x`,
  createWrapper: "CREATE FOREIGN DATA WRAPPER x; DROP FOREIGN DATA WRAPPER x",
  createServer: "CREATE SERVER x FOREIGN DATA WRAPPER wrapper; DROP SERVER x",
  userMapping:
    "CREATE USER MAPPING FOR reader SERVER remote; DROP USER MAPPING FOR reader SERVER remote",
  createOperatorFamily: "CREATE OPERATOR FAMILY x USING btree; DROP OPERATOR FAMILY x USING btree",
  createOperatorClass: `CREATE OPERATOR CLASS x FOR TYPE int USING hash AS FUNCTION 1 f1(int);
    DROP OPERATOR FAMILY x USING hash CASCADE`,
  createSearchConfiguration:
    "CREATE TEXT SEARCH CONFIGURATION x (copy = english); DROP TEXT SEARCH CONFIGURATION x",
  createSearchDictionary:
    "CREATE TEXT SEARCH DICTIONARY x (template = simple); DROP TEXT SEARCH DICTIONARY x",
  createRole: "BEGIN; CREATE ROLE x; ROLLBACK",
  dropRoles: "CREATE ROLE x; DROP ROLE x",
  reassignOwned:
    "CREATE ROLE x; ALTER TABLE t1 OWNER TO x; REASSIGN OWNED BY x TO postgres; DROP ROLE x",
  dropOwned: "CREATE ROLE x; GRANT SELECT ON t1 TO x; DROP OWNED BY x; DROP ROLE x",
  createDatabase: "CREATE DATABASE x; DROP DATABASE x",
  alterRole: "ALTER ROLE reader NOLOGIN",
  renameRole: "ALTER ROLE reader RENAME TO x; ALTER ROLE x RENAME TO reader",
  sessionDefault: "ALTER ROLE reader SET work_mem = 1000",
  alterDatabase: "ALTER DATABASE postgres CONNECTION LIMIT 100",
  renameDatabase: "ALTER DATABASE spare RENAME TO x; ALTER DATABASE x RENAME TO spare",
  dropDatabase: "CREATE DATABASE x TEMPLATE template0; DROP DATABASE x",
  grantRoles: "GRANT pg_monitor TO reader; REVOKE pg_monitor FROM reader",
  grant: "GRANT UPDATE ON t1 TO reader; REVOKE UPDATE ON t1 FROM reader",
  defaultPrivileges: `ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reader;
    ALTER DEFAULT PRIVILEGES REVOKE SELECT ON TABLES FROM reader`,
  alterSystem: "ALTER SYSTEM SET work_mem = 10000; ALTER SYSTEM RESET work_mem",
  changeCatalog: "UPDATE pg_index SET indisvalid = true WHERE indexrelid = 'i1'::regclass",
  insertComments: `COMMENT ON INDEX i1 IS NULL;
    INSERT INTO pg_description VALUES ('i1'::regclass, 'pg_class'::regclass, 0, 'x')`,
  cluster: "CLUSTER t1 USING i1",
  reindex: "REINDEX TABLE t1; REINDEX INDEX i1",
  drop: "BEGIN; DROP TABLE t1 CASCADE; DROP TYPE e1; DROP TABLE p1; ROLLBACK",
  comment: "COMMENT ON TABLE t1 IS 'x'; COMMENT ON COLUMN t1.a IS 'x'",
  truncate: "TRUNCATE p1 RESTART IDENTITY CASCADE",
  refresh: "REFRESH MATERIALIZED VIEW m1",
};

/** Changes a new table, and drops it. */
function onNew(...alterations: string[]): string {
  const steps = alterations.map((one) => `ALTER TABLE x ${one}; `).join("");
  return `CREATE TABLE x (id int NOT NULL, b int GENERATED ALWAYS AS (id) STORED); ${steps}DROP TABLE x`;
}

const ALTERATIONS: Record<Exclude<Alteration["kind"], "alterColumn">, string> = {
  rename: `ALTER TABLE t1 RENAME TO x; ALTER TABLE x RENAME TO t1;
    ALTER TYPE e1 RENAME TO x; ALTER TYPE x RENAME TO e1;
    ALTER FUNCTION f1 RENAME TO x; ALTER FUNCTION x RENAME TO f1;
    ALTER SCHEMA other RENAME TO x; ALTER SCHEMA x RENAME TO other`,
  setSchema: "ALTER TABLE t1 SET SCHEMA other; ALTER TABLE other.t1 SET SCHEMA public",
  owner: "ALTER TABLE t1 OWNER TO reader; ALTER TABLE t1 OWNER TO postgres",
  addColumn: `ALTER TABLE t1 ADD x int NOT NULL DEFAULT 1; ALTER TABLE t1 DROP x;
    BEGIN; ALTER TYPE c1 ADD ATTRIBUTE z int; ROLLBACK`,
  dropColumn: "BEGIN; ALTER TABLE t1 DROP a CASCADE; ALTER TYPE c1 DROP ATTRIBUTE y; ROLLBACK",
  renameColumn: "ALTER TABLE t1 RENAME a TO x; ALTER TABLE t1 RENAME x TO a",
  addConstraint: `BEGIN; ALTER TABLE t1 ADD UNIQUE (a), ADD FOREIGN KEY (a) REFERENCES p1;
    ALTER DOMAIN d1 ADD CHECK (VALUE < 9); ROLLBACK`,
  dropConstraint: "BEGIN; ALTER TABLE t1 DROP CONSTRAINT t1_pkey CASCADE; ROLLBACK",
  alterConstraint: "ALTER TABLE t1 ALTER CONSTRAINT t1_up_fkey DEFERRABLE",
  renameConstraint: `ALTER TABLE t1 RENAME CONSTRAINT t1_pkey TO x;
    ALTER TABLE t1 RENAME CONSTRAINT x TO t1_pkey`,
  validate: onNew(
    "ADD CONSTRAINT k FOREIGN KEY (id) REFERENCES t1 NOT VALID",
    "VALIDATE CONSTRAINT k",
  ),
  clusterOn: "ALTER TABLE t1 CLUSTER ON i1",
  replicaIndex: "ALTER TABLE t1 REPLICA IDENTITY USING INDEX t1_pkey",
  tableTraits: "ALTER TABLE t1 ENABLE ROW LEVEL SECURITY",
  ofType: "CREATE TABLE x (x int, y int); ALTER TABLE x OF c1; ALTER TABLE x NOT OF; DROP TABLE x",
  attach:
    `CREATE TABLE x (id int NOT NULL); ALTER TABLE p1 ATTACH PARTITION x DEFAULT; DROP TABLE x`,
  detach: `BEGIN; CREATE TRIGGER x AFTER INSERT ON p1 FOR EACH ROW EXECUTE FUNCTION fire();
    ALTER TABLE p1 DETACH PARTITION q1; ROLLBACK`,
  inherit: "CREATE TABLE x (); ALTER TABLE t1 INHERIT x; ALTER TABLE t1 NO INHERIT x; DROP TABLE x",
  disinherit: "CREATE TABLE x () INHERITS (t1); ALTER TABLE x NO INHERIT t1; DROP TABLE x",
  attachIndex: `CREATE INDEX x ON ONLY p1 (id); CREATE INDEX y ON q1 (id);
    ALTER INDEX x ATTACH PARTITION y; DROP INDEX x`,
  enable: "ALTER TABLE t1 DISABLE TRIGGER ALL; ALTER TABLE t1 ENABLE TRIGGER ALL",
  options: "ALTER TABLE t1 SET (fillfactor = 90)",
  logging: onNew("SET UNLOGGED", "SET LOGGED"),
  policy: "ALTER POLICY y1 ON t1 USING (a > 1)",
  routine: "ALTER FUNCTION f1 COST 5",
  sequence: "ALTER SEQUENCE t1_id_seq RESTART",
  addValue: "BEGIN; ALTER TYPE e1 ADD VALUE 'c' BEFORE 'a'; ROLLBACK",
  renameValue: "ALTER TYPE e1 RENAME VALUE 'a' TO 'x'; ALTER TYPE e1 RENAME VALUE 'x' TO 'a'",
  foreignOptions: "ALTER SERVER remote OPTIONS (ADD x '1'); ALTER SERVER remote OPTIONS (DROP x)",
  statisticsTarget:
    "CREATE STATISTICS x ON id, a FROM t1; ALTER STATISTICS x SET STATISTICS 9; DROP STATISTICS x",
  keyStatistics:
    "CREATE INDEX x ON t1 (lower(note)); ALTER INDEX x ALTER 1 SET STATISTICS 9; DROP INDEX x",
  refreshVersion: `ALTER COLLATION "C" REFRESH VERSION`,
  publish: "CREATE PUBLICATION x; ALTER PUBLICATION x ADD TABLE t1; DROP PUBLICATION x",
  firing: `CREATE EVENT TRIGGER x ON sql_drop EXECUTE FUNCTION notice();
    ALTER EVENT TRIGGER x DISABLE; DROP EVENT TRIGGER x`,
  mapping: `CREATE TEXT SEARCH CONFIGURATION x (copy = english);
    ALTER TEXT SEARCH CONFIGURATION x DROP MAPPING FOR word; DROP TEXT SEARCH CONFIGURATION x`,
  extensionMember: "BEGIN; CREATE EXTENSION citext; ALTER EXTENSION citext ADD TABLE t1; ROLLBACK",
  updateExtension: `BEGIN; CREATE EXTENSION citext; ALTER EXTENSION citext UPDATE;
    ALTER EXTENSION citext SET SCHEMA other; ROLLBACK`,
};

const COLUMN_CHANGES: Record<ColumnChange["kind"], string> = {
  default: "ALTER TABLE t1 ALTER a SET DEFAULT 1; ALTER DOMAIN d1 SET DEFAULT 1",
  expression: onNew("ALTER b SET EXPRESSION AS (id + 1)"),
  dropExpression: onNew("ALTER b DROP EXPRESSION"),
  hints: "ALTER TABLE t1 ALTER a SET STATISTICS 10",
  options: "ALTER TABLE t1 ALTER a SET (n_distinct = 5)",
  foreignOptions: `CREATE FOREIGN TABLE x (a int) SERVER remote;
    ALTER FOREIGN TABLE x ALTER a OPTIONS (ADD x '1'); DROP FOREIGN TABLE x`,
  notNull: `ALTER TABLE t1 ALTER a SET NOT NULL; ALTER TABLE t1 ALTER a DROP NOT NULL;
    ALTER DOMAIN d1 SET NOT NULL; ALTER DOMAIN d1 DROP NOT NULL`,
  type: "ALTER TABLE t1 ALTER up TYPE bigint; ALTER TABLE t1 ALTER up TYPE int",
  addIdentity: onNew("ALTER id ADD GENERATED ALWAYS AS IDENTITY"),
  setIdentity: onNew("ALTER id ADD GENERATED ALWAYS AS IDENTITY", "ALTER id SET INCREMENT 2"),
  dropIdentity: onNew("ALTER id ADD GENERATED ALWAYS AS IDENTITY", "ALTER id DROP IDENTITY"),
};

const MAINTENANCE = {
  maintain: "ANALYZE t1; VACUUM t1",
  lock: "BEGIN; LOCK t1, p1, v1; COMMIT",
};

export const DEFINITION_SUITES: Suite[] = [
  {
    name: "definitions",
    sizes: [30, 300],
    quickSizes: [3, 24],
    async open() {
      const subject = await openSchema(18);
      await subject.run("CREATE DATABASE spare");
      return subject;
    },
    operations: (_, isQuick) => [
      ...[DEFINITIONS, ALTERATIONS, COLUMN_CHANGES, MAINTENANCE].flatMap((one) =>
        operationsOf(one)
      ),
      ...isQuick ? [] : operationsOf(OF_ALL, true),
    ],
  },
];
