/** What to write for the methods of drizzle and Kysely that our builders lack. */

type Advice = Readonly<Record<string, string>>;

const IMMUTABLE = "leave it out, and keep each result: query = query.where(…)";
const COMPILE = "write compile()";
const CHOOSE_ROWS = "choose the rows with a select: where(inArray(table.id, select))";
const OTHER_TABLE = "name the table with from() or using(), and join it in where()";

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
  executeTakeFirstOrThrow: "write firstOrThrow()",
  for: "write forUpdate(), forNoKeyUpdate(), forShare() or forKeyShare()",
  toSQL: COMPILE,
  $dynamic: IMMUTABLE,
};

export const MISSING_IN_PREPARED: Advice = {
  all: "write find(values)",
  execute: "write find(values)",
  get: "write first(values)",
};

export const MISSING_IN_CHANGE: Advice = {
  limit: CHOOSE_ROWS,
  orderBy: CHOOSE_ROWS,
  innerJoin: OTHER_TABLE,
  leftJoin: OTHER_TABLE,
  get: "write first()",
  onConflictDoNothing: "write onConflict({})",
  onConflictDoUpdate: "write onConflict({ columns, set })",
  toSQL: COMPILE,
  $dynamic: IMMUTABLE,
};
