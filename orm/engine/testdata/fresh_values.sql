-- Values that are computed anew, although they are written alike.
create table t as select generate_series(1, 200) id;
select a = b from (select sum(random()) a, sum(random()) b from t) s;
select a = b from (select array_agg(id) filter (where random() < 0.5) a, array_agg(id) filter (where random() < 0.5) b from t) s;
select a = b from (select array_agg(id order by random()) a, array_agg(id order by random()) b from t) s;
select a = b from (select unnest(array[gen_random_uuid()]) a, unnest(array[gen_random_uuid()]) b) s;
select bool_or(a = b) from (select sum(random()) over () a, sum(random()) over () b from t) s;
select a = b from (select sum((select random() + id)) a, sum((select random() + id)) b from t) s;
select count(*) from (select sum(random()) from t having sum(random()) <> sum(random())) s;
create function draw() returns setof float8 language sql as 'select random()';
select a = b from (select draw() a, draw() b) s;
select count(*) from (select distinct sum(random()) from t group by id order by sum(random())) s;
select count(*) from (select distinct on (sum(random())) id from t group by id order by sum(random())) s;
select count(*) from (select unnest(array[random()]) from t group by unnest(array[random()])) s;
select bool_and(a >= before) from (select a, lag(a) over () before from (
  select sum(random()) + 1, sum(random()) + 2 a from t group by id order by sum(random()) + 2) s) s;
create function stamp() returns timestamptz language sql as $$ select 'now'::timestamptz $$;
create function span() returns tstzrange language sql as $$ select '[now,)'::tstzrange $$;
select stamp() = now(), lower(span()) = now();
select stamp() = now(), lower(span()) = now();
-- A plan about built-in objects is kept across definitions, but not across those that change its meaning.
create schema shadow; set search_path = shadow, pg_catalog, public;
select count(*) > 0, length(1::int2::text), 'pg_am'::regclass::oid < 16384 from pg_am;
create table unrelated (a int);
select count(*) > 0, length(1::int2::text), 'pg_am'::regclass::oid < 16384 from pg_am;
create table pg_am (a int);
select count(*) > 0, length(1::int2::text), 'pg_am'::regclass::oid < 16384 from pg_am;
select * from pg_am;
alter table pg_am add b int;
select * from pg_am;
drop table pg_am;
select count(*) > 0, length(1::int2::text), 'pg_am'::regclass::oid < 16384 from pg_am;
select count(*) from pg_attribute where attrelid = to_regclass('unrelated') and attnum > 0;
alter table unrelated add b int;
select count(*) from pg_attribute where attrelid = to_regclass('unrelated') and attnum > 0;
reset search_path;
