\set VERBOSITY sqlstate
create table t (id serial primary key, n int); insert into t (n) values (1), (2), (2), (null);
-- NOT IN with NULL
select 3 not in (1, null), 1 not in (1, null), null::int not in (select 1 where false), (select count(*) from t where id not in (select n from t));
-- ON is not WHERE
select count(*), count(b.id) from t a left join t b on a.id = b.id and b.n = 1 and a.n = 1;
select count(*) from t a left join t b on a.id = b.id where b.n = 1;
-- Aggregates over no rows
select count(*), sum(n), array_agg(n), bool_and(n > 0) from t where false; select count(*) from t where false group by n;
select id, (select count(*) from t b where b.n = a.id) from t a order by 1;
-- The default frame includes peers
select id, sum(n) over (order by n), sum(n) over (order by n, id rows unbounded preceding) from t order by id;
-- Sums past 2^53
select sum(v), avg(v), sum(v::numeric) from unnest('{9007199254740991,1,1,9223372036854775807}'::int8[]) v; select sum(4503599627370497) from t;
-- Hash keys for 1, 1.0, -0 and NaN
set enable_sort = off; set enable_nestloop = off; set enable_mergejoin = off;
create table k as select s::numeric as d, s::float8 as f from unnest('{1,1.0,1.00,0,-0,NaN,NaN}'::text[]) s;
select count(*) from k group by d order by 1; select count(*) from k group by f order by 1; select count(*) from k group by d, f order by 1;
select count(*) from k a join k b using (f); select count(*) from k a join k b on a.d = b.f; select count(*) from k join t on d = n;
reset all;
-- The blanks of char(n)
select c || '|', length(c), octet_length(c), c = 'a', c like 'a', c = 'a '::text, concat(c, '|') from cast('a' as char(3)) c;
select count(*) from (select 'a'::char(2) union select 'a'::char(4)) s;
-- An UPDATE that meets its own rows
create index on t (n); set enable_seqscan = off; update t set n = n + 10 where n > 0; update t set n = t.n + 1 from t other; insert into t (n) select n from t where n > 12; table t order by id;
-- Failed statements leave nothing
update t set n = 1 / (id - 3); insert into t values (20), (21), (1); select count(*), sum(n) from t;
-- 25P02 after an error
begin; delete from t; savepoint s; select 1 / 0; select 1; rollback to s; select 1; select nothing; commit; select count(*) from t;
-- A query of several statements is one transaction
delete from t \; create table u () \; select 1 / 0;
select count(*), to_regclass('u') from t;
-- A prepared statement after ALTER
prepare one as select n from t where id = $1; prepare whole as table t; execute one(1);
alter table t add extra int; alter table t rename n to old; alter table t add n int default 7; execute one(1); execute whole;
-- Sequences do not roll back
begin; insert into t default values returning id; rollback; insert into t default values returning id;
-- now() stands still in a transaction
begin; create table moment as select now() as at; select pg_sleep(0.01); select now() = at, clock_timestamp() > at from moment; commit; select now() > at from moment;
-- Nights when clocks change
set timezone = 'Europe/Berlin';
select at, at + '1 day', at + '24 hours', date_trunc('day', at) from unnest('{2024-03-30 12:00,2024-03-31 02:30,2024-10-26 02:30,2024-10-27 02:30}'::timestamptz[]) at;
select generate_series(timestamptz '2024-10-27 01:00', '2024-10-27 03:00', '1 hour');
-- Stored SQL keeps its functions, and temporary ones need their schema
create view lowered as select lower('A'::varchar); create function lower(varchar) returns text return 'other'; table lowered;
create function pg_temp.upper(varchar) returns text return 'other'; select upper('a'::varchar), pg_temp.upper('a');
-- Definitions that PostgreSQL refuses
create type mood as enum ('ok'); begin; alter type mood add value 'new'; select 'new'::mood; rollback; alter type mood add value 'new'; select 'new'::mood;
create function f(a int) returns int return 1; create or replace function f(b int) returns int return 1; create function f(a int, b int default 1) returns int return 2; select f(1);
begin; savepoint s; set transaction read only; release s; show transaction_read_only; rollback;

create view calm as select 'ok'::mood; alter type mood rename value 'ok' to 'fine'; table calm;

-- The elements of a set keep their order under ORDER BY and LIMIT
select id, generate_series(1, 9) from t order by -id limit 7;

do $$ declare line text; begin for line in explain (costs off) select 1 loop raise notice 'a line'; exit; end loop; end $$;
