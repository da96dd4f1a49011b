create type mood as enum ('low', 'unused', 'high');
create table p (id int primary key);
create table c (p int references p, m mood, name varchar(2), n int);
insert into c values (null, 'high', 'ab'), (null, 'low', 'cd');
delete from pg_enum where enumlabel = 'unused' and enumtypid = (select oid from pg_type where typname = 'mood');
update pg_catalog.pg_enum e set enumlabel = 'sad' from pg_type t where t.oid = e.enumtypid and t.typname = 'mood' and e.enumlabel = 'low';
select enum_range(null::mood);
select m from c order by m;
alter table c add constraint positive check (n > 0) not valid;
update pg_constraint set convalidated = true where conname = 'positive';
update pg_constraint set condeferrable = true, condeferred = true, confdeltype = 'c' where conrelid = 'c'::regclass and contype = 'f';
update pg_attribute set atttypmod = 4 + 5 where attrelid = 'c'::regclass and attname = 'name';
insert into c (name) values ('abcde');
\d c
set role pg_monitor;
delete from pg_enum;
reset role;
-- Routines may call themselves deeply.
create function depth(n int) returns int language plpgsql as $$ begin if n = 0 then return 0; end if; return 1 + depth(n - 1); end $$;
select depth(600);
create function sink(n int) returns int language plpgsql as $$
begin
  if n = 0 then perform pg_sleep(0.001); raise exception 'bottom'; end if;
  if n <> 100 then return sink(n - 1); end if;
  begin return sink(n - 1); exception when raise_exception then return -1; end;
end $$;
select sink(200);
\set VERBOSITY sqlstate
select depth(-1);
