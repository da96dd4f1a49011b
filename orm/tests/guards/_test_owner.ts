/** A database of PostgreSQL whose owner is not a superuser. */
import { type Database, open } from "../../mod.ts";
import { cluster } from "../../postgres/_test_cluster.ts";

const ROLES = `DO $$ BEGIN
    CREATE ROLE plain_tenant; CREATE ROLE plain_owner LOGIN PASSWORD 'plain_owner' IN ROLE plain_tenant;
  EXCEPTION WHEN duplicate_object OR unique_violation THEN NULL; END $$`;

/** The owner's handle, and a superuser's. The owner may act as the role `plain_tenant`. */
export interface OwnedDatabase extends AsyncDisposable {
  readonly db: Database;
  readonly admin: Database;
  /** The owner's URL. */
  readonly url: string;
}

/** Creates such a database. The owner may not create schemas. */
export async function ownedDatabase(): Promise<OwnedDatabase> {
  const url = new URL(await cluster.createDatabase());
  const admin = open(url.href);
  await admin.script(`${ROLES}; GRANT ALL ON SCHEMA public TO plain_owner`);
  url.username = url.password = "plain_owner";
  const db = open(url.href);
  return {
    db,
    admin,
    url: url.href,
    async [Symbol.asyncDispose]() {
      await db.close();
      await admin.close();
    },
  };
}
