/** The rows that the ORM infers, and the values that it takes. Nothing here runs. */
import {
  alias,
  asc,
  between,
  blob,
  boolean,
  type ColumnBuilder,
  type ColumnsOf,
  type Database,
  date,
  eq,
  type FindOptions,
  gt,
  inArray,
  type Include,
  type InferInsert,
  type InferSelect,
  type InferUpdate,
  type InsertOf,
  insertSchema,
  instant,
  integer,
  interval,
  json,
  type Loaded,
  many,
  manyThrough,
  one,
  type RelationMap,
  type RelationNames,
  Schema,
  type Sql,
  sql,
  type Table,
  table,
  type TableBase,
  type TargetOf,
  text,
  time,
  timestamp,
} from "../../orm/mod.ts";
import type { OrUndefined } from "../../orm/table.ts";
import { identical, type IsIdentical } from "./_same_type.ts";

/** The type with every intersection written out, to any depth, and nothing readonly. */
type Flat<A> = A extends Date | Uint8Array | Sql ? A
  : A extends object ? { -readonly [K in keyof A]: Flat<A[K]> }
  : A;

declare function same<A, B>(
  ...proof: IsIdentical<Flat<A>, Flat<B>> extends true ? [] : [never]
): void;
declare const db: Database;

const users = table("users", {
  id: integer().primaryKey(),
  name: text().notNull(),
  born: timestamp(),
  tags: json<string[]>(),
  active: boolean().notNull().default(true),
  initial: text().generatedAs(sql`substr(name, 1, 1)`),
});
const posts = table("posts", {
  id: integer().primaryKey(),
  authorId: integer().notNull(),
  body: blob(),
});
const groups = table("groups", { id: integer().primaryKey(), title: text().notNull() });
const members = table("members", { userId: integer().notNull(), groupId: integer().notNull() });
const schema = new Schema({ users, posts, groups, members }, {
  users: {
    posts: many("posts", { from: "id", to: "authorId" }),
    groups: manyThrough("groups", {
      from: "id",
      through: "members",
      throughFrom: "userId",
      throughTo: "groupId",
      to: "id",
    }),
  },
  posts: { author: one("users", { from: "authorId", to: "id" }) },
});

interface User {
  id: number;
  name: string;
  born: Date | null;
  tags: string[] | null;
  active: boolean;
  initial: string | null;
}
interface Post {
  id: number;
  authorId: number;
  body: Uint8Array | null;
}
interface Group {
  id: number;
  title: string;
}

export function rowsFollowTheTable(): void {
  same<InferSelect<typeof users>, User>();
  same<InferInsert<typeof users>, {
    id?: number;
    name: string;
    born?: Date | null;
    tags?: string[] | null;
    active?: boolean;
  }>();
  same<InferInsert<typeof members>, { userId: number; groupId: number }>();
  same<InferUpdate<typeof users>, {
    id?: number | Sql;
    name?: string | Sql;
    born?: Date | null | Sql;
    tags?: string[] | null | Sql;
    active?: boolean | Sql;
  }>();
  same<InferSelect<Table<"t", { id: ColumnBuilder<number, "default"> }>>, { id: number }>();
  same<InferSelect<TableBase>, Record<string, unknown>>();
  const other = alias(posts, "other");
  same<InferSelect<typeof other>, Post>();
}

export function insertsTakeRows(): void {
  const insert = db.insert(users);
  type Rows = Parameters<typeof insert.values>[0];
  type Row = OrUndefined<InsertOf<ColumnsOf<typeof users>>>;
  same<Rows, Row | readonly Row[]>();
  const row: InferInsert<typeof users> = { name: "Ada" };
  const either = row as Rows;
  insert.values({ name: "Ada" });
  insert.values([{ name: "Ada" }, { name: "Bob", born: null, tags: ["x"] }]);
  insert.values(either);
  insert.values({ name: sql`upper('x')`, active: false });
  // @ts-expect-error the name is missing
  insert.values({ born: null });
  // @ts-expect-error a name is text
  insert.values({ name: 1 });
  // @ts-expect-error the database computes it
  insert.values({ name: "Ada", initial: "A" });
  // @ts-expect-error there is no such column
  insert.values({ name: "Ada", surname: "Lovelace" });
  // @ts-expect-error the second one's name is missing
  insert.values([{ name: "Ada" }, { born: null }]);
  // @ts-expect-error NULL is refused
  insert.values({ name: null });
  const returned = insert.values({ name: "Ada" }).returning();
  same<Awaited<ReturnType<typeof returned.find>>, User[]>();
  const chosen = insert.values({ name: "Ada" }).returning({ key: users.id, when: users.born });
  same<Awaited<ReturnType<typeof chosen.find>>, { key: number; when: Date | null }[]>();
}

