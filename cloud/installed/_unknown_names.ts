/**
 * A server for tests whose login nobody has named takes any role and database, as ours does. Tests keep the
 * names of production, and drivers that are given none send that of the system's user.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { Mutex } from "../../_internal/sync/mutex.ts";
import { quote } from "../../orm/internal.ts";
import { DEFAULT_NAME } from "../services/postgres/definition.ts";
import type { Postmaster } from "./_postmaster.ts";

/** The first database as it was after the migrations. */
const TEMPLATE = "groundwork_template";
/** Roles from this OID on were made by clients. */
const FIRST_USER_OID = 16_384;
const BOOTSTRAP_OID = 10;
const LOOK_UP = `SELECT ${BOOTSTRAP_OID}::regrole::text AS owner,
  (SELECT count(DISTINCT datcollate) > 1 FROM pg_database WHERE datname ~ '^template[01]$') AS "hasStandIn",
  EXISTS (SELECT FROM pg_roles WHERE rolname = $1 OR oid >= ${FIRST_USER_OID}) AS "keepsRole",
  EXISTS (SELECT FROM pg_database WHERE datname = $2::name) AS "hasDatabase",
  EXISTS (SELECT FROM pg_database WHERE datname = '${TEMPLATE}') AS "hasTemplate"`;

interface Found {
  /** The first role's name, quoted. */
  readonly owner: string;
  /** Whether ICU stands in for the locale, which `template0` then lacks. */
  readonly hasStandIn: boolean;
  readonly keepsRole: boolean;
  readonly hasDatabase: boolean;
  readonly hasTemplate: boolean;
}

/** Has unknown databases begin as the first one is now. Nobody may be connected to that. */
export async function keepAsTemplate(postmaster: Postmaster): Promise<void> {
  await using admin = await postmaster.administer("template1");
  await admin.script(`DROP DATABASE IF EXISTS ${TEMPLATE}`);
  await admin.script(
    `CREATE DATABASE ${TEMPLATE} TEMPLATE ${DEFAULT_NAME} ALLOW_CONNECTIONS false`,
  );
}

/** The names that the clients of one running server have used. */
export class UnknownNames {
  readonly #postmaster: Postmaster;
  readonly #isMigrated: boolean;
  /** The first role stands in for an unknown one until any other has been created, so only these are certain. */
  readonly #databasesOfRoles = new Map([[DEFAULT_NAME, new Set([DEFAULT_NAME])]]);
  /** A database that is dropped later stays away. */
  readonly #databases = new Set([DEFAULT_NAME]);
  readonly #mutex = new Mutex();

  /** @param isMigrated Whether an empty database would lack what the first one has. */
  constructor(postmaster: Postmaster, isMigrated: boolean) {
    this.#postmaster = postmaster;
    this.#isMigrated = isMigrated;
  }

  /** Whether a login needs no {@linkcode UnknownNames.admit}. */
  isKnown(user: string, database: string): boolean {
    return this.#databasesOfRoles.get(user)?.has(database) ?? false;
  }

  /** Creates a database that is missing, and returns the role to log in as. */
  admit(user: string, database: string): Promise<string> {
    return this.#mutex.run(async () => {
      await using admin = await this.#postmaster.administer();
      const found = (await admin.query<Found>(LOOK_UP, [user, database])).rows[0]!;
      const isMissing = !found.hasDatabase && !this.#databases.has(database);
      if (isMissing && (found.hasTemplate || !this.#isMigrated)) {
        const template = found.hasTemplate
          ? TEMPLATE
          : found.hasStandIn
          ? "template1"
          : "template0";
        await admin.script(
          `CREATE DATABASE ${quote(database)} TEMPLATE ${template} OWNER ${found.owner}`,
        );
      }

      this.#databases.add(database);
      if (!found.keepsRole) return DEFAULT_NAME;
      getOrInsert(this.#databasesOfRoles, user, () => new Set()).add(database);
      return user;
    });
  }
}
