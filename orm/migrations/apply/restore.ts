/**
 * Runs a generated step so that whatever it re-creates comes back as the live database had it.
 *
 * Before each statement that takes objects along, they are read from the catalogs, and those that
 * the step has not seen are dropped too. After the last statement, whatever is missing is restored.
 *
 * @module
 */
import type { RunStatement } from "./all_rows.ts";
import { findDrifted, statementFor } from "./_drift.ts";
import {
  type Address,
  dependentsOf,
  describeAddress,
  type LiveObject,
  readObject,
} from "./_live_objects.ts";
import { type Privileges, readPrivileges, restorePrivileges } from "./_privileges.ts";
import { objectNameOf } from "../text/postgres_names.ts";
import { creationsOf, type Recreation, type Recreations } from "./recreations.ts";
import { statementsOf } from "../_step.ts";
import { lockViews } from "./_view_locks.ts";
import { read } from "../schema_diff.ts";
import { namesIn } from "../../sql_text/sql_tokens.ts";
import { statementsIn } from "../../sql_text/statements.ts";
import type { DriverConnection } from "../../driver.ts";
import { DatabaseError } from "../../errors.ts";

/** The kinds that keep a column's type from changing. PostgreSQL rebuilds the others by itself. */
const BLOCKS_TYPE = ["view", "policy", "trigger", "rule"];
/** The properties that only some types have. */
const OF_TYPE = ["storage", "compression"];
const HAS_PLAIN_TYPE = `SELECT 1 FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
  WHERE attrelid = to_regclass($1) AND attname = $2::text AND typstorage = 'p'`;
/** The SQLSTATEs of a change of a type, and of a drop, that another object prevents. */
const IN_THE_WAY = ["0A000", "2BP01"];
const SETS_PRIVILEGES = /^(?:GRANT|REVOKE|ALTER\b[^]*\bOWNER\s+TO)\b/i;
const UNDEFINED_COLUMN = "42703";
const HAS_ROW_SECURITY = "SELECT 1 FROM pg_class WHERE relrowsecurity LIMIT 1";
const OWNS_GUARDED = `SELECT 1 FROM pg_class v, pg_class t
  WHERE v.oid = to_regclass($1) AND t.relrowsecurity AND pg_has_role(v.relowner, t.relowner, 'USAGE')`;
const IS_PRESENT = "SELECT 1 WHERE to_regclass($1) IS NOT NULL";

/** The way a statement takes an object's dependents along. */
type Manner = "retype" | "drop" | "cascade";

/** An object as it was before the step touched it. */
interface Saved {
  readonly object: LiveObject;
  readonly privileges: Privileges | undefined;
  /** Whether it is to be created if the step does not do that. */
  readonly isLifted: boolean;
}

/** An object that a walk has found. `isTaken` says whether it goes away. */
interface Found {
  readonly object: LiveObject;
  readonly isTaken: boolean;
}

class Restoration {
  readonly #connection: DriverConnection;
  readonly #run: RunStatement;
  /** By their ids, each before whatever it depends on. */
  readonly #saved = new Map<string, Saved>();
  readonly #droppedColumns: readonly string[];
  readonly #history: readonly string[];

  constructor(
    connection: DriverConnection,
    run: RunStatement,
    { droppedColumns }: Recreations,
    history: readonly string[],
  ) {
    this.#history = history;
    this.#run = run;
    this.#connection = connection;
    this.#droppedColumns = droppedColumns;
  }

