/**
 * Runs cases on PostgreSQL.
 *
 * The right result of a change comes from a twin that never migrates: its tables are created as the
 * changed models describe them, its guards by plain SQL, and PostgreSQL itself does the renames.
 */
import type { Database } from "../../mod.ts";
import {
  generateMigration,
  migrateDown,
  migrateUp,
  type Migration,
  pushSchema,
  type Renames,
} from "../../migrations.ts";
import { cluster } from "../../postgres/_test_cluster.ts";
import { PostgresConnection } from "../../postgres/mod.ts";
import { differences, type Facts, readCatalogs, readRows, ROW_READER } from "./_test_catalog.ts";
import {
  type Case,
  designsOf,
  guardsAfter,
  namedBy,
  type Origin,
  weakeningOf,
} from "./_test_draw.ts";
import {
  type Design,
  FIRST_DESIGN,
  labelsOf,
  modelsOf,
  NARROW_POLICY,
  type Orm,
  renamesTo,
  ROWS,
} from "./_test_models.ts";

/** How a case has ended. */
export interface Outcome {
  /** Everything that is wrong, each line after the name of its step. */
  readonly faults: readonly string[];
  /** The message of a refusal that named a difference and changed nothing. */
  readonly refusal?: string;
  /** Whether the two tenants saw different rows in some view. */
  readonly hidesRows: boolean;
  /** The generated migration. */
  readonly migration?: Migration | undefined;
}

/** One direction of a change. */
interface Step {
  readonly name: string;
  readonly expected: Facts;
  /** Whether it must ask for consent to weaken a guard. */
  readonly weakens: boolean;
  run(allowLoss: string[]): Promise<unknown>;
}

const ROLES = `DO $$ BEGIN
    CREATE ROLE guards_app; CREATE ROLE guards_auditor; CREATE ROLE guards_keeper;
    CREATE ROLE guards_lender;
    CREATE ROLE guards_owner LOGIN PASSWORD 'guards_owner' IN ROLE guards_keeper, guards_lender;
  EXCEPTION WHEN duplicate_object THEN NULL; END $$`;

const EMPTY_SCHEMA = `DROP SCHEMA public CASCADE; CREATE SCHEMA public;
  GRANT ALL ON SCHEMA public TO PUBLIC`;

const FUNCTION = `CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN RETURN NEW; END'`;

/**
 * PostgreSQL can fill a materialized view only by running its query, so a migration that re-creates it
 * refreshes it. A case therefore begins with current rows, not with those from before its policies.
 * As in a migration, forced row-level security hides none of them from the table's owner.
 */
const REFRESH = `DO $$ DECLARE forced text[]; name text; BEGIN
    IF (SELECT ispopulated FROM pg_matviews WHERE matviewname = 'totals') THEN
      forced := ARRAY(SELECT oid::regclass::text FROM pg_class WHERE relforcerowsecurity);
      FOREACH name IN ARRAY forced LOOP
        EXECUTE format('ALTER TABLE %s NO FORCE ROW LEVEL SECURITY', name);
      END LOOP;
      REFRESH MATERIALIZED VIEW totals;
      FOREACH name IN ARRAY forced LOOP
        EXECUTE format('ALTER TABLE %s FORCE ROW LEVEL SECURITY', name);
      END LOOP;
    END IF;
  END $$`;

/** The losses that a case consents to. A push cannot know that a model has declared the index. */
const DATA_LOSS = /^(?:column \w+\.remark|table labels|type of .*|rule \w+: index by_score)$/;
/** The losses that a case consents to only if it changes a guard of the models. */
const GUARD_LOSS = /^guard (?!.*outside the migrations)/;

/** Dropped objects slow the catalogs down until a vacuum. */
const CASES_PER_VACUUM = 10;

async function createTablespace(connection: PostgresConnection): Promise<void> {
  const { rows } = await connection.query(
    "SELECT 1 FROM pg_tablespace WHERE spcname = 'guards_space'",
  );
  if (rows.length > 0) return;

  await connection.script("SET allow_in_place_tablespaces = on");
  await connection.script("CREATE TABLESPACE guards_space LOCATION ''");
}

