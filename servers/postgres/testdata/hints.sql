-- Objects and options that are stored and dumped, but change no result.
set client_min_messages = error;
create schema sales;
create table sales.orders (id int primary key, city text, zip text, at date) with (fillfactor = 70, toast.autovacuum_enabled = false);
create table notes (a int, b int, c int);
create table parts (k int, v text) partition by list (k);
create table parts_1 partition of parts for values in (1);
create statistics sales.places (dependencies, mcv) on zip, city from sales.orders;
create statistics mixed on a, (b + c), abs(c) from notes;
create statistics single on (a * 2) from notes;
create statistics doomed on a, b from notes;
create statistics if not exists single on a, b from notes;
create statistics single on a, b from notes;
create statistics wrong on a from notes;
create statistics wrong (magic) on a, b from notes;
alter statistics mixed set statistics 500;
alter statistics single rename to twice;
alter statistics twice set schema sales;
comment on statistics mixed is 'Three keys';
drop statistics doomed;
drop statistics doomed;
alter table notes rename b to bee;
\dX
create publication nothing;
create publication inserts for all tables with (publish = 'insert');
create publication chosen for table sales.orders (id, city) where (id > 10), parts;
create publication regional for tables in schema sales with (publish_via_partition_root = true);
alter publication nothing add table notes;
alter publication nothing add table notes;
alter publication inserts add table notes;
comment on publication nothing is 'Not quite';
select * from pg_publication_tables order by 1, 2, 3;
\dRp+
\d notes
\d sales.orders
-- A published table needs a replica identity.
insert into parts values (1, 'a');
update notes set a = 1;
delete from parts;
update sales.orders set zip = '1';
alter publication nothing set (publish = 'insert, truncate');
update notes set a = 1;
alter table parts_1 replica identity full;
delete from parts;
alter publication chosen set table sales.orders where (city = 'Oslo');
delete from sales.orders;
alter table sales.orders drop column city;
create table brief (a int, b int);
create statistics brief on a, b from brief;
alter publication chosen add table brief;
alter table brief drop column b;
drop table brief;
select stxname from pg_statistic_ext order by 1;
alter publication regional rename to local;
alter extension plpgsql update;
create function quiet() returns event_trigger language plpgsql as 'begin end';
create event trigger quiet on ddl_command_end when tag in ('create table', 'alter table') execute function quiet();
alter event trigger quiet enable always;
create extension pgcrypto;
