/**
 * Random scripts for several connections to a database and to a fork of it. They repeat a few shapes of statements
 * while definitions, rights and settings change under them, so that a plan that is wrongly reused shows.
 */
import { randomIntegers } from "../../../_internal/testing/random.ts";

/** One step. Those of the sessions up to {@linkcode SESSIONS} go to the database, and the others to its fork. */
export type SessionStep =
  | { kind: "simple"; session: number; sql: string }
  /** The extended protocol, with an unnamed statement or with one that the connection keeps. */
  | { kind: "unnamed" | "named"; session: number; sql: string; params: string[] }
  | { kind: "reconnect"; session: number }
  /** A change of roles, which PostgreSQL has once for both databases. */
  | { kind: "roles"; sql: string }
  /** Ends all sessions, and replaces the fork. */
  | { kind: "fork" };

export const SESSIONS = 3;
export const ROLES = ["plan_one", "plan_two", "plan_group"];

const table = (name: string) =>
  `CREATE TABLE ${name} (id int PRIMARY KEY, n int DEFAULT 1, s varchar(5), d date, at timestamptz,
    m mood, p positive, x numeric(5,2), by text DEFAULT current_user)`;

const fill = (name: string, step: number) =>
  `INSERT INTO ${name} SELECT g, g * ${step} % 4, chr(97 + g % 3), date '2024-01-02' + g % 2 * 30,
    timestamptz '2024-01-02 10:00Z' + g % 3 * interval '5h', (enum_range(NULL::mood))[1 + g % 3], g, g / 2.0,
    (ARRAY['plan_one', 'plan_two'])[1 + g % 2] FROM generate_series(1, ${6 + step}) g`;

const SETUP = [
  "CREATE SCHEMA other; GRANT USAGE ON SCHEMA public, other TO PUBLIC, plan_group",
  "CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy'); CREATE DOMAIN positive AS int",
  ...["a", "other.a", "c"].flatMap((name, i) => [table(name), fill(name, i + 1)]),
  "CREATE TABLE b (id int PRIMARY KEY, a int, note text); CREATE TABLE log (note text)",
  "INSERT INTO b SELECT g, g % 5 + 1, 'b' || g FROM generate_series(1, 8) g",
  "CREATE TABLE parts (id int, n int) PARTITION BY LIST (n)",
  "CREATE TABLE part0 PARTITION OF parts FOR VALUES IN (0); CREATE TABLE part1 (id int, n int)",
  "CREATE TABLE heir (LIKE b INCLUDING INDEXES); INSERT INTO heir VALUES (100, 1, 'heir')",
  "CREATE VIEW v AS SELECT id, n FROM a",
  "CREATE FUNCTION f(int) RETURNS int LANGUAGE sql AS 'SELECT $1 + 1'",
  `CREATE FUNCTION total(k int) RETURNS text LANGUAGE plpgsql AS $$ DECLARE found_mood public.mood; BEGIN
    SELECT max(m) INTO found_mood FROM a WHERE n >= k;
    RETURN concat((SELECT sum(public.f(id)) FROM a WHERE n >= k), found_mood); END $$`,
  `CREATE FUNCTION as_owner() RETURNS bigint SECURITY DEFINER SET search_path = public
    LANGUAGE sql AS 'SELECT sum(id) FROM a'`,
  "CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN new; END'",
  `CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO public.log VALUES (concat(tg_table_schema, tg_op, current_user, new.at)); RETURN NULL; END $$`,
  "CREATE FUNCTION is_long(varchar, int) RETURNS bool LANGUAGE sql AS 'SELECT length($1) > $2'",
  "CREATE FUNCTION mood_of(int) RETURNS mood LANGUAGE sql AS 'SELECT (enum_range(NULL::public.mood))[$1]'",
  "GRANT ALL ON ALL TABLES IN SCHEMA public, other TO plan_one, plan_group",
];