function scriptOf({ guards }: Case, origin: Origin): string {
  return guards.filter((placed) => placed.origin === origin).map(({ sql }) => `${sql};\n`).join("");
}

function changesGuards({ changes }: Case): boolean {
  return changes.some(({ adds, removes, to }) => adds ?? removes ?? to.isPolicyNarrow);
}

function hidesRows(facts: Facts): boolean {
  const seenBy = (tenant: string) => facts.get(`rows of all_tickets for ${tenant} as guards_app`);
  return seenBy("red") !== seenBy("blue");
}

/** A database in which cases run one after another. */
export class Rig implements AsyncDisposable {
  readonly #orm: Orm;
  readonly #stack = new AsyncDisposableStack();
  #observer!: PostgresConnection;
  #superuser!: Database;
  #owner!: Database;
  #shadow!: Database;
  #cases = 0;

  private constructor(orm: Orm) {
    this.#orm = orm;
  }

  /** Creates the database and the roles. */
  static async open(orm: Orm): Promise<Rig> {
    const rig = new Rig(orm);
    const url = new URL(await cluster.createDatabase());
    rig.#observer = rig.#stack.use(await PostgresConnection.connect(url.href));
    await createTablespace(rig.#observer);
    await rig.#observer.script(`${ROLES}; ${ROW_READER}; SET jit = off;
      GRANT CREATE ON TABLESPACE guards_space TO guards_owner;
      GRANT CREATE ON DATABASE ${url.pathname.slice(1)} TO guards_owner`);

    rig.#superuser = rig.#stack.use(orm.open(url.href));
    url.username = url.password = "guards_owner";
    rig.#owner = rig.#stack.use(orm.open(url.href));
    rig.#shadow = rig.#stack.use(orm.open(await cluster.createDatabase()));
    return rig;
  }

  async #read(): Promise<Facts> {
    return new Map([...await readCatalogs(this.#observer), ...await readRows(this.#observer)]);
  }

  #databaseOf({ isOwner }: Case): Database {
    return isOwner ? this.#owner : this.#superuser;
  }

  /** Builds the twin of a case, and returns its facts. */
  async readTwin(drawn: Case): Promise<Facts> {
    const db = this.#databaseOf(drawn);
    const { after } = designsOf(drawn);
    const { tableName, tenantName, titleName } = FIRST_DESIGN;
    const names = { tableName, tenantName, titleName };
    const declared: string[] = after.declared.filter((name) => name === "view");
    const design = { ...after, ...names, declared, turnedOff: [], hasLabels: false };
    const guards = guardsAfter(drawn).filter(({ guard }) => !declared.includes(guard.name));
    const script = (origin: Origin) => scriptOf({ ...drawn, guards }, origin);

    await this.#observer.script(EMPTY_SCHEMA);
    await db.createTables(...modelsOf(this.#orm, design));
    await db.script(`${FUNCTION}; ${ROWS}`);
    await db.script(`${script("models")}${after.isPolicyNarrow ? NARROW_POLICY : ""}
      ${script("migration")}${script("hand")}
      ${renamesTo(after).statements.join(";")}`);
    if (after.hasLabels) await db.createTables(labelsOf(this.#orm));
    await db.script(REFRESH);
    return await this.#read();
  }

  /** Builds the database of a case as it is before the change, and returns its migrations. */
  async #prepare(drawn: Case): Promise<Migration[]> {
    const db = this.#databaseOf(drawn);
    const models = modelsOf(this.#orm, designsOf(drawn).before);
    await this.#observer.script(EMPTY_SCHEMA);

    const start = await generateMigration([], models, "start", {}, db, {
      shadowDatabase: this.#shadow,
    });
    const written = `${FUNCTION};\n${scriptOf(drawn, "migration")}`;
    const migrations = [start!, { name: "0002_guards", up: written, down: "" }];

    await migrateUp(db, [start!]);
    await this.#observer.script(ROWS);
    // Some cases begin with a view that bypasses the policies.
    await migrateUp(db, migrations, { allowLoss: true });
    await db.script(scriptOf(drawn, "hand"));
    await db.script(REFRESH);
    return migrations;
  }

  /** Runs a step, and again with consent if it asks for that. Returns what it has asked for. */
  async #consenting(drawn: Case, { run }: Step): Promise<string[]> {
    const isExpected = (loss: string) =>
      DATA_LOSS.test(loss) || (changesGuards(drawn) && GUARD_LOSS.test(loss));

    // Some losses are known beforehand, and others only once the step has read the database.
    for (const allowed: string[] = [];;) {
      try {
        await run(allowed);
        return allowed;
      } catch (error) {
        const losses = (error as { losses?: string[] }).losses?.filter(isExpected) ?? [];
        if (losses.every((loss) => allowed.includes(loss))) throw error;
        allowed.push(...losses);
      }
    }
  }

  /** Runs steps until one goes wrong or is refused. */
  async #take(
    drawn: Case,
    start: Facts,
    steps: readonly Step[],
  ): Promise<Pick<Outcome, "faults" | "refusal">> {
    let previous = start;
    for (const step of steps) {
      const faults: string[] = [];
      let refusal: string | undefined;
      try {
        const losses = await this.#consenting(drawn, step);
        const hasAsked = losses.some((loss) => GUARD_LOSS.test(loss));
        if (step.weakens && !hasAsked) faults.push("weakens a guard without consent");
      } catch (error) {
        refusal = this.#messageOf(error);
        if (namedBy(drawn, refusal).length === 0) {
          faults.push(`fails without naming a difference: ${refusal}`);
        }
      }

      const found = await this.#read();
      faults.push(...differences(found, refusal === undefined ? step.expected : previous));
      if (faults.length > 0) return { faults: faults.map((fault) => `${step.name}: ${fault}`) };
      if (refusal !== undefined) return { faults, refusal: `${step.name}: ${refusal}` };
      previous = found;
    }
    return { faults: [] };
  }

  #messageOf(error: unknown): string {
    if (error instanceof this.#orm.DatabaseError) return error.message;
    throw error;
  }

  /** Applies the change of a case and reverts it. */
  async run(drawn: Case): Promise<Outcome> {
    if (++this.#cases % CASES_PER_VACUUM === 0) {
      await this.#observer.script("VACUUM");
      await this.#shadow.script("VACUUM");
    }
    const db = this.#databaseOf(drawn);
    const { before, after } = designsOf(drawn);

    const twin = await this.readTwin(drawn);
    const history = await this.#prepare(drawn);
    const start = await this.#read();
    const seen = { hidesRows: hidesRows(start) };

    const { there, back } = weakeningOf(drawn);
    const forward = { expected: twin, weakens: there };
    const backward = { expected: start, weakens: back };

    if (drawn.way === "push") {
      const push = (design: Design) => (allowLoss: string[]) =>
        pushSchema(db, modelsOf(this.#orm, design), { allowLoss });
      const steps = [
        { ...forward, name: "push", run: push(after) },
        { ...backward, name: "push back", run: push(before) },
      ];
      return { ...seen, ...await this.#take(drawn, start, steps) };
    }

    const trial = drawn.way === "shadow" ? { shadowDatabase: this.#shadow } : {};
    const generate = (migrations: Migration[], renames: Renames) =>
      generateMigration(migrations, modelsOf(this.#orm, after), "change", renames, db, trial);
    let migration: Migration | undefined;
    try {
      migration = await generate(history, renamesTo(after).renames);
    } catch (error) {
      return { ...seen, faults: [`generate: ${this.#messageOf(error)}`] };
    }
    if (migration === undefined) {
      return { ...seen, faults: differences(start, twin).map((fault) => `no migration: ${fault}`) };
    }

    const migrations = [...history, migration];
    const migrate = (direction: typeof migrateUp) => (allowLoss: string[]) =>
      direction(db, migrations, { ...trial, allowLoss });
    const ended = await this.#take(drawn, start, [
      { ...forward, name: "up", run: migrate(migrateUp) },
      { ...backward, name: "down", run: migrate(migrateDown) },
    ]);
    if (ended.faults.length > 0) return { ...seen, migration, ...ended };

    const again = await generate(migrations, {});
    const faults = again === undefined ? [] : [`generate again: ${again.up}`];
    return { ...seen, migration, ...ended, faults };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }
}