  /** Lists an object and all that depends on it, dependents first. */
  async #walk(root: Found): Promise<Found[]> {
    const entryOf = async (found: Found) => ({
      found,
      left: await dependentsOf(this.#connection, found.object),
    });
    const visited = new Set([root.object.id]);
    const stack = [await entryOf(root)];
    const order: Found[] = [];

    while (stack.length > 0) {
      const { found, left } = stack.at(-1)!;
      const address = left.pop();
      if (address === undefined) {
        order.push(stack.pop()!.found);
        continue;
      }

      const object = await readObject(this.#connection, address);
      if (object === undefined || visited.has(object.id)) continue;
      visited.add(object.id);
      const isTaken = found.isTaken || BLOCKS_TYPE.includes(object.kind);
      stack.push(await entryOf({ object, isTaken }));
    }
    return order;
  }

  /**
   * Whether a migration made an object that is in the way. The step then has to fail, since no later
   * `generate` could replay it.
   */
  #blocksReplay(object: LiveObject, root: Address): boolean {
    if (!BLOCKS_TYPE.includes(object.kind)) return false;
    const statements = this.#history.flatMap((text) => statementsOf(text, "postgres"));
    const made = creationsOf(object, statements).at(-1);
    return made !== undefined &&
      namesIn(made).includes(root.name || objectNameOf(root.relation).name);
  }

