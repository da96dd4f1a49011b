// @ts-nocheck: tests need no type annotations
/** Draws chains of the methods of inserts, updates and deletes on `docs`. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { add, alias, DatabaseError, eq, excluded, gt } from "../../mod.ts";
import { AMOUNTS, DELETED, docs, drawDoc, SHOPS, tags, unordered } from "./_test_world.ts";

/** A change and its clauses in the model, which take each step together. */
class Draft {
  filters = [];
  /** Functions from a row to its new value, by column. */
  set = {};
  /** The rows to insert. */
  rows = [];

  constructor(chain, operation) {
    this.chain = chain;
    this.query = chain.handle.session[operation](docs);
  }

  call(method, ...args) {
    this.query = this.chain.call(this.query, method, ...args);
  }

  /** A shop as the hooks store it. */
  written(shop) {
    return this.chain.hasHooks ? `${shop}#` : shop;
  }
}

function returning(draft) {
  draft.call("returning");
  draft.returnsRows = true;
}

function readTags(draft, method) {
  const { chain } = draft;
  const tag = alias(tags, chain.newName());
  draft.call(method, tag);
  draft.call("where", eq(tag.n, docs.n));
  draft.filters.push((row) =>
    chain.visible(chain.world.tags, chain.handle, draft.withDeleted)
      .some(({ n }) => n !== null && n === row.n)
  );
}

const ROW_STEPS = {
  returning,
  where(draft) {
    const [amount, amountOf] = draft.chain.amount();
    const [condition, filter] = draft.chain.condition({ shop: docs.shop, n: docs.n, amount });
    draft.call("where", condition);
    draft.filters.push((row) => filter({ ...row, amount: amountOf(row) }));
  },
  all(draft) {
    draft.call("all");
    draft.isForAll = true;
  },
  ifVersion(draft) {
    draft.version = draft.chain.random.pick([1, 1, 2]);
    draft.call("ifVersion", draft.version);
  },
};

const STEPS = {
  insert: {
    returning,
    values(draft) {
      if (draft.copies && draft.chain.avoidsRefusal()) return;
      const { random, handle } = draft.chain;
      const draw = () => drawDoc(random, random.pick(handle.tenants), 3 + random.below(9));
      const rows = Array.from({ length: 1 + random.below(3) }, draw);
      const withArguments = (row) =>
        Object.fromEntries(Object.entries(row).map(([key, v]) => [key, draft.chain.argument(v)]));
      draft.call("values", rows.map(withArguments));
      draft.rows.push(...rows.map((row) => ({ ...row, shop: draft.written(row.shop) })));
    },
    select(draft) {
      const { chain } = draft;
      if (draft.rows.length > 0 && chain.avoidsRefusal()) return;
      const handle = chain.innerHandle();
      const [price, priceOf] = chain.amount();
      const fields = {
        tenant: docs.tenant,
        id: add(docs.id, 4),
        shop: docs.shop,
        n: docs.n,
        fee: docs.fee,
        price,
      };
      draft.call("select", handle.session.select(fields).from(docs));
      draft.copies = chain.visible(chain.world.docs, handle)
        .map((row) => ({ ...row, id: row.id + 4, price: priceOf(row) }));
    },
    onConflict(draft) {
      const { chain } = draft;
      const kind = chain.random.below(4);
      draft.conflict = { updates: kind > 0, isPicky: kind === 1 };
      const upsert = {
        columns: [docs.tenant, docs.id],
        set: { shop: chain.argument("z"), price: excluded(docs.price) },
        ...kind === 1 && { where: gt(docs.n, 1) },
      };
      draft.call("onConflict", kind === 0 ? {} : upsert);
    },
  },
  update: {
    ...ROW_STEPS,
    from: (draft) => readTags(draft, "from"),
    set(draft) {
      const { chain } = draft;
      const [shop, price] = [chain.random.pick(SHOPS), chain.random.pick(AMOUNTS)];
      const [key, draw] = chain.random.pick([
        ["shop", () => [chain.argument(shop), () => draft.written(shop)]],
        ["n", () => [add(docs.n, chain.argument(1)), (row) => row.n === null ? null : row.n + 1]],
        ["price", () => [chain.argument(price), () => price]],
        ["price", () => chain.amount()],
      ]);
      const [content, valueOf] = draw();
      draft.call("set", { [key]: content });
      draft.set[key] = valueOf;
    },
    withDeleted(draft) {
      draft.call("withDeleted");
      draft.withDeleted = true;
    },
  },
  delete: {
    ...ROW_STEPS,
    using: (draft) => readTags(draft, "using"),
    hard(draft) {
      draft.call("hard");
      draft.isHard = true;
    },
  },
};

