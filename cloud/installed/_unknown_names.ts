/**
 * A server for tests whose login nobody has named creates the roles and databases that the project declares, as
 * ours does, when a client first asks for them.
 */
import { Mutex } from "../../_internal/sync/mutex.ts";
import { quote } from "../../orm/internal.ts";
import type { DeclaredNames } from "../services/postgres/declared_names.ts";
import { DEFAULT_NAME } from "../services/postgres/definition.ts";
import type { Postmaster } from "./_postmaster.ts";

/** The first database as it was after the migrations. */
const TEMPLATE = "groundwork_template";
const BOOTSTRAP_OID = 10;
const LOOK_UP = `SELECT ${BOOTSTRAP_OID}::regrole::text AS owner,
  (SELECT count(DISTINCT datcollate) > 1 FROM pg_database WHERE datname ~ '^template[01]$') AS "hasStandIn",
  EXISTS (SELECT FROM pg_roles WHERE rolname = $1) AS "hasRole",
  EXISTS (SELECT FROM pg_database WHERE datname = $2::name) AS "hasDatabase",
  EXISTS (SELECT FROM pg_database WHERE datname = '${TEMPLATE}') AS "hasTemplate"`;

interface Found {
  /** The first role's name, quoted. */
  readonly owner: string;
  /** Whether ICU stands in for the locale, which `template0` then lacks. */
  readonly hasStandIn: boolean;
  readonly hasRole: boolean;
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

/** The declared names that the clients of one running server have yet to use. */
export class UnknownNames {
  readonly #postmaster: Postmaster;
  readonly #isMigrated: boolean;
  /** A role or a database that is dropped later stays away. */
  readonly #roles: Set<string>;
  readonly #databases: Set<string>;
  readonly #mutex = new Mutex();

  /** @param isMigrated Whether an empty database would lack what the first one has. */
  constructor(postmaster: Postmaster, declared: DeclaredNames, isMigrated: boolean) {
    this.#postmaster = postmaster;
    this.#roles = new Set(declared.roles);
    this.#databases = new Set(declared.databases);
    this.#isMigrated = isMigrated;
  }

  /** Whether a login needs {@linkcode UnknownNames.create}. */
  has(user: string, database: string): boolean {
    return this.#roles.has(user) || this.#databases.has(database);
  }

  /** Creates those of a login's names that are declared and missing. */
  create(user: string, database: string): Promise<void> {
    return this.#mutex.run(async () => {
      await using admin = await this.#postmaster.administer();
      const found = (await admin.query<Found>(LOOK_UP, [user, database])).rows[0]!;
      if (!found.hasRole && this.#roles.has(user)) {
        await admin.script(`CREATE ROLE ${quote(user)} SUPERUSER LOGIN`);
      }
      this.#roles.delete(user);

      const isMissing = !found.hasDatabase && this.#databases.has(database);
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
      this.#databases.delete(database);
    });
  }
}
