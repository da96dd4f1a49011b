create table a (id int primary key, n int, s text, c char(3));
create table b (id int, a_id int, x numeric);
insert into a values (1, 10, 'one', 'a'), (2, null, 'two', 'a  '), (3, 10, null, 'b'), (4, 40, 'four', null);
insert into b values (1, 1, 1), (2, 1, 1.0), (3, null, 'NaN'), (4, 3, 'NaN'), (5, 9, 2.5);
-- NOT IN with NULL
select id from a where id not in (select a_id from b);
select id, n not in (1, null), n in (10, null), n in (select 1 where false) from a order by 1;
-- ON is not WHERE
select a.id, b.id from a left join b on b.a_id = a.id and a.id > 1 order by 1, 2;
select a.id, b.id from a left join b on b.a_id = a.id where b.id > 1 order by 1, 2;
select * from a full join b using (id) order by 1;
select a.id, q, q.k from a left join (select a_id, 7 k from b) q on q.a_id = a.id order by 1;
-- Aggregates over no rows
select count(*), sum(n), max(s), array_agg(id) from a where false;
select count(*) from a where false group by n;
-- The default frame includes peers
select id, sum(id) over (order by n), rank() over (order by n), lag(s) over (order by id) from a order by 1;
select id, sum(id) over (order by id range between 1 preceding and 1 following exclude current row) from a order by 1;
-- Sums past 2^53, and hash keys
select sum(v) from (values (9007199254740992), (1), (2)) t(v);
select count(*) from b group by x order by 1;
select count(*) from (values (0::float8), ('-0'), ('NaN'), ('NaN')) t(v) group by v, v + 0;
select a.id from a join b on a.id = b.x order by 1;
select c, length(c), c || '|', count(*) from a group by c order by 1;
select id, s, (select count(*) from b where a_id = a.id) from a group by id order by 1;
select s from a group by n;
select n, c, grouping(n, c), count(*) filter (where id > 1) from a group by rollup (n, c) order by 1, 2, 3;
select distinct on (n) n, id from a order by n, id desc;
select a.id, l.id from a, lateral (select id from b where a_id = a.id order by id desc limit 1) l order by 1;
select id from a where id >= 2 order by id desc limit 2;
select id from a where id = any ('{4,1,1,null}') order by 1;
select n from a order by n fetch first 1 row with ties;
with recursive r(n) as (select 1 union all select n + 1 from r) select * from r limit 3;
select n from a except all select 10 union all select null order by 1;
select (1, 2) < (1, null), (1, 2) in (select 1, 2), array(select id from a order by 1), (array[1, 2, 3])[2:];
select json_agg(a order by id), string_agg(distinct s, ',') from a;
select generate_series(1, 3), unnest(array['x', 'y']);
select * from unnest(array[1, 2], array['x']) with ordinality;
select (select id from a);
select nope from a;
select id from a, b;
select 1 + 'x'::text;
select from where;
-- The night when clocks change
set timezone = 'Europe/Berlin';
select t + '1 day', t + '24 hours' from (select timestamptz '2024-03-30 12:00') s(t);
