-- A literal in a definition keeps the value that it had when it was written.
set datestyle = 'ISO, DMY'; set intervalstyle = sql_standard;
create type mood as enum ('new', 'old');
create type state as (m mood, at timestamptz);
create domain day as date;
create domain positive as int check (value > 0);
create table t (
  at timestamptz check (at <@ '[2024-01-01,2025-01-01)'::tstzrange),
  inside bool generated always as (at <@ '[2024-01-01,2025-01-01)'::tstzrange) stored,
  s state default '(new,02/03/2024)', d date default '02/03/2024');
create unique index on t (at) where at <@ '{[2024-01-01,2025-01-01)}'::tstzmultirange;
create function g(r daterange default '[02/03/2024,)') returns daterange return r * '[01/02/2024,)';
create schema app;
create function app.h(int) returns int return 1;
create view v as select
  '[25/12/2024,)'::daterange a, '{02/03/2024}'::day[] b, '-1 2:00'::interval c,
  interval '1' day d, interval '1' hour e, '{"[2024-01-01,)"}'::tstzrange[] f,
  '{"(new,2024-01-01)"}'::state[] g, 'mood'::regtype h, 'app.h'::regproc i,
  'app.h(int)'::regprocedure j, 'app'::regnamespace k, '{t}'::regclass[] l, '{mood}'::regtype[] m,
  '{1}'::positive[] n, '{"-1 2:00"}'::interval[] p;
create role reader_of_literals;
create table p (at timestamptz);
insert into p values ('2024-01-01 02:00Z');
alter table p enable row level security;
create policy own on p using (at <@ '[2024-01-01,2025-01-01)'::tstzrange);
grant select on p to reader_of_literals;
create table by_state (s state) partition by list (s);
create table by_state_1 partition of by_state for values in ('(new,2024-01-01)');
create table by_key (m mood) partition by list ((m = 'new'));
create table by_key_1 partition of by_key for values in (true);
create table by_class (c regclass) partition by list (c);
create table by_class_1 partition of by_class for values in ('t');
insert into t (at) values ('2024-06-01 00:00Z');

reset datestyle; reset intervalstyle; set timezone = 'America/New_York';
alter type mood rename value 'new' to 'fresh';
alter type mood rename value 'old' to 'new';
alter type mood rename to feeling;
alter function app.h rename to h2;
alter schema app rename to app2;
alter table t rename to u;
alter table u alter d type timestamp;
insert into u (at) values ('2024-01-01 02:00Z');
insert into u (at) values ('2024-01-01 02:00Z');
select * from u order by at;
\x
table v;
\x
select g();
insert into by_state values ('(fresh,2024-01-01 00:00Z)');
insert into by_key values ('fresh');
insert into by_class values ('u');
select pg_get_expr(relpartbound, oid) from pg_class where relname ~ '^by_.*1$' order by relname;
set role reader_of_literals; select count(*) from p; reset role;
drop table p; drop role reader_of_literals;
drop function app2.h2;
create type pair as (a int, b date);
create view w as select '(1,2024-01-01)'::pair;
alter type pair add attribute c int;
table w;
alter type pair drop attribute a;
table w;
alter domain positive add check (value > 1) not valid;
select n from v;
