// @ts-nocheck: tests need no type annotations
/** Draws chains of a select's methods. Each select has the fields `shop`, `n` and `amount`. */
import { assert, assertEquals } from "@std/assert";
import { alias, asc, count, desc, eq, gt, sql } from "../../mod.ts";
import { docs, tags, unordered } from "./_test_world.ts";

const FIELDS = ["shop", "n", "amount"];
const NO_ROW = { shop: null, n: null, amount: null };

const keyOf = (row) => JSON.stringify(FIELDS.map((name) => row[name]));
const firstOfEach = (rows, key) => [...Map.groupBy(rows, key).values()].map(([first]) => first);
const unique = (rows) => firstOfEach(rows, keyOf);
const isIn = (rows, row) => rows.some((other) => keyOf(other) === keyOf(row));

const SET_OPERATIONS = {
  union: (left, right) => unique([...left, ...right]),
  unionAll: (left, right) => [...left, ...right],
  intersect: (left, right) => unique(left.filter((row) => isIn(right, row))),
  except: (left, right) => unique(left.filter((row) => !isIn(right, row))),
};

/** The model of a select. Its `source` and `joins` take whether deleted rows count. */
class Model {
  joins = [];
  filters = [];
  isGrouped = false;
  leastGroupSize = 1;
  isDistinct = false;
  isDistinctOnShop = false;
  order = undefined;
  limit = Infinity;
  offset = 0;
  withDeleted = false;

  constructor(source) {
    this.source = source;
  }

  rows(withDeleted = false) {
    withDeleted ||= this.withDeleted;
    let rows = this.joins.reduce((rows, join) => join(rows, withDeleted), this.source(withDeleted));
    rows = rows.filter((row) => this.filters.every((filter) => filter(row)));
    if (this.isGrouped) {
      const groups = [...Map.groupBy(rows, keyOf).values()];
      rows = groups.filter(({ length }) => length >= this.leastGroupSize).map(([first]) => first);
    }

    if (this.order) rows = rows.toSorted((a, b) => this.#compare(a, b));
    if (this.isDistinctOnShop) rows = firstOfEach(rows, (row) => row.shop);
    if (this.isDistinct) rows = unique(rows);
    return rows.slice(this.offset, this.offset + this.limit);
  }

  #compare(a, b) {
    for (const { name, sign } of this.order) {
      if (a[name] === b[name]) continue;
      if (a[name] === null || b[name] === null) return a[name] === null ? 1 : -1;
      return a[name] < b[name] ? -sign : sign;
    }
    return 0;
  }
}

/** A select and its model, which take each step together. */
class Draft {
  isCombined = false;
  isLocked = false;
  hasSource = false;

  constructor(chain, handle, depth) {
    Object.assign(this, { chain, handle, depth });
    const [amount, amountOf] = chain.amount();
    const read = (withDeleted) =>
      chain.visible(chain.world.docs, handle, withDeleted)
        .map((row) => ({ shop: row.shop, n: row.n, amount: amountOf(row) }));
    this.start(handle.session, docs, { shop: docs.shop, n: docs.n, amount }, read);
  }

  start(session, source, fields, read) {
    Object.assign(this, { source, fields, isCombined: false, hasSource: false });
    this.query = session.select(fields);
    this.model = new Model(read);
    if (this.chain.random.chance(0.7)) STEPS.from(this);
  }

  call(method, ...args) {
    this.query = this.chain.call(this.query, method, ...args);
  }

  /** Adds a clause that must cover the whole of a set operation, or be refused. */
  clause(method, ...args) {
    if (this.isCombined) this.chain.excuses.add("a clause after a set operation");
    this.call(method, ...args);
  }

  takeSteps(count) {
    for (let left = count; left > 0; left--) STEPS[this.chain.random.pick(DRAWS)](this);
    this.complete();
    return this;
  }

  complete() {
    if (!this.hasSource) STEPS.from(this);
  }

  /** Without an order, the database may choose which rows to keep. */
  ensureOrder() {
    if (!this.model.order) STEPS.orderBy(this);
  }
}

