create table t (id int primary key, n int);
insert into t select i, 0 from generate_series(1, 4) i;

-- xmin as the token of optimistic locking.
create table token as select xmin::text as seen from t where id = 1;
update t set n = 1 where id = 1 and xmin::text = (table token) returning xmin = pg_current_xact_id()::xid;
update t set n = 2 where id = 1 and xmin::text = (table token);

-- A row that its own new value changes is not stored twice.
create function bump() returns int language sql as 'update t set n = n + 1 where id = 2 returning n';
update t set n = bump() where id = 2;
table t order by id;

begin;
declare c no scroll cursor for select n from t order by id for update;
savepoint s;
delete from t where current of c;
rollback to s;
fetch 2 c;
update t set n = 5 where current of c;
update t set n = n + 1 where current of c returning *;
fetch c;
delete from t where current of c returning *;
delete from t where current of c;
declare total cursor for select sum(n) from t;
fetch total;
delete from t where current of total;
rollback;

do $$ declare c cursor (low int, high int) for select * from t where id between low and high;
begin
  for r in c(high := 3, low := 2) loop update t set n = -r.id where current of c; end loop;
end $$;
table t order by id;

create table many as select generate_series(1, 4000) n;
create view quarter as select n from many m tablesample bernoulli (25) repeatable (7);
select pg_get_viewdef('quarter');
select count(*) between 850 and 1150, avg(n) between 1800 and 2200 from quarter;
table quarter except table quarter;
select exists (table quarter except select * from many tablesample bernoulli (25) repeatable (8));
select share, count(n) from (values (0), (100)) v (share)
  left join lateral (select * from many tablesample system (share)) s on true group by 1 order by 1;
select from many tablesample system (101);
delete from quarter;
