/** Programs that the ORM's types must accept or refuse. Nothing here runs; `deno task ok` checks it. */
import {
  type Database,
  eq,
  type FindOptions,
  type Include,
  integer,
  type Loaded,
  many,
  one,
  Schema,
  table,
  text,
  upper,
} from "../../orm/mod.ts";

const tables = {
  users: table("users", { id: integer().primaryKey(), name: text().notNull() }),
  posts: table("posts", { id: integer().primaryKey(), authorId: integer().notNull() }),
  tags: table("tags", { name: text().primaryKey() }),
};
const relations = {
  users: { posts: many("posts", { from: "id", to: "authorId" }) },
  posts: { author: one("users", { from: "authorId", to: "id", required: true }) },
};
const schema = new Schema(tables, relations);
type Tables = typeof tables;
type Relations = typeof relations;

export async function misspeltNamesAreRefused(db: Database): Promise<void> {
  const where = eq(tables.posts.id, 1);
  const post = { id: 1, authorId: 1 };
  // @ts-expect-error: an option
  await schema.find(db, "posts", { whre: where, limit: 1 });
  // @ts-expect-error: the same in first()
  await schema.first(db, "posts", { whre: where, offset: 1 });
  // @ts-expect-error: and in page()
  await schema.page(db, "posts", { afer: "", limit: 1 });
  // @ts-expect-error: and in related()
  await schema.related(db, "posts", post, "author", { whre: where, limit: 1 });
  // @ts-expect-error: a relation beside a correct one
  await schema.find(db, "posts", { with: { author: true, autor: true } });
  // @ts-expect-error: the same in load()
  await schema.load(db, "posts", [post], { author: true, autor: true });
  // @ts-expect-error: and in a count
  await schema.find(db, "users", { count: { posts: true, post: true } });
  // @ts-expect-error: an option of a relation
  await schema.find(db, "users", { with: { posts: { limit: 1, orderby: [] } } });
  // @ts-expect-error: a relation of a relation
  await schema.find(db, "users", { with: { posts: { with: { author: true, autor: true } } } });
  // @ts-expect-error: a table without relations
  await schema.find(db, "tags", { with: { posts: true } });
}

export async function rowsHaveWhatWasAskedFor(db: Database): Promise<string> {
  const { rows: [user], next } = await schema.page(db, "users", {
    columns: ["id"],
    with: { posts: { with: { author: { computed: { loud: upper(tables.users.name) } } } } },
    limit: 1,
  });
  // @ts-expect-error: it was not chosen
  user!.name;
  const [plain] = await schema.find(db, "users");
  const author = await schema.related(db, "posts", user!.posts[0]!, "author");
  return next ?? user!.posts[0]!.author.loud.trim() + plain!.name + author.name;
}

export function genericOptionsPass<
  K extends keyof Tables & string,
  const O extends FindOptions<Tables, Relations, K>,
>(db: Database, name: K, options: O): Promise<Loaded<Tables, Relations, K, O>[]> {
  return schema.find(db, name, options);
}

export function genericRelationsPass<const W extends Include<Tables, Relations, "users">>(
  db: Database,
  include: W,
): Promise<unknown> {
  return schema.find(db, "users", { with: include });
}