export function updatesTakeColumns(): void {
  const update = db.update(users);
  update.set({ name: "Ada", born: null });
  update.set({ active: sql`NOT active` });
  update.set("name", "Ada", "born", null);
  // @ts-expect-error the database computes it
  update.set({ initial: "A" });
  // @ts-expect-error NULL is refused
  update.set({ name: null });
  // @ts-expect-error there is no such column
  update.set("surname", "Lovelace");
  const returned = update.set({ name: "Ada" }).all().returning();
  same<Awaited<ReturnType<typeof returned.find>>, User[]>();
}

export function selectsFollowJoins(): void {
  const whole = db.select().from(users);
  same<Awaited<ReturnType<typeof whole.first>>, User | undefined>();
  const inner = whole.innerJoin(posts, eq(posts.authorId, users.id));
  same<Awaited<ReturnType<typeof inner.find>>, { users: User; posts: Post }[]>();
  const left = whole.leftJoin(posts, eq(posts.authorId, users.id));
  same<Awaited<ReturnType<typeof left.find>>, { users: User; posts: Post | null }[]>();
  const fields = db.select({ name: users.name, body: posts.body, post: posts, one: sql<1>`1` })
    .from(users).leftJoin(posts, eq(posts.authorId, users.id));
  same<
    Awaited<ReturnType<typeof fields.find>>,
    { name: string; body: Uint8Array | null; post: Post | null; one: 1 }[]
  >();
  const named = db.select({ n: users.name }).from(users).as("named");
  const outer = db.select().from(named).where(eq(named.n, "Ada"));
  same<Awaited<ReturnType<typeof outer.find>>, { n: string }[]>();
  // @ts-expect-error a name is text
  eq(users.name, 1);
}

export async function relationsNest(): Promise<void> {
  const plain = await schema.find(db, "users");
  same<typeof plain, User[]>();
  const where = await schema.find(db, "users", { where: eq(users.id, 1), limit: 1 });
  same<typeof where, User[]>();
  const deep = await schema.find(db, "users", {
    with: {
      posts: {
        orderBy: [asc(posts.id)],
        limit: 2,
        with: { author: { with: { groups: true, posts: { with: { author: true } } } } },
      },
      groups: true,
    },
  });
  type DeepPost = Post & {
    author: (User & { groups: Group[]; posts: (Post & { author: User | null })[] }) | null;
  };
  same<typeof deep, (User & { posts: DeepPost[]; groups: Group[] })[]>();
  const first = await schema.first(db, "posts", { with: { author: true } });
  same<typeof first, (Post & { author: User | null }) | undefined>();
  const loaded = await schema.load(db, "users", plain, { posts: { with: { author: true } } });
  same<typeof loaded, (User & { posts: (Post & { author: User | null })[] })[]>();
  const options = { with: { groups: true } } as const;
  const prepared = await schema.find(db, "users", options);
  same<typeof prepared, (User & { groups: Group[] })[]>();
}

export function relatedKnowsItsRows(): void {
  const author = (post: Post) => schema.related(db, "posts", post, "author");
  same<Awaited<ReturnType<typeof author>>, User | null>();
  const own = (user: User) => schema.related(db, "users", user, "posts", { limit: 1 });
  same<Awaited<ReturnType<typeof own>>, Post[]>();
  const deep = (user: User) =>
    schema.related(db, "users", user, "posts", { with: { author: true } });
  same<Awaited<ReturnType<typeof deep>>, (Post & { author: User | null })[]>();
  // @ts-expect-error there is no such relation
  schema.related(db, "users", {} as User, "author");
}

export function schemasTakeWhatExists(): void {
  const either = (name: "users" | "groups") => schema.find(db, name);
  same<Awaited<ReturnType<typeof either>>, (User | Group)[]>();
  // @ts-expect-error there is no such table
  schema.find(db, "nobody");
  // @ts-expect-error there is no such relation
  schema.find(db, "users", { with: { author: true } });
  // @ts-expect-error there is no such relation, at the second level
  schema.find(db, "users", { with: { posts: { with: { posts: true } } } });
  // @ts-expect-error a relation is read or left out
  schema.find(db, "users", { with: { posts: false } });
  // @ts-expect-error a limit is a number, at the third level
  schema.find(db, "posts", { with: { author: { with: { posts: { limit: "1" } } } } });
  // @ts-expect-error the row is of another table
  schema.load(db, "users", [{ id: 1, title: "" }], { posts: true });
  // @ts-expect-error there is no such table to lead to
  new Schema({ users }, { users: { x: one("nobody", { from: "id", to: "id" }) } });
  // @ts-expect-error a relation is one() or many()
  new Schema({ users }, { users: { x: { to: "users" } } });
}