function joinRows(method, left, right) {
  const matches = (row, tag) => method === "crossJoin" || (row.n !== null && row.n === tag.n);
  const rows = left.flatMap((row) => {
    const found = right.filter((tag) => matches(row, tag));
    return found.length === 0 && /^(?:left|full)/.test(method) ? [row] : found.map(() => row);
  });
  const unmatched = right.filter((tag) => !left.some((row) => matches(row, tag)));
  return /^(?:right|full)/.test(method) ? [...rows, ...unmatched.map(() => NO_ROW)] : rows;
}

function join(draft, method) {
  const { chain, handle, fields } = draft;
  const tag = alias(tags, chain.newName());
  draft.clause(method, tag, ...method === "crossJoin" ? [] : [eq(tag.n, fields.n)]);
  draft.model.joins.push((rows, withDeleted) =>
    joinRows(method, rows, chain.visible(chain.world.tags, handle, withDeleted))
  );
}

function joinLateral(draft, method) {
  const { chain, fields } = draft;
  if (chain.world.isSqlite && chain.avoidsRefusal()) return;
  if (chain.world.isSqlite) chain.excuses.add("LATERAL on SQLite");
  const handle = chain.innerHandle();
  const tag = alias(tags, chain.newName());
  const query = handle.session.select({ n: tag.n }).from(tag).where(eq(tag.n, fields.n));
  draft.clause(method, query.as(chain.newName()));
  draft.model.joins.push((rows) => joinRows(method, rows, chain.visible(chain.world.tags, handle)));
}

function lock(draft, method) {
  if (!draft.chain.world.isSqlite) draft.chain.excuses.add("a lock that PostgreSQL refuses");
  draft.isLocked = true;
  draft.call(method);
}

function combine(draft, method) {
  const { chain, depth } = draft;
  if ((draft.model.order || draft.isLocked) && chain.avoidsRefusal()) STEPS.as(draft);
  draft.complete();
  const { model } = draft;
  if (model.order || draft.isLocked) chain.excuses.add("an order or a lock before a set operation");
  const steps = depth < 2 ? chain.random.below(3) : 0;
  const other = new Draft(chain, chain.innerHandle(), depth + 1).takeSteps(steps);
  draft.call(method, other.query);

  // Whatever follows applies to the whole result.
  draft.model = new Model((withDeleted) =>
    SET_OPERATIONS[method](model.rows(withDeleted), other.model.rows(withDeleted))
  );
  draft.isCombined = true;
}

const stepsFor = (methods, step) =>
  Object.fromEntries(methods.map((method) => [method, (draft) => step(draft, method)]));

const STEPS = {
  ...stepsFor(["innerJoin", "leftJoin", "rightJoin", "fullJoin", "crossJoin"], join),
  ...stepsFor(["innerJoinLateral", "leftJoinLateral"], joinLateral),
  ...stepsFor(["forUpdate", "forNoKeyUpdate", "forShare", "forKeyShare"], lock),
  ...stepsFor(Object.keys(SET_OPERATIONS), combine),
  from(draft) {
    draft.clause("from", draft.source);
    draft.hasSource = true;
  },
  where(draft) {
    const [condition, filter] = draft.chain.condition(draft.fields);
    draft.clause("where", condition);
    draft.model.filters.push(filter);
  },
  groupBy(draft) {
    draft.clause("groupBy", ...Object.values(draft.fields));
    draft.model.isGrouped = true;
  },
  having(draft) {
    draft.clause("having", gt(count(), 1));
    draft.model.leastGroupSize = 2;
    if (!draft.model.isGrouped) STEPS.groupBy(draft);
  },
  orderBy(draft) {
    const { random } = draft.chain;
    const order = random.shuffled(FIELDS).map((name) => ({ name, sign: random.pick([1, -1]) }));
    const termOf = ({ name, sign }) => (sign > 0 ? asc : desc)(draft.fields[name]).nullsLast();
    draft.call("orderBy", ...order.map(termOf));
    draft.model.order = order;
  },
  limit(draft) {
    draft.model.limit = draft.chain.random.below(6);
    draft.call("limit", draft.chain.argument(draft.model.limit));
    draft.ensureOrder();
  },
  offset(draft) {
    draft.model.offset = draft.chain.random.below(3);
    draft.call("offset", draft.chain.argument(draft.model.offset));
    draft.hasOffset = true;
    draft.ensureOrder();
  },
  distinct(draft) {
    draft.clause("distinct");
    draft.model.isDistinct = true;
  },
  distinctOn(draft) {
    draft.clause("distinctOn", draft.fields.shop);
    draft.model.isDistinctOnShop = true;
    draft.ensureOrder();
  },
  onPrimary: (draft) => draft.call("onPrimary"),
  withDeleted(draft) {
    draft.clause("withDeleted");
    draft.model.withDeleted = true;
  },
  as(draft) {
    const { chain, model } = draft;
    draft.complete();
    const source = chain.call(draft.query, "as", chain.newName());
    draft.handle = chain.innerHandle();
    draft.isLocked = false;

    const { session } = draft.handle;
    const fields = Object.fromEntries(FIELDS.map((name) => [name, source[name]]));
    const starter = chain.random.chance(0.3) ? session.with(source) : session;
    draft.start(starter, source, fields, () => model.rows());
  },
};