/** In a template, `$x` stands for a random one of these. `$v` is a client's parameter, and `$u` a new id. */
const PARTS: Record<string, string[]> = {
  t: ["a", "a", "c"],
  T: ["public.a", "public.a", "other.a", "public.c"],
  k: ["0", "1", "2", "3"],
  i: ["1", "2", "3", "4", "5", "6", "7", "8", "9"],
  n: ["$k", "$k", "$k", "$k", "$k", "-$k", "'$k'", "$k.5", "$k.0", "3000000000", "'x$k'", "NULL"],
  s: [
    "'a'",
    "'b'",
    "'c'",
    "'a'",
    "'b'",
    "'it''s'",
    "''",
    "'too long'",
    "'a     '",
    "E'\\x61'",
    "$k",
  ],
  d: ["'01/02/2024'", "'02/01/2024'", "'2024-01-02'", "'13/01/2024'", "'2024-02-01'::timestamp"],
  z: ["'2024-01-02 10:00'", "'2024-01-02 15:00'", "'2024-01-02 10:00Z'", "'01/02/2024 19:00'"],
  m: ["'sad'", "'ok'", "'ok'", "'happy'", "'fine'", "$k"],
  x: ["1.5", "2", "0.005", "2.50", "'3.5'", "-1.5", "1000.5"],
  o: ["=", "=", "<", ">="],
  r: ["plan_one", "plan_two", "plan_group"],
  R: ["plan_one", "plan_two"],
  g: ["SELECT", "SELECT", "INSERT", "UPDATE", "ALL", "SELECT (id, n)"],
};

/** These are also sent as named statements. */
const PARAMETER_QUERIES = [
  "SELECT id, n, s FROM a WHERE n = $v",
  "SELECT id, concat(n) FROM c WHERE id > $v",
  "SELECT count(*), sum(b.id) FROM a JOIN public.b ON b.a = a.id WHERE a.n >= $v",
  "SELECT id, concat(d, at, m) FROM a WHERE id > $v AND s <> 'c'",
  "SELECT public.total($v), public.f($v)",
  "SELECT * FROM public.v WHERE n <= $v",
];

const QUERIES = [
  "SELECT id, n FROM $t WHERE id = $i",
  "SELECT id FROM $t WHERE n $o $n",
  "SELECT id FROM $t WHERE s = $s AND n >= $k",
  "SELECT id FROM $t WHERE n = $k OR id = $k OR n IN ($k, $n)",
  "SELECT id FROM $t WHERE (n = $k AND id > 2) OR (n = $k AND s = 'a')",
  "SELECT id FROM $t WHERE d $o $d",
  "SELECT id, concat(at) FROM $t WHERE at $o $z",
  "SELECT id FROM $t WHERE m $o $m",
  "SELECT id FROM $t WHERE x BETWEEN $x AND $x",
  "SELECT concat(t) FROM $t t WHERE id <= $i",
  "SELECT n + $k, count(*) FROM $t WHERE id > $k GROUP BY n + 1",
  "SELECT id, n FROM $t WHERE id > $k ORDER BY 2, 1 LIMIT $i",
  "SELECT id FROM $t WHERE id IN (SELECT a FROM b WHERE id > $i)",
  "SELECT f(id), pg_typeof(n)::text FROM $t WHERE id = $i",
  "SELECT concat(timestamptz '2024-01-02 10:00', date '01/02/2024', interval '1 day 2h', 1 / 3::float8)",
  "SELECT concat('\\x61'::bytea, 'ok'::mood < 'happy', $k::positive), current_user::text",
  "SELECT count(*), sum(id) FROM b WHERE a >= $k",
  "SELECT id, note FROM b WHERE id > $i",
  "SELECT count(*), sum(id) FROM parts WHERE n <= $k",
  "SELECT id, n FROM v WHERE id < $i",
  "SELECT total($k), as_owner()",
  "SELECT count(*), max(note) FROM log",
  "SELECT count(*) FROM pg_attribute WHERE attrelid = '$t'::regclass AND attnum > 0 AND NOT attisdropped",
];

