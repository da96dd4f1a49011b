\set VERBOSITY sqlstate
create role priv_owner createrole; create role priv_staff; create user priv_app in role priv_staff password 'x' valid until '2040-01-02';
create role priv_guest noinherit connection limit 2;
create role priv_app; create role pg_mine; create role priv_x login nologin;
create schema s authorization priv_owner;
set session authorization priv_owner;
create table public.t (); create schema other; create role priv_x superuser; create database priv_db;
\set VERBOSITY default
select session_user, current_user, current_setting('role'), current_setting('is_superuser');
alter default privileges in schema s grant select on sequences to priv_staff;
create table s.t (id serial primary key, name text, pay int);
insert into s.t (name, pay) values ('a', 1);
create view s.v as select id, pay from s.t;
create function s.total() returns text language sql security definer as 'select current_user || sum(pay) from s.t';
create function s.own() returns bigint language sql as 'select sum(pay) from s.t';
grant select (id, name), insert (name), update (name) on s.t to priv_staff;
grant select, update on s.v to priv_app with grant option;
grant priv_staff to priv_guest; grant priv_guest to priv_staff;
set role priv_app;
set session authorization priv_app;
table s.v;
reset session authorization; grant usage on schema s to public;
prepare pay as select pay from s.t; execute pay;
set role priv_app;
execute pay; explain select pay from s.t;
select id, count(*) from s.t group by 1; table s.t; select t from s.t; select 1 from s.t where pay > 0;
select 1 from s.t a natural join s.t b; copy s.t to stdout; copy s.t (name) to stdout;
insert into s.t (name) values ('b'); insert into s.t (id) values (7);
update s.t set name = 'c' where id = 1 returning name; update s.t set name = pay; update s.t set pay = 2;
update s.t set name = 'd' returning pay; delete from s.t; truncate s.t;
merge into s.t using s.v on t.id = v.id when matched then delete;
update s.v set pay = pay + 1 returning *; delete from s.v; select last_value from s.t_id_seq; select setval('s.t_id_seq', 9);
select s.total(), current_user; select s.own();
drop table s.t; alter table s.t add x int; create index on s.t (pay); comment on table s.t is 'x'; alter function s.own rename to x; drop schema s;
begin; lock s.t; rollback;
select rolpassword from pg_authid; set session_replication_role = replica;
alter role priv_app password 'y'; alter role priv_guest password 'y'; alter role priv_app createdb; grant priv_owner to priv_app;
alter role priv_app set search_path = s, public;
grant select, delete on s.v to priv_guest; grant delete on s.t to priv_guest;
select table_name from information_schema.tables where table_schema = 's' order by 1;
set role priv_guest; table s.v; select id from s.t; update s.v set pay = 0;
reset role;
\dp s.*
\ddp
\du priv_*
\drds priv_*
\dn+
select r, has_table_privilege(r, 's.v', 'delete, select with grant option'), has_column_privilege(r, 's.t', 'name', 'update'), has_any_column_privilege(r, 's.t', 'insert'), has_schema_privilege(r, 's', 'create'), pg_has_role(r, 'priv_staff', 'member'), pg_has_role(r, 'priv_staff', 'usage') from unnest('{priv_owner,priv_app,priv_guest}'::name[]) r;
select grantor, grantee, privilege_type, is_grantable from information_schema.table_privileges where table_name = 'v' order by 1, 2, 3;
revoke select on s.v from priv_app; revoke grant option for select on s.v from priv_app cascade;
revoke execute on all functions in schema s from public;
begin; set local role priv_app; select s.total(); rollback;
drop role priv_app; alter view s.v owner to priv_guest; table s.v;
reassign owned by priv_owner to priv_app; drop owned by priv_staff, priv_owner;
\dp s.*
drop owned by priv_app, priv_guest; drop role priv_app, priv_guest, priv_staff, priv_owner;
