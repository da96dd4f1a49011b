/** Prints the rows of a left join on SQLite. */
import { boolean, eq, integer, memory, table } from "../mod.ts";

const users = table("users", { id: integer().primaryKey(), isAdmin: boolean() });
const posts = table("posts", { userId: integer() });

await using db = memory();
await db.createTables(users, posts);
await db.insert(users).values([{ isAdmin: true }, { isAdmin: null }]);
await db.insert(posts).values({ userId: 1 });
const query = db.select().from(users).leftJoin(posts, eq(posts.userId, users.id));
console.log(JSON.stringify(await query.orderBy(users.id).find()));