const WRITES = [
  "INSERT INTO $t (id, s) VALUES ($u, $s) RETURNING n, s, by",
  "INSERT INTO $t (id, n, x) VALUES ($u, $n, $x) RETURNING n, concat(x)",
  "INSERT INTO $t (id, d, at) VALUES ($u, $d, $z) RETURNING concat(d, at)",
  "INSERT INTO $t (id, m, p) VALUES ($u, $m, $k), ($u, 'ok', $i) RETURNING concat(m, p)",
  "INSERT INTO $t (id, n) VALUES ($i, $k) ON CONFLICT (id) DO UPDATE SET n = $k RETURNING id, n",
  "INSERT INTO b VALUES ($u, $i$k / 10, $s)",
  "INSERT INTO parts VALUES ($u, $k)",
  "UPDATE $t SET n = $k WHERE id = $i RETURNING n",
  "UPDATE $t SET n = n - $k, s = $s WHERE id = $i$i",
  "UPDATE $t SET s = $s WHERE id = $i RETURNING s",
  "UPDATE v SET n = $k WHERE id = $i",
  "DELETE FROM $t WHERE id > 1$i",
  "DELETE FROM $t WHERE id = $i AND n = $k",
  "DELETE FROM b WHERE id > 1$i",
  "UPDATE $t SET id = $u WHERE id = $i",
  "DELETE FROM log",
];

/** Each list changes one setting. */
const SETTINGS = [
  ["public", "other, public", "public, other"].map((path) => `SET search_path = ${path}`),
  ["UTC", "America/New_York", "Asia/Tokyo"].map((zone) => `SET TimeZone = '${zone}'`),
  ["ISO, DMY", "ISO, MDY"].map((style) => `SET DateStyle = '${style}'`),
  ["postgres", "iso_8601"].map((style) => `SET IntervalStyle = ${style}`),
  ["hex", "escape"].map((style) => `SET bytea_output = ${style}`),
  ["replica", "origin"].map((role) => `RESET ROLE; SET session_replication_role = ${role}`),
  ["SET extra_float_digits = -$k"],
  ["SET row_security = on", "SET row_security = off"],
];

const ROLE_SETTINGS = ["SET app.n = '$k'", "SET ROLE $r", "RESET ROLE"];

/** Definitions that lock nothing that readers need. */
const QUIET_DEFINITIONS = [
  "GRANT $g ON $T TO $r",
  "GRANT ALL ON $T, public.v TO $r",
  "REVOKE $g ON $T FROM $R",
  "REVOKE USAGE ON SCHEMA other FROM PUBLIC",
  "GRANT USAGE ON SCHEMA other TO PUBLIC",
  "REVOKE EXECUTE ON FUNCTION public.f(int) FROM PUBLIC",
  "GRANT EXECUTE ON FUNCTION public.f(int) TO PUBLIC",
  'REVOKE EXECUTE ON FUNCTION pg_typeof("any") FROM PUBLIC',
  'GRANT EXECUTE ON FUNCTION pg_typeof("any") TO PUBLIC',
  "CREATE OR REPLACE FUNCTION public.f(int) RETURNS int LANGUAGE sql AS 'SELECT $1 * $i'",
  "CREATE FUNCTION other.f(int) RETURNS int LANGUAGE sql AS 'SELECT -$1'",
  "CREATE OR REPLACE FUNCTION public.stamp() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.n = $k; RETURN new; END'",
  `${table("other.c")}; ${fill("other.c", 5)}; GRANT ALL ON other.c TO PUBLIC`,
  `${table("pg_temp.c")}; ${fill("pg_temp.c", 7)}; UPDATE pg_temp.c SET n = $k WHERE id < $i`,
  "ALTER TYPE public.mood RENAME VALUE 'ok' TO 'fine'; ALTER TYPE public.mood RENAME VALUE 'sad' TO 'ok'; " +
  "ALTER TYPE public.mood RENAME VALUE 'fine' TO 'sad'",
];

