create unlogged table u (id serial primary key with (fillfactor = 70), s text compression pglz not null) using heap with (fillfactor = 80) tablespace pg_default;
create table bad () with (fillfactor = 1); create table bad () with (nonsense); create table bad (id int references u); create temp function f(); create or replace index on u (s);
alter table u alter s set storage external, alter s set statistics 5, alter s set (n_distinct = 3), set (autovacuum_enabled = off), replica identity using index u_pkey;
insert into u values (2, 'b'), (1, 'a'); cluster u using u_pkey; reindex table u; table u;
\d+ u
alter table u set logged; alter view u rename to v;
create table child (id int references u); alter table child disable trigger all; insert into child values (9); alter table child enable trigger all; insert into child values (9); delete from child;
create function near(a int, b int) returns bool immutable cost 3 return abs(a - b) < 2;
alter function near parallel safe strict set work_mem = '1MB' leakproof;
\sf near
create operator <~> (function = near, leftarg = int, rightarg = int, commutator = <~>);
create view close with (security_barrier) as select * from u where id <~> any (array[1, 4]) with check option;
alter view close alter s set default 'view'; insert into close values (3) returning *; insert into close values (7); drop function near;
select * from (table close) c where id = 3 for update;
create type pair as (a int, b text); alter type pair add attribute c date, drop attribute b; alter type pair rename attribute a to n;
create function first(pair) returns int return $1.n; create cast (pair as int) with function first(pair) as assignment; select '(5,)'::pair::int;
create domain small as int; create table d (n small); insert into d values (5), (null);
alter domain small add check (value < 3); alter domain small add constraint low check (value < 9); alter domain small set not null; alter domain small set default 10; insert into d default values;
create aggregate glue(text) (sfunc = textcat, stype = text, initcond = '', combinefunc = textcat, parallel = safe);
create materialized view m as select glue(s) from u; refresh materialized view concurrently m;
create table h (id bigint, k text, at date, r uuid, primary key (id, k, at, r)) partition by hash (id, k, at, r);
create table h0 partition of h (k default 'x') for values with (modulus 2, remainder 0); create table h1 partition of h for values with (modulus 4, remainder 1);
create table h3 partition of h for values with (modulus 4, remainder 2); create table h3 partition of h for values with (modulus 4, remainder 3); create index on h (k);
insert into h select n ^ 11, repeat('k', n + 9), date '2020-01-01' + n, md5(n::text)::uuid from generate_series(-9, 9) n;
select tableoid::regclass, array_agg(length(k)) from h group by 1 order by 1; select * from pg_partition_tree('h');
create extension btree_gist;
create table booking (room int, during int4range, exclude using gist (room with =, during with &&) where (room > 0));
insert into booking values (1, '[1,3)'), (1, '[3,5)'), (2, '[1,9)'); insert into booking values (1, '[4,6)'); insert into booking values (1, '[4,6)') on conflict do nothing;
update booking set during = '[2,9)' where room = 2; alter table booking add exclude using gist (during with &&);
\d booking
create view counts as select room, count(*) from booking group by 1;
create function instead() returns trigger language plpgsql as $$ begin raise notice '% % %', tg_when, old, new; return coalesce(new, old); end $$;
create trigger i instead of insert or update or delete on counts for each row execute function instead();
insert into counts values (5) returning *; update counts set count = 0 where room = 1 returning *; delete from counts where room = 2;
create function summary() returns trigger language plpgsql as $$ begin raise notice '%', array(select (o, n) from o join n using (id) order by 1); return null; end $$;
create trigger s after update on u referencing old table o new table n execute function summary(); update u set s = upper(s) where id < 3;
insert into u values (1, 'c'), (4, 'd') on conflict (id) do update set s = excluded.s returning id, xmax = 0;
insert into d values (5); delete from d using d e where d.n = e.n and d.ctid > e.ctid;
prepare q as select $1::int as n; create table copied as execute q(3); table copied;
create procedure halve(n int, out half int) language plpgsql as 'begin half := n / 2; end'; call halve(8, null);
create extension pg_trgm; select similarity('two words', 'Word'), 'word' % 'words', 'a' <-> 'ab';
set random_page_cost = 1.1; set maintenance_work_mem = 2048; set jit = maybe; select current_setting('random_page_cost'), current_setting('maintenance_work_mem');
vacuum (nonsense) u; analyze u (nothing);
create table docs (a text default null, b varchar(9) default null, v tsvector, area box, exclude using gist (area with &&));
create trigger v before insert or update on docs for each row execute function tsvector_update_trigger(v, 'pg_catalog.english', a, b);
create trigger z before update on docs for each row execute function suppress_redundant_updates_trigger();
insert into docs values ('The cats of', 'running', null, '0,0,2,2') returning v; update docs set a = a; insert into docs (area) values ('1,1,3,3');
\d docs

create table late (s national character varying(3) default 'a' collate "C"); select 1 as n into both_rows union select 2;
\d late
begin; lock close, h; select relation::regclass::text from pg_locks where mode = 'AccessExclusiveLock' and pid = pg_backend_pid() order by 1; rollback;
set client_min_messages = warning; create function same(late.s%type) returns late.s%type return $1; select pg_typeof(same('a'));
set lock_timeout = '2s'; select setting, unit, vartype from pg_settings where name = 'lock_timeout';
select n as a, n as b, grouping(n) from generate_series(1, 2) n group by a, rollup (b) order by 1, 2;
select distinct on (a) a, b, generate_series(1, 2) from (values (1, 1), (1, 2), (2, 3)) v (a, b) order by a, b desc;
select t::timestamptz from unnest('{2005-07-01 MSK, 2012-07-01 MSK, 2020-07-01 MSK, 2010-01-01 VET, 2020-01-01 CHAST}'::text[]) t;
create table extremes as with v (n) as (values (-3000000000), (-2000000000), (0), (1), (1073741823), (2000000000), (null))
  select a.n as a, b.n as b from v a, v b;
create unique index on extremes (a, b);
set enable_seqscan = off;
select array(select (a, b) from extremes order by a, b);
select count(*) from extremes x where (select count(*) from extremes where a = x.a and b = x.b) = 1;
