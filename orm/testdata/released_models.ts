/** The models from which the first release generated `released_migrations.json`, in two versions. */
import * as orm from "../mod.ts";

/** The tables; the later version has a column more, and another default. */
export function releasedModels(isLater: boolean): orm.TableBase[] {
  const {
    bigint,
    blob,
    boolean,
    enumeration,
    gte,
    integer,
    json,
    now,
    numeric,
    real,
    table,
    text,
    timestamp,
  } = orm;
  const users = table(
    "users",
    {
      name: text().notNull().unique(),
      id: integer().primaryKey(),
      ...(isLater && { age: integer() }),
      role: enumeration("user", "admin").default(isLater ? "admin" : "user"),
      created: timestamp().notNull().default(now()),
      balance: numeric(10, 2).default("0"),
    },
    (t) => ({
      checks: { solvent: gte(t.balance, "0") },
      indexes: [{ columns: [t.role, t.created] }],
    }),
  );
  const posts = table("posts", {
    user: integer().references(() => users.id, { onDelete: "cascade" }),
    number: bigint(),
    score: real(),
    draft: boolean().default(true),
    data: json(),
    image: blob(),
  }, (t) => ({ primaryKey: [t.user, t.number] }));
  return [users, posts];
}