const DEFINITIONS = [
  ...QUIET_DEFINITIONS,
  "DROP TABLE other.c",
  "DROP TABLE pg_temp.c",
  "DROP FUNCTION other.f(int)",
  "ALTER TABLE $T ALTER n SET DEFAULT $k",
  "ALTER TABLE $T ALTER n SET DEFAULT public.f($k)",
  "ALTER TABLE $T ADD extra int DEFAULT $k",
  "ALTER TABLE $T DROP extra",
  "ALTER TABLE $T ALTER s TYPE varchar(1$k)",
  "ALTER TABLE $T ALTER s TYPE varchar(5) USING left(s, 5)",
  "ALTER TABLE public.c ALTER n TYPE bigint",
  "ALTER TABLE public.c ALTER n TYPE int USING n % 100",
  "ALTER TABLE $T ADD CONSTRAINT checked CHECK (n <> $k) NOT VALID",
  "ALTER TABLE $T DROP CONSTRAINT checked",
  "ALTER TABLE public.b ADD CONSTRAINT linked FOREIGN KEY (a) REFERENCES $T NOT VALID",
  "ALTER TABLE public.b ADD CONSTRAINT linked FOREIGN KEY (a) REFERENCES $T ON DELETE CASCADE NOT VALID",
  "ALTER TABLE public.b DROP CONSTRAINT linked",
  "ALTER DOMAIN public.positive ADD CONSTRAINT above CHECK (VALUE > $k) NOT VALID",
  "ALTER DOMAIN public.positive DROP CONSTRAINT above",
  "CREATE INDEX by_n ON $T (n)",
  "CREATE INDEX by_n ON $T (id) WHERE n = $k",
  "DROP INDEX by_n",
  "CREATE TRIGGER stamp BEFORE INSERT OR UPDATE ON $T FOR EACH ROW EXECUTE FUNCTION public.stamp()",
  "CREATE TRIGGER note AFTER INSERT ON $T FOR EACH ROW WHEN (new.n > 0) EXECUTE FUNCTION public.note()",
  "DROP TRIGGER stamp ON $T",
  "DROP TRIGGER note ON $T",
  "ALTER TABLE $T ENABLE ROW LEVEL SECURITY; CREATE POLICY mine ON $T USING (by = current_user)",
  "ALTER TABLE $T ENABLE ROW LEVEL SECURITY",
  "ALTER TABLE $T DISABLE ROW LEVEL SECURITY",
  "CREATE POLICY some_rows ON $T TO $r USING (n >= $k)",
  "CREATE POLICY some_rows ON $T USING (n::text = current_setting('app.n', true))",
  "DROP POLICY some_rows ON $T",
  // PostgreSQL checks a foreign key with the rights of the table's owner, which therefore keeps them.
  "ALTER TABLE $T OWNER TO plan_group",
  "ALTER TABLE $T OWNER TO SESSION_USER",
  "ALTER VIEW public.v OWNER TO $r",
  "ALTER FUNCTION public.as_owner() OWNER TO $r",
  "CREATE OR REPLACE VIEW public.v AS SELECT id, n FROM other.a WHERE id > $k",
  "CREATE OR REPLACE VIEW public.v AS SELECT id, n FROM public.a",
  "CREATE RULE skip AS ON INSERT TO public.b WHERE new.a = $i DO INSTEAD NOTHING",
  "DROP RULE skip ON public.b",
  "ALTER TABLE public.parts ATTACH PARTITION public.part1 FOR VALUES IN (1, 2)",
  "ALTER TABLE public.parts DETACH PARTITION public.part1",
  "ALTER TABLE public.heir INHERIT public.b",
  "ALTER TABLE public.heir NO INHERIT public.b",
  "ALTER TABLE public.c RENAME d TO day; ALTER TABLE public.c ADD d date DEFAULT '2024-01-02'; ALTER TABLE public.c DROP day",
  "ALTER TABLE public.heir RENAME TO swapped; ALTER TABLE public.b RENAME TO heir; ALTER TABLE public.swapped RENAME TO b",
  "ALTER TYPE public.mood ADD VALUE 'glad$u' BEFORE 'happy'",
  "CREATE OPERATOR public.= (FUNCTION = public.is_long, LEFTARG = varchar, RIGHTARG = int)",
  "DROP OPERATOR public.= (varchar, int)",
  "CREATE CAST (int AS public.mood) WITH FUNCTION public.mood_of(int) AS ASSIGNMENT",
  "DROP CAST (int AS public.mood)",
  "TRUNCATE public.log",
];

const ROLE_CHANGES = [
  "GRANT plan_group TO plan_two",
  "GRANT plan_group TO plan_two",
  "REVOKE plan_group FROM plan_two",
  ...["BYPASSRLS", "NOBYPASSRLS", "INHERIT", "NOINHERIT"].map((flag) => `ALTER ROLE $r ${flag}`),
];

class SessionGenerator {
  readonly #below: (bound: number) => number;
  readonly #steps: SessionStep[] = [];
  /** A script changes few settings, or its sessions would seldom have the same and share a plan. */
  readonly #settings: string[];
  #nextId = 100;