const DRAWS = [...Object.keys(STEPS), "where", "where", "where", "as", "as", "unionAll"];

async function readPages(draft, rows) {
  const { chain, model, query, fields, isLocked, hasOffset } = draft;
  if (model.limit < Infinity || hasOffset || isLocked) chain.excuses.add("a page of a range");
  // Only rows that differ can be told apart by a cursor.
  const limit = unique(rows).length === rows.length ? 2 : rows.length;
  const found = [];
  let after;
  do {
    const page = await chain.call(query, "page", { limit, after, key: Object.values(fields) });
    found.push(...page.rows);
    after = page.next;
  } while (after !== null && found.length <= rows.length);
  return found;
}

/** Runs the ends that give no rows of the select, and checks what they give. */
const SUMMARIES = {
  async count({ chain, query }, rows) {
    assertEquals(await chain.call(query, "count"), rows.length);
  },
  async compile({ chain, query, handle }, rows) {
    const result = await handle.session.execute(chain.call(query, "compile"), false);
    assertEquals(result.rows.length, rows.length);
  },
  async toSql({ chain, query }, rows) {
    const statement = sql`SELECT 1 FROM (${chain.call(query, "toSql")}) AS piece`;
    assertEquals((await chain.innerHandle().session.query(statement)).length, rows.length);
  },
  async explain({ chain, query }) {
    assert((await chain.call(query, "explain")).length > 0);
  },
};

const READS = ["find", "find", "first", "firstOrThrow", "stream"];

/** Draws a select, runs it, and compares it with its model. Returns the number of its rows. */
export async function checkSelect(chain) {
  const { random, isPrepared } = chain;
  const draft = new Draft(chain, chain.handle, 0).takeSteps(1 + random.below(5));
  const mark = (row) =>
    chain.hasHooks && row.shop !== null ? { ...row, shop: `${row.shop}!` } : row;
  const rows = draft.model.rows().map(mark);

  const end = random.pick(isPrepared ? READS : [...READS, "page", ...Object.keys(SUMMARIES)]);
  if (end in SUMMARIES) {
    await SUMMARIES[end](draft, rows);
    return rows.length;
  }

  const run = () =>
    isPrepared
      ? chain.call(chain.call(draft.query, "prepare"), end, chain.values)
      : chain.call(draft.query, end);
  if (end.startsWith("first")) {
    const row = await run().catch((error) => {
      if (error.code !== "not_found" || end === "first") throw error;
    });
    if (draft.model.order || rows.length === 0) assertEquals(row, rows[0]);
    else assert(row !== undefined && isIn(rows, row));
    return rows.length;
  }

  const found = await (end === "page" ? readPages(draft, rows) : Array.fromAsync(await run()));
  if (draft.model.order) assertEquals(found, rows);
  else assertEquals(unordered(found), unordered(rows));
  return rows.length;
}
