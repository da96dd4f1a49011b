/** Where the type of an expression has `null`, and where it must not. Nothing here runs. */
import {
  add,
  and,
  caseWhen,
  coalesce,
  count,
  type Database,
  dateTrunc,
  days,
  daysBetween,
  divide,
  enumeration,
  eq,
  firstValue,
  greatest,
  gt,
  inArray,
  type InferInsert,
  integer,
  isNull,
  like,
  localDate,
  lower,
  lt,
  multiply,
  not,
  now,
  or,
  over,
  placeholder,
  type Sql,
  sql,
  sum,
  table,
  type TableBase,
  text,
  timestamp,
  value,
} from "../../orm/mod.ts";
import { identical } from "./_same_type.ts";

declare const db: Database;

const users = table("users", {
  id: integer().primaryKey(),
  name: text().notNull(),
  nick: text(),
  age: integer(),
  seen: timestamp(),
  tags: text().array(),
  role: enumeration("admin", "guest"),
});
const posts = table("posts", { id: integer().primaryKey() });

export async function nullFollowsTheOperands(): Promise<void> {
  const branches = [[eq(users.id, 2), users.name]] as const;
  const row = await db.select({
    texts: {
      lowered: lower(users.name),
      either: caseWhen(branches, users.name),
      constant: coalesce(users.nick, ""),
      column: coalesce(users.nick, users.nick, users.name),
      plain: coalesce(users.nick, sql`''`),
      parameter: coalesce(users.nick, value("")),
      open: coalesce(users.nick, placeholder("nick")),
      third: coalesce(users.nick, users.nick, sql`''`),
      stated: coalesce<string>(users.nick, ""),
    },
    numbers: {
      next: add(users.id, 1),
      total: coalesce(sum(users.age), 0),
      joined: coalesce(posts.id, users.id),
      first: over(firstValue(users.id)),
      others: over(count(), { frame: { unit: "rows", start: "current row", exclude: "group" } }),
    },
    truths: {
      both: and(gt(users.id, 1), like(users.name, "A%"), undefined),
      test: isNull(users.age),
    },
    seen: coalesce(users.seen, now()),
    role: coalesce(users.role, "guest"),
    tags: coalesce(users.tags, []),
    nullable: {
      lowered: lower(users.nick),
      maybe: caseWhen(branches),
      sum: add(users.id, users.age),
      joined: multiply(add(posts.id, 1), 2),
      right: add(users.id, posts.id),
      neither: coalesce(users.nick, users.nick),
      missed: coalesce(users.age, posts.id),
      second: eq(users.id, users.age),
      listed: inArray(users.id, db.select({ age: users.age }).from(users)),
      compared: not(gt(users.age, 1)),
    },
  }).from(users).leftJoin(posts, eq(posts.id, users.id)).firstOrThrow();

  row.texts satisfies Record<string, string>;
  row.numbers satisfies Record<string, number>;
  row.truths satisfies Record<string, boolean>;
  identical<typeof row.seen, Date>();
  identical<typeof row.tags, string[]>();
  identical<typeof row.role, "admin" | "guest">();
  identical<typeof row.nullable.neither, string | null>();
  ({} as Record<keyof typeof row.nullable, null>) satisfies typeof row.nullable;
}

export function expressionsAreInterchangeable(): void {
  let total = add(users.id, 1);
  total = add<number>(posts.id, 1);
  total = add(users.id, sql`1`);
  const _names: Sql<string>[] = [lower(sql`'A'`), ...[users.name].map(lower)];
  const unjoined = db.select({ id: posts.id, total }).from(users);
  type Row = Awaited<ReturnType<typeof unjoined.find>>[number];
  identical<Row["id"], { readonly "needs a join of": "posts" }>();
}

export function conditionsAreInterchangeable(name: "gt" | "lt", keys: number[]): Sql<boolean> {
  const all = [eq(users.id, 1)];
  all.push({ gt, lt }[name](users.age, 1), sql`TRUE`, inArray(users.role, ["admin"]));
  all.push(...keys.map((id) => eq<number>(posts.id, id)).map(not), gt(users.seen, now()));
  all.push(eq(users.id, sql`1`), eq(users.nick, placeholder("nick")), like(sql`name`, "A%"));
  all.push(eq(caseWhen([[all[0]!, users.id]], sql`0`), 1), eq(sql`age`, 1));

  let where = and();
  where = or(where, ...all, all.reduce((left, right) => and(left, right)));
  // @ts-expect-error: there is no such role
  eq(users.role, "owner");
  // @ts-expect-error: an age is a number
  coalesce(users.age, "none");
  return where;
}

export function genericOperandsPass<T>(column: Sql<T>, given: NonNullable<T>): Sql<boolean> {
  return and(eq(column, given), inArray(column, [given]), gt(coalesce(column, given), given));
}

export function resultsAreNeverNull(at: Sql<Date>, big: Sql<bigint>, timeZone: string): Sql[] {
  const month: Sql<Date> = dateTrunc("month", at, { timeZone });
  const day: Sql<string> = localDate(at, { timeZone });
  const span: Sql<string> = days(daysBetween(day, "2027-01-01"));
  const share: Sql<number> = divide(big, 3, { keepFraction: true });
  const whole: Sql<bigint> = divide(big, 3n, { keepFraction: false });
  const age: Sql<number> = greatest(users.age, 0);
  return [month, span, share, whole, age];
}

export function genericRowsPass<T extends TableBase>(
  to: Database,
  into: T,
  row: InferInsert<T>,
): void {
  to.insert(into).values(row);
}