  constructor(seed: number) {
    this.#below = randomIntegers(seed);
    this.#settings = [0, 1, 2].flatMap((i) => SETTINGS[(3 * seed + i) % SETTINGS.length]!).concat(
      ROLE_SETTINGS,
    );
  }

  script(length: number): SessionStep[] {
    for (const sql of SETUP) this.#steps.push({ kind: "simple", session: 0, sql });
    this.#steps.push({ kind: "fork" });

    while (this.#steps.length < length) {
      const session = this.#below(2 * SESSIONS);
      const roll = this.#below(1000);
      if (roll === 0) this.#steps.push({ kind: "fork" });
      else if (roll < 15) this.#steps.push({ kind: "reconnect", session });
      else if (roll < 25) this.#steps.push({ kind: "roles", sql: this.#text(ROLE_CHANGES) });
      else if (roll < 60) this.#block(session);
      else if (roll < 100) this.#define(session, DEFINITIONS);
      else if (roll < 130) this.#probe(session);
      else if (roll < 200) this.#send(session, this.#text(this.#settings));
      else this.#use(session, true);
    }
    return this.#steps;
  }

  /** The same shapes before and after each of some changes, so that the plans are there to be misused. */
  #probe(session: number): void {
    const table = this.#expand("$t");
    const about = (template: string) =>
      template.replaceAll("$t", table).replaceAll("$T", `public.${table}`);
    const shapes = [QUERIES, QUERIES, QUERIES, QUERIES, WRITES, WRITES, WRITES].map((all) =>
      about(this.#pick(all))
    );
    const sendAll = () => shapes.forEach((shape) => this.#send(session, this.#expand(shape)));
    this.#send(session, this.#text(["RESET ROLE", "RESET ROLE", "SET ROLE plan_two"]));
    sendAll();

    for (let changes = 0; changes < 3; changes++) {
      const roll = this.#below(10);
      if (roll < 2) this.#steps.push({ kind: "roles", sql: this.#text(ROLE_CHANGES) });
      else if (roll < 5) this.#send(session, this.#text(this.#settings));
      else for (let i = 0; i < 3; i++) this.#define(session, DEFINITIONS.map(about));
      sendAll();
    }
  }

  /** A transaction that changes definitions, while sessions that need not wait for it go on. */
  #block(session: number): void {
    const isQuiet = this.#below(2) === 0;
    this.#send(session, "BEGIN");
    for (let parts = 1 + this.#below(3); parts > 0; parts--) {
      this.#send(session, "SAVEPOINT s");
      this.#define(session, isQuiet ? QUIET_DEFINITIONS : DEFINITIONS);
      for (let uses = this.#below(6); uses > 0; uses--) {
        const other = this.#below(2 * SESSIONS);
        const isApart = other < SESSIONS !== session < SESSIONS;
        if (isApart || (isQuiet && other !== session)) this.#use(other, isApart);
        else this.#use(session, !isQuiet);
      }
      if (this.#below(2) === 0) this.#send(session, "ROLLBACK TO s");
    }
    this.#send(session, this.#pick(["COMMIT", "ROLLBACK"]));
  }

  #define(session: number, templates: string[]): void {
    this.#send(session, `SET LOCAL ROLE NONE; ${this.#text(templates)}`);
  }

  #use(session: number, mayWrite: boolean): void {
    const roll = this.#below(10);
    if (roll < 2) {
      const params: string[] = [];
      const sql = this.#pick(PARAMETER_QUERIES).replaceAll(
        "$v",
        () => `$${params.push(this.#expand("$k"))}`,
      );
      this.#steps.push({ kind: roll === 0 ? "named" : "unnamed", session, sql, params });
      return;
    }

    const sql = this.#text(mayWrite && this.#below(3) === 0 ? WRITES : QUERIES);
    if (roll === 2) this.#steps.push({ kind: "unnamed", session, sql, params: [] });
    else this.#send(session, sql);
  }

  #send(session: number, sql: string): void {
    this.#steps.push({ kind: "simple", session, sql });
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)]!;
  }

  #text(templates: string[]): string {
    return this.#expand(this.#pick(templates));
  }

  #expand(template: string): string {
    return template.replace(
      /\$([a-zRT])/g,
      (_, kind) => kind === "u" ? String(this.#nextId++) : this.#text(PARTS[kind]!),
    );
  }
}

/** A script of about `length` steps. */
export function randomSessions(seed: number, length: number): SessionStep[] {
  return new SessionGenerator(seed).script(length);
}