/** Inserts into the model's rows. Returns the changed rows, or the code of the failure. */
function insertInto(stored, draft) {
  const { rows, copies = [], conflict } = draft;
  const changed = [];
  for (const row of [...rows, ...copies]) {
    const old = stored.find(({ tenant, id }) => tenant === row.tenant && id === row.id);
    if (old === undefined) {
      stored.push({ ...row, version: 1, deletedAt: null });
      changed.push({ ...stored.at(-1) });
    } else if (conflict === undefined) return "unique";
    else if (conflict.updates && (!conflict.isPicky || old.n > 1)) {
      const values = old.deletedAt === null ? { shop: draft.written("z"), price: row.price } : row;
      Object.assign(old, values, { version: old.version + 1, deletedAt: null });
      changed.push({ ...old });
    }
  }
  return changed;
}

/** Updates or deletes the model's rows, and returns the same as {@linkcode insertInto}. */
function changeRows(stored, draft, operation) {
  const { chain, filters, version, isHard, withDeleted } = draft;
  const rows = chain.visible(stored, chain.handle, withDeleted || isHard)
    .filter((row) => filters.every((filter) => filter(row)))
    .filter((row) => version === undefined || row.version === version);
  if (version !== undefined && rows.length === 0) return "stale";

  for (const row of rows) {
    const values = Object.entries(draft.set).map(([key, valueOf]) => [key, valueOf(row)]);
    if (operation === "delete") values.push(["deletedAt", DELETED]);
    if (isHard) stored.splice(stored.indexOf(row), 1);
    else Object.assign(row, Object.fromEntries(values), { version: row.version + 1 });
  }
  return rows;
}

function drawChange(chain, operation) {
  const draft = new Draft(chain, operation);
  const steps = STEPS[operation];
  for (let left = chain.random.below(5); left > 0; left--) {
    chain.random.pick(Object.values(steps))(draft);
  }

  if (chain.random.chance(0.3)) returning(draft);

  if (operation === "insert") {
    if (draft.rows.length === 0 && !draft.copies) steps.values(draft);
    if (draft.rows.length > 0 && draft.copies) chain.excuses.add("both rows and a query");
    return draft;
  }
  if (operation === "update" && Object.keys(draft.set).length === 0) steps.set(draft);
  if (draft.filters.length === 0 && !draft.isForAll) steps.where(draft);
  return draft;
}

const AWAITS = ["then", "catch", "finally"];

/** Runs a change as a part of a select. SQLite must refuse that, and then runs it alone. */
async function findThroughWith({ chain, query }) {
  const { session } = chain.handle;
  const find = async () => {
    const written = chain.call(query, "as", chain.newName());
    return await session.with(written).select().from(written).find();
  };
  if (session.dialect.name !== "sqlite") return await find();

  assertEquals((await assertRejects(find, DatabaseError)).code, "bad_query");
  return await query.find();
}

/** Runs a change by one of its ends, and checks what that gives. */
async function finish(draft, changed) {
  const { chain, returnsRows } = draft;
  const { random, isPrepared } = chain;
  const others = returnsRows ? ["first", "firstOrThrow", ...AWAITS] : AWAITS;
  const end = !isPrepared && random.chance(0.7)
    ? random.pick(others)
    : returnsRows
    ? "find"
    : "run";
  if (!isPrepared && "compile" in draft.query) {
    assert(chain.call(draft.query, "compile").length > 0);
  }

  const fitsWith = end === "find" && !chain.hasHooks && draft.version === undefined;
  const running = isPrepared
    ? chain.call(chain.call(draft.query, "prepare"), end, chain.values)
    : fitsWith && random.chance(0.7)
    ? findThroughWith(draft)
    : chain.call(draft.query, end);
  const result = await running.catch((error) => {
    if (error.code !== "not_found" || end !== "firstOrThrow") throw error;
  });

  assert(Array.isArray(changed), `The change must fail with ${changed}`);
  if (!returnsRows) assertEquals(result, changed.length);
  else if (!end.startsWith("first")) assertEquals(unordered(result), unordered(changed));
  else if (changed.length === 0) assertEquals(result, undefined);
  else assert(unordered(changed).includes(unordered([result])[0]));
}

/** Draws a change, runs it, and compares it with its model. Returns the number of changed rows. */
export async function checkChange(chain) {
  const { world } = chain;
  const operation = chain.random.pick(Object.keys(STEPS));
  const draft = drawChange(chain, operation);
  const stored = world.docs.map((row) => ({ ...row }));
  const changed = (operation === "insert" ? insertInto : changeRows)(stored, draft, operation);

  try {
    await finish(draft, changed);
    assertEquals(world.deleteHookRuns, operation === "delete" && chain.hasHooks ? 1 : 0);
    assertEquals(unordered(await world.storedDocs()), unordered(stored));
    return changed.length;
  } catch (error) {
    if (error.code === undefined) throw error;
    assertEquals(unordered(await world.storedDocs()), unordered(world.docs), "A failure wrote");
    if (error.code !== changed) throw error;
    return 0;
  } finally {
    await world.restore(docs, world.docs);
  }
}
