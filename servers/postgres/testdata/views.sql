create table a (id int primary key, name varchar(9), at timestamptz, tags text[], c char(2));
create table b (id int, a_id bigint, amount numeric(6, 2), doc jsonb);
create function twice(x int, y text default 'a') returns int return x * 2;
create view v1 as select *, (id + 1) * 2 - (3 - id) as n, 'x' as s, case name when 'a' then 1 else 2.5 end as k, twice(y => 'b', x => id), tags[1] as tag from a where name like 'a%' and (id in (1, 2) or not at is null) and c = name order by 1 desc, lower(name) nulls first limit 3 offset 1;
create view v2 as select a.name, count(*) filter (where amount > 0), string_agg(distinct doc ->> 'k', ',' order by doc ->> 'k'), rank() over w, sum(sum(amount)) over (partition by name) from a left join b on b.a_id = a.id cross join generate_series(1, a.id) with ordinality g group by 1 having min(g.g) > 1 window w as (order by name rows between 1 preceding and current row);
create view v3 (x, y) as with recursive r(n) as (values (1) union all select n + 1 from r where n < 3), m as materialized (table a) select n, null from r union select id, at from m except (select 1, now() limit 1) order by 1;
create view v4 as select distinct on (id) a, row_to_json(s)::text, (select max(id) from a where id < s.p) as m, array(select 1) as l, extract(year from at at time zone 'UTC'), trim(name), 1.5::numeric(3, 1), id::varchar(3), current_date as d from a, lateral (select id, 2 from b) s(p) where exists (select 1 from b) and id not in (select id from b) and (id, 1) = any (select 1, 2) and id > (select 1);
create view v5 as select * from a join b using (id);
create view v6 as select j.* from (a natural full join b) j;
create view v7 (p, q) as values (1, 'a'), (2, 'b');
create view v8 as select string_agg(distinct name, ',' order by name), max(u::text) as m, max(name::varchar) from a join b using (id) as u;
create function touch(n int) returns bigint begin atomic insert into a values (n, 'new') on conflict (id) do update set name = excluded.name || a.id; update b set amount = default, doc = '{}' from a where a.id = n; delete from b where id = $1 returning id; select count(*) from a; end;
alter table a rename id to key; alter table a add amount int; alter table b rename to bills; alter function twice rename to double;
select pg_get_viewdef(oid) from pg_class where relname ~ '^v[1-57]$' order by relname \g (format=unaligned)
select pg_get_viewdef(oid, true) from pg_class where relname ~ '^v[1-57]$' order by relname \g (format=unaligned)
select string_agg(format('create or replace view %I as %s', viewname, definition), '') as sql from pg_views where schemaname = 'public' \gset
\set ECHO none
:sql
\set ECHO all
\sf touch
\sf double
select touch(1), touch(1); table v6; insert into bills values (1); table v8;
drop view v1, v2, v3, v4, v5, v6, v7, v8; drop table bills;
