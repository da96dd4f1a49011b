/** Reads of relations whose options depend on a condition, as source code. */

/** The declarations that the reads need, with the ORM at a URL. */
export function readsPrelude(url: string): string {
  return `import * as orm from "${url}";
    const { integer, many, one, Schema, table, text, upper } = orm;
    const users = table("users", { id: integer().primaryKey(), name: text().notNull() });
    const posts = table("posts", { id: integer().primaryKey(), authorId: integer().notNull() });
    const tables = { users, posts };
    const relations = {
      users: {
        posts: many("posts", { from: "id", to: "authorId" }),
        drafts: many("posts", { from: "id", to: "authorId" }),
      },
      posts: { author: one("users", { from: "authorId", to: "id", required: true }) },
    };
    const schema = new Schema(tables, relations);
    declare const db: orm.Executor;
    declare const full: boolean;
    declare const names: ("id" | "name")[];
    declare const passed: orm.FindOptions<typeof tables, typeof relations, "users">;`;
}

/** The code of a row, and the paths in it that have a value always or only sometimes. */
interface Read {
  row: string;
  sure: string[];
  unsure: string[];
}

function user(options: string, sure: string[], unsure: string[] = []): Read {
  return { row: `await schema.firstOrThrow(db, "users", ${options})`, sure, unsure };
}

const MAYBE = "{ posts: full ? true : undefined }";

export const CONDITIONAL_READS: readonly Read[] = [
  user("{ with: { posts: true }, count: { posts: true } }", ["name", "posts", "_count.posts"]),
  user(`{ with: ${MAYBE} }`, ["name"], ["posts"]),
  user("{ with: { posts: full ? true : undefined, drafts: true } }", ["drafts"], ["posts"]),
  user("{ with: full ? { posts: true } : undefined }", ["name"], ["posts"]),
  user("{ with: full ? { posts: true } : {} }", ["name"], ["posts"]),
  user("{ with: { ...full && { posts: true } } }", ["name"], ["posts"]),
  user("{ with: { posts: full ? { with: { author: true } } : undefined } }", [], [
    "posts.at(0)!.author",
  ]),
  user("{ with: { posts: { with: { author: full ? true : undefined } } } }", ["posts"], [
    "posts.at(0)!.author",
  ]),
  user(`{ count: ${MAYBE} }`, ["name"], ["_count", "_count.posts"]),
  user("{ count: { posts: full ? true : undefined, drafts: true } }", ["_count.drafts"], [
    "_count.posts",
  ]),
  user("{ count: full ? { posts: true } : undefined }", ["name"], ["_count"]),
  user("{ count: full ? { posts: true } : {} }", ["name"], ["_count"]),
  user("{ computed: full ? { loud: upper(users.name) } : undefined }", ["name"], ["loud"]),
  user('{ columns: full ? ["id", "name"] : ["id"] }', ["id"], ["name"]),
  user('{ columns: full ? undefined : ["id"] }', ["id"], ["name"]),
  user('{ columns: ["id", ...full ? ["name"] as const : []] }', ["id"], ["name"]),
  user('{ ...!full && { columns: ["id"] } }', ["id"], ["name"]),
  user('{ omit: full ? undefined : ["name"] }', ["id"], ["name"]),
  user('{ with: { posts: { columns: full ? ["id", "authorId"] : ["id"] } } }', ["posts[0].id"], [
    "posts[0].authorId",
  ]),
  // These say nothing of a condition, and keep their types.
  user("{ columns: names }", ["id", "name"]),
  user("passed", ["id", "name"]),
  { row: `(await schema.find(db, "users", { with: ${MAYBE} }))[0]`, sure: [], unsure: ["posts"] },
  { row: `(await schema.load(db, "users", [], ${MAYBE}))[0]`, sure: ["id"], unsure: ["posts"] },
  {
    row: `(await schema.page(db, "users", { limit: 1, with: ${MAYBE} })).rows[0]`,
    sure: ["id"],
    unsure: ["posts"],
  },
];
