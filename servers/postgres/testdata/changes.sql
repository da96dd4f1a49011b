create table p (id serial primary key, name varchar(5) not null unique, n int default 1 check (n > 0), twice int generated always as (n * 2) stored);
create table c (id int generated always as identity, p int references p on delete cascade on update cascade, tags int[]);
insert into p (name) values ('a'), ('b') returning *;
-- A failed statement leaves nothing, but sequences do not roll back
insert into p (name) values ('c'), ('a');
insert into p (name) values ('c') returning id;
insert into p (name) values (null);
insert into p (name, n) values ('d', 0);
insert into p (name) values ('too long');
insert into c (p) values (99);
insert into c (id) values (1);
insert into c (p) values (1), (2), (null);
-- An UPDATE does not meet its own rows
update p set id = id + 100 where id > 0;
update c set tags[2] = p.n from p where p.id = c.p;
delete from p where name = 'a';
select * from c order by 1;
insert into p (name, n) values ('b', 5), ('e', 1) on conflict (name) do update set n = p.n + excluded.n returning *;
insert into p (name) values ('b'), ('b') on conflict (name) do update set n = 1;
insert into p (name) values ('f'), ('f') on conflict do nothing;
with gone as (delete from p where name = 'f' returning name) select name, (select count(*) from p) from gone;
merge into p using (values ('e'), ('g')) s(name) on p.name = s.name when matched then delete when not matched then insert (name) values (s.name);
select * from p order by 1;
-- Savepoints, 25P02 and transactional DDL
begin;
create temp table started on commit drop as select now() t;
savepoint s;
drop table c;
select 1 / 0;
select 1;
rollback to s;
select count(*) from c;
select pg_sleep(0.01);
select t = now() from started;
commit;
table started;
-- Several statements are one transaction
delete from c \; select 1 / 0;
select count(*) from c;
create table d (p int references p deferrable initially deferred);
begin;
insert into d values (7);
commit;
begin;
insert into d values (7);
insert into p (id, name) values (7, 'h');
commit;
delete from p where id = 7;
truncate p;
-- A prepared statement after ALTER
prepare everything as select * from d;
prepare one(int) as select p from d where p = $1;
alter table d add note text default 'x';
execute everything;
execute one(7);
copy d from stdin with csv;
7,"a,""b"
,
\.
copy d to stdout;
begin;
declare k scroll cursor for select name from p order by 1;
fetch 2 k;
fetch prior k;
set transaction read only;
delete from d;
rollback;
