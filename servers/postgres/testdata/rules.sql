create table stock (id serial, item text, n int); create table log (what text, n int); create table big (like stock);
create rule r1 as on update to stock where new.n <> old.n do also insert into log values (old.item, new.n - old.n);
create rule r2 as on insert to stock where new.n > 99 do instead insert into big values (new.*);
create rule r3 as on delete to stock do (insert into log values ('deleted'); update big set n = n + old.n);
insert into stock (item, n) values ('a', 1), ('b', 200), ('c', 3);
insert into stock (n) values (1) returning id;
alter table log rename what to item;
prepare up as update stock set n = $1 returning *; execute up(3);
do $$ declare k int := 7; begin update stock set n = k where item = 'a'; end $$;
create view totals as select item, sum(n) from stock group by item;
create rule i as on insert to totals do instead insert into log values (new.item, new.sum) returning item, n::bigint;
create rule d as on delete to totals do instead update stock set n = 0 where item = old.item;
insert into totals values ('z', 5) returning sum + 1; delete from totals where sum > 5; update totals set sum = 1;
delete from stock where n = 3; delete from stock; table log; table big;
create rule loop as on insert to big do insert into big values (1); insert into big values (1);
create or replace rule loop as on insert to big do instead nothing; insert into big values (1);
\d stock
select definition from pg_rules where schemaname = 'public' order by rulename \g (format=unaligned)
drop rule i on totals; drop table log;
