/** What to write for the methods of drizzle and Kysely that our builders lack. */

type Advice = Readonly<Record<string, string>>;

const IMMUTABLE = "leave it out, and keep each result: query = query.where(…)";
const COMPILE = "write compile()";

export const MISSING_IN_COLUMN: Advice = {
  defaultNow: "write .default(now())",
  defaultRandom: "write .defaultWith(() => crypto.randomUUID())",
  $default: "write .defaultWith(make)",
  $defaultFn: "write .defaultWith(make)",
  $onUpdate: "write .onUpdateWith(make)",
  $onUpdateFn: "write .onUpdateWith(make)",
  $type: "write json<T>(), enumeration(…) or .mapped({ read, write })",
  generatedAlwaysAs: "write .generatedAs(expression, { stored })",
  generatedAlwaysAsIdentity: "leave it out; an integer primary key numbers itself",
  generatedByDefaultAsIdentity: "leave it out; an integer primary key numbers itself",
};

export const MISSING_IN_EXPRESSION: Advice = {
  as: "leave it out; a field is named by its key in select()",
  mapWith: 'write .reads("boolean") or another kind, or convert the rows afterwards',
  if: "write condition ? sql`…` : undefined",
  append: "write sql`${first}${second}`",
};

export const MISSING_IN_TAG: Advice = {
  raw: "import raw()",
  join: 'import join(), whose separator is text: join(pieces, ", ")',
  identifier: "import identifier()",
  placeholder: "import placeholder()",
  param: "import value()",
  empty: "write sql``",
};

export const MISSING_IN_SESSION: Advice = {
  $count: "write db.select().from(table).count()",
  $with: "name a query with .as(name), and pass it to db.with()",
  selectDistinct: "write db.select(…).distinct()",
  selectDistinctOn: "write db.select(…).distinctOn(…)",
  batch: "write db.transaction(run)",
  rollback: "throw an error to roll a transaction back",
  all: "write db.query(sql`…`)",
  get: "write (await db.query(sql`…`))[0]",
  selectFrom: "write db.select().from(table)",
  insertInto: "write db.insert(table)",
  updateTable: "write db.update(table)",
  deleteFrom: "write db.delete(table)",
};

export const MISSING_IN_SELECT: Advice = {
  all: "write find()",
  execute: "write find()",
  get: "write first()",
  executeTakeFirst: "write first()",
  for: "write forUpdate(), forNoKeyUpdate(), forShare() or forKeyShare()",
  toSQL: COMPILE,
  $dynamic: IMMUTABLE,
};

export const MISSING_IN_CHANGE: Advice = {
  get: "write first()",
  onConflictDoNothing: "write onConflict({})",
  onConflictDoUpdate: "write onConflict({ columns, set })",
  toSQL: COMPILE,
  $dynamic: IMMUTABLE,
};
