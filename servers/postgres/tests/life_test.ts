// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { lifeContract } from "../../../_internal/testing/life_contract.ts";
import { Engine } from "../mod.ts";
import { createTable, drawWrite, emptyDatabase, TABLE_NAMES, WRITES } from "./_test_writes.ts";

const RELATIONS = `select relname name, relkind::text kind, obj_description(oid) as comment,
    has_table_privilege('public', oid, 'select') is_public
  from pg_class where relnamespace = 'public'::regnamespace and relname not like '%pkey'`;
const LARGE_OBJECTS = "select convert_from(lo_get(oid), 'utf8') s from pg_largeobject_metadata";

async function run(engine, life, draw) {
  const { model, random } = life;
  const database = random.pick(Object.keys(model.databases));
  const contents = model.databases[database];
  const name = random.pick(TABLE_NAMES);
  const write = contents.tables[name] && drawWrite(contents, name, life);
  const text = write ? draw(write) : createTable(contents, name);

  life.note(`${database}: ${text.replace(/\w{40,}/g, "…")}`);
  await using session = engine.session({ database });
  await session.query(text, [], { copyData: write?.copyData });
}

const showRow = ({ n, s, extra }) => `${n} ${extra} ${s}`;

async function* listDatabase(session) {
  const select = async (text) => (await session.query(text)).rows;
  await session.query("set enable_seqscan = off");

  for (const { s } of await select(LARGE_OBJECTS)) yield ["large object", s];
  for (const { name, kind, comment, is_public } of await select(RELATIONS)) {
    if (kind === "m") yield [name, (await select(`select id from ${name}`)).length];
    if (kind === "i") {
      const indexed = await select(`select n from ${name[0]} where n >= 0 order by n`);
      yield [name, indexed.map(({ n }) => n).join()];
    }
    if (kind !== "r") continue;

    const ids = (await select(`select id from ${name} where id >= 0`)).length;
    yield [name, `${ids} ${is_public} ${comment ?? ""}`];
    for (const row of await select(`table ${name}`)) yield [`${name} ${row.id}`, showRow(row)];
  }
}

function* listModel({ tables, viewRows, largeObject }) {
  if (largeObject) yield ["large object", largeObject];
  if (viewRows) yield ["m", viewRows];
  for (const [name, { rows, hasIndex, isPublic, comment }] of Object.entries(tables)) {
    const numbers = Array.from(rows.values(), ({ n }) => n).sort((a, b) => a - b);
    if (hasIndex) yield [`${name}_n`, numbers.join()];
    yield [name, `${rows.size} ${isPublic} ${comment}`];
    for (const [id, row] of rows) yield [`${name} ${id}`, showRow(row)];
  }
}

const wideRows = (life) => `select g id, '${life.text(500)}' s from generate_series(1, 60) g`;

lifeContract({
  name: "The SQL engine",
  fixtures: { folder: new URL("../testdata/lives/engine/", import.meta.url), format: 12 },
  begin: (life) => ({
    databases: { postgres: emptyDatabase() },
    hasRole: false,
    sequence: null,
    // With this cache, making a table again writes too little for a checkpoint.
    cacheBytes: life.workload ? 2 ** 19 : life.random.pick([2 ** 14, 2 ** 16, 2 ** 18]),
  }),
  async open(life) {
    const { folder, clock, model: { cacheBytes } } = life;
    return await Engine.open(folder, {
      clock,
      cacheBytes,
      log: (entry) => life.note(entry.message),
    });
  },
  operations: {
    ...Object.fromEntries(
      Object.entries(WRITES).map(([name, draw]) => [name, (db, life) => run(db, life, draw)]),
    ),
    "create or drop database"(engine, { model: { databases }, random }) {
      const [name, other] = random.shuffled(["second", "third"]);
      if (databases[name]) {
        delete databases[name];
        return engine.query(`drop database ${name}`);
      }
      databases[name] = structuredClone(databases[other]) ?? emptyDatabase();
      return engine.query(`create database ${name} ${databases[other] ? `template ${other}` : ""}`);
    },
    "create or drop role"(engine, { model }) {
      model.hasRole = !model.hasRole;
      return engine.query(`${model.hasRole ? "create" : "drop"} role app`);
    },
    nextval(engine, { model }) {
      model.sequence = (model.sequence ?? 0) + 1;
      return engine.query("create sequence if not exists numbers; select nextval('numbers')");
    },
  },
  weights: { insert: 8, update: 4, delete: 3, merge: 2 },
  async list(engine) {
    assertEquals(await engine.verify(), []);
    const { rows: [cluster] } = await engine.query(`select
      array(select datname::text from pg_database where not datistemplate order by 1) names,
      exists (select from pg_roles where rolname = 'app') has_role,
      (select last_value::int from pg_sequences) as sequence`);

    const { names, has_role, sequence } = cluster;
    const listing = new Map([["cluster", `${names} ${has_role} ${sequence}`]]);
    for (const database of names) {
      await using session = engine.session({ database });
      for await (const [key, text] of listDatabase(session)) {
        listing.set(`${database} ${key}`, text);
      }
    }
    return listing;
  },
  expected({ databases, hasRole, sequence }) {
    const names = Object.keys(databases).sort();
    const listing = new Map([["cluster", `${names} ${hasRole} ${sequence}`]]);
    for (const name of names) {
      for (const [key, text] of listModel(databases[name])) listing.set(`${name} ${key}`, text);
    }
    return listing;
  },
  jumpMs: 60_000,
  work: { checkpoint: /^sync \d+\.pages$/, compaction: /^remove 000001\.pages$/ },
  backup: (engine, path) => engine.backup(path),
  steady: {
    updates: (engine, life) =>
      engine.query(
        `create table if not exists t as ${wideRows(life)}; update t set s = reverse(s)`,
      ),
    "tables that are dropped and made again": (engine, life) =>
      engine.query(`drop table if exists t; create table t as ${wideRows(life)}`),
  },
});
