// What a connection within the process gets when it names a role or a database that does not exist. Tests
// keep the databases of production, and drivers that are given no names send the system's user for both.
import { userInfo } from "node:os";
import { isPermitted, optionalVariable } from "../../../_internal/permissions.ts";
import { CATALOG_TREES } from "../catalog/catalog.ts";
import { FIRST_USER_OID } from "../catalog/objects.ts";
import { FIRST_DATABASE, SharedObjects } from "../catalog/shared_objects.ts";
import { SqlError } from "../sql_error.ts";
import { bytesOfForest } from "../storage/versions.ts";
import { truncateName } from "../syntax/lexer.ts";
import type { Cluster, ClusterImage } from "./cluster.ts";
import type { Database, DatabaseImage } from "./database.ts";

const MAX_REMOVED_NAMES = 1000;
const USER_VARIABLES = ["USER", "USERNAME", "LOGNAME"];

/** The part of the state that a folder stores. */
export interface StoredNames {
  /** The one unknown name that stands for the first database. */
  alias?: string | undefined;
  /** The latest names that DROP or RENAME took away. They get no new database by themselves. */
  removed?: readonly string[] | undefined;
}

/** Returns PostgreSQL's error for a login as a role that does not exist. */
export function unknownRole(name: string, hint: string | undefined): SqlError {
  return new SqlError("28000", `role "${name}" does not exist`, hint ? { hint } : {});
}

/** Tells whether a driver that is given no user could have sent this name. */
function isDefaultUser(name: string): boolean {
  if (name === "" || name === "postgres") return true;
  if (USER_VARIABLES.some((variable) => optionalVariable(variable) === name)) return true;
  try {
    return isPermitted({ name: "sys" }) && userInfo().username === name;
  } catch {
    // A container may run under a number that has no name.
    return false;
  }
}

export class UnknownNames {
  stored: StoredNames = {};
  /** Whether the engine was opened with the name of a database or a user. */
  isConfigured = false;
  /** Whether no unknown name stands for the first database. */
  #isSeparated = false;
  /** What the databases of unknown names start with; without it, the first database as it is then. */
  #template: DatabaseImage | undefined;

  constructor(readonly cluster: Cluster) {}

  get #shared(): SharedObjects {
    const { first } = this.cluster;
    return new SharedObjects(first.committedCatalog(), first);
  }

  /** Returns the rules that a fork takes over. */
  image(): Pick<ClusterImage, "names" | "template"> {
    const { stored, isConfigured } = this, isSeparated = this.#isSeparated;
    const template = isSeparated ? this.#template : undefined;
    return { names: { stored, isConfigured, isSeparated }, template };
  }

  inherit({ names, template }: ClusterImage): void {
    this.stored = names.stored;
    this.isConfigured = names.isConfigured;
    this.#isSeparated = names.isSeparated;
    this.#template = template;
  }

  separate(): void {
    this.#isSeparated = true;
    this.#template = this.cluster.first.image();
  }

  noteRemoved(name: string): void {
    const removed = [...this.stored.removed ?? [], name].slice(-MAX_REMOVED_NAMES);
    const alias = this.stored.alias === name ? undefined : this.stored.alias;
    this.stored = { alias, removed };
  }

  /** A driver's default user stands for the first role, until any other has been created. */
  role(name: string): string {
    const shared = this.#shared;
    if (shared.findRole(name)) return name;
    const isStrict = (this.isConfigured && this.#isSeparated) ||
      shared.roles.some(({ oid }) => oid >= FIRST_USER_OID);
    if (!isStrict && isDefaultUser(name)) return this.cluster.config.user;
    throw unknownRole(name, "Create it, or open the engine with the option user.");
  }

  /** @param isDeclared Whether the name gets a database even if the engine was opened with another. */
  database(given: string, user: string, isDeclared = false): Database {
    const { cluster } = this, name = truncateName(given);
    if (this.#shared.findDatabase(name)) return cluster.database(name);
    if (!this.#isSeparated && given === user) return cluster.first;
    if ((this.isConfigured && !isDeclared) || name === "" || this.stored.removed?.includes(name)) {
      return cluster.database(name);
    }
    return !this.#isSeparated && this.#standsForFirst(name) ? cluster.first : this.#create(name);
  }

  /** A program that has always used one name must find the rows that `query()` and its folder have. */
  #standsForFirst(name: string): boolean {
    const { first, config, folder } = this.cluster;
    // The image keeps rows alive after they are deleted, which only a small database can afford.
    if (bytesOfForest(first.forest) <= config.maxQueryBytes) this.#template ??= first.image();
    const hasOthers = this.#shared.databases.some(({ oid }) => oid >= FIRST_USER_OID);
    if (this.stored.alias === undefined && !hasOthers) {
      this.stored = { ...this.stored, alias: name };
      if (!folder?.failure) folder?.saveCluster();
    }
    return this.stored.alias === name;
  }

  #create(name: string): Database {
    const { cluster, cluster: { first } } = this;
    const entry = { ...this.#shared.findDatabase(FIRST_DATABASE)!, oid: first.newOid(), name };
    using backend = first.connect();
    for (const tree of CATALOG_TREES) backend.transaction.writes.put(tree, entry);
    const database = cluster.create(name, this.#template ?? first);
    backend.commit();
    return database;
  }
}
