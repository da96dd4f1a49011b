// Each form of ALTER and its kin must hold PostgreSQL's locks, and block the same statements.
import { assertArrayIncludes, assertEquals } from "@std/assert";
import { cluster, postgresTest } from "../../orm/postgres/_test_cluster.ts";
import { PostgresConnection } from "../../orm/postgres/mod.ts";
import { Engine, EngineServer } from "./mod.ts";

const SCHEMA = `
  create type mood as enum ('low');
  create domain positive as int;
  create table r (id int primary key);
  create table t (id int not null, r int, m mood, n positive, s text);
  create unique index t_id on t (id);
  create index t_s on t (s);
  alter table t add constraint c check (id > 0) not valid, add constraint f foreign key (r) references r not valid;
  create table p (id int) partition by list (id);
  create table p1 partition of p for values in (1);
  create table loose (id int);
  create table base (id int);
  create table heir () inherits (base);
  create view v as select id from t;
  create materialized view mv as select 1 id;
  create unique index on mv (id);
  create sequence q;
  create function noop() returns trigger language plpgsql as 'begin return new; end';
  create trigger g before insert on t for each row execute function noop();
  create rule u as on delete to t do also notify t;
  create policy o on t using (true);
  create statistics x on id, r from t`;

const STATEMENTS = [
  ...`add z int; drop s; alter s type varchar; alter s set default ''; alter s set not null; alter id drop not null;
    alter s set statistics 5; alter s set (n_distinct = 1); alter s reset (n_distinct); alter s set storage main;
    alter s set compression pglz; alter id add generated always as identity; add check (id < 9) not valid;
    add unique (r); add primary key using index t_id; add foreign key (id) references r;
    add foreign key (id) references r not valid; add z int references r; validate constraint c; validate constraint f;
    alter constraint f deferrable; drop constraint c; drop constraint f; rename constraint c to d; rename s to z;
    disable trigger g; enable always trigger g; disable trigger user; disable rule u; enable row level security;
    cluster on t_id; set without cluster; set (fillfactor = 50); reset (autovacuum_enabled);
    set (toast.autovacuum_enabled = off); set unlogged; replica identity full; owner to pg_monitor;
    set tablespace pg_default; validate constraint c, disable trigger g; alter s set statistics 5, add z int`
    .split(/;\s+/).map((part) => `alter table t ${part}`),
  ...`alter table p attach partition loose for values in (2); alter table p detach partition p1;
    create table p2 partition of p for values in (2); drop table p1; alter table loose inherit base;
    create table other () inherits (base); alter table base alter id set statistics 5; alter table base add z int;
    create index on t (r); drop index t_s; alter index t_s rename to z; alter index t_s set (fillfactor = 50);
    reindex index t_s; reindex table t; cluster t using t_id; truncate t; analyze t;
    create table other (r int references r); drop table t cascade;
    create trigger h after insert on t execute function noop(); drop trigger g on t; alter trigger g on t rename to h;
    create policy z on t using (true); alter policy o on t using (false); drop policy o on t; drop rule u on t;
    comment on table t is 'a'; comment on column t.id is 'a'; create statistics y on id, s from t; drop statistics x;
    create publication z for table t; alter type mood add value 'high'; alter domain positive add check (value > 0);
    alter domain positive set default 1; alter sequence q restart; alter view v set (security_barrier);
    create or replace view v as select id from t; refresh materialized view mv;
    refresh materialized view concurrently mv`.split(/;\s+/),
];

/** The weakest lock is left out: it is also taken for reading definitions, and blocks only the strongest. */
const HELD = `
  select relname || ' ' || (array_agg(mode order by strpos('RowShareLock RowExclusiveLock ShareUpdateExclusiveLock
    ShareLock ShareRowExclusiveLock ExclusiveLock AccessExclusiveLock', ' ' || mode) desc))[1]
  from pg_locks join pg_class c on c.oid = relation
  where relkind in ('r', 'p', 'v', 'm') and relnamespace = 'public'::regnamespace and mode <> 'AccessShareLock'
    and database = (select oid from pg_database where datname = current_database())
  group by relname order by 1`;

const PROBES = [
  "select from t",
  "insert into t (id, m) values (1, 'low')",
  "select from r",
  "insert into r values (1)",
  "insert into p values (1)",
  "select from base",
  "select from mv",
  "select nextval('q')",
];

/** Whether a statement has to wait for a lock. */
async function waits(session: PostgresConnection, sql: string): Promise<boolean> {
  try {
    await session.script(`begin; set local lock_timeout = '1ms'; ${sql}`);
    return false;
  } catch (error) {
    if ((error as { sqlState?: string }).sqlState !== "55P03") throw error;
    return true;
  } finally {
    await session.script("rollback");
  }
}

async function observe(url: string): Promise<string[]> {
  await using actor = await PostgresConnection.connect(url);
  await using observer = await PostgresConnection.connect(url);
  await actor.script(SCHEMA);
  const lines = [];
  for (const statement of STATEMENTS) {
    await actor.script(`begin; ${statement}`);
    const held = (await observer.query(HELD)).rows.flatMap(Object.values);
    const blocked = [];
    for (const probe of PROBES) if (await waits(observer, probe)) blocked.push(probe);
    await actor.script("rollback");
    lines.push(`${statement}: holds ${held.join(", ")}; blocks ${blocked.join(", ")}`);
  }
  return lines;
}

postgresTest("definitions hold PostgreSQL's locks and block the same statements", async () => {
  await using engine = await Engine.open();
  await using server = await EngineServer.start({ engine });
  const expected = await observe(await cluster.createDatabase());
  assertArrayIncludes(expected, [
    "alter table t validate constraint f: holds r RowShareLock, t ShareUpdateExclusiveLock; blocks ",
    "refresh materialized view mv: holds mv AccessExclusiveLock; blocks select from mv",
  ]);
  assertEquals(await observe(server.url), expected);
});
