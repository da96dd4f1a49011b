// @ts-nocheck: tests need no type annotations
/**
 * A plain model of a database, and a write for each kind of statement that changes one. Each
 * changes the model, and returns SQL that does the same in one transaction.
 */

export const TABLE_NAMES = ["a", "b", "c"];
const MAX_ID = 150;

export function emptyDatabase() {
  return { tables: {}, viewRows: undefined, largeObject: undefined };
}

export function createTable(database, name) {
  database.tables[name] = { rows: new Map(), hasIndex: false, isPublic: false, comment: "" };
  return `create table ${name} (id int primary key, n int, s text)`;
}

/** Draws the operands of a write to a table that exists. */
export function drawWrite(database, name, life) {
  const { random } = life;
  // Long values get pages of their own, and many rows bypass the log.
  const [count, length] = random.pick([[1, 10], [3, 40], [2, 9_000], [60, 200]]);
  const from = random.below(MAX_ID);
  const to = from + count - 1;
  const row = { n: random.below(100), s: life.text(length) };
  const table = database.tables[name];
  const ids = Array.from({ length: count }, (_, index) => from + index);

  return {
    database,
    name,
    other: random.pick(TABLE_NAMES.filter((each) => each !== name)),
    table,
    row,
    ids,
    range: `id between ${from} and ${to}`,
    source: `select g id, ${row.n} n, '${row.s}' s from generate_series(${from}, ${to}) g`,
  };
}

export const WRITES = {
  insert({ name, table, ids, row, source }) {
    for (const id of ids) table.rows.set(id, { extra: table.extra, ...table.rows.get(id), ...row });
    return `insert into ${name} (id, n, s) ${source}
      on conflict (id) do update set n = excluded.n, s = excluded.s`;
  },
  update({ name, table, row: { n } }) {
    for (const row of table.rows.values()) if (row.n >= n) row.n++;
    return `update ${name} set n = n + 1 where n >= ${n}`;
  },
  delete({ name, table, ids, range }) {
    for (const id of ids) table.rows.delete(id);
    return `delete from ${name} where ${range}`;
  },
  merge({ name, table, ids, row, source }) {
    for (const id of ids) {
      if (!table.rows.delete(id)) table.rows.set(id, { ...row, extra: table.extra });
    }
    return `merge into ${name} t using (${source}) u on t.id = u.id when matched then delete
      when not matched then insert (id, n, s) values (u.id, u.n, u.s)`;
  },
  copy(write) {
    const { name, table, ids, row } = write;
    const fresh = ids.filter((id) => !table.rows.has(id));
    for (const id of fresh) table.rows.set(id, { ...row, extra: table.extra });
    write.copyData = fresh.map((id) => `${id}\t${row.n}\t${row.s}\n`).join("");
    return `copy ${name} (id, n, s) from stdin`;
  },
  truncate({ name, table }) {
    table.rows.clear();
    return `truncate ${name}`;
  },
  do: (write) => `do $$ begin ${WRITES.insert(write)}; ${WRITES.update(write)}; end $$`,
  rollback: (write) => `begin; ${WRITES.merge(structuredClone(write))}; rollback`,
  savepoint: (write) =>
    `begin; ${WRITES.insert(write)}; savepoint p; truncate ${write.name}; rollback to p; commit`,
  "create temporary table": ({ source }) =>
    `drop table if exists scratch; create temporary table scratch as ${source}`,
  "drop table"({ database, name }) {
    delete database.tables[name];
    return `drop table ${name}`;
  },
  "drop and create table": ({ database, name }) =>
    `drop table ${name}; ${createTable(database, name)}`,
  "rename table"({ database, name, other, table }) {
    delete database.tables[name];
    database.tables[other] = table;
    return `drop table if exists ${other}; alter table ${name} rename to ${other};
      alter index ${name}_pkey rename to ${other}_pkey;
      alter index if exists ${name}_n rename to ${other}_n`;
  },
  "add or drop column"({ name, table, row: { n } }) {
    table.extra = table.extra === undefined ? n : undefined;
    for (const row of table.rows.values()) row.extra = table.extra;
    return `alter table ${name} ${table.extra === n ? `add extra int default ${n}` : "drop extra"}`;
  },
  "alter column type"({ name, table, row: { n } }) {
    for (const row of table.rows.values()) row.n++;
    return `alter table ${name} alter n type ${n % 2 ? "int" : "smallint"} using n + 1`;
  },
  "create or drop index"({ name, table }) {
    table.hasIndex = !table.hasIndex;
    return table.hasIndex ? `create index ${name}_n on ${name} (n)` : `drop index ${name}_n`;
  },
  "grant or revoke"({ name, table }) {
    table.isPublic = !table.isPublic;
    return table.isPublic ? `grant all on ${name} to public` : `revoke all on ${name} from public`;
  },
  comment({ name, table, row }) {
    table.comment = `${row.n}`;
    return `comment on table ${name} is '${row.n}'`;
  },
  "refresh materialized view"({ database, ids, source }) {
    database.viewRows = ids.length;
    return `drop materialized view if exists m;
      create materialized view m as ${source} with no data; refresh materialized view m`;
  },
  "create or unlink large object"({ database, row }) {
    database.largeObject = database.largeObject ? undefined : row.s;
    return database.largeObject ? `select lo_from_bytea(7, '${row.s}')` : "select lo_unlink(7)";
  },
  reindex: ({ name }) => `reindex table ${name}`,
  cluster: ({ name }) => `cluster ${name} using ${name}_pkey`,
  vacuum: ({ name }) => `vacuum full analyze ${name}`,
  checkpoint: () => "checkpoint",
};