  /** Saves an object and its dependents, and drops those that are in the way. Returns the object. */
  async save(address: Address, manner: Manner): Promise<LiveObject | undefined> {
    const root = await readObject(this.#connection, address);
    if (root === undefined) return undefined;

    const all = await this.#walk({ object: root, isTaken: manner !== "retype" });
    const views = all.filter(({ object }) => object.kind === "view").map(({ object }) => object);
    for (const { object, isTaken } of all) {
      const hasPrivileges = isTaken && (object.kind === "view" || object.kind === "column");
      const privileges = hasPrivileges ? await readPrivileges(this.#connection, object) : undefined;
      // Whoever writes CASCADE means the other views to go, and the policies that read them.
      const isMeantToGo = manner === "cascade" &&
        (views.includes(object) || object.kind === "policy");
      const isLifted = isTaken && object !== root && !isMeantToGo;
      // A change of a type may have reset properties since the object was first saved.
      const first = this.#saved.get(object.id)?.object;
      this.#saved.delete(object.id);
      this.#saved.set(object.id, {
        object: { ...object, properties: (first ?? object).properties },
        privileges,
        isLifted,
      });
    }

    for (const { object, isTaken } of manner === "cascade" ? [] : all) {
      if (!isTaken || object === root || object.release === null) continue;
      if (this.#blocksReplay(object, root)) continue;
      await naming(object, "drop", () => this.#connection.script(object.release!));
    }
    return root;
  }

  async #create({ object, isLifted }: Saved): Promise<void> {
    const { kind, relation, definition } = object;
    if (!isLifted || definition === null || kind === "column") return;
    if (await readObject(this.#connection, object) !== undefined) return;

    const isAttached = object.name !== "";
    if (isAttached && (await read(this.#connection, IS_PRESENT, relation)).length === 0) return;

    // An index or a constraint goes with any of its columns. The step has asked for that consent.
    const mayGo = !BLOCKS_TYPE.includes(kind) &&
      namesIn(definition).some((name) => this.#droppedColumns.includes(name));
    if (mayGo) await this.#connection.script("SAVEPOINT _restore");
    try {
      await this.#run({ text: definition });
    } catch (error) {
      const lacksColumn = error instanceof DatabaseError && error.sqlState === UNDEFINED_COLUMN;
      if (!mayGo || !lacksColumn) throw error;
      await this.#connection.script("ROLLBACK TO _restore");
    }
  }

  /** Sets the properties that an object has lost. One that the step has set itself stays. */
  async #setProperties({ object, privileges }: Saved): Promise<void> {
    const present = await readObject(this.#connection, object);
    if (present === undefined) return;

    for (const [name, statement] of Object.entries(object.properties)) {
      if (statement === null || present.properties[name] !== null) continue;
      const isObsolete = OF_TYPE.includes(name) &&
        (await read(this.#connection, HAS_PLAIN_TYPE, object.relation, object.name)).length > 0;
      if (!isObsolete) await this.#connection.script(statement);
    }
    if (privileges !== undefined) await restorePrivileges(this.#connection, object, privileges);
  }

  /** A materialized view was filled by the migrating role, while policies may have been missing. */
  async #refill({ object }: Saved): Promise<void> {
    const isFilled = object.definition?.startsWith("CREATE MATERIALIZED") &&
      object.properties.emptiness === null;
    if (!isFilled || await readObject(this.#connection, object) === undefined) return;
    if ((await read(this.#connection, HAS_ROW_SECURITY)).length === 0) return;

    // A refresh runs as the view's owner, who must not get rows of a table that is not theirs.
    const refresh = `REFRESH MATERIALIZED VIEW ${object.relation}`;
    const ownsTables = (await read(this.#connection, OWNS_GUARDED, object.relation)).length > 0;
    if (ownsTables) return await this.#run({ text: refresh });
    await this.#connection.script(
      `SET LOCAL row_security = on; ${refresh}; SET LOCAL row_security = off`,
    );
  }

  /** Gives the objects that are back their privileges, so that a statement can change those for good. */
  async settlePrivileges(): Promise<void> {
    for (const [id, saved] of this.#saved) {
      const { object, privileges } = saved;
      if (privileges === undefined || !await readObject(this.#connection, object)) continue;

      await naming(
        object,
        "restore",
        () => restorePrivileges(this.#connection, object, privileges),
      );
      this.#saved.set(id, { ...saved, privileges: undefined });
    }
  }

  /** Restores all that was saved. */
  async finish(): Promise<void> {
    const all = [...this.#saved.values()].reverse();
    for (const phase of [this.#create, this.#setProperties, this.#refill]) {
      for (const saved of all) await naming(saved.object, "restore", () => phase.call(this, saved));
    }
  }
}

/** Runs a function, and puts the object's name into the message of a failure. */
async function naming(address: Address, verb: string, run: () => unknown): Promise<void> {
  try {
    await run();
  } catch (error) {
    if (error instanceof DatabaseError) {
      error.message = `Cannot ${verb} the ${describeAddress(address)}: ${error.message}`;
    }
    throw error;
  }
}

/** Throws an error again. If an object was in the way, only the detail of the error names it. */
function withObstacle(error: unknown): never {
  if (error instanceof DatabaseError && IN_THE_WAY.includes(error.sqlState ?? "")) {
    const { detail } = (error.cause ?? {}) as { detail?: string };
    if (detail !== undefined) error.message += `: ${detail}`;
  }
  throw error;
}

/** Runs a step's text, within its transaction. */
export async function runRestoring(
  connection: DriverConnection,
  run: RunStatement,
  text: string,
  recreations: Recreations,
  history: readonly string[],
): Promise<void> {
  await lockViews(connection, recreations);
  const drifted = await findDrifted(connection, recreations);
  const restoration = new Restoration(connection, run, recreations, history);
  const definitions = new Map<Recreation, string | null | undefined>();
  const drops = new Map(recreations.objects.map((object) => [object.dropAt, object]));
  const creates = new Map(recreations.objects.map((object) => [object.createAt, object]));

  for (const [at, statement] of statementsIn(text, "postgres").entries()) {
    const [retyped, dropped, created] = [
      recreations.retyped.get(at),
      drops.get(at),
      creates.get(at),
    ];
    for (const column of retyped ?? []) await restoration.save(column, "retype");
    if (dropped !== undefined) {
      const manner = /\sCASCADE\s*;?$/i.test(statement.text) ? "cascade" : "drop";
      definitions.set(dropped, (await restoration.save(dropped.address, manner))?.definition);
    }

    if (SETS_PRIVILEGES.test(statement.text)) await restoration.settlePrivileges();

    const live = created && definitions.get(created);
    if (typeof live === "string") {
      const sql = statementFor(created!, live, drifted.has(created!));
      await naming(created!.address, "restore", () => run({ text: sql }));
    } else {
      await run(statement).catch(withObstacle);
    }
  }
  await restoration.finish();
}