export async function generalRelationsGiveRowsOrLists(): Promise<void> {
  const tables = { users, posts };
  const relations: RelationMap<typeof tables> = {
    users: { posts: many("posts", { from: "id", to: "authorId" }) },
  };
  const general = new Schema(tables, relations);
  const found = await general.find(db, "users", { with: { posts: true } });
  type Some = User | Post;
  same<typeof found, (User & { posts: Some | Some[] | null })[]>();
}

export function helperTypesNameWhatIsRead(): void {
  type Tables = { users: typeof users; posts: typeof posts; groups: typeof groups };
  type Relations = {
    users: { posts: ReturnType<typeof many<"posts">> };
    posts: { author: ReturnType<typeof one<"users">> };
  };
  same<RelationNames<Relations, "users">, "posts">();
  same<RelationNames<Relations, "groups">, never>();
  same<TargetOf<Relations, "users", "posts">, "posts">();
  same<keyof Include<Tables, Relations, "users">, "posts">();
  same<keyof Include<Tables, Relations, "groups">, never>();
  same<FindOptions<Tables, Relations, "users">["limit"], number | undefined>();
  same<
    Loaded<Tables, Relations, "posts", { with: { author: true } }>,
    Post & { author: User | null }
  >();
  same<Loaded<Tables, Relations, "posts", true>, Post>();
  same<Loaded<Tables, Relations, "nobody", true>, never>();
}

export async function leftJoinsMayMissRequiredColumns(): Promise<void> {
  const row = await db.select({ name: users.name, title: groups.title }).from(users)
    .leftJoin(groups, eq(groups.id, users.id)).firstOrThrow();
  identical<typeof row, { readonly name: string; readonly title: string | null }>();
  identical<InferSelect<typeof groups>, { id: number; title: string }>();
}

export async function firstOrThrowAlwaysHasARow(): Promise<void> {
  const prepared = await db.select().from(posts).prepare().firstOrThrow();
  const deleted = await db.delete(posts).all().returning().firstOrThrow();
  const found = await schema.firstOrThrow(db, "posts");
  same<[typeof prepared, typeof deleted, typeof found], [Post, Post, Post]>();
}

export async function omittedColumnsAreGone(): Promise<void> {
  const post = await schema.firstOrThrow(db, "posts", {
    omit: ["body", "authorId"],
    with: { author: { columns: ["id", "name"], omit: ["id"], count: { posts: true } } },
  });
  same<typeof post, { id: number; author: { name: string; _count: { posts: number } } | null }>();
  // @ts-expect-error there is no such column
  await schema.find(db, "posts", { omit: ["bdoy"] });
}

export function rowSchemasKnowTheirInput(): void {
  const standard = insertSchema(users)["~standard"];
  type Input = NonNullable<typeof standard.types>["input"];
  ({ name: "Ada", tags: ["x"], born: "2027-03-01T00:00:00Z" }) satisfies Input;
  // @ts-expect-error a body is a row
  42 satisfies Input;
}

const talks = table("talks", {
  title: text(),
  day: date().notNull().default(Temporal.PlainDate.from("2025-01-15")),
  days: date().array(),
  at: instant().defaultWith(() => Temporal.Now.instant()),
  createdAt: timestamp().named("created_at").onUpdateWith(() => Temporal.Now.zonedDateTimeISO()),
  start: time().unique(),
  length: interval(),
  year: date().mapped({ read: (text) => Number.parseInt(text), write: (year) => `${year}-01-01` }),
});

export function columnsOfTimesTakeTemporal(now: Temporal.ZonedDateTime): void {
  const [day, at, start] = [now.toPlainDate(), now.toInstant(), now.toPlainTime()];
  const length = now.since(now);
  const talk = { day, days: [day, "2025-01-16"], at, createdAt: at, start, length };
  db.insert(talks).values(talk);
  db.insert(talks).values([talk, { at: new Date() }, { at: now, createdAt: now, day: undefined }]);
  db.update(talks).set(talk).where(eq(talks.day, day));
  db.select().from(talks).where(gt(talks.at, new Date())).where(gt(talks.createdAt, now));
  inArray(alias(talks, "other").day, [day, "2025-01-16"]);
  between(talks.start, start, "12:00");

  // Rows, and the types that a program has written out, are those of text and dates.
  same<InferSelect<typeof talks>["day"], string>();
  same<InferInsert<typeof talks>["createdAt"], Date | null | undefined>();
  let column: ColumnBuilder<string | null, "optional"> = date();
  column = text() satisfies ReturnType<typeof date>;
  table("older", { column });

  // @ts-expect-error: a moment is not a day
  db.insert(talks).values({ day: at });
  // @ts-expect-error: a `Date` is not a day either
  db.update(talks).set({ day: new Date() });
  // @ts-expect-error: it lacks a zone
  db.update(talks).set({ at: now.toPlainDateTime() });
  // @ts-expect-error: a text column takes only text
  eq(talks.title, day);
  // @ts-expect-error: a mapped column takes only the program's type
  eq(talks.year, day);
}
